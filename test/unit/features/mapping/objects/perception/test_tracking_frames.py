"""Tests of tracking with late detections and a changing transform tree."""

from __future__ import annotations

import numpy as np
import pytest

from swarm_consensus.features.mapping.objects.perception.tracking import (
    Look,
    Tracking,
    TrackingSettings,
)

S = 1_000_000_000
STILL = (0.0, 0.0, 0.0, 1.0)


def look(stamp_ns: int, ahead_m: float) -> Look:
    place, shape = np.array([[ahead_m, 1.0, 0.0]]), np.eye(3)[None]
    return Look('base_link', stamp_ns, place, shape * 0.01, [{'cup': 0.9}], np.ones((1, 3)), shape)


def test_late_detections_use_robot_pose_at_capture_time() -> None:
    """Detections that are 28 s late are placed correctly while the robot drives at 0.05 m/s."""
    tracking, found = Tracking(TrackingSettings()), None
    for tick in range(1, 9_000):
        now_ns = tick * S // 100
        tracking.transforms.add('map', 'base_link', now_ns, (0.05 * now_ns / S, 0.0, 0.0), STILL)
        if tick > 2_800 and tick % 2_800 == 100:
            stamp_ns = now_ns - 28 * S
            tracking.add(look(stamp_ns, 5.0 - 0.05 * stamp_ns / S), now_ns)
            found = tracking.step(now_ns)
    assert tracking.taken == 3 and not tracking.problems.counts
    assert found.tracks.states[:, 0] == pytest.approx([5.0], abs=0.01)


def test_tracking_switches_to_new_map_frame() -> None:
    tracking = Tracking(TrackingSettings())
    for tenth in range(1, 40):
        frame, now_ns = f'floor_{1 + tenth // 20}/map', tenth * S // 10
        tracking.transforms.add(frame, 'odom', now_ns, (0.0, 0.0, 0.0), STILL)
        tracking.transforms.add('odom', 'base_link', now_ns, (0.0, 0.0, 0.0), STILL)
        tracking.add(look(now_ns, 2.0), now_ns)
        assert tracking.step(now_ns).frame == frame
