"""Reports the steps of missions to the event log."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.event_log.messages import StepBatch, StepRecord, TrailQueue
from swarm_consensus.features.fleet.missions.engine.texts import describe
from swarm_consensus.features.fleet.missions.protocol.events import Event, Recorded
from swarm_consensus.features.fleet.missions.protocol.state import with_missions

# An event has at most one of these fields, which hold JSON.
_PAYLOADS = ('input', 'result', 'payload', 'value')


@value
class StepsNotification(StepBatch):
    """New events in the history of a mission."""

    events: tuple[Recorded, ...]

    def steps(self) -> Iterator[StepRecord]:
        """Yield the events as records."""
        for number, recorded in enumerate(self.events, start=self.first):
            yield StepRecord(
                mission=self.mission,
                serial=self.serial,
                run=self.run,
                number=number,
                kind=type(recorded.event).__name__,
                text=describe(recorded.event),
                data=_payload(recorded.event),
            )


@value
class _Position:
    """Number of events collected from a run; `history` is the run's live event list."""

    serial: int
    run: int
    history: list[Recorded]
    count: int


class StepReporter:
    """Remembers how much of each mission's history the event log has received."""

    def __init__(self, core: Core) -> None:
        self._state = with_missions(core.state)
        self._queue = core.shared(TrailQueue)
        self._positions: dict[str, _Position] = {}

    def on_boot(self) -> None:
        """Skip the closed missions, which an earlier boot has already reported."""
        self._positions = {
            row.mission: _Position(row.begun, row.run, row.history, len(row.history))
            for row in self._state.missions.rows()
            if row.status.closed
        }

    def on_snapshot_installed(self) -> None:
        """Drop the missions that are missing from the snapshot."""
        self.report_steps([name for name in self._positions if not self._state.missions.get(name)])

    def report_steps(self, names: Iterable[str]) -> None:
        """Collect the new history events of the named missions."""
        if not self._queue.is_enabled:
            return
        for name in names:
            row = self._state.missions.get(name)
            before = self._positions.pop(name, None)
            count = 0
            if before is not None:
                if row is not None and (row.begun, row.run) == (before.serial, before.run):
                    count = before.count
                else:
                    # Collect the last events of a run that was superseded or immediately removed.
                    self._queue_events(name, before)
            if row is not None:
                self._queue_events(name, _Position(row.begun, row.run, row.history, count))
                self._positions[name] = _Position(row.begun, row.run, row.history, len(row.history))

    def _queue_events(self, mission: str, at: _Position) -> None:
        if events := tuple(at.history[at.count :]):
            self._queue.notifications.append(
                StepsNotification(mission, at.serial, at.run, at.count + 1, events)
            )


def _payload(event: Event) -> Any:
    data = b''.join([getattr(event, name, b'') for name in _PAYLOADS])
    try:
        return msgspec.json.decode(data or b'null')
    except (msgspec.DecodeError, ValueError, RecursionError):
        # Python accepts more than standard JSON, such as NaN.
        return data.decode(errors='replace')
