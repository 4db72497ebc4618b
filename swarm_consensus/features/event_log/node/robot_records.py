"""The records of the streams `positions` and `stops`, as JSON (docs/event-log.md)."""

from __future__ import annotations

from collections.abc import Iterable
import math
from typing import Any

import msgspec

from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.features.event_log.protocol.records import Channel, NewRecord, RecordAppend

POSITIONS = Channel('/positions', 'json')
STOPS = Channel('/stops', 'json')
# Each write syncs the disk, so a robot records its position only after this distance and time.
MOVED_M, PERIOD_NS = 0.25, 2_000_000_000
# A worker reports once a second; after this long without a report, the position is unknown.
SILENCE_NS = 5_000_000_000


class PositionRecords:
    """
    Turns the reports of a robot's worker into records; a robot at rest writes none.

    A position holds until the next record of the same boot. `lost` marks where the reports end.

    :param incarnation: number of this boot.
    """

    def __init__(self, incarnation: int) -> None:
        self._incarnation = incarnation
        self._written: Point3 | None = None
        self._written_ns = -PERIOD_NS
        self._reported: Point3 = (0.0, 0.0, 0.0)
        self._reported_ns = 0

    def report(self, position: Point3 | None, time_ns: int) -> RecordAppend:
        """Return the records for a report; None means that the worker reports no position."""
        records = tuple(self.check(time_ns).records)
        if position is None:
            return RecordAppend(records + self._lose(time_ns))
        self._reported, self._reported_ns = position, time_ns
        moved = self._written is None or math.dist(position, self._written) >= MOVED_M
        # The wall clock may be set back.
        if moved and abs(time_ns - self._written_ns) >= PERIOD_NS:
            records += (self._record('appeared' if self._written is None else 'moved', time_ns),)
            self._written, self._written_ns = position, time_ns
        return RecordAppend(records)

    def check(self, time_ns: int) -> RecordAppend:
        """Return a `lost` record, dated at the last report, if the reports have ceased."""
        silent = time_ns - self._reported_ns > SILENCE_NS
        return RecordAppend(self._lose(self._reported_ns) if silent else ())

    def _lose(self, time_ns: int) -> tuple[NewRecord, ...]:
        written, self._written = self._written, None
        return () if written is None else (self._record('lost', time_ns),)

    def _record(self, event: str, time_ns: int) -> NewRecord:
        position = [round(each, 3) for each in self._reported]
        fields = {'event': event, 'position': position, 'incarnation': self._incarnation}
        return NewRecord(msgspec.json.encode(fields), POSITIONS, published_ns=time_ns)


def stops_append(before: Iterable[str], now: Iterable[str], time_ns: int) -> RecordAppend:
    """Return a record for each stop that has begun or ceased to hold on this robot."""
    old, new = set(before), set(now)
    changes: list[dict[str, Any]] = [
        *({'event': 'stopped', 'stop': stop} for stop in sorted(new - old)),
        *({'event': 'released', 'stop': stop} for stop in sorted(old - new)),
    ]
    return RecordAppend(
        tuple([NewRecord(msgspec.json.encode(each), STOPS, '', time_ns) for each in changes])
    )
