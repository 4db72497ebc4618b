"""Decides when a worker closes the velocity gate."""

from __future__ import annotations

from typing import TYPE_CHECKING

from swarm_consensus.features.fleet.charging.protocol.charging import Charging
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import ROLL_OUT_NS
from swarm_consensus.features.fleet.tasks.protocol.execution.run import RobotDriver

if TYPE_CHECKING:
    pass

RUNAWAY = 'the robot moved on after its navigation goal was cancelled or lost'
IN_DOCK = 'the robot is docked, so the navigation goal of another client is cancelled'


class GateHold:
    """
    Blocks the velocities of a robot that moves against its orders.

    :ivar reason: why the gate must block them, or ''.
    """

    def __init__(self, now_ns: int, driver: RobotDriver, charging: Charging | None) -> None:
        self.reason = ''
        self._driver = driver
        self._charging = charging
        # When the robot last moved against its orders; the hold ends ROLL_OUT_NS later.
        self._runaway_ns = now_ns

    def update(self, now_ns: int, *, runaway: bool) -> None:
        """Begin or end the hold; `runaway` is whether the robot moves without a goal."""
        dock = None if self._charging is None else self._charging.dock
        if self._driver.taken_over and dock is not None and dock.has_evidence:
            self.reason = IN_DOCK
            self._runaway_ns = now_ns
        elif runaway and not self._driver.taken_over:
            # Nav2's controller drives its whole path if bt_navigator dies.
            self.reason = RUNAWAY
            self._runaway_ns = now_ns
        elif now_ns - self._runaway_ns > ROLL_OUT_NS:
            # The gate stays closed by itself while its input asks for motion.
            self.reason = ''
