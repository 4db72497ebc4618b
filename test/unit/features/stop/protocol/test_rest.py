"""Tests that a robot is at rest only if both twist and pose of live odometry show it."""

from __future__ import annotations

from collections.abc import Callable
import math
from random import Random

import pytest

from swarm_consensus.features.stop.protocol.gate import GateOrder, VelocityGate
from swarm_consensus.features.stop.protocol.messages import Motion
from swarm_consensus.features.stop.protocol.rest import OdometryPose

STAMPS: dict[str, Callable[[int], int]] = {
    'wall': lambda ms: 1_700_000_000_000 + ms,
    'zero': lambda ms: 0,
    'slow simulation': lambda ms: 1 + ms // 10,
    'fast simulation': lambda ms: 1 + ms * 10,
    'coarse clock': lambda ms: 1 + ms // 200 * 200,
    'reset': lambda ms: 1 + ms % 5000,
}


def pose(x: float = 0.0, y: float = 0.0, yaw: float = 0.0) -> OdometryPose:
    return x, y, 0.0, 0.0, 0.0, math.sin(yaw / 2), math.cos(yaw / 2)


def motions(
    path: Callable[[float], OdometryPose], stamp: Callable[[int], int] = STAMPS['wall']
) -> list[Motion]:
    """Return what a closed gate reports during 20 s of zero-twist odometry at 20 Hz."""
    gate, found = VelocityGate(0, 0.01, 0.02), []
    for now_ms in range(0, 20_000, 50):
        gate.measure(0.0, 0.0, now_ms, path(now_ms / 1000), stamp(now_ms))
        found.append(gate.motion(now_ms))
    return found


@pytest.mark.slow
@pytest.mark.parametrize('clock', STAMPS)
@pytest.mark.parametrize('axis', ['x', 'y', 'yaw'])
def test_pose_motion_is_detected_with_any_clock_source(clock: str, axis: str) -> None:
    found = motions(lambda s: pose(**{axis: 0.03 * min(s, 5.0)}), STAMPS[clock])
    assert set(found[:100]) == {Motion.STOPPING} and found[-1] is Motion.AT_REST


@pytest.mark.slow
def test_a_slow_simulation_does_not_hide_motion() -> None:
    assert Motion.AT_REST not in motions(lambda s: pose(0.005 * s), STAMPS['slow simulation'])


@pytest.mark.parametrize(('speed', 'motion'), [(0.0, Motion.AT_REST), (0.015, Motion.STOPPING)])
def test_odometry_noise_neither_fakes_nor_hides_motion(speed: float, motion: Motion) -> None:
    noise = Random(1).gauss
    found = motions(lambda s: pose(noise(speed * s, 0.002), noise(0, 0.002), noise(0, 0.004)))
    assert set(found[40:]) == {motion}


def test_rocking_and_rarely_updated_pose_count_as_motion() -> None:
    assert Motion.AT_REST not in motions(lambda s: pose(0.05 * math.sin(2 * math.pi * s)))
    assert Motion.AT_REST not in motions(lambda s: pose(int(s)))[20:]


def test_both_signs_of_a_quaternion_are_one_orientation() -> None:
    assert motions(lambda s: pose(yaw=math.pi * (-1) ** round(s * 20)))[-1] is Motion.AT_REST


def test_frozen_or_invalid_odometry_never_reports_rest() -> None:
    for found in (motions(lambda s: pose(), lambda ms: 7), motions(lambda s: pose(math.nan))):
        assert Motion.AT_REST not in found and found[-1] is Motion.UNKNOWN


def test_single_odometry_sample_does_not_prove_rest() -> None:
    gate = VelocityGate(0, 0.01, 0.02)
    gate.measure(0.0, 0.0, 0)
    assert gate.motion(400) is Motion.STOPPING


@pytest.mark.parametrize(('twist', 'motion'), [(0.0, Motion.UNKNOWN), (0.5, Motion.AT_REST)])
def test_rest_requires_changed_odometry_after_driving(twist: float, motion: Motion) -> None:
    gate = VelocityGate(0, 0.01, 0.02)
    for now_ms in range(0, 4000, 50):
        held = now_ms >= 2000
        gate.obey(GateOrder(held, 1, 1), now_ms)
        gate.command(0.5, 0.0, now_ms)
        gate.measure(0.0 if held else twist, 0.0, now_ms)
    assert gate.motion(4000) is motion
