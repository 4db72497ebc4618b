"""The batteries of the robots on a site, published on `battery_state`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
import math
from typing import Any

from sensor_msgs.msg import BatteryState

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.simulation.embedded.battery import Battery
from swarm_consensus.simulation.node import messages
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.node.trip import Bodies
from swarm_consensus.simulation.node.world import Timer

UPDATE_HZ = 10.0
PUBLISH_HZ = 1.0
_UNMEASURED = ('voltage', 'temperature', 'design_capacity')


class SimulatedBatteries:
    """
    The batteries and their publishers.

    :param publisher: creates a publisher from its type, topic and depth.
    :param power: switches a robot's motors on or off; called at every update.
    """

    def __init__(
        self,
        settings: SimulationSettings,
        chargers: tuple[Point, ...],
        namespaces: Mapping[str, str],
        publisher: Callable[[type, str, int], Any],
        power: Callable[[str, bool], None],
    ) -> None:
        self._chargers = chargers
        self._power = power
        self._batteries = {robot: settings.new_battery(robot) for robot in namespaces}
        self._publishers = {
            robot: publisher(BatteryState, f'{namespace}/battery_state', 1)
            for robot, namespace in namespaces.items()
        }
        self._updating = Timer(UPDATE_HZ)
        self._publishing = Timer(PUBLISH_HZ)

    def step(self, bodies: Bodies, now_s: float) -> None:
        """Drain or charge the batteries, and publish their state when it is due."""
        if not self._updating.due(now_s):
            return
        due = self._publishing.due(now_s)
        for robot, battery in self._batteries.items():
            if bodies.has_pose(robot, now_s):
                x_m, y_m, _ = bodies.pose(robot)
                battery.update((x_m, y_m), now_s, self._chargers)
            self._power(robot, not battery.empty)
            if due:
                self._publishers[robot].publish(_state_message(battery, now_s))


def _state_message(battery: Battery, now_s: float) -> BatteryState:
    reading = battery.reading()
    state = BatteryState(present=True, **dict.fromkeys(_UNMEASURED, math.nan))
    state.header.stamp = messages.stamp(now_s)
    state.percentage = reading.percentage
    state.charge = reading.charge
    state.capacity = reading.capacity
    state.current = reading.current
    state.power_supply_status = int(reading.power_supply_status)
    return state
