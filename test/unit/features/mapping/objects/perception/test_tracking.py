"""Tests of tracking sensor detections in the map: frames, late transforms, bad input."""

from __future__ import annotations

from dataclasses import replace
import math

import numpy as np
import pytest

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.features.mapping.objects.perception.own_pose import OwnPose, spread
from swarm_consensus.features.mapping.objects.perception.tracking import (
    DETECTIONS_MAX,
    WAITING_MAX,
    FrameTracks,
    Look,
    Tracking,
    TrackingSettings,
)

S = 1_000_000_000
PERIOD_NS = S // 10
STILL = (0.0, 0.0, 0.0, 1.0)
OPTICAL = (-0.5, 0.5, -0.5, 0.5)
LEFT = (0.0, 0.0, math.sqrt(0.5), math.sqrt(0.5))


class Robot:
    """A robot in a map, turned to the left at (2, 1), with a camera 0.5 m above the ground."""

    def __init__(self, map_frame: str = 'map', **settings: object) -> None:
        self.tracking = Tracking(TrackingSettings(**settings))  # type: ignore[arg-type]
        self.now_ns = 100 * S
        self.map_frame = map_frame
        self.tracking.transforms.add('r/base_link', 'r/cam', 0, (0.0, 0.0, 0.5), OPTICAL, True)

    def move(self) -> None:
        """Advance time by 0.1 s and add the robot's transforms."""
        self.now_ns += PERIOD_NS
        add = self.tracking.transforms.add
        add('r/odom', 'r/base_link', self.now_ns, (1.0, 0.0, 0.0), LEFT)
        if self.map_frame:
            add(self.map_frame, 'r/odom', self.now_ns, (1.0, 1.0, 0.0), STILL)

    def look(self, *places: tuple[float, float, float], **changes: object) -> Look:
        count = len(places)
        look = Look(
            'r/cam',
            self.now_ns,
            np.array(places, float).reshape(-1, 3),
            np.tile(np.diag([0.01, 0.02, 0.03]) ** 2, (count, 1, 1)),
            [{'cup': 0.9}] * count,
            np.full((count, 3), 0.1),
            np.tile(np.eye(3), (count, 1, 1)),
        )
        return replace(look, **changes)  # type: ignore[arg-type]

    def see(self, *places: tuple[float, float, float], times: int = 1, **changes: object) -> object:
        found = None
        for _ in range(times):
            self.move()
            self.tracking.add(self.look(*places, **changes), self.now_ns)
            found = self.tracking.step(self.now_ns) or found
        return found


AHEAD = (0.0, 0.5, 2.0)  # on the ground, 2 m in front of the camera


def tracks_of(found: object) -> FrameTracks:
    assert isinstance(found, FrameTracks)
    return found


def test_camera_detection_is_transformed_into_map_frame() -> None:
    found = tracks_of(Robot(pose_deviation=0.0, pose_turn=0.0).see(AHEAD, times=5))
    assert (found.frame, found.stamp_ns) == ('map', 100 * S + 5 * PERIOD_NS)
    assert found.tracks.labels == ('cup',)
    assert np.allclose(found.tracks.states[0, :3], [2.0, 3.0, 0.0], atol=1e-6)
    # The largest uncertainty, along the camera axis, maps to the y axis of the map.
    deviations = np.sqrt(np.diagonal(found.tracks.covariances[0])[:3])
    assert deviations.argmax() == 1 and deviations.argmin() == 0


def test_box_size_in_map_is_independent_of_rotation() -> None:
    turned = np.array([[[0.6, -0.8, 0.0], [0.8, 0.6, 0.0], [0.0, 0.0, 1.0]]])
    sizes = np.array([[0.3, 0.3, 0.9]])
    # In the frame of the camera an upright box has its height along y.
    upright = np.array([[0.0, -1.0, 0.0], [0.0, 0.0, -1.0], [1.0, 0.0, 0.0]]) @ turned
    found = tracks_of(Robot().see(AHEAD, sizes=sizes, turns=upright))
    assert np.allclose(found.tracks.sizes, [[0.3, 0.3, 0.9]])


def test_tracking_uses_odom_frame_until_map_appears_then_resets() -> None:
    robot = Robot(map_frame='')
    before = tracks_of(robot.see(AHEAD, times=3))
    assert before.frame == 'r/odom'
    robot.map_frame = 'map'
    after = tracks_of(robot.see(AHEAD, times=3))
    assert after.frame == 'map' and len(after.tracks.numbers) == 1
    assert after.tracks.numbers[0] != before.tracks.numbers[0]
    assert np.allclose(after.tracks.states[0, :3], [2.0, 3.0, 0.0], atol=1e-6)


def test_configured_frame_has_no_fallback_when_transform_is_missing() -> None:
    robot = Robot(map_frame='', frame='/world')
    assert robot.see(AHEAD, times=8) is None
    assert robot.tracking.problems.counts['no_transform'] == 3
    assert 'no transform was received for world' in robot.tracking.problems.reasons['no_transform']


def test_detections_of_one_object_with_two_labels_are_merged() -> None:
    beside = (0.01, 0.5, 2.01)
    scores = [{'cup': 0.4}, {'jug': 0.6}, {'cup': 0.9}]
    found = tracks_of(Robot().see(AHEAD, beside, (0.1, 0.5, 2.0), times=5, scores=scores))
    assert len(found.tracks.numbers) == 2
    first, second = found.tracks.states[:, 0]
    assert {round(first, 2), round(second, 2)} == {2.01, 2.1}
    shares = dict(zip(found.tracks.labels, np.exp(found.tracks.log_beliefs[0]), strict=True))
    assert shares['jug'] > shares['cup'] > 0.1


def test_close_objects_with_same_label_stay_separate() -> None:
    found = tracks_of(Robot().see(AHEAD, (0.02, 0.5, 2.0), times=3))
    assert len(found.tracks.numbers) == 2


# -- late transforms -------------------------------------------------------------------------------


def test_detections_wait_for_pending_transform() -> None:
    robot = Robot()
    robot.see(AHEAD)
    robot.now_ns += PERIOD_NS
    robot.tracking.add(robot.look(AHEAD), robot.now_ns)
    assert robot.tracking.step(robot.now_ns) is None
    # Only the first frame with a missing transform towards the root is awaited.
    assert robot.tracking.awaited == {'r/base_link'}
    late = robot.now_ns
    robot.move()
    found = tracks_of(robot.tracking.step(robot.now_ns))
    assert found.stamp_ns == late and not robot.tracking.awaited
    assert not robot.tracking.problems.counts


def test_transform_wait_has_timeout_and_bounded_queue() -> None:
    robot = Robot(wait_s=0.5)
    robot.see(AHEAD)
    ahead = robot.look(AHEAD, AHEAD, stamp_ns=robot.now_ns + 1)
    for _ in range(WAITING_MAX + 3):
        robot.tracking.add(ahead, robot.now_ns)
    assert robot.tracking.problems.counts == {'no_transform': 6}
    assert robot.tracking.step(robot.now_ns + S // 2 - 1) is None and robot.tracking.awaited
    assert robot.tracking.step(robot.now_ns + S // 2) is None and not robot.tracking.awaited
    assert robot.tracking.problems.counts == {'no_transform': 6 + 2 * WAITING_MAX}
    assert 'r/odom' in robot.tracking.problems.reasons['no_transform']


def test_detection_older_than_transform_buffer_is_dropped_immediately() -> None:
    robot = Robot()
    robot.see(AHEAD, times=3)
    robot.tracking.add(robot.look(AHEAD, stamp_ns=99 * S), robot.now_ns)
    assert robot.tracking.step(robot.now_ns) is None and not robot.tracking.awaited
    assert 'the oldest' in robot.tracking.problems.reasons['no_transform']


def test_tracking_continues_after_simulation_clock_reset() -> None:
    robot = Robot()
    robot.see(AHEAD, times=30)
    robot.now_ns = 5 * S
    found = tracks_of(robot.see(AHEAD, times=30))
    assert found.stamp_ns == robot.now_ns and len(found.tracks.numbers) == 1


# -- pose uncertainty ------------------------------------------------------------------------------


def test_heading_uncertainty_adds_lateral_variance_at_range() -> None:
    pose = np.zeros((6, 6))
    pose[5, 5] = 0.1**2
    found = spread(np.array([[11.0, 5.0, 0.0]]), np.array([1.0, 5.0, 0.0]), pose)
    assert np.allclose(found, np.diag([0, 1.0, 0]))


def test_robot_pose_covariance_increases_position_uncertainty() -> None:
    def deviations(covariance: np.ndarray | None, frame: str = 'map') -> np.ndarray:
        robot = Robot(pose_deviation=0.0, pose_turn=0.0)
        if covariance is not None:
            robot.tracking.pose.give(frame, covariance)
        found = tracks_of(robot.see(AHEAD))
        return np.sqrt(np.diagonal(found.tracks.covariances[0])[:3])

    plain = deviations(None)
    # The camera faces along the map's y axis, so a heading error moves objects along x.
    turned = deviations(np.diag([0.0, 0.0, 0.0, 0.0, 0.0, 0.1**2]))
    assert turned[0] == pytest.approx(math.hypot(plain[0], 0.2)) and turned[1] == plain[1]
    # A pose covariance in another frame has no effect.
    assert np.array_equal(deviations(np.eye(6) * 0.01, 'r/odom'), plain)


def test_map_frame_detection_ignores_robot_heading_uncertainty() -> None:
    robot = Robot(pose_deviation=0.1, pose_turn=0.5)
    found = tracks_of(robot.see((50.0, 0.0, 0.0), frame='map'))
    assert np.allclose(found.tracks.states[0, :3], [50.0, 0.0, 0.0])
    assert np.sqrt(found.tracks.covariances[0, 1, 1]) == pytest.approx(math.hypot(0.1, 0.02))


def test_pose_covariance_handles_unmeasured_axes_and_unknown_values() -> None:
    pose = OwnPose(0.05, 0.02)
    pose.give('/map', np.diag([0.04, 0.04, 1e6, 1e6, 1e6, 0.01]))
    assert np.allclose(np.diagonal(pose.covariance('map')), [0.04, 0.04, 0, 0, 0, 0.01])
    pose.give('map', np.zeros((6, 6)))
    assert not pose.is_given('map')
    assert np.allclose(np.diagonal(pose.covariance('map')), [0.0025, 0.0025, 0, 0, 0, 0.0004])


@pytest.mark.parametrize('bad', [np.diag([1.0, -1, 0, 0, 0, 0]), np.full((6, 6), math.nan)])
def test_invalid_pose_covariance_is_rejected(bad: np.ndarray) -> None:
    pose = OwnPose(0.05, 0.02)
    with pytest.raises(PerceptionError, match='the covariance of the pose is invalid'):
        pose.give('map', bad)
    assert not pose.is_given('map')


@pytest.mark.parametrize(
    ('given', 'used'),
    [
        ([0.04, 0.04, 0, 0, 0, 0], [0.04, 0.04, 0, 0, 0, 0.0004]),
        ([0.04, 0.04, 0, 0, 0, 1e6], [0.04, 0.04, 0, 0, 0, 0.0004]),
        ([0, 0, 0, 0, 0, 0.01], [0.0025, 0.0025, 0, 0, 0, 0.01]),
        ([2e3, 2e3, 0, 0, 0, 3.0], [2e3, 2e3, 0, 0, 0, 3.0]),
        ([1e6] * 6, [0.0025, 0.0025, 0, 0, 0, 0.0004]),
    ],
)
def test_unknown_pose_axis_is_not_treated_as_exact(given: list[float], used: list[float]) -> None:
    pose = OwnPose(0.05, 0.02)
    pose.give('map', np.diag(given))
    assert np.allclose(pose.covariance('map'), np.diag(used))


def test_zero_position_detection_is_rejected() -> None:
    robot = Robot()
    assert len(tracks_of(robot.see((0.0, 0.0, 0.0), AHEAD)).tracks.states) == 1
    assert robot.tracking.problems.counts == {'bad_position': 1}


def test_detection_without_covariance_near_map_origin_keeps_uncertainty() -> None:
    robot = Robot(pose_deviation=0.0)
    found = tracks_of(robot.see((0.1, 0.0, 0.0), frame='map', covariances=np.zeros((1, 3, 3))))
    assert np.sqrt(found.tracks.covariances[0, 0, 0]) == pytest.approx(0.25)


def test_delocalized_robot_adds_no_tracks() -> None:
    robot = Robot()
    robot.tracking.pose.give('map', np.diag([100.0, 100.0, 0.0, 0.0, 0.0, 3.0]))
    assert robot.see(AHEAD) is None
    assert 'only to 10 m' in robot.tracking.problems.reasons['lost']


# -- field of view ---------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(('frame', 'left'), [('r/cam', 0), ('r/base_link', 0), ('', 1)])
def test_missing_object_is_dropped_if_camera_is_known(frame: str, left: int) -> None:
    """
    A missing object is dropped if the camera is known, also with positions in the robot frame.
    """
    robot = Robot()
    if frame:
        robot.tracking.know_camera('/r/cam', 1.0, 1.0)
    robot.see(AHEAD, times=10)
    found = tracks_of(robot.see(times=60, frame=frame or 'r/cam'))
    assert len(found.tracks.numbers) == left


@pytest.mark.slow
@pytest.mark.parametrize(('height', 'left'), [(0.2, 0), (1.5, 1)])
def test_object_cut_off_by_bottom_image_edge_is_kept(height: float, left: int) -> None:
    robot = Robot()
    robot.tracking.know_camera('r/cam', 1.0, 1.0)
    # At this distance the camera sees 0.48 m up and down; height is along its y axis.
    near = (0.0, 0.1, 1.0)
    robot.see(near, times=10, sizes=np.array([[0.2, height, 0.2]]))
    assert len(tracks_of(robot.see(times=60)).tracks.numbers) == left


@pytest.mark.slow
def test_rejected_detection_does_not_count_as_missed_object() -> None:
    robot = Robot()
    robot.tracking.know_camera('r/cam', 1.0, 1.0)
    robot.see(AHEAD, times=10)
    beside = (0.5, 0.5, 2.0)
    covariances = np.stack([np.diag([-1.0, 1.0, 1.0]), np.eye(3) * 1e-4])
    found = tracks_of(robot.see(AHEAD, beside, times=60, covariances=covariances))
    assert robot.tracking.problems.counts == {'bad_covariance': 60}
    assert len(found.tracks.numbers) == 2


# -- bad input ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ('changes', 'counter', 'text'),
    [
        ({'frame': ''}, 'no_frame', 'without a frame_id'),
        ({'stamp_ns': 0}, 'no_stamp', 'without a stamp'),
        ({'frame': 'elsewhere'}, 'no_transform', 'no transform was received for elsewhere'),
        ({'positions': np.array([[math.nan, 0, 1]])}, 'bad_position', 'nan'),
        ({'covariances': np.diag([1.0, 1.0, math.inf])[None]}, 'bad_covariance', 'no covariance'),
        ({'scores': [{'cup': -0.5, 'jug': 1.0}]}, 'bad_score', '-0.5'),
        ({'scores': [{'cup': math.nan}]}, 'bad_score', 'nan'),
        ({'scores': [{'c' * 257: 1.0}]}, 'bad_label', '257 characters'),
    ],
)
def test_invalid_detections_are_counted_and_tracking_continues(
    changes: dict[str, object], counter: str, text: str
) -> None:
    robot = Robot(wait_s=0.0)
    robot.see(AHEAD, times=3)
    assert robot.see(AHEAD, **changes) is None
    assert robot.tracking.problems.counts == {counter: 1}
    assert text in robot.tracking.problems.reasons[counter]
    assert robot.tracking.taken == 3
    found = tracks_of(robot.see(AHEAD))
    assert len(found.tracks.numbers) == 1 and np.isfinite(found.tracks.states).all()


@pytest.mark.parametrize('size', [1e9, 1e200])
def test_invalid_size_is_treated_as_unknown(size: float) -> None:
    found = tracks_of(Robot().see(AHEAD, times=3, sizes=np.full((1, 3), size)))
    assert (found.tracks.sizes == 0.0).all()


def test_default_covariance_grows_with_range() -> None:
    robot = Robot(deviation=0.1, pose_deviation=0.0, pose_turn=0.0)
    found = tracks_of(robot.see((0.0, 0.0, 4.0), covariances=np.zeros((1, 3, 3))))
    assert np.sqrt(np.diagonal(found.tracks.covariances[0])[:3]) == pytest.approx([0.4] * 3)


def test_detection_limit_keeps_highest_scores() -> None:
    robot = Robot()
    places = [(x * 0.1, 0.0, 5.0) for x in range(DETECTIONS_MAX + 7)]
    scores = [{'cup': 0.1 if place < 7 else 0.9} for place in range(len(places))]
    found = tracks_of(robot.see(*places, scores=scores))
    assert robot.tracking.problems.counts == {'too_many': 7}
    assert len(found.tracks.numbers) == DETECTIONS_MAX
    assert found.tracks.states[:, 0].min() == pytest.approx(2.0 + 0.7)
