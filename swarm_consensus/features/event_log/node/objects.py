"""Records of the `objects` stream: changes between successive object maps."""

from __future__ import annotations

import math

import msgspec
from rclpy.serialization import deserialize_message

from swarm_consensus.features.event_log.protocol.records import Channel, NewRecord, RecordAppend
from swarm_consensus.msg import MapObject, ObjectMap

OBJECTS = Channel('/objects', 'json')
# Minimum distance from the last recorded position; smaller moves are mostly noise.
MOVED_M = 0.5


class ObjectRecords:
    """Compares each map with the last recorded state of its objects."""

    def __init__(self) -> None:
        # Last recorded state and frame, by object ID.
        self._written: dict[str, tuple[MapObject, str]] = {}

    def append(self, serialized: bytes, time_ns: int) -> RecordAppend:
        """Return a record for each changed object in an ObjectMap, if any."""
        message = deserialize_message(serialized, ObjectMap)
        frame, records = message.header.frame_id, []
        for each in message.objects:
            if event := self._change(each, frame):
                self._written[each.id] = (each, frame)
                records.append(_record(event, each, frame, time_ns))
        for name in sorted(self._written.keys() - {each.id for each in message.objects}):
            records.append(_record('gone', *self._written.pop(name), time_ns))
        return RecordAppend(tuple(records))

    def _change(self, now: MapObject, frame: str) -> str:
        if now.id not in self._written:
            return 'appeared'
        before, frame_before = self._written[now.id]
        if _identity(now) != _identity(before):
            return 'changed'
        far = math.dist((now.x, now.y, now.z), (before.x, before.y, before.z)) >= MOVED_M
        return 'moved' if far or frame != frame_before else ''


def _identity(thing: MapObject) -> object:
    return thing.labels[:1], thing.level, thing.status, thing.aliases


def _record(event: str, thing: MapObject, frame: str, time_ns: int) -> NewRecord:
    fields = {
        'event': event,
        'id': thing.id,
        'aliases': thing.aliases,
        'probabilities': dict(zip(thing.labels, thing.probabilities, strict=True)),
        'level': thing.level,
        'status': thing.status,
        'voters': thing.voters,
        'frame': frame,
        'position': (thing.x, thing.y, thing.z),
    }
    return NewRecord(msgspec.json.encode(fields), OBJECTS, thing.id, time_ns)
