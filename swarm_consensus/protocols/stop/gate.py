"""
The gate between the controller of a robot and its base: it lets velocities through, or it does not.

It is shut from the start until the robot's consensus_node has told it that the robot may move, and
again when that node is silent. Whether the robot is at rest is read from its own odometry.
"""

from __future__ import annotations

import math

from swarm_consensus.protocols.stop.messages import Motion
from swarm_consensus.protocols.stop.rest import DEFAULT_POSE, OdometryPose, RestDetector
from swarm_consensus.protocols.values import value

# The hold after an invalid velocity must expire: it makes the worker cancel its goal, and then no
# valid velocity may ever follow.
INVALID_MS = 1000


@value
class GateOrder:
    """
    What the robot's consensus_node tells the gate.

    :param held: the robot must not move.
    :param incarnation: boot of the robot; 0: no gate reports, and none may open by this.
    :param hold: see FleetStop.
    """

    held: bool
    incarnation: int
    hold: int


class VelocityGate:
    """
    The gate of one robot. Times are milliseconds on one clock.

    :param silence_ms: how long the robot may move while its consensus_node is silent; 0: for ever.
    :param linear_max: speed in m/s below which the robot is at rest.
    :param angular_max: likewise, in rad/s.
    """

    def __init__(self, silence_ms: int, linear_max: float, angular_max: float) -> None:
        self._silence_ms = silence_ms
        self._rest = RestDetector(linear_max, angular_max)
        self._order = GateOrder(held=True, incarnation=0, hold=0)
        self._ordered_ms = 0
        self._invalid_until_ms = 0

    @property
    def order(self) -> GateOrder:
        """Return what the gate was told last."""
        return self._order

    def obey(self, order: GateOrder, now_ms: int) -> None:
        """Take in what consensus_node says."""
        if order != self._order:
            # It may have moved since.
            self._rest.restart()
        self._order = order
        self._ordered_ms = now_ms

    def fault(self, now_ms: int) -> str:
        """
        Return why the gate holds the robot by its own decision; '': it does not.

        consensus_node answers a fault with `held`, so a fault must never depend on `held`.
        """
        if now_ms < self._invalid_until_ms:
            return 'the controller sends a velocity that is no number'
        # An order without an incarnation may be older than this gate.
        if not self._order.incarnation:
            return 'consensus_node has not said yet whether a stop holds'
        if 0 < self._silence_ms < now_ms - self._ordered_ms:
            return f'consensus_node has been silent for {self._silence_ms / 1000:g} s'
        return ''

    def is_open(self, now_ms: int) -> bool:
        """Return whether velocities may pass."""
        return not (self._order.held or self.fault(now_ms))

    def command(self, linear: float, angular: float, now_ms: int) -> None:
        """Take in the speeds that the controller requests."""
        self._invalid_until_ms = 0 if math.isfinite(linear + angular) else now_ms + INVALID_MS
        if self.is_open(now_ms):
            self._rest.command(linear, angular, now_ms)

    def measure(
        self,
        linear: float,
        angular: float,
        now_ms: int,
        pose: OdometryPose = DEFAULT_POSE,
        stamp_ms: int = 0,
    ) -> None:
        """Take in odometry; see `RestDetector.measure`."""
        self._rest.measure(linear, angular, now_ms, pose, stamp_ms)

    def motion(self, now_ms: int) -> Motion:
        """Return how the robot moves."""
        if not self._rest.is_measured(now_ms):
            return Motion.UNKNOWN
        return Motion.STOPPING if self.is_open(now_ms) else self._rest.motion()
