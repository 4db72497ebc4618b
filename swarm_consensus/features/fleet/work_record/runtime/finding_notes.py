"""
Compares the findings of one robot with those that the log has noted, and returns the missing notes.

The notes follow from that difference each time, so a lost proposal or a new leader needs no further
state. Only the leader notes the findings that are shared.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field

from msgspec.structs import replace

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.features.fleet.work_record.entries import FindingEntry
from swarm_consensus.features.fleet.work_record.messages import FindingsUpdate
from swarm_consensus.features.fleet.work_record.runtime.open_findings import (
    TEXT_CHARACTERS_MAX,
    FindingKey,
    OpenFindings,
    key_of,
)

# A finding counts if it is present this long after it first appeared.
APPEAR_NS = 5 * SECOND
# A finding has cleared once it is absent for this long.
CLEAR_NS = 10 * SECOND
# A finding that many robots have is noted by this many of them.
REPORTERS_MAX = 3
OCCURRENCES_MAX = 200
# The code of the note that stands for those that were dropped.
DROPPED_CODE = 'findings-not-recorded'


@dataclass(slots=True, eq=False)
class _Occurrence:
    """
    One finding from its appearance until the log has its end.

    :param absent_ms: since when it is absent; 0 while it is present.
    :param reporters: the other robots that have noted the same finding meanwhile.
    """

    key: FindingKey
    entry: FindingEntry
    appeared_ns: int
    absent_ms: int = 0
    absent_ns: int = 0
    counts: bool = False
    has_cleared: bool = False
    was_noted: bool = False
    reporters: set[str] = field(default_factory=set)

    @property
    def due_ns(self) -> int | None:
        """When it clears or begins to count, unless the findings change."""
        if self.absent_ms:
            return None if self.has_cleared else self.absent_ns + CLEAR_NS
        return None if self.counts else self.appeared_ns + APPEAR_NS


class FindingNotes:
    """
    The findings of one robot.

    :ivar noted: the findings that are open in the log.
    """

    def __init__(self, robot: str) -> None:
        self.noted = OpenFindings()
        self._robot = robot
        self._occurrences: list[_Occurrence] = []
        self._update: FindingsUpdate | None = None
        self._updated_ns = 0
        self._dropped = 0
        self._dropped_ms = 0

    @property
    def due_ns(self) -> int | None:
        """When `advance` has work."""
        return min(filter(None, (each.due_ns for each in self._occurrences)), default=None)

    @property
    def is_active(self) -> bool:
        """Whether any note may be missing, or the key of the open findings may be out of date."""
        is_stored = self.noted.stored_index >= self.noted.index
        return bool(self._occurrences or self._dropped) or not is_stored

    def observe(self, update: FindingsUpdate, now_ns: int) -> None:
        """Take the present findings."""
        self._update = update
        self._updated_ns = now_ns
        present = {}
        for finding in update.findings:
            entry = FindingEntry(
                code=finding.code,
                text=finding.text[:TEXT_CHARACTERS_MAX].encode(errors='replace').decode(),
                seen_ms=update.wall_ms,
                robot='' if finding.shared else self._robot,
            )
            present[key_of(entry)] = entry
        for each in self._occurrences:
            if each.has_cleared:
                continue
            if present.pop(each.key, None) is not None:
                each.absent_ms = 0
            elif not each.absent_ms:
                each.absent_ms = update.wall_ms
                each.absent_ns = now_ns
        for key, entry in present.items():
            if len(self._occurrences) < OCCURRENCES_MAX or self._drop_oldest():
                self._occurrences.append(_Occurrence(key, entry, now_ns))

    def _drop_oldest(self) -> bool:
        """Make room for a new occurrence, and return whether there is room."""
        # The end of a finding that is open in the log must not be lost.
        oldest = next((x for x in self._occurrences if x.absent_ms and not x.was_noted), None)
        if oldest is not None:
            self._occurrences.remove(oldest)
        if oldest is None or oldest.counts:
            self._dropped += 1
            self._dropped_ms = self._wall_ms(self._updated_ns)
        return oldest is not None

    def _wall_ms(self, now_ns: int) -> int:
        assert self._update is not None
        return self._update.wall_ms + (now_ns - self._updated_ns) // MILLISECOND

    def advance(self, now_ns: int) -> None:
        """Run the timers of the occurrences."""
        if self._update is None:
            return
        if not self._update.has_quorum:
            # A robot hides the shared findings while it has no quorum, which does not clear them.
            self._occurrences = [each for each in self._occurrences if each.entry.robot]
        else:
            self._adopt_noted(now_ns)
        for each in self._occurrences:
            if each.due_ns is not None and each.due_ns <= now_ns:
                each.has_cleared = bool(each.absent_ms)
                each.counts |= not each.absent_ms
        self._occurrences = [each for each in self._occurrences if not self._is_finished(each)]

    def _adopt_noted(self, now_ns: int) -> None:
        """Follow the open findings that an earlier boot or another leader has noted."""
        for key, entry in self.noted.entries.items():
            if entry.robot not in ('', self._robot):
                continue
            first = self._first_with(key)
            if first is None:
                first = _Occurrence(key, entry, now_ns, self._wall_ms(now_ns), now_ns)
                self._occurrences.append(first)
            first.counts = True
            first.was_noted = True

    def _first_with(self, key: FindingKey) -> _Occurrence | None:
        return next((each for each in self._occurrences if each.key == key), None)

    def _is_finished(self, occurrence: _Occurrence) -> bool:
        if not occurrence.has_cleared:
            return False
        if occurrence.was_noted:
            return occurrence.key not in self.noted.entries
        return not occurrence.counts or len(occurrence.reporters) >= REPORTERS_MAX

    def on_noted(self, entry: FindingEntry, index: int) -> None:
        """Apply a note of the log, from any robot."""
        self.noted.apply(entry, index)
        key = key_of(entry)
        if entry.code == DROPPED_CODE and entry.robot == self._robot:
            if entry.seen_ms >= self._dropped_ms:
                self._dropped = 0
        elif entry.robot in ('', self._robot):
            first = self._first_with(key)
            if first is not None:
                first.was_noted = True
                if entry.cleared and first.absent_ms:
                    self._occurrences.remove(first)
        elif not entry.cleared:
            for each in self._occurrences:
                if each.key[1:] == key[1:]:
                    each.reporters.add(entry.robot)

    def forget_cleared(self, *, own: bool) -> None:
        """Forget the shared findings that have cleared without a note; with `own`, all such."""
        self._occurrences = [
            each
            for each in self._occurrences
            if each.was_noted or not each.has_cleared or (each.entry.robot and not own)
        ]
        if own:
            self._dropped = 0

    def missing(self, is_leader: bool, alive: Collection[str]) -> Iterator[FindingEntry]:
        """
        Yield the notes that the log lacks, in the order in which it needs them.

        :param alive: the other robots that would note the end of their findings.
        """
        if self._dropped:
            text = f'too many findings: {self._dropped} were not recorded'
            entry = FindingEntry(
                code=DROPPED_CODE, text=text, seen_ms=self._dropped_ms, robot=self._robot
            )
            yield from (entry, replace(entry, cleared=True))
        open_keys = set(self.noted.entries)
        for each in self._occurrences:
            if not (each.counts and (each.entry.robot or is_leader)):
                continue
            if each.key not in open_keys:
                if each.entry.robot and self._is_left_to_others(each, alive):
                    continue
                open_keys.add(each.key)
                yield each.entry
            if each.has_cleared:
                open_keys.remove(each.key)
                yield replace(each.entry, seen_ms=each.absent_ms, cleared=True)

    def _is_left_to_others(self, occurrence: _Occurrence, alive: Collection[str]) -> bool:
        reporters = {key[0] for key in self.noted.entries if key[1:] == occurrence.key[1:]}
        reporters.intersection_update(alive)
        occurrence.reporters |= reporters
        # A finding that outlasts those of the others is noted after all.
        return len(occurrence.reporters if occurrence.absent_ms else reporters) >= REPORTERS_MAX
