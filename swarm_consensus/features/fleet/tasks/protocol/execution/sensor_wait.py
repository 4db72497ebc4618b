"""Lets a robot whose sensors are off in its dock take a task: it undocks, waits, then drives."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.driving.protocol.refusal import BLIND, SENSORS_OFF, TaskRefusal

# The time that a lidar gets to start after undocking.
SENSOR_START_NS = 20 * SECOND


class SensorWait:
    """
    Tells sensors that are expected to be off from those that have failed.

    :ivar waits: whether the robot takes tasks, but must not drive yet.
    :ivar fault: why the robot cannot see, if that is not expected.
    """

    def __init__(self) -> None:
        self.waits = False
        self.fault: TaskRefusal | None = None
        # The sensors may be off until this time; None once the undocked robot could drive.
        self._due_ns: int | None = None

    def observe(self, now_ns: int, refusal: TaskRefusal | None, *, docked: bool) -> None:
        """Record the driver's refusal, and whether the robot may be in a dock."""
        if docked:
            self._due_ns = now_ns + SENSOR_START_NS
        elif refusal is None:
            self._due_ns = None
        self.waits = self.expects(now_ns, refusal)
        cannot_see = refusal is not None and refusal.code in (BLIND, SENSORS_OFF)
        self.fault = refusal if cannot_see and not self.waits else None

    def expects(self, now_ns: int, refusal: TaskRefusal | None) -> bool:
        """Return whether a refusal is only for sensors that need not be on yet."""
        is_early = self._due_ns is not None and now_ns <= self._due_ns
        return is_early and refusal is not None and refusal.code == SENSORS_OFF
