"""Docks at a charger with the calls that `docking` selects. It implements `ChargerDock`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
import math
from typing import Any

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.features.driving.node.calls import WorkCall
from swarm_consensus.features.driving.protocol.calls import CallEnd, EndCallback
from swarm_consensus.features.driving.protocol.motion import RobotLocation
from swarm_consensus.features.site.locations import Location
from swarm_consensus.features.site.settings import MARGIN_MIN_M
from swarm_consensus.features.tasks.worker.validation import DOCK, NO_TASK, UNDOCK, dock_works
from swarm_consensus.features.tasks.worker.work_clients import WorkClients

# Localization noise that is tolerated for a robot that starts beyond its leeway.
NOISE_M = 0.05


class WorkDock:
    """One robot's docking calls. With right of way, it cancels one that leaves the held floor."""

    def __init__(self, node: ManagedNode, group: CallbackGroup, values: Mapping[str, Any]) -> None:
        self._works = {work.capability: work for work in dock_works(values)}
        self._clients = WorkClients(node, self._works.values(), group)
        margin_m = max(values['site_margin'], MARGIN_MIN_M)
        self._leeway_m = margin_m / 2 if values['site_right_of_way'] else math.inf
        self._dock_m = values['site_dock_distance']
        self._call: WorkCall | None = None
        self._here: tuple[float, float] | None = None
        self._line, self._limit_m, self._fault = [(0.0, 0.0)], math.inf, ''

    def dock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        return self._begin(DOCK, charger, told)

    def undock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        return self._begin(UNDOCK, charger, told)

    def step(self, at: RobotLocation | str) -> None:
        """Supervise the call; `at` is the robot's pose, or why it is unknown."""
        self._here = None if isinstance(at, str) else (at.x_m, at.y_m)
        if (call := self._call) is None or call.over:
            return
        if not self._fault and self._distance_m() > self._limit_m:
            left = f'the robot has left the floor that it holds ({self._leeway_m:g} m)'
            self._fault = at if isinstance(at, str) else left
            call.cancel()
        call.look()

    def destroy(self) -> None:
        """Cancel the call and destroy the clients."""
        if self._call is not None and not self._call.over:
            self._call.cancel()
        self._clients.destroy()

    def _distance_m(self) -> float:
        return math.inf if self._here is None else min(math.dist(self._here, x) for x in self._line)

    def _begin(self, name: str, charger: Location, told: EndCallback) -> Callable[[], object]:
        work, call = self._works.get(name), None
        if work is None:
            told(CallEnd.SUCCEEDED, '')
            return lambda: None
        self._line, self._fault = [charger.ahead(self._dock_m * n / 20) for n in range(21)], ''
        self._limit_m = max(self._leeway_m, self._distance_m() + NOISE_M if self._here else 0.0)

        def ended(end: CallEnd, reason: str) -> None:
            result = call.result if call and work.type == 'UndockRobot' else None
            if call is self._call and self._fault:
                end, reason = CallEnd.ABORTED, self._fault
            elif end is CallEnd.ABORTED and result is not None and result.success:
                # Nav2 aborts with the default result if the robot is not docked.
                end, reason = CallEnd.SUCCEEDED, ''
            told(end, reason)

        place = {'x': charger.x, 'y': charger.y, 'heading': charger.heading or 0.0}
        arguments = NO_TASK | place | {'location': charger.name}
        call = self._call = self._clients.begin(name, arguments, ended)
        return (lambda: None) if call is None else call.cancel
