"""Docks at a charger with the calls that `docking` selects. It implements `ChargerDock`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
import math
from typing import Any

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.features.fleet.driving.node.calls import WorkCall
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd, EndCallback
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.site.settings import MARGIN_MIN_M
from swarm_consensus.features.fleet.tasks.worker.validation import DOCK, NO_TASK, UNDOCK, dock_works
from swarm_consensus.features.fleet.tasks.worker.work_clients import WorkClients
from swarm_consensus.features.fleet.tasks.worker.works import Work

# Localization noise that is tolerated for a robot that starts beyond its leeway.
NOISE_M = 0.05
# Nav2's server drives a loop if it passes its dock. So docking is cancelled if the robot is this
# near the dock, and this far off the line's direction.
LAST_STRETCH_M = 0.25
CROOKED_RAD = 0.5
NOT_DOCKED = 'the docking server reports that the robot is not docked'


@dataclass
class _SupervisedCall:
    """A call to dock or undock. The robot may be `limit_m` from the line to the dock."""

    work: Work
    charger: Location
    limit_m: float
    told: EndCallback
    call: WorkCall | None = None
    # Why it was cancelled, or ''.
    fault: str = ''

    def ended(self, end: CallEnd, reason: str) -> None:
        result = self.call.result if self.call and self.work.type == 'UndockRobot' else None
        if self.fault:
            self.told(CallEnd.ABORTED, self.fault)
        elif end is CallEnd.ABORTED and result is not None and result.success:
            # Nav2 then aborts with the default result, which has no text.
            self.told(end, NOT_DOCKED)
        else:
            self.told(end, reason)


class WorkDock:
    """One robot's docking calls. It cancels one that leaves the held floor or turns in the dock."""

    def __init__(self, node: ManagedNode, group: CallbackGroup, values: Mapping[str, Any]) -> None:
        self._works = {work.capability: work for work in dock_works(values)}
        self._clients = WorkClients(node, self._works.values(), group)
        self.undocks = UNDOCK in self._works
        margin_m = max(values['site_margin'], MARGIN_MIN_M)
        self._leeway_m = margin_m / 2 if values['site_right_of_way'] else math.inf
        self._dock_m = values['site_dock_distance']
        self._at: RobotLocation | str = 'it is starting'
        self._call: _SupervisedCall | None = None

    def dock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        return self._begin(DOCK, charger, told)

    def undock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        return self._begin(UNDOCK, charger, told)

    def step(self, at: RobotLocation | str) -> None:
        """Supervise the call; `at` is the robot's pose, or why it is unknown."""
        self._at = at
        supervised = self._call
        if supervised is None or supervised.call is None or supervised.call.over:
            return
        if not supervised.fault and (fault := self._fault_of(supervised)):
            supervised.fault = fault
            supervised.call.cancel()
        supervised.call.look()

    def destroy(self) -> None:
        """Cancel the call and destroy the clients."""
        call = None if self._call is None else self._call.call
        if call is not None and not call.over:
            call.cancel()
        self._clients.destroy()

    def _off_line_m(self, charger: Location) -> float:
        """Return the robot's distance from the line to the dock; infinite without a pose."""
        if isinstance(self._at, str):
            return math.inf
        here = self._at.x_m, self._at.y_m
        ahead_m, _ = charger.relative(here)
        low_m, high_m = sorted((0.0, self._dock_m))
        return math.dist(here, charger.ahead(min(max(ahead_m, low_m), high_m)))

    def _fault_of(self, supervised: _SupervisedCall) -> str:
        """Return why a call must not go on, or ''."""
        at = self._at
        charger = supervised.charger
        if self._off_line_m(charger) > supervised.limit_m:
            left = f'the robot has left the floor that it holds ({self._leeway_m:g} m)'
            return at if isinstance(at, str) else f'{left}; check site.dock_distance'
        if isinstance(at, str) or charger.heading is None or supervised.work.type != 'DockRobot':
            return ''
        to_dock_m = math.dist((at.x_m, at.y_m), charger.ahead(self._dock_m))
        is_in_dock = to_dock_m < LAST_STRETCH_M < abs(self._dock_m)
        # A robot may dock forwards or backwards.
        is_crooked = abs(math.remainder(at.yaw - charger.heading, math.pi)) > CROOKED_RAD
        return 'the robot stands crooked in its dock' if is_in_dock and is_crooked else ''

    def _begin(self, name: str, charger: Location, told: EndCallback) -> Callable[[], object]:
        work = self._works.get(name)
        if work is None:
            told(CallEnd.SUCCEEDED, '')
            return lambda: None
        start_m = 0.0 if isinstance(self._at, str) else self._off_line_m(charger) + NOISE_M
        supervised = _SupervisedCall(work, charger, max(self._leeway_m, start_m), told)
        self._call = supervised
        if fault := self._fault_of(supervised):
            told(CallEnd.ABORTED, fault)
            return lambda: None
        place = {'x': charger.x, 'y': charger.y, 'heading': charger.heading or 0.0}
        arguments = NO_TASK | place | {'location': charger.name}
        supervised.call = self._clients.begin(name, arguments, supervised.ended)
        return (lambda: None) if supervised.call is None else supervised.call.cancel
