"""
The generation of a swarm, and the record in which a robot keeps it (docs/backup.md).

A recovery or a restore starts a new generation, as `etcd --force-new-cluster` starts a cluster with
a new id. The number of the generation is part of every frame's header, so robots of different
generations drop each other's frames. A swarm that was never recovered has generation 0 and no
record.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
import hashlib
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.records import GENERATION_KEY, RECORDS_LOST_KEY, Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.entry import (
    HardState,
    Membership,
    Restored,
    Snapshot,
    SnapshotMark,
)
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.hashes import FENCED_MARK, GENERATION_MAX
from swarm_consensus.core.storage.port import Recovered

# The number of a restore is below that of any recovery whose robot has a plausible clock.
_RESTORED_BYTES = 5

Number = Annotated[int, Bounds(maximum=GENERATION_MAX)]


@value
class Generation:
    """
    One generation of a swarm.

    :param number: identifies it; among generations of one origin, the largest replaces the others.
    :param origin: number of the restore that it descends from; 0 if there was none. Generations of
        different origins ignore each other, and neither fences the other.
    :param previous: number of the generation that was recovered.
    :param last_term: term of the last entry that the recovery kept.
    :param last_index: index of that entry.
    :param survivors: the voters that follow without a command of the operator.
    """

    number: Number = 0
    origin: Number = 0
    previous: Number = 0
    last_term: int = 0
    last_index: int = 0
    survivors: tuple[str, ...] = ()


class GenerationStatus(IntEnum):
    """The relation of a robot to the generation in its record."""

    MEMBER = 0  # it takes part
    FOLLOWING = 1  # its next boot sets the old log aside and makes it a member
    FENCED = 2  # its log is of an earlier generation, and it serves nothing
    JOINING = 3  # its old files were set aside; it waits to hear the generation of that number


@value
class GenerationRecord:
    """The content of the record GENERATION_KEY."""

    generation: Generation = Generation()
    status: GenerationStatus = GenerationStatus.MEMBER

    @property
    def apart(self) -> bool:
        """Return whether the robot is isolated from all other robots."""
        return self.status is not GenerationStatus.MEMBER

    @property
    def mark(self) -> int:
        """Return the number that the robot's frames carry in their `swarm`."""
        return FENCED_MARK if self.apart else self.generation.number

    def start_from(self, restored: Restored, robot: str) -> Restored:
        """
        Return the state that Raft starts from, given the one on the disk.

        A robot that is apart ignores its log. A robot without a log knows no voters, so that it
        never founds a second log in its generation.
        """
        if not self.apart and restored.snapshot is not None and restored.snapshot.mark.index:
            return restored
        first = Snapshot(SnapshotMark(0, 0, Membership((), (robot,))), b'')
        return Restored(HardState() if self.apart else restored.hard_state, snapshot=first)

    def record(self) -> Record:
        """Return the record to store."""
        return Record(GENERATION_KEY, _RECORDS.encode(self))


_RECORDS: Codec[GenerationRecord] = Codec({1: GenerationRecord})


def stored_generation(records: Iterable[Record]) -> GenerationRecord:
    """
    Return the generation among a robot's records.

    :raises MalformedError: a newer release wrote the record.
    """
    data = next((record.data for record in records if record.key == GENERATION_KEY), None)
    return GenerationRecord() if data is None else _RECORDS.decode(data)


def restored_generation(seed: bytes) -> Generation:
    """Return the generation of a restored swarm; equal seeds give equal generations."""
    digest = hashlib.blake2b(seed, digest_size=_RESTORED_BYTES).digest()
    number = int.from_bytes(digest, 'big') or 1
    return Generation(number, origin=number)


def join_command(robot: str, number: int) -> str:
    """Return the shell command that moves a stopped robot into a generation."""
    return f'`swarm recover FILE --robot {robot} --join {number}`'


def records_to_follow(recovered: Recovered) -> tuple[Record, ...]:
    """
    Return the records of the storage that must replace this one, or () if it stays.

    A follower keeps all that is not in the log: shared state, stops, keys and agreements.
    """
    kept = stored_generation(recovered.records)
    if kept.status is not GenerationStatus.FOLLOWING:
        return ()
    return (
        *(record for record in recovered.records if record.key != GENERATION_KEY),
        *([Record(RECORDS_LOST_KEY, b'')] if recovered.records_lost else []),
        GenerationRecord(kept.generation).record(),
    )
