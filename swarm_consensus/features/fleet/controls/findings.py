"""The findings about orders and confirmations; every robot derives them from the log."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
import shlex

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.findings import and_more, first_seen
from swarm_consensus.features.fleet.controls.finding_kinds import (
    CONFIRMATION_OVERDUE,
    FLEET_PARKED,
    ORDER_FAILED,
)
from swarm_consensus.features.fleet.controls.listing import RobotSummary
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.explain import carrier_absence

# A failure of an order is reported after this long, since the robot tries again.
FAILED_S = 10
# A robot that is not parked this long after "park all" is reported.
PARKING_S = 60


class ControlFindings:
    """Finds what waits for an operator."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_tasks(core.state)
        # Since when each robot has failed its order, and since when it has not been parked.
        self._failed_ns: dict[str, int] = {}
        self._unparked_ns: dict[str, int] = {}

    def orders(self, robots: Sequence[RobotSummary], now_ns: int) -> Iterator[Finding]:
        """Yield the findings about "park all", and about the robots that have an order."""
        controls = self._state.controls
        if controls.parked:
            why = f' ({controls.parked.why})' if controls.parked.why else ''
            text = f'all robots are told to park, and do no work{why}'
            yield FLEET_PARKED.finding(text, 'to resume, run `swarm park --release`', shared=True)
        watched = () if self._core.interlock.stopped else robots
        failed = [each.robot for each in watched if each.progress == 'failed']
        unparked = [x.robot for x in watched if controls.parked and x.progress != 'arrived']
        self._failed_ns = first_seen(self._failed_ns, failed, now_ns)
        self._unparked_ns = first_seen(self._unparked_ns, unparked, now_ns)
        late = _lasting(self._failed_ns, FAILED_S, now_ns) | _lasting(
            self._unparked_ns, PARKING_S, now_ns
        )
        if late:
            first = next(each for each in robots if each.robot in late)
            report = controls.progress(first.robot)
            why = report.text if report and first.progress != 'unknown' else 'it does not answer'
            text = f'{first.robot} has not followed its order: {why}' + and_more(len(late), 'robot')
            fix = 'clear its way, or move it by hand; `swarm robots` lists all robots'
            yield ORDER_FAILED.finding(text, fix, shared=True, about=first.robot)

    def confirmations(self) -> Iterator[Finding]:
        """Yield the finding about the confirmations that are overdue."""
        book = self._state.tasks
        if overdue := sorted(filter(self._is_overdue, book.loads.values())):
            trip = book.itineraries[overdue[0]]
            step = f"the {trip.step} of '{trip.task}'"
            text = (
                f'{trip.carrier} still waits for a person to confirm {step} at {trip.place.title}'
            )
            fix = f'check the load, and run `swarm tasks confirm {shlex.quote(trip.task)}`'
            if away := carrier_absence(self._core, trip.task):
                text = f'{step} is still not confirmed, and {away}'
                fix = f'wait until the robot has returned; then {fix}'
            yield CONFIRMATION_OVERDUE.finding(
                text + and_more(len(overdue), 'transport'), fix, shared=True, about=trip.task
            )

    def _is_overdue(self, task: str) -> bool:
        state = self._state
        row = state.controls.confirmations(state.tasks.live[task])
        if row is None or not state.controls.awaits_confirmation(state.tasks, task):
            return False
        return 0 < row.terms.confirm_timeout_ms <= state.keyvalue.leases.time_ms - row.reached_ms


def _lasting(since_ns: Mapping[str, int], duration_s: int, now_ns: int) -> set[str]:
    return {robot for robot, at_ns in since_ns.items() if now_ns - at_ns >= duration_s * SECOND}
