"""Tests of locating boxes in the camera frame: matching sensor data, waiting, bad input."""

from __future__ import annotations

from dataclasses import replace
import math
from typing import Any

import numpy as np
import pytest
from swarm_testing.seen_things import CAMERA, Thing, box_of, camera_at, cloud_of, depth_of, scan_of

from swarm_consensus.core.base.geometry.rigid import matrix, quaternion
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.places.locating import (
    KEPT_BYTES_MAX,
    ImageBoxes,
    LocatedBoxes,
    LocatingSettings,
    Measured,
    ObjectLocator,
    RangeSource,
)
from swarm_consensus.inference.places.surfaces import DepthPicture, points_of_scan

S = 1_000_000_000
NOW = 100 * S
LIDAR_HEIGHT = 0.2
BARREL = Thing(np.array([3.0, 0.4, 0.26]), np.array([0.19, 0.19, 0.26]), 0.0, True)
VIEW = camera_at(0.35, 0.1)
BOX = box_of(VIEW, BARREL)
STILL = (0.0, 0.0, 0.0, 1.0)


def robot(way: RangeSource, **settings: Any) -> ObjectLocator:
    """Return a robot that stands at the origin, with a camera and a lidar."""
    locating = ObjectLocator(LocatingSettings(way=way, heights={'barrel': 0.52}, **settings))
    mount = tuple(VIEW.pose.translation.tolist())
    add = locating.transforms.add
    add('r/base_link', 'r/cam', 0, mount, quaternion(VIEW.pose.rotation), static=True)
    add('r/base_link', 'r/laser', 0, (0.0, 0.0, LIDAR_HEIGHT), STILL, static=True)
    locating.set_camera('r/cam', CAMERA)
    return locating


def boxes(*corners: Any, stamp_ns: int = NOW, frame: str = 'r/cam') -> ImageBoxes:
    count = len(corners)
    rows = np.array(corners, float).reshape(-1, 4)
    return ImageBoxes(frame, stamp_ns, rows, [0.5] * count, ['barrel'] * count)


def depth(stamp_ns: int = NOW, frame: str = 'r/cam', closer_m: float = 0.0) -> Measured:
    assert BOX is not None
    return Measured(
        frame, stamp_ns, lambda: DepthPicture(depth_of(VIEW, BARREL, BOX, 4.5) - closer_m, 1.0)
    )


def scan(stamp_ns: int = NOW) -> Measured:
    ranges, first, step = scan_of(BARREL, LIDAR_HEIGHT, 4.5)
    return Measured('r/laser', stamp_ns, lambda: points_of_scan(ranges, first, step, 0.1, 30.0))


def cloud(stamp_ns: int = NOW) -> Measured:
    """Return a cloud in the frame of the lidar."""

    def read() -> np.ndarray:
        points = cloud_of(VIEW, BARREL, BOX, 4.5).reshape(-1, 3)
        return VIEW.pose.apply(points[points.any(axis=1)]) - (0.0, 0.0, LIDAR_HEIGHT)

    return Measured('r/laser', stamp_ns, read)


MEASUREMENTS = {RangeSource.DEPTH: depth, RangeSource.SCAN: scan, RangeSource.CLOUD: cloud}


def only(found: list[LocatedBoxes]) -> LocatedBoxes:
    (one,) = found
    return one


@pytest.mark.parametrize('way', list(RangeSource))
def test_object_is_located_in_the_camera_frame(way: RangeSource) -> None:
    locating = robot(way)
    if way in MEASUREMENTS:
        locating.add_measurement(MEASUREMENTS[way]())
    locating.add(boxes(BOX), NOW)
    found = only(locating.step(NOW))
    assert (found.frame, found.stamp_ns, found.labels, found.scores) == (
        'r/cam', NOW, ['barrel'], [0.5],
    )  # fmt: skip
    (place,) = found.places
    truth = VIEW.pose.inverse().apply(BARREL.centre)
    assert np.linalg.norm(place.position - truth) < 0.12
    # The uncertainty is largest in range, along the camera's z axis.
    deviations = np.sqrt(np.diagonal(place.covariance))
    assert deviations.argmax() == 2 and deviations[2] < 0.5
    # The height is along the robot's z axis, which points up.
    assert place.size[2] == pytest.approx(0.52, rel=0.1)
    assert np.allclose(found.up @ [0.0, 0.0, 1.0], [0.0, -math.cos(0.1), -math.sin(0.1)])
    assert locating.taken == 1 and not locating.has_waiting_boxes


def test_image_without_detections_yields_an_empty_result() -> None:
    locating = robot(RangeSource.DEPTH)
    locating.add(boxes(), NOW)
    assert only(locating.step(NOW)).places == []


# -- matching images with range data ---------------------------------------------------------------


@pytest.mark.slow
def test_boxes_wait_for_the_matching_depth_image() -> None:
    locating = robot(RangeSource.DEPTH)
    locating.add_measurement(depth(NOW - S // 30, closer_m=1.0))
    locating.add(boxes(BOX), NOW)
    assert locating.step(NOW) == [] and locating.has_waiting_boxes
    locating.add_measurement(depth(NOW))
    near = only(locating.step(NOW)).places[0].position[2]
    assert near == pytest.approx(VIEW.pose.inverse().apply(BARREL.centre)[2], abs=0.1)


def test_nearest_depth_image_is_used_only_within_the_time_tolerance() -> None:
    locating = robot(RangeSource.DEPTH, wait_s=0.5)
    locating.add_measurement(depth(NOW - S // 30))
    locating.add(boxes(BOX), NOW)
    locating.add(boxes(BOX, BOX, stamp_ns=NOW + S), NOW)
    assert locating.step(NOW + S // 4) == []
    assert only(locating.step(NOW + S // 2)).stamp_ns == NOW
    assert locating.problems.counts == {'no_depth_picture': 2}
    assert 'was taken 1.03 s before or after' in locating.problems.reasons['no_depth_picture']


def test_old_depth_images_are_evicted_once_newer_ones_are_used() -> None:
    locating, kept = robot(RangeSource.DEPTH), []
    for number in range(30):
        stamp_ns = NOW + number * S // 30
        locating.add_measurement(depth(stamp_ns))
        if number >= 6:
            # The model takes 0.2 s.
            locating.add(boxes(BOX, stamp_ns=stamp_ns - S // 5), stamp_ns)
            assert len(locating.step(stamp_ns)) == 1
            kept.append(len(locating._measured))
    assert max(kept) <= 11


@pytest.mark.parametrize('way', list(MEASUREMENTS))
@pytest.mark.parametrize('late_ns', [0, S // 2])
def test_range_data_is_buffered_during_slow_inference(way: RangeSource, late_ns: int) -> None:
    """Range data is kept for a minute of inference while the robot drives and the camera pans."""
    locating, mount = robot(way), tuple(VIEW.pose.translation.tolist())
    locating.retain_data_for_image('r/cam', NOW)
    for stamp_ns in range(NOW, NOW + 60 * S, S // 10):
        turn = quaternion(camera_at(0.35, 0.1, yaw=(stamp_ns - NOW) / S / 10).pose.rotation)
        locating.transforms.add('r/base_link', 'r/cam', stamp_ns, mount, turn)
        locating.transforms.add('r/odom', 'r/base_link', stamp_ns, (stamp_ns / S, 0.0, 0.0), STILL)
        if stamp_ns - late_ns >= NOW:
            locating.add_measurement(
                replace(MEASUREMENTS[way](stamp_ns - late_ns), size=10_000_000)
            )
        assert sum(each.size for each in locating._measured) <= KEPT_BYTES_MAX
    locating.add(boxes(BOX), NOW + 60 * S)
    (place,) = only(locating.step(NOW + 60 * S)).places
    assert np.linalg.norm(place.position - VIEW.pose.inverse().apply(BARREL.centre)) < 0.12


def raised_robot(**settings: Any) -> ObjectLocator:
    """Return a robot whose base_link is 0.15 m above the floor."""
    locating = robot(RangeSource.GROUND, **settings)
    turn = quaternion(VIEW.pose.rotation)
    locating.transforms.add('r/base_link', 'r/cam', 0, (0.0, 0.0, 0.2), turn, static=True)
    return locating


def error_of(locating: ObjectLocator) -> float:
    locating.add(boxes(BOX), NOW)
    (place,) = only(locating.step(NOW)).places
    return float(np.linalg.norm(place.position - VIEW.pose.inverse().apply(BARREL.centre)))


@pytest.mark.parametrize('ground_z', [0.0, -0.15])
@pytest.mark.parametrize(('child', 'z'), [('r/base_footprint', -0.15), ('x/base_footprint', 0.0)])
def test_floor_height_uses_base_footprint_or_warns_of_the_assumption(
    child: str, z: float, ground_z: float
) -> None:
    locating = raised_robot(ground_z=ground_z)
    locating.transforms.add('r/base_link', child, 0, (0.0, 0.0, z), STILL, static=True)
    if z or ground_z:
        assert error_of(locating) < 0.05 and not locating.warning
    else:
        assert error_of(locating) > 1.0
        assert 'the floor is assumed at the height of r/base_link' in locating.warning


def test_configured_floor_frame_gives_no_warning() -> None:
    locating = robot(RangeSource.GROUND, frame='r/base_link')
    assert error_of(locating) < 0.05 and not locating.warning


def test_scan_uses_the_robot_pose_at_its_own_timestamp() -> None:
    """A scan uses the pose at its own stamp; the robot turns 0.3 rad before the image."""
    locating = robot(RangeSource.SCAN)
    half = 0.15
    turned = (0.0, 0.0, math.sin(half), math.cos(half))
    # At the time of the scan, the robot faced 0.3 rad further right than in the image.
    earlier = NOW - S // 20
    back = (0.0, 0.0, -turned[2], turned[3])
    locating.transforms.add('r/odom', 'r/base_link', earlier, (0.0, 0.0, 0.0), back)
    locating.transforms.add('r/odom', 'r/base_link', NOW, (0.0, 0.0, 0.0), STILL)
    # The lidar therefore saw the barrel 0.3 rad further to the left.
    moved = replace(BARREL, centre=matrix(turned) @ BARREL.centre)
    ranges, first, step = scan_of(moved, LIDAR_HEIGHT, 30.0)
    points = points_of_scan(ranges, first, step, 0.1, 20.0)
    locating.add_measurement(Measured('r/laser', earlier, lambda: points))
    locating.add_measurement(Measured('r/laser', NOW + S, lambda: points[:0]))
    locating.add(boxes(BOX), NOW)
    (place,) = only(locating.step(NOW)).places
    assert np.linalg.norm(place.position - VIEW.pose.inverse().apply(BARREL.centre)) < 0.12


# -- bad input ------------------------------------------------------------------------------------


def test_missing_camera_info_is_reported_and_nothing_is_located() -> None:
    locating = robot(RangeSource.GROUND, wait_s=0.5)
    locating.add(boxes(BOX, frame='r/other'), NOW)
    assert locating.step(NOW) == [] and locating.has_waiting_boxes
    assert locating.step(NOW + S) == [] and not locating.has_waiting_boxes
    assert locating.problems.counts == {'no_camera_info': 1}
    assert 'no camera_info of r/other came, only of: r/cam' in str(locating.problems.reasons)


def test_invalid_boxes_are_skipped_and_valid_ones_located() -> None:
    locating = robot(RangeSource.GROUND)
    outside, empty = [600.0, 100.0, 700.0, 300.0], [10.0, 10.0, 10.0, 20.0]
    locating.add(boxes(outside, BOX, empty, [math.nan] * 4), NOW)
    assert len(only(locating.step(NOW)).places) == 1
    assert locating.problems.counts == {'bad_box': 3}
    assert 'is outside the image of 640 x 480 pixels' in locating.problems.reasons['bad_box']


@pytest.mark.parametrize(
    ('measured', 'text'),
    [
        (replace(depth(), read=lambda: DepthPicture(np.ones((180, 320)), 1.0)), '320 x 180'),
        (replace(depth(), frame='r/depth_cam'), 'in frame r/depth_cam'),
    ],
)
def test_mismatched_depth_image_is_rejected(measured: Measured, text: str) -> None:
    locating = robot(RangeSource.DEPTH)
    locating.transforms.add('r/cam', 'r/depth_cam', 0, (0.05, 0.0, 0.0), STILL, static=True)
    locating.add_measurement(measured)
    locating.add(boxes(BOX, BOX), NOW)
    assert locating.step(NOW) == []
    assert locating.problems.counts == {'bad_depth': 2}
    assert text in locating.problems.reasons['bad_depth']


def test_unreadable_depth_image_is_rejected() -> None:
    def read() -> DepthPicture:
        raise PerceptionError('bad_depth', 'a depth image in bgr8')

    locating = robot(RangeSource.DEPTH)
    locating.add_measurement(Measured('r/cam', NOW, read))
    locating.add(boxes(BOX), NOW)
    assert locating.step(NOW) == [] and locating.problems.counts == {'bad_depth': 1}


def test_object_without_a_known_height_is_not_counted_as_a_problem() -> None:
    locating = robot(RangeSource.SIZE)
    locating.add(replace(boxes(BOX, BOX), labels=['barrel', 'cat']), NOW)
    assert only(locating.step(NOW)).labels == ['barrel']
    assert not locating.problems.counts and locating.unseen.counts == {'no_size': 1}


@pytest.mark.parametrize('seed', range(5))
def test_quaternion_and_rotation_matrix_round_trip(seed: int) -> None:
    dice = np.random.default_rng(seed)
    for _ in range(20):
        x, y, z, w = dice.normal(size=4) * dice.integers(0, 2, 4) + (0.0, 0.0, 0.0, 1e-9)
        length = math.sqrt(x * x + y * y + z * z + w * w)
        turn = matrix((x / length, y / length, z / length, w / length))
        assert np.allclose(matrix(quaternion(turn)), turn)
