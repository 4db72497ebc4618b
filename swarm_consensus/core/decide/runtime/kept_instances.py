"""
The committed instances that have `keep`, and their idle times on disk.

Stored times are on a clock that runs only while the robot does. The clock and the times are saved
outside the log, so that restarts do not postpone `keep` for ever. What a crash loses makes an
instance look younger, never older.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

import msgspec

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.decide.idle_times import IdleTimes
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.core.storage.port import Storage

_CLOCK_KEY = 'keep/clock'
_PAGE_PREFIX = 'keep/page/'
# A page is the record of so many log indexes; new decisions leave the old pages unchanged.
_PAGE_INDEXES = 1_024
# Index, time of the last use (None while the instance is in use), and `has_evidence`.
_Row = tuple[int, int | None, bool]


@dataclass(slots=True)
class KeptInstance:
    """
    A decided instance.

    :ivar index: log index of its decision.
    :ivar has_evidence: whether this robot has had evidence since the decision.
    :ivar is_saved_idle: whether the disk may hold a time, which new evidence must revoke at once.
    """

    index: int
    has_evidence: bool = False
    is_saved_idle: bool = False


class KeptInstances:
    """
    The instances of the ledger that have `keep`, by subject.

    :param period_ns: time between two saves.
    :ivar times: their last decisions or known evidence.
    """

    def __init__(
        self, storage: Storage, records: Iterable[Record], *, period_ns: int, now_ns: int
    ) -> None:
        self._storage = storage
        self._period_ns = period_ns
        self._save_ns = now_ns + period_ns
        self._offset_ns = -now_ns
        self.times = IdleTimes()
        self._instances: dict[str, KeptInstance] = {}
        self._pages: dict[int, dict[str, KeptInstance]] = {}
        self._saved: dict[int, bytes] = {}
        for record in records:
            if record.data and record.key == _CLOCK_KEY:
                self._offset_ns += int(record.data)
            elif record.data and record.key.startswith(_PAGE_PREFIX):
                self._saved[int(record.key.removeprefix(_PAGE_PREFIX))] = record.data
        # The saved instances whose decision this boot has not applied yet, with their last use.
        self._restored: dict[int, tuple[KeptInstance, int]] = {}
        for data in self._saved.values():
            for index, since_ns, has_evidence in msgspec.msgpack.decode(data, type=list[_Row]):
                instance = KeptInstance(index, has_evidence, is_saved_idle=since_ns is not None)
                used_ns = now_ns if since_ns is None else since_ns - self._offset_ns
                self._restored[index] = instance, used_ns
        self._changed_pages: set[int] = set()

    @property
    def is_empty(self) -> bool:
        """Whether there is no instance, in memory or on disk."""
        return not self._instances and not self._saved

    def get(self, subject: str) -> KeptInstance | None:
        """Return the instance of a subject."""
        return self._instances.get(subject)

    def on_decided(self, subject: str, index: int, now_ns: int) -> None:
        """Record the newest decision on a subject."""
        self.remove(subject)
        page = index // _PAGE_INDEXES
        instance, used_ns = self._restored.pop(index, (KeptInstance(index), now_ns))
        self.times.record_use(subject, used_ns)
        self._instances[subject] = instance
        self._pages.setdefault(page, {})[subject] = instance
        if not instance.is_saved_idle:
            self._changed_pages.add(page)

    def on_evidence(self, subject: str, at_ns: int) -> None:
        """Record evidence on a subject."""
        instance = self._instances.get(subject)
        if instance is None:
            return
        self.times.record_use(subject, at_ns)
        instance.has_evidence = True
        self._changed_pages.add(instance.index // _PAGE_INDEXES)
        if instance.is_saved_idle:
            instance.is_saved_idle = False
            self._save_ns = at_ns

    def remove(self, subject: str) -> None:
        """Drop the instance of a subject, if there is one."""
        instance = self._instances.pop(subject, None)
        if instance is not None:
            self.times.remove(subject)
            page = instance.index // _PAGE_INDEXES
            self._changed_pages.add(page)
            del self._pages[page][subject]
            if not self._pages[page]:
                del self._pages[page]

    def save_if_due(self, applied_index: int, now_ns: int) -> None:
        """Save the clock and the changed pages; `on_decided` must be up to date."""
        if now_ns < self._save_ns or self.is_empty:
            return
        self._save_ns = now_ns + self._period_ns
        for index in [index for index in self._restored if index <= applied_index]:
            del self._restored[index]
            self._changed_pages.add(index // _PAGE_INDEXES)
        clock_ns = now_ns + self._offset_ns
        pages = {page: self._encode_page(page, now_ns) for page in sorted(self._changed_pages)}
        changed = {page: data for page, data in pages.items() if data != self._saved.get(page)}
        records = [Record(f'{_PAGE_PREFIX}{page}', data) for page, data in changed.items()]
        try:
            self._storage.write_records([*records, Record(_CLOCK_KEY, b'%d' % clock_ns)])
        except StorageFull:
            # The log reports a full disk. The next period tries again.
            self._changed_pages.update(changed)
            return
        for page, data in changed.items():
            if data is None:
                del self._saved[page]
            else:
                self._saved[page] = data

    def _encode_page(self, page: int, now_ns: int) -> bytes | None:
        """Return a page's record. Instances in use get no time, so steady evidence costs none."""
        self._changed_pages.discard(page)
        rows: list[_Row] = []
        for subject, instance in self._pages.get(page, {}).items():
            idle_ns = self.times.idle_ns(subject, now_ns)
            in_use = instance.has_evidence and idle_ns < self._period_ns
            instance.is_saved_idle = not in_use
            since_ns = None if in_use else now_ns + self._offset_ns - idle_ns
            rows.append((instance.index, since_ns, instance.has_evidence))
            if in_use:
                self._changed_pages.add(page)
        return msgspec.msgpack.encode(rows) if rows else None
