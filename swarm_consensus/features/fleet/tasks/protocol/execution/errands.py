"""Executes the drives and calls that are no task: for charging, or for a directive."""

from __future__ import annotations

from collections.abc import Callable
import math
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.charging.protocol.charging import Charging
from swarm_consensus.features.fleet.charging.protocol.errand import Errand, ErrandKind
from swarm_consensus.features.fleet.driving.protocol.calls import EndCallback
from swarm_consensus.features.fleet.tasks.protocol.execution.directed import DirectedDrive
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import (
    ExecutionPlan,
    ExecutionResult,
)
from swarm_consensus.features.fleet.tasks.protocol.execution.run import ExecutionRun, RunFactory
from swarm_consensus.features.fleet.tasks.protocol.itinerary import PICKUP

if TYPE_CHECKING:
    pass

# A robot has reached a charger's location within this distance.
AT_CHARGER_M = 0.45


@value
class _ErrandRun:
    """A drive or call for charging or for a directive, and its execution."""

    errand: Errand
    run: ExecutionRun


class ErrandRunner:
    """
    Runs one errand at a time, and reports its end to the part that asked for it.

    :ivar is_suspended: whether errands are forbidden.
    """

    def __init__(
        self,
        runs: RunFactory,
        charging: Charging | None,
        directed: DirectedDrive,
        dock_timeout_s: float,
    ) -> None:
        self.is_suspended = False
        self._runs = runs
        self._charging = charging
        self._directed = directed
        self._dock_timeout_s = dock_timeout_s
        self._current: _ErrandRun | None = None

    @property
    def is_running(self) -> bool:
        """Whether an errand is in progress."""
        return self._current is not None

    def suspend(self, now_ns: int, suspended: bool) -> None:
        """Forbid or allow errands; one in progress is stopped."""
        self.is_suspended = suspended
        if suspended and self._current is not None:
            self._current.run.stop(now_ns)

    def switch_to(self, now_ns: int, errand: Errand | None) -> ExecutionRun | None:
        """Start the due errand, or first stop another one; return the run in progress."""
        if self._current is None:
            if errand is None:
                return None
            self._current = self._start_errand(now_ns, errand)
        if self._current.errand != errand:
            self._current.run.stop(now_ns)
        return self._current.run

    def finish_errand(self, now_ns: int, position: Point | None, result: ExecutionResult) -> None:
        """Report the end of the errand in progress, unless it was stopped."""
        ended = self._current
        assert ended is not None
        self._current = None
        if ended.run.stop_ordered:
            return
        if ended.errand.kind is ErrandKind.DIRECTED:
            self._directed.ended(now_ns, position, result.reason)
        else:
            assert self._charging is not None
            self._charging.ended(now_ns, ended.errand, result.reason)

    def _start_errand(self, now_ns: int, errand: Errand) -> _ErrandRun:
        def start_call(_: int, on_end: EndCallback) -> Callable[[], object]:
            assert self._charging is not None
            return self._charging.start_call(errand, on_end)

        plan = _plan_of(errand, self._dock_timeout_s)
        place = (*errand.to.point, 0.0)
        if errand.kind is ErrandKind.DIRECTED:
            place = self._runs.standing_place(place)
        return _ErrandRun(errand, self._runs.new_run(now_ns, place, plan, start_call))


def _plan_of(errand: Errand, timeout_s: float) -> ExecutionPlan:
    """Return the plan of an errand; `timeout_s` is that of a call."""
    if errand.kind in (ErrandKind.PARK, ErrandKind.DIRECTED):
        return ExecutionPlan(heading=errand.to.heading)
    if errand.kind is ErrandKind.DRIVE:
        return ExecutionPlan(near_m=AT_CHARGER_M, heading=errand.to.heading)
    name = 'docking' if errand.kind is ErrandKind.DOCK else 'undocking'
    # A pickup does not drive if the robot is there, which with this tolerance it always is.
    return ExecutionPlan((name,), near_m=math.inf, work_ns=round(timeout_s * SECOND), step=PICKUP)
