"""One test for each cause of false objects or late alignment with `map_from_objects`."""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np
import pytest
from swarm_testing.object_team import Team
from swarm_testing.odometry_team import Rover
from swarm_testing.things import LABELS, SECOND, Floats

from swarm_consensus.features.mapping.objects.landmarks.filter import (
    LandmarkFilter,
    OdometryError,
    OdometryStep,
    rotation,
)
from swarm_consensus.features.mapping.objects.landmarks.frames import Frames
from swarm_consensus.features.mapping.objects.landmarks.localization import OdometryLook
from swarm_consensus.features.mapping.objects.landmarks.slam import (
    LandmarkSlam,
    Sector,
    SlamSettings,
)
from swarm_consensus.features.mapping.objects.landmarks.teammates import TeamPaths
from swarm_consensus.features.mapping.objects.map.alignment import (
    Alignment,
    AlignmentSettings,
    Landmarks,
)
from swarm_consensus.features.mapping.objects.map.matching import with_duplicates
from swarm_consensus.features.mapping.objects.map.pages import MapPage
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks
from swarm_consensus.features.mapping.objects.runtime.labels import CONFIDENCE

Things = Sequence[tuple[str, Sequence[float]]]
BLIND, AHEAD = Sector(0.0, 0.0), Sector(0.0, 1.0)
PLACES = ((1, 2), (-2, 1), (-1, -3), (3, -1), (4, 3), (-4, -1), (0.5, 4.5), (2, -4), (-3.5, 4))
ROOM: Things = [(LABELS[number % 3], place) for number, place in enumerate(PLACES)]


class Robot:
    """Landmark SLAM fed with two images per second, plus the robot's true pose."""

    def __init__(self) -> None:
        self.slam = LandmarkSlam(SlamSettings())
        self.pose = np.zeros(3)
        self.time_s = 1_000.0

    def move(self, ahead: float = 0.0, turn: float = 0.0, turn_error: float = 0.0) -> None:
        self.pose += (*(rotation(self.pose[2]) @ (ahead, 0.0)), turn)
        self.slam.move(ahead, 0.0, turn + turn_error)

    def see(
        self, things: Things, images: int, score: float = 0.9, error: float = 0.05,
        view: Sector = BLIND,
    ) -> None:  # fmt: skip
        places = np.array([place for _, place in things], np.float64).reshape(-1, 2)
        for _ in range(images):
            self.time_s += 0.5
            self.slam.look(
                self.time_s,
                (places - self.pose[:2]) @ rotation(self.pose[2]),
                np.repeat(error**2 * np.eye(2)[None], len(things), axis=0),
                [{label: score} for label, _ in things],
                view=view,
            )

    def borrow(self, things: Things) -> None:
        places = np.array([place for _, place in things], np.float64)
        beliefs = np.eye(1 + len(LABELS))[[LABELS.index(label) for label, _ in things]]
        self.slam.borrow(Landmarks(places, beliefs, np.full(len(things), 0.05)), LABELS)

    def tracks(self) -> Tracks:
        """Return the landmarks after all pending images have been processed."""
        self.see([], 26)
        return self.slam.tracks(round(self.time_s * SECOND))

    def places(self) -> Floats:
        """Return the positions of the landmarks that would be shared with other robots."""
        tracks = self.tracks()
        return tracks.states[tracks.existence >= 0.5, :2]


# -- evidence -------------------------------------------------------------------------------------


def test_repeated_low_score_does_not_raise_existence_probability() -> None:
    robot = Robot()
    robot.see(ROOM[:1], 100, score=0.3)
    assert robot.tracks().existence == pytest.approx([0.3], abs=0.02)


def test_stationary_robot_accepts_high_detection_score() -> None:
    robot = Robot()
    robot.see(ROOM[:1], 100, score=0.9)
    assert robot.tracks().existence == pytest.approx([0.9], abs=0.02)


def test_a_new_viewpoint_adds_evidence() -> None:
    robot = Robot()
    robot.see([('cup', (1.5, 1.5))], 20, score=0.6)
    for _ in range(30):
        robot.move(0.1)
        robot.see([('cup', (1.5, 1.5))], 1, score=0.6)
    (existence,) = robot.tracks().existence
    assert 0.7 < existence < 0.85


def test_repeated_detections_do_not_raise_label_confidence() -> None:
    slam = LandmarkSlam(SlamSettings())
    for image in range(100):
        scores = [{'cup': 0.5, 'box': 0.3}]
        slam.look(image / 2.0, np.array([[2.0, 0.0]]), 0.01 * np.eye(2)[None], scores)
    tracks = slam.tracks(0)
    assert tracks.labels == ('cup', 'box')
    assert np.exp(tracks.log_beliefs[0]) == pytest.approx([5 / 8, 3 / 8], abs=0.02)


# -- one robot ------------------------------------------------------------------------------------


def test_odometry_uncertainty_is_independent_of_step_size() -> None:
    whole, parts = LandmarkFilter(OdometryError()), LandmarkFilter(OdometryError())
    whole.move(OdometryStep().then(5.0, 0.0, 0.0))
    for _ in range(50):
        parts.move(OdometryStep().then(0.1, 0.0, 0.0))
    assert whole.pose_covariance == pytest.approx(parts.pose_covariance, rel=0.05)


def test_turn_without_detections_keeps_landmark_positions() -> None:
    robot = Robot()
    robot.see([], 1)
    robot.see([('cup', (4.0, 0.0))], 3)
    robot.move(turn=2.0, turn_error=0.25)
    robot.see([], 1)
    robot.move(turn=-2.0)
    robot.see([('cup', (4.0, 0.0))], 8)
    assert robot.places() == pytest.approx(np.array([[4.0, 0.0]]), abs=0.1)


def test_detections_with_a_wrong_label_do_not_become_a_second_object() -> None:
    robot = Robot()
    cup, wrong = ('cup', (4.0, 0.0)), ('box', (4.2, 0.0))
    robot.see([cup], 5, error=0.1)
    # An outlier starts a second sighting, which then fits the wrong detections better.
    robot.see([('box', (4.55, 0.0))], 1, error=0.1)
    for _ in range(6):
        robot.see([cup], 4, error=0.1)
        robot.see([wrong], 1, error=0.1)
    assert len(robot.places()) == 1


@pytest.mark.parametrize('seed', range(3))
def test_two_neighbours_remain_two_objects_although_each_is_often_missed(seed: int) -> None:
    robot, random = Robot(), np.random.default_rng(seed)
    for _ in range(40):
        both = (('cup', (4.0, 0.0)), ('box', (4.2, 0.0)))
        robot.see([each for each in both if random.random() < 0.6], 1, error=0.1)
    assert len(robot.places()) == 2


def test_uncertain_landmark_near_team_object_is_not_reported() -> None:
    robot = Robot()
    robot.see(ROOM[:4], 6)
    robot.see([('cup', (7.2, 0.0))], 3, error=0.6)
    assert len(robot.places()) == 5
    robot.borrow([*ROOM[:4], ('cup', (6.0, 0.0))])
    assert len(robot.places()) == 4


def test_inexact_landmarks_that_are_detected_together_are_no_duplicates() -> None:
    robot = Robot()
    robot.see(ROOM[:3], 6)
    robot.see([('cup', (6.0, 0.0)), ('cup', (6.0, 0.6))], 12, error=0.4)
    robot.see([('cup', (6.0, 0.0))], 8, error=0.4)
    assert len(robot.places()) == 5


@pytest.mark.parametrize(('images', 'remains'), [(16, False), (240, True)])
def test_briefly_stationary_landmark_is_dropped_sooner(images: int, remains: bool) -> None:
    robot = Robot()
    robot.see([('cup', (3.0, 0.0))], images)
    robot.time_s += 30.0
    robot.see([], 12, view=AHEAD)
    assert len(robot.places()) == remains


def test_team_landmarks_correct_drift_in_unvisited_area() -> None:
    near, far = ROOM[:4], [(label, (x + 10.0, y)) for label, (x, y) in ROOM[:5]]
    robot = Robot()
    robot.see(near, 40)
    robot.borrow([*near, *far])
    # A borrowed landmark is not reported, or the team would count its own evidence again.
    assert len(robot.tracks().numbers) == len(near)
    for _ in range(10):
        robot.move(1.0, turn_error=0.025)
    robot.see(far, 20, score=0.7)
    tracks = robot.tracks()
    places = np.array(sorted(place for _, place in (*near, *far)))
    assert np.array(sorted(tracks.states[:, :2].tolist())) == pytest.approx(places, abs=0.2)
    assert tracks.existence[len(near) :] == pytest.approx(0.7, abs=0.03)


# -- several robots -------------------------------------------------------------------------------


class Pair:
    """Two robots with exact odometry that localize and share a map like consensus_node."""

    def __init__(self) -> None:
        names = ('robot_1', 'robot_2')
        self.robots = [Rover(name, names, np.zeros(3), 0) for name in names]
        self.positions = np.array([[0.0, 0.0], [2.5, 0.8]])
        self.time_s = 1_000.0

    def see(self, things: Sequence[Things], seconds: int, score: float = 0.9) -> None:
        for _ in range(seconds):
            self.time_s += 1.0
            now_ns = round(self.time_s * SECOND)
            for robot, position, seen in zip(self.robots, self.positions, things, strict=True):
                detections = Detections(
                    now_ns,
                    np.array([(*place, 0.0) for _, place in seen]).reshape(-1, 3),
                    np.repeat(0.05**2 * np.eye(3)[None], len(seen), axis=0),
                    [{label: score} for label, _ in seen],
                    np.zeros((len(seen), 3)),
                )
                robot.localizer.looks.append(OdometryLook(detections, position.copy(), 0.0))
                robot.tell(self.time_s)
            for sender, robot in (self.robots, self.robots[::-1]):
                for number in sender.told:
                    robot.receive(sender, number, now_ns)

    def counts(self) -> list[int]:
        """Return how many objects each robot has in its map."""
        return [len(robot.map.objects() or ()) for robot in self.robots]


@pytest.mark.slow
def test_robot_seen_before_alignment_is_not_mapped_as_object() -> None:
    pair = Pair()
    pair.see([[('box', pair.positions[1].tolist())], []], 12)
    pair.positions[1] += (3.0, 0.0)
    pair.see([ROOM, ROOM], 22)
    assert pair.counts() == [len(ROOM)] * 2


@pytest.mark.slow
def test_map_distortion_does_not_duplicate_objects() -> None:
    bent = [(label, (x + 0.45, y)) for label, (x, y) in ROOM[-2:]]
    pair = Pair()
    pair.see([ROOM, [*ROOM[:-2], *bent]], 22)
    assert pair.counts() == [len(ROOM)] * 2


@pytest.mark.slow
def test_objects_that_one_robot_maps_again_are_uncertain_until_another_robot_sees_them() -> None:
    def certainty() -> list[list[float]]:
        maps = [robot.map.objects() for robot in pair.robots]
        return [sorted(each.existence.round(1).tolist()) for each in maps]

    # Only the first can be a copy: the second has a new label, and the third is too far away.
    copy, new, far = (ROOM[0][0], (7.0, 1.0)), ('dog', (7.0, 3.0)), (ROOM[0][0], (20.0, 0.0))
    pair = Pair()
    pair.see([ROOM, [*ROOM, copy, new, far]], 50)
    assert certainty() == [[0.5, *[0.9] * (len(ROOM) + 2)]] * 2
    assert [len(robot.map.objects().duplicates) for robot in pair.robots] == [1, 1]
    pair.see([[*ROOM, copy], ROOM], 50)
    assert certainty() == [[0.9] * (len(ROOM) + 3)] * 2
    assert not any(robot.map.objects().duplicates for robot in pair.robots)


@pytest.mark.slow
def test_object_that_two_robots_saw_only_briefly_is_not_decided() -> None:
    pair = Pair()
    pair.see([[*ROOM, ('dog', (7.0, 3.0))]] * 2, 20)
    pair.see([ROOM, ROOM], 30)
    for robot in pair.robots:
        objects = robot.map.objects()
        sure = {objects.label(row) for row in np.flatnonzero(objects.existence >= CONFIDENCE)}
        assert len(objects) == len(ROOM) + 1 and sure == set(LABELS[:3])


def test_robots_with_a_localization_make_no_duplicates() -> None:
    team = Team(2)
    for place in (0, 1) * 4:
        team.look([('cup', np.array([2.0 * place, 0.0, 0.0]))], {place})
    objects = team.robots[0].map.objects()
    assert len(objects) == 2 and not objects.duplicates
    assert len(with_duplicates(objects, {'robot_2'}).duplicates) == 1


@pytest.mark.slow
def test_robots_align_before_new_objects_are_confirmed() -> None:
    pair = Pair()
    pair.see([ROOM[:1], ROOM[:1]], 12)
    pair.see([ROOM, ROOM], 8)
    assert pair.counts() == [len(ROOM)] * 2


@pytest.mark.slow
def test_robots_align_by_objects_with_moderate_scores() -> None:
    pair = Pair()
    pair.see([ROOM, ROOM], 22, score=0.6)
    assert pair.counts() == [len(ROOM)] * 2


def test_robot_path_survives_frame_change() -> None:
    robot, paths = Robot(), TeamPaths('robot_1')
    robot.see([('box', (2.0, 0.0)), ('cup', (5.0, 0.0))], 8)
    # The other robot waits at the box, drives to the cup, turns left and starts a new frame.
    poses = [(1, (0, 0, 0, 0))] * 5 + [(1, (3000, 0, 0, 1571))] * 3 + [(2, (0, 0, 0, 0))]
    for second, (frame, pose) in enumerate(poses):
        paths.update({'robot_2': MapPage((1_000 + second) * 1_000_000, pose=pose, frame=frame)}, {})
    tracks = robot.tracks()
    assert not paths.among(tracks).any()
    way = Alignment(math.pi / 2.0, np.array([5.0, 0.0]), (), 0.0, 0.0)
    paths.update({'robot_2': MapPage(1_009_000_000, pose=(0, 0, 0, 0), frame=2)}, {'robot_2': way})
    assert paths.among(tracks).tolist() == [True, False]


@pytest.mark.slow
def test_three_robots_align_without_sufficient_pairwise_overlap() -> None:
    def mates(views: Sequence[Sequence[int]]) -> tuple[str, ...]:
        team = Team(len(views))
        for robot in team.robots:
            robot.map.place(1, None)
        for place, view in [*enumerate(views)] * 4:
            team.look([(ROOM[each][0], np.array([*ROOM[each][1], 0.0])) for each in view], {place})
        frames, told = Frames(AlignmentSettings(error=0.25), 'robot_1'), team.robots[0].map.told()
        frames.find(told.tracks, told.placements, 0)
        return frames.mates

    views = ((0, 1, 2, 3, 4, 5, 6), (0, 1, 2, 3, 7, 8), (0, 4, 5, 7, 8, 6))
    assert not any(mates([views[one], views[other]]) for one, other in ((0, 1), (0, 2), (1, 2)))
    assert mates(views) == ('robot_2', 'robot_3')
