"""Tests of when a robot counts as moving."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.driving.protocol.motion import MotionHistory


def test_rest_requires_observed_standstill() -> None:
    motion = MotionHistory(0)
    now_ns = 0

    def seen(speed: float, seconds: float, turn: float = 0.0) -> bool:
        nonlocal now_ns
        x_m = yaw = 0.0
        for _ in range(round(seconds * 20)):
            now_ns += SECOND // 20
            x_m, yaw = x_m + speed / 20, yaw + turn / 20
            motion.see(now_ns, now_ns, x_m, 0.0, yaw)
        return motion.resting(now_ns)

    assert not seen(0.0, 0.2)
    assert seen(0.0, 0.5)
    assert not seen(0.1, 1.0) and not seen(0.0, 1.0, turn=0.5)
    assert now_ns - motion.turned_ns < SECOND
    assert seen(0.0, 0.5)
    # A repeated or missing transform is no evidence that the robot is at rest.
    motion.see(now_ns + SECOND, now_ns, 0.0, 0.0, 0.0)
    assert not motion.resting(now_ns + SECOND)
    before_ns = motion.moved_ns
    seen(0.5, 1.0)
    assert motion.moved_ns > before_ns
