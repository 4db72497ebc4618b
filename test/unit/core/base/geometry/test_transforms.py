"""Tests of the transform buffer against scipy's rotations and the rules of tf2."""

from __future__ import annotations

import math

import numpy as np
import pytest
from scipy.spatial.transform import Rotation, Slerp
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.geometry.transforms import (
    FRAMES_MAX,
    SAMPLES_MAX,
    NoTransformError,
    TransformBuffer,
)
from swarm_consensus.core.base.problems import PerceptionError

S = 1_000_000_000
STILL = (0.0, 0.0, 0.0, 1.0)


def ahead(metres: float) -> tuple[float, float, float]:
    return (metres, 0.0, 0.0)


@pytest.fixture
def robot() -> TransformBuffer:
    """A camera on a robot that drives through a map at 1 m/s from t = 10 s to 12 s."""
    buffer = TransformBuffer()
    for tenth in range(21):
        stamp = 10 * S + tenth * S // 10
        buffer.add('odom', 'base_link', stamp, ahead(tenth / 10), STILL)
        buffer.add('map', 'odom', stamp, (0.0, 5.0, 0.0), STILL)
    # Optical frame: x right, y down, z forward.
    buffer.add('base_link', 'camera', 0, (0.1, 0.0, 0.3), (-0.5, 0.5, -0.5, 0.5), static=True)
    return buffer


def test_lookup_maps_camera_point_into_map_frame(robot):
    seen = robot.lookup('map', 'camera', 11 * S).apply(np.array([0.0, 0.3, 2.0]))
    assert np.allclose(seen, [1.0 + 0.1 + 2.0, 5.0, 0.0])


def test_lookup_interpolates_between_stamps(robot):
    assert robot.lookup('odom', 'base_link', 11 * S + 50_000_000).translation[0] == (
        pytest.approx(1.05)
    )


@seeds(20, groups=1)
def test_lookup_matches_scipy_on_random_trees(seed):
    dice = np.random.default_rng(seed)
    buffer, parents, ends = TransformBuffer(), {}, {}
    for number in range(1, 9):
        parents[number] = int(dice.integers(0, number))
        turns = Rotation.from_quat(dice.normal(size=(2, 4)))
        shifts = dice.normal(size=(2, 3))
        ends[number] = turns, shifts
        for stamp, turn, shift in zip((S, 2 * S), turns, shifts, strict=True):
            quaternion = tuple(float(each) for each in turn.as_quat() * dice.choice([-1, 1]))
            buffer.add(
                f'f{parents[number]}', f'f{number}', stamp, tuple(map(float, shift)), quaternion
            )
    ratio = float(dice.random())

    def to_root(number: int) -> np.ndarray:
        result = np.eye(4)
        while number:
            turns, shifts = ends[number]
            step = np.eye(4)
            step[:3, :3] = Slerp([0, 1], turns)(ratio).as_matrix()
            step[:3, 3] = shifts[0] + ratio * (shifts[1] - shifts[0])
            result, number = step @ result, parents[number]
        return result

    for target in range(9):
        for source in range(9):
            wanted = np.linalg.inv(to_root(target)) @ to_root(source)
            got = buffer.lookup(f'f{target}', f'f{source}', round((1 + ratio) * S))
            assert np.allclose(got.rotation, wanted[:3, :3], atol=1e-7)
            assert np.allclose(got.translation, wanted[:3, 3], atol=1e-7)


def test_static_frames_are_valid_at_all_times(robot):
    for stamp in (0, 5 * S, 10**6 * S):
        assert np.allclose(robot.lookup('base_link', 'camera', stamp).translation, [0.1, 0, 0.3])


@pytest.mark.parametrize(
    ('stamp', 'text', 'may_come'),
    [
        (
            12.8,
            'no transform from camera to map at 12.800: the newest of odom -> base_link is 0.8 s '
            'older, on /tf and /tf_static',
            True,
        ),
        (
            9.5,
            'no transform from camera to map at 9.500: the oldest of odom -> base_link is 0.5 s '
            'newer, on /tf and /tf_static',
            False,
        ),
    ],
)
def test_lookup_does_not_extrapolate(robot, stamp, text, may_come):
    with pytest.raises(NoTransformError) as caught:
        robot.lookup('map', 'camera', round(stamp * S))
    assert str(caught.value) == text
    assert bool(caught.value.awaited) is may_come
    assert caught.value.counter == 'no_transform'


def test_lookup_ignores_transforms_above_common_ancestor(robot):
    """The base_link to camera lookup still works after localization has stopped."""
    assert robot.lookup('base_link', 'camera', 99 * S)


def test_lookup_error_names_missing_frames(robot):
    with pytest.raises(NoTransformError, match='received for lidar on /tf and /tf_static'):
        robot.lookup('map', 'lidar', 11 * S)
    robot.add('mast', 'lidar', 0, ahead(0), STILL, static=True)
    with pytest.raises(NoTransformError, match='two trees, below mast and map'):
        robot.lookup('map', 'lidar', 11 * S)


def test_a_static_frame_follows_its_new_parent(robot):
    assert not robot.add('base_link', 'mast', 0, ahead(0.5), STILL, static=True)
    assert robot.add('mast', 'camera', 0, ahead(0.2), STILL, static=True)
    assert robot.lookup('base_link', 'camera', 99 * S).translation[0] == pytest.approx(0.7)
    assert not robot.add('mast', 'camera', 0, ahead(0.2), STILL, static=True)


def test_dynamic_frame_uses_parent_at_lookup_time():
    buffer = TransformBuffer()
    for tenth in range(20):
        parent, x = ('shelf', 1) if tenth < 10 else ('fork', 2)
        buffer.add(parent, 'pallet', tenth * S // 10, ahead(x), STILL)
        assert buffer.lookup(parent, 'pallet', tenth * S // 10).translation[0] == x
    assert buffer.path_to_root('pallet') == ['pallet', 'fork']
    # Between the two parents, tf2 takes the earlier sample.
    assert buffer.lookup('shelf', 'pallet', 95 * S // 100).translation[0] == 1
    with pytest.raises(NoTransformError, match='two trees, below shelf and fork'):
        buffer.lookup('fork', 'pallet', S // 2)


def test_lookup_in_inverted_tree_raises_no_transform_error():
    buffer = TransformBuffer()
    buffer.add('b', 'a', S, ahead(1), STILL)
    buffer.add('c', 'a', 2 * S, ahead(1), STILL)
    buffer.add('a', 'b', 2 * S, ahead(1), STILL)
    with pytest.raises(NoTransformError):
        buffer.lookup('c', 'b', S)


def publish(*sources, seconds=4.0, start_s=0.0, buffer=None):
    """Publish base_link from sources given as (period, latency, time -> (parent, x, yaw))."""
    buffer = buffer or TransformBuffer()
    messages = [
        (stamp + latency, stamp, *pose(stamp))
        for period, latency, pose in sources
        for stamp in np.arange(start_s, start_s + seconds, period)
    ]
    for _, stamp, parent, x, yaw in sorted(messages, key=lambda each: each[0]):
        turn = (0.0, 0.0, math.sin(yaw / 2), math.cos(yaw / 2))
        buffer.add(parent, 'base_link', round(stamp * S), ahead(x), turn)
    return buffer


OWN = (0.05, 0.0, lambda time: ('odom', 0.5 * time, 0.0))


@pytest.mark.parametrize(
    ('others', 'text'),
    [
        ([(0.053, 0.0, lambda time: ('odom', 5.0, 0.0))], 'odom -> base_link jumps'),
        ([(0.05, 0.01, lambda time: ('odom', 5.0, 0.0))], 'jumps'),  # the same stamps
        ([(1.01, 0.0, lambda time: ('odom', 5.0, 0.0))], 'jumps'),
        ([(0.053, 0.3, lambda time: ('odom', 5.0, 0.0))], 'jumps'),
        ([(0.053, 0.0, lambda time: ('odom', 0.5 * time, 1.0))], '57 degrees'),
        ([(0.05, 0.001 * n, lambda time, n=n: ('odom', 3.0 * n, 0.0)) for n in (1, 2)], 'jumps'),
        ([(0.053, 0.0, lambda time: ('map', 0.5 * time, 0.0))], 'two parents, map and odom'),
    ],
)
def test_conflicting_transforms_fail_lookups_until_conflict_ends(others, text):
    buffer = publish(OWN, *others)
    for stamp in np.arange(2.0, 3.5, 0.013):
        with pytest.raises(PerceptionError, match=text) as caught:
            buffer.lookup('odom', 'base_link', round(stamp * S))
        assert caught.value.counter == 'conflicting_transforms'
    publish(OWN, start_s=4.0, seconds=5.0, buffer=buffer)
    assert buffer.lookup('odom', 'base_link', 8 * S).translation[0] == pytest.approx(4.0)
    with pytest.raises(PerceptionError, match='contradict'):
        buffer.lookup('odom', 'base_link', 3 * S)


@pytest.mark.parametrize(
    'sources',
    [
        [OWN, (0.053, 0.02, lambda time: ('odom', 0.5 * time + 0.05, 0.02))],
        [(0.05, 0.0, lambda time: ('odom', 7.0 * (time // 1), 0.0))],
        [(0.05, 0.0, lambda time: ('odom', 9.0 * (0.99 < time < 1.01), 0.0))],
        [(0.1, 0.0, lambda time: ('odom', 30.0 * time, 0.0))],
        [(0.1, 0.0, lambda time: ('odom', 0.0, 2.5 * time))],
        [(0.02, 0.0, lambda time: ('odom', 0.0, 8.0 * time))],
        [(0.05, 0.0, lambda time: ('odom', math.sin(3 * time), math.sin(4 * time)))],
    ],
    ids=['agreeing', 'corrections', 'outlier', 'fast', 'turning', 'spinning', 'swinging'],
)
def test_motion_and_pose_corrections_are_not_conflicts(sources):
    buffer = publish(*sources)
    for stamp in np.arange(0.1, 3.8, 0.07):
        assert buffer.lookup('odom', 'base_link', round(stamp * S))


def test_noisy_localization_far_from_odom_origin_is_not_a_conflict():
    buffer = TransformBuffer()
    for tenth in range(30):
        yaw, stamp = 0.01 * (-1) ** tenth, tenth * S // 10
        shift = (200 - 200 * math.cos(yaw), -200 * math.sin(yaw), 0.0)
        buffer.add('map', 'odom', stamp, shift, (0.0, 0.0, math.sin(yaw / 2), math.cos(yaw / 2)))
        buffer.add('odom', 'base_link', stamp, ahead(200), STILL)
    assert np.allclose(buffer.lookup('map', 'base_link', 2 * S).translation, ahead(200))


def test_a_fast_odometry_is_kept_for_30_seconds_in_bounded_memory():
    buffer = publish((0.005, 0.0, lambda time: ('odom', math.sin(time), 0.0)), seconds=80.0)
    assert len(buffer._links['base_link'].samples) <= SAMPLES_MAX
    for stamp in np.arange(49.0, 79.9, 0.31):
        found = buffer.lookup('odom', 'base_link', round(stamp * S))
        assert found.translation[0] == pytest.approx(math.sin(stamp), abs=1e-3)


def test_frame_cycle_is_rejected_and_named(robot):
    with pytest.raises(PerceptionError, match='cycle: map -> odom -> base_link -> map'):
        robot.add('base_link', 'map', 12 * S, ahead(1), STILL)
    with pytest.raises(PerceptionError, match='cycle: mast -> mast'):
        robot.add('mast', 'mast', 12 * S, ahead(1), STILL)


@pytest.mark.parametrize(
    ('translation', 'rotation'),
    [
        ((float('nan'), 0.0, 0.0), STILL),
        ((0.0, float('inf'), 0.0), STILL),
        (ahead(1e154), STILL),
        (ahead(1), (0.0, 0.0, 0.0, 0.0)),
        (ahead(1), (0.0, 0.0, 0.0, float('nan'))),
        (ahead(1), (0.0, 0.0, 0.5, 1.0)),
    ],
)
def test_invalid_transform_is_rejected(robot, translation, rotation):
    with pytest.raises(PerceptionError, match='odom -> base_link is invalid') as caught:
        robot.add('odom', 'base_link', 13 * S, translation, rotation)
    assert caught.value.counter == 'bad_transforms'


def test_frames_without_a_name_are_refused(robot):
    with pytest.raises(PerceptionError, match='has an empty frame name'):
        robot.add('odom', '', 12 * S, ahead(1), STILL)


def test_buffer_handles_simulation_time_reset(robot):
    for tenth in range(20):
        robot.add('odom', 'base_link', tenth * S // 10, ahead(-tenth), STILL)
    assert robot.lookup('odom', 'base_link', 15 * S // 10).translation[0] == -15
    with pytest.raises(NoTransformError, match='newest'):
        robot.lookup('odom', 'base_link', 11 * S)


def test_late_transform_is_inserted_in_stamp_order(robot):
    robot.add('odom', 'base_link', 11 * S + 50_000_000, ahead(7), STILL)
    robot.add('odom', 'base_link', 13 * S, ahead(3), STILL)
    assert robot.lookup('odom', 'base_link', 11 * S + 50_000_000).translation[0] == 7
    assert robot.lookup('odom', 'base_link', 12 * S).translation[0] == pytest.approx(2)


def test_transform_buffer_memory_is_bounded():
    buffer = TransformBuffer(window_s=10, samples_max=100)
    for number in range(1_000):
        buffer.add('odom', 'base_link', number * S // 1_000, ahead(number), STILL)
        buffer.add('odom', 'slow', number * S, ahead(number), STILL)
    fast, slow = (buffer._links[name] for name in ('base_link', 'slow'))
    assert 70 <= len(fast.stamps) == len(fast.samples) <= 100
    assert 10 <= len(slow.stamps) == len(slow.samples) <= 21
    assert fast.stamps[-1] == 999 * S // 1_000


def test_the_number_of_frames_is_bounded():
    buffer = TransformBuffer()
    for number in range(FRAMES_MAX):
        buffer.add('map', f'f{number}', 0, ahead(1), STILL, static=True)
    with pytest.raises(PerceptionError, match='one_more is ignored'):
        buffer.add('map', 'one_more', 0, ahead(1), STILL, static=True)
