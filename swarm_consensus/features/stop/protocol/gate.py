"""
Velocity gate that passes or blocks commands from a robot's controller to its base.

The gate stays closed until the robot's consensus_node permits motion, and closes again when that
node is silent. The robot's own odometry determines whether it is at rest.
"""

from __future__ import annotations

import math

from swarm_consensus.core.base.values import value
from swarm_consensus.features.stop.protocol.messages import Motion
from swarm_consensus.features.stop.protocol.rest import DEFAULT_POSE, OdometryPose, RestDetector

# The hold after an invalid velocity must expire: it makes the worker cancel its goal, and then no
# valid velocity may ever follow.
INVALID_MS = 1000
# A controller that is silent for this long while it asks for motion is assumed to have died.
INPUT_MS = 500
# A requested hold ends once the controller has asked for no motion for this long: after a release,
# and if the requester is silent. The latter exceeds the 5 s that Nav2 waits in a recovery.
RELEASED_MS = 1000
ABANDONED_MS = 10_000


@value
class GateOrder:
    """
    Command from the robot's consensus_node to the gate.

    :param held: whether the robot must not move.
    :param incarnation: boot of the robot; 0 if no gate is reporting, in which case the order must
        not open a gate.
    :param hold: hold counter; see FleetStop.
    """

    held: bool
    incarnation: int
    hold: int


class VelocityGate:
    """
    Velocity gate of one robot. All times are milliseconds on the same clock.

    :param silence_ms: how long the robot may move while its consensus_node is silent; 0 for no
        limit.
    :param linear_max: speed in m/s below which the robot is at rest.
    :param angular_max: turn rate in rad/s below which the robot is at rest.
    """

    def __init__(self, silence_ms: int, linear_max: float, angular_max: float) -> None:
        self._silence_ms = silence_ms
        self._rest = RestDetector(linear_max, angular_max)
        self._order = GateOrder(held=True, incarnation=0, hold=0)
        self._ordered_ms = 0
        self._invalid_until_ms = 0
        self._moving_ms: int | None = None
        self._hold = ''
        self._hold_ms = 0
        self._quiet_ms = 0

    @property
    def order(self) -> GateOrder:
        """Return the last order received."""
        return self._order

    def obey(self, order: GateOrder, now_ms: int) -> None:
        """Process an order from consensus_node."""
        if order != self._order:
            # The robot may have moved since the previous order.
            self._rest.restart()
        self._order = order
        self._ordered_ms = now_ms

    def hold(self, reason: str, now_ms: int) -> None:
        """Start or renew a hold that another node requests; an empty reason releases it."""
        if reason:
            self._hold = reason
            self._hold_ms = now_ms
            self._quiet_ms = ABANDONED_MS
        else:
            self._quiet_ms = min(self._quiet_ms, RELEASED_MS)

    def _is_held(self, now_ms: int) -> bool:
        return now_ms < self._hold_ms + self._quiet_ms

    def input_ended(self, now_ms: int) -> bool:
        """Return True once if the input has ended in motion, so that the base needs a zero."""
        ended = self._moving_ms is not None and now_ms - self._moving_ms >= INPUT_MS
        if ended:
            self._moving_ms = None
        return ended

    def fault(self, now_ms: int) -> str:
        """
        Return why the gate itself holds the robot, or '' if it does not.

        consensus_node answers a fault with `held`, so a fault must never depend on `held`.
        """
        if now_ms < self._invalid_until_ms:
            return 'the controller sends a velocity that is not finite'
        if self._is_held(now_ms):
            return self._hold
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
        """Process a velocity command from the controller."""
        self._invalid_until_ms = 0 if math.isfinite(linear + angular) else now_ms + INVALID_MS
        self._moving_ms = now_ms if linear or angular else None
        if (linear or angular) and self._is_held(now_ms):
            self._hold_ms = now_ms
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
        """Process an odometry sample; see `RestDetector.measure`."""
        self._rest.measure(linear, angular, now_ms, pose, stamp_ms)

    def motion(self, now_ms: int) -> Motion:
        """Return the motion state of the robot."""
        if not self._rest.is_measured(now_ms):
            return Motion.UNKNOWN
        return Motion.STOPPING if self.is_open(now_ms) else self._rest.motion()
