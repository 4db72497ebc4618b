"""Tests of the embedded simulator's sensor messages: frames and units follow REP-103."""

from __future__ import annotations

import math
from typing import Any

import numpy as np
import pytest

from swarm_consensus.simulation.embedded.arena import Arena, rooms
from swarm_consensus.simulation.embedded.model import LIDAR_HEIGHT_M, TRACK_M, WHEEL_M
from swarm_consensus.simulation.embedded.odometry import WheelOdometry
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, RAYS, Physics
from swarm_consensus.simulation.gazebo import arena_sdf, robot_model
from swarm_consensus.simulation.node import messages

AT = messages.stamp(12.345)


def test_timestamps_keep_nanosecond_precision() -> None:
    assert (AT.sec, AT.nanosec) == (12, 345_000_000)
    late = messages.stamp(0.005 * 12_345_678)
    assert (late.sec, late.nanosec) == (61728, 390_000_000)


def test_odometry_and_tf_agree_and_use_per_robot_frames() -> None:
    wheels = WheelOdometry()
    # A quarter of a circle to the left, around a point 1 m to the left.
    for step in range(1, 11):
        part = step / 10 * math.pi / 2
        wheels.update(
            part * (1 - TRACK_M / 2) / WHEEL_M, part * (1 + TRACK_M / 2) / WHEEL_M, step / 10
        )
    odometry = messages.odometry('scout', AT, wheels)
    transform = messages.transform('scout', AT, wheels)
    assert (wheels.x_m, wheels.y_m) == pytest.approx((1.0, 1.0))
    assert wheels.yaw == pytest.approx(math.pi / 2)
    assert (wheels.speed_mps, wheels.turn_radps) == pytest.approx((math.pi / 2, math.pi / 2))
    for message in (odometry, transform):
        assert (message.header.frame_id, message.child_frame_id) == (
            'scout/odom', 'scout/base_link',
        )  # fmt: skip
        assert message.header.stamp == AT
    position, orientation = odometry.pose.pose.position, odometry.pose.pose.orientation
    assert (position.x, position.y, position.z) == pytest.approx((1.0, 1.0, 0.0))
    assert (orientation.z, orientation.w) == pytest.approx((math.sqrt(0.5), math.sqrt(0.5)))
    assert transform.transform.translation.x == position.x
    assert transform.transform.rotation == orientation
    twist = odometry.twist.twist
    assert (twist.linear.x, twist.linear.y, twist.angular.z) == pytest.approx(
        (math.pi / 2, 0.0, math.pi / 2)
    )


def test_map_to_odom_transform_is_the_start_pose() -> None:
    wheels = WheelOdometry()
    wheels.x_m, wheels.y_m, wheels.yaw = 2.0, 0.5, 1.0
    began = messages.localization('scout', AT, 'map', (3.0, 4.0, 1.0 + math.pi / 2), wheels.pose)
    assert (began.header.frame_id, began.child_frame_id) == ('map', 'scout/odom')
    turned, moved = matrix(began.transform.rotation), began.transform.translation
    place = [moved.x, moved.y, moved.z] + turned @ [2.0, 0.5, 0.0]
    assert place == pytest.approx([3.0, 4.0, 0.0])
    assert turned[:, 0] == pytest.approx([0.0, 1.0, 0.0])


def test_scan_covers_a_full_circle_and_has_no_range_without_a_hit() -> None:
    ranges = np.full(RAYS, LIDAR_RANGE_M)
    ranges[0], ranges[90], ranges[270] = 1.0, 2.0, 3.0
    scan = messages.scan('scout', AT, ranges, 0.1)
    assert (scan.header.frame_id, len(scan.ranges)) == ('scout/lidar', RAYS)
    angles = scan.angle_min + np.arange(RAYS) * scan.angle_increment
    assert angles[-1] == pytest.approx(scan.angle_max, abs=1e-4)
    seen = {round(float(angles[n]), 2): each for n, each in enumerate(scan.ranges) if each < 9}
    assert seen == pytest.approx({0.0: 1.0, 1.57: 2.0, -1.57: 3.0})
    assert sum(math.isinf(each) for each in scan.ranges) == RAYS - 3
    assert 0.0 < scan.range_min < 1.0 < scan.range_max == LIDAR_RANGE_M


def test_image_depth_and_camera_info_messages_are_consistent() -> None:
    picture = np.arange(4 * 6 * 3, dtype=np.uint8).reshape(4, 6, 3)
    image = messages.image('scout', AT, picture)
    assert (image.width, image.height, image.step, image.encoding) == (6, 4, 18, 'rgb8')
    assert bytes(image.data) == picture.tobytes()
    info = messages.camera_info('scout', AT, (6, 4), 5.0)
    assert (info.width, info.height, info.header.frame_id) == (6, 4, image.header.frame_id)
    assert list(info.k) == [5.0, 0.0, 2.5, 0.0, 5.0, 1.5, 0.0, 0.0, 1.0]
    assert list(info.p) == [5.0, 0.0, 2.5, 0.0, 0.0, 5.0, 1.5, 0.0, 0.0, 0.0, 1.0, 0.0]
    ahead_m = np.linspace(0.5, 9.0, 24, dtype=np.float32).reshape(4, 6)
    depth = messages.depth_image('scout', AT, ahead_m)
    assert (depth.width, depth.height, depth.step, depth.encoding) == (6, 4, 24, '32FC1')
    assert bytes(depth.data) == ahead_m.tobytes()
    assert depth.header == image.header


def test_sensor_frames_match_the_simulated_mounts() -> None:
    """Sensor frames match the simulation; images have x right, y down, z forward (REP 103)."""
    pytest.importorskip('mujoco')
    arena = Arena(rooms(), (), {'scout': (0.0, 0.0, 0.0)})
    at: dict[str, tuple[Any, Any]] = {'scout/base_link': (np.eye(3), np.zeros(3))}
    for each in messages.mounts('scout', AT):
        turned, place = at[each.header.frame_id]
        moved = each.transform.translation
        at[each.child_frame_id] = (
            turned @ matrix(each.transform.rotation),
            place + turned @ [moved.x, moved.y, moved.z],
        )
    assert at['scout/lidar'][1] == pytest.approx([0.0, 0.0, LIDAR_HEIGHT_M])
    with Physics(arena) as physics:
        camera = physics.data.camera('scout')
        # MuJoCo has y up and z back.
        wanted = camera.xmat.reshape(3, 3) @ np.diag([1.0, -1.0, -1.0])
        picture = messages.image('scout', AT, np.zeros((1, 1, 3), np.uint8))
        turned, place = at[picture.header.frame_id]
        assert np.allclose(turned, wanted, atol=1e-9)
        assert np.allclose(place, camera.xpos, atol=1e-3)
        # The camera's body frame points along its optical axis.
        assert np.allclose(at['scout/camera'][0][:, 0], wanted[:, 2], atol=1e-9)


def matrix(turn: Any) -> Any:
    x, y, z, w = turn.x, turn.y, turn.z, turn.w
    return np.array(
        [
            [1 - 2 * (y * y + z * z), 2 * (x * y - z * w), 2 * (x * z + y * w)],
            [2 * (x * y + z * w), 1 - 2 * (x * x + z * z), 2 * (y * z - x * w)],
            [2 * (x * z - y * w), 2 * (y * z + x * w), 1 - 2 * (x * x + y * y)],
        ]
    )


def test_sensors_are_mounted_as_in_gazebo() -> None:
    model = robot_model.instance(arena_sdf.robot(4 / 3), 'scout', '/scout', 9)[0]
    poses = {(parent, child): pose for parent, child, pose in robot_model.mounts(model)}
    for each in messages.mounts('scout', AT):
        pose = poses.pop((each.header.frame_id, each.child_frame_id))
        at = each.transform.translation
        assert np.allclose(pose.translation, (at.x, at.y, at.z))
        assert np.allclose(pose.rotation, matrix(each.transform.rotation))
    assert not poses
