"""
The records with which the robots of a restored swarm start.

The parts of an archive were captured at slightly different times, and some robots may not be
restored. So each robot gets the union of what all robots knew, and none of their votes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from random import SystemRandom

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.core.radio.runtime.message_kinds import record_codec
from swarm_consensus.features.admin.access.stored_changes import recorded_changes
from swarm_consensus.features.agreed.manifest import MANIFEST as AGREED
from swarm_consensus.features.agreed.protocol.effects import SubjectKept
from swarm_consensus.features.agreed.runtime.accusations import Accusation
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.shared_state.protocol.context import Context
from swarm_consensus.features.shared_state.protocol.effects import (
    Image,
    Own,
    ReplicaMetadata,
    ReplicaWrite,
)
from swarm_consensus.features.shared_state.protocol.ids import replica_id
from swarm_consensus.features.shared_state.protocol.messages import tabled
from swarm_consensus.features.shared_state.protocol.state import ReplicaState
from swarm_consensus.features.shared_state.runtime.records import SETTLEMENTS, records_of, restored
from swarm_consensus.features.shared_state.runtime.standby import SETTLED_KEY
from swarm_consensus.features.stop.protocol.messages import STOPS_MAX, Series, Stop
from swarm_consensus.features.stop.runtime.records import kept_stops, stops_record

# Prefixes of the completed requests of the shared state, which stay with their robot.
_REQUESTS = ('shared_request/', 'shared_seen/')
_DELTA_BYTES = 1 << 20
_AGREED = record_codec(AGREED)


class MergedRecords:
    """
    The union of the records of all robots.

    :ivar key_histories: the changes of keys of each robot.
    :ivar stops: the newest stop of each series.
    :raises MalformedError: a record is invalid.
    """

    def __init__(self, robots: Mapping[str, Sequence[Record]]) -> None:
        self.key_histories = {robot: recorded_changes(each) for robot, each in robots.items()}
        self.stops: dict[Series, Stop] = {}
        self._subjects: dict[str, SubjectKept] = {}
        self._accusations: dict[str, Record] = {}
        self._shared = ReplicaState()
        # The replica of the highest level, from which robots without one start.
        self._newest: Image | None = None
        for records in robots.values():
            self._add(records)

    def add_stops(self, stops: Iterable[Stop]) -> None:
        """Add active stops, unless newer ones of their series are known."""
        for stop in stops:
            if stop.order >= self.stops.get(stop.series, stop).order:
                self.stops[stop.series] = stop

    def _add(self, records: Sequence[Record]) -> None:
        self.add_stops(kept_stops(records))
        for record in AGREED.own_records(records):
            kept = _AGREED.decode(record.data or b'')
            if isinstance(kept, Accusation):
                self._accusations[record.key] = record
            elif isinstance(kept, SubjectKept):
                if kept.epoch >= self._subjects.get(kept.subject, kept).epoch:
                    self._subjects[kept.subject] = replace(kept, missed=())
        image, _ = restored(records)
        if image is not None:
            _join(self._shared, ReplicaState(image.metadata.context, image.writes))
            if self._newest is None or image.metadata.level > self._newest.metadata.level:
                self._newest = image

    def of(self, robot: str, own: Sequence[Record], incarnation: int) -> Iterator[Record]:
        """
        Yield the records of a robot of the new swarm, except for the changes of keys.

        :param own: its records in the archive.
        :param incarnation: a number above its earlier boots.
        """
        yield stops_record(tuple(self.stops.values())[:STOPS_MAX])
        yield from self._accusations.values()
        yield from (Record(kept.key, _AGREED.encode(kept)) for kept in self._subjects.values())
        yield from (record for record in own if record.key.startswith(_REQUESTS))
        if self._newest is not None:
            nameless = replace(self._newest, metadata=replace(self._newest.metadata, own=()))
            yield from self._replica(robot, restored(own)[0] or nameless, incarnation)

    def _replica(self, robot: str, image: Image, incarnation: int) -> list[Record]:
        state = ReplicaState(image.metadata.context, image.writes)
        level = self._level
        _join(state, self._shared)
        # The robot writes under a new name. It keeps the old ones to repeat writes that a
        # settlement has made void.
        name = replica_id(robot, level, incarnation, SystemRandom().getrandbits(63))
        metadata = ReplicaMetadata(
            (*image.metadata.own, Own(name, 0, 0)),
            state.context.level,
            *tabled(list(state.context.spans())),
            image.metadata.settlement,
        )
        writes = tuple(((write[3], write[4]), write) for write in state.writes())
        return records_of(ReplicaWrite(writes, metadata))

    @property
    def _level(self) -> int:
        return 0 if self._newest is None else self._newest.metadata.level

    def align(self, state: ReplicatedState) -> None:
        """Add to the state a settlement that was committed after the state was captured."""
        settlement = None if self._newest is None else self._newest.metadata.settlement
        if settlement is not None:
            item = state.keyvalue.get(SETTLED_KEY)
            # The version of the key must equal the level.
            for _ in range(0 if item is None else item.version, settlement.level):
                state.keyvalue.apply(state.index, Put(SETTLED_KEY, SETTLEMENTS.encode(settlement)))


def _join(state: ReplicaState, other: ReplicaState) -> None:
    for delta in other.missing(Context(), _DELTA_BYTES):
        state.join(delta)
