"""Local state of the subjects: settled epochs and running instances."""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections.abc import Collection, Iterator, Sequence
from hashlib import blake2b

from swarm_consensus.features.agreed.protocol.census import (
    LIFE_SHIFT,
    NO_CENSUS,
    CensusOutcome,
    census_of,
    is_census,
    subject_key,
)
from swarm_consensus.features.agreed.protocol.effects import SubjectKept
from swarm_consensus.features.agreed.protocol.instance import Instance
from swarm_consensus.features.agreed.protocol.messages import RECENT_MAX


def subject_hash(subject: str, epoch: int) -> int:
    """
    Return a hash of a subject's state, below 2^63; 0 if no epoch is settled.

    The hashes of all subjects are combined with XOR, so each can be updated independently.
    """
    if not epoch:
        return 0
    hashed = blake2b(epoch.to_bytes(8, 'big') + subject.encode(), digest_size=8)
    return int.from_bytes(hashed.digest(), 'big') >> 1


class SubjectEpochs:
    """
    Local state of one subject.

    :param base: the epoch before the subject's first one (census.py).
    :ivar settled: newest epoch with an outcome; `base` if there is none.
    :ivar outcome: outcome of the newest settled epoch.
    :ivar recent: (epoch, outcome hash) of the newest settled epochs, oldest first.
    :ivar live: running instances, and settled ones that peers may still need.
    :ivar missed: settled epochs in which this robot sent nothing and that peers may still need.
    """

    __slots__ = ('_base', 'live', 'missed', 'name', 'outcome', 'recent', 'settled')

    def __init__(self, name: str, base: int = 0) -> None:
        self.name = name
        self._base = base
        self.settled = base
        self.outcome = b''
        self.recent: tuple[tuple[int, bytes], ...] = ()
        self.live: dict[int, Instance] = {}
        self.missed: tuple[int, ...] = ()

    def outcome_digest(self, epoch: int) -> bytes | None:
        """Return the hash of the outcome of an epoch, if it is a recent one."""
        return dict(self.recent).get(epoch)

    def to_record(self) -> SubjectKept:
        """Return the subject's state in its stored form."""
        return SubjectKept(self.name, self.settled, self.outcome, self.recent, self.missed)

    @property
    def outcome_epoch(self) -> int:
        """Return the epoch of `outcome`, or 0 if there is none."""
        return self.settled if self.settled > self._base else 0

    @property
    def newest_epoch(self) -> int:
        """Return the newest settled or running epoch."""
        return max(self.settled, *self.live) if self.live else self.settled


class SubjectTable:
    """
    All subjects with a settled or running epoch at this robot.

    :param most: maximum number of subjects; censuses do not count.
    :ivar count: number of subjects that count towards `most`.
    :ivar state_hash: hash of all settled epochs; robots with equal hashes have settled the same.
    """

    def __init__(self, most: int) -> None:
        self._subjects_max = most
        self._by_name: dict[str, SubjectEpochs] = {}
        self._names: list[str] = []
        self.count = 0
        self.state_hash = 0
        # The subjects and the newest outcome of each census.
        self._shards: dict[str, dict[str, SubjectEpochs]] = {}
        self._censuses: dict[str, CensusOutcome] = {}

    def __iter__(self) -> Iterator[SubjectEpochs]:
        return iter(self._by_name.values())

    def __len__(self) -> int:
        return len(self._names)

    def __getitem__(self, name: str) -> SubjectEpochs:
        return self._by_name[name]

    def get(self, name: str) -> SubjectEpochs | None:
        """Return a subject, if it is known."""
        return self._by_name.get(name)

    def settled_epoch(self, name: str) -> int:
        """Return a subject's newest settled epoch, or its base if there is none."""
        record = self._by_name.get(name)
        return self.base_epoch(name) if record is None else record.settled

    def base_epoch(self, name: str) -> int:
        """Return the epoch up to which a subject is forgotten."""
        if not self._censuses:
            return 0
        return self.census(census_of(name)).life(subject_key(name)) << LIFE_SHIFT

    def census(self, census: str) -> CensusOutcome:
        """Return the newest outcome of a census."""
        return self._censuses.get(census, NO_CENSUS)

    def subjects_in_census(self, census: str) -> Collection[SubjectEpochs]:
        """Return the subjects that a census covers."""
        return self._shards.get(census, {}).values()

    def apply_census(self, census: str, outcome: bytes) -> list[SubjectEpochs]:
        """Adopt a newer outcome of a census; remove and return the subjects that it forgets."""
        self._censuses[census] = CensusOutcome.decode(outcome)
        removed = [
            record
            for record in self.subjects_in_census(census)
            if record.newest_epoch <= self.base_epoch(record.name)
        ]
        for record in removed:
            self.state_hash ^= subject_hash(record.name, record.outcome_epoch)
            del self._by_name[record.name]
            del self._shards[census][record.name]
            del self._names[bisect_left(self._names, record.name)]
        self.count -= len(removed)
        return removed

    def has_room(self, name: str) -> bool:
        """Return whether a subject is known or can still be added."""
        return name in self._by_name or self.count < self._subjects_max or is_census(name)

    def open(self, name: str) -> SubjectEpochs:
        """Return a subject, creating it if necessary."""
        record = self._by_name.get(name)
        if record is None:
            record = SubjectEpochs(name, self.base_epoch(name))
            self._by_name[name] = record
            insort(self._names, name)
            self.count += not is_census(name)
            if census := census_of(name):
                self._shards.setdefault(census, {})[name] = record
        return record

    def settle(
        self, record: SubjectEpochs, epoch: int, outcome: bytes, recent: Sequence[tuple[int, bytes]]
    ) -> None:
        """Record the outcome of a subject's newer epoch; `recent` is added to its hashes."""
        self.state_hash ^= subject_hash(record.name, record.outcome_epoch)
        record.settled = epoch
        record.outcome = outcome
        record.recent = (*record.recent, *recent)[-RECENT_MAX:]
        self.state_hash ^= subject_hash(record.name, record.outcome_epoch)

    def page(self, after: str, count: int) -> tuple[list[SubjectEpochs], bool]:
        """Return a sorted page of the subjects after a name, and whether more follow."""
        at = bisect_right(self._names, after)
        names = self._names[at : at + count]
        return [self._by_name[name] for name in names], at + count < len(self._names)
