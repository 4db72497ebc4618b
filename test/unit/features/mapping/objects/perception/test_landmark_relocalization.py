"""Tests that a robot removes its copies of the team's objects, and keeps real objects."""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np
import pytest
from swarm_testing.odometry_team import Rover
from swarm_testing.things import LABELS, SECOND

from swarm_consensus.features.mapping.objects.landmarks.filter import rotation
from swarm_consensus.features.mapping.objects.landmarks.localization import OdometryLook
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView

Things = Sequence[tuple[str, Sequence[float]]]
# All objects are beyond the range within which a few misses remove a landmark.
PLACES = ((6, 0), (8, 2.5), (5.5, 4), (9, -1.5), (7, -4), (10.5, 1))
ROOM: Things = [(LABELS[number % 3], place) for number, place in enumerate(PLACES)]
PERIOD_S = 2
NOISE_M = 0.02


class Scene:
    """
    Two aligned robots that know `ROOM`. The tests control the second one.

    :ivar position: its true position, which is also that of its odometry.
    :ivar slip_rad: heading error of its odometry.
    """

    def __init__(self, seed: int = 0) -> None:
        names = ('robot_1', 'robot_2')
        self.robots = [Rover(name, names, np.zeros(3), seed) for name in names]
        self.position = np.zeros(2)
        self.slip_rad = 0.0
        self._random = np.random.default_rng(seed)
        self._time_s = 1_000.0
        self.see(ROOM, 30)

    def see(self, things: Things, seconds: int) -> None:
        """Let the second robot detect these objects, and both robots exchange their pages."""
        for _ in range(seconds // PERIOD_S):
            self._time_s += PERIOD_S
            looks = (
                self._look(ROOM, np.zeros(2), 0.0),
                self._look(things, self.position.copy(), self.slip_rad),
            )
            for robot, peer, look in zip(self.robots, self.robots[::-1], looks, strict=True):
                robot.localizer.looks.append(look)
                robot.tell(self._time_s)
                for number in robot.told:
                    peer.receive(robot, number, look.detections.stamp_ns)

    def _look(self, things: Things, position: np.ndarray, heading: float) -> OdometryLook:
        turn = np.eye(3)
        turn[:2, :2] = rotation(heading)
        here = np.append(position, 0.0)
        places = np.array([(*place, 0.0) for _, place in things]).reshape(-1, 3)
        places += self._random.normal(0.0, NOISE_M, places.shape)
        detections = Detections(
            round(self._time_s * SECOND),
            here + (places - here) @ turn.T,
            np.repeat(0.05**2 * np.eye(3)[None], len(things), axis=0),
            [{label: 0.9} for label, _ in things],
            np.zeros(places.shape),
            FieldOfView(here, turn, 2.0, 1.0, 4.0),
        )
        return OdometryLook(detections, position, heading)

    def extra_objects(self) -> list[int]:
        """Return how many more objects than `ROOM` each robot has in its map."""
        return [len(robot.map.objects()) - len(ROOM) for robot in self.robots]

    def pose(self) -> np.ndarray:
        """Return the estimated pose of the second robot."""
        return self.robots[1].localizer.located.pose_in_map[0]


@pytest.mark.parametrize(('seed', 'slip_rad'), [(0, 1.3), (1, -1.3)])
def test_robot_relocalizes_after_a_slip_and_keeps_its_own_find(seed: int, slip_rad: float) -> None:
    scene = Scene(seed)
    scene.see([*ROOM, ('dog', (12.0, -3.0))], 10)
    scene.see([], 8)
    scene.slip_rad = slip_rad
    scene.see(ROOM, 36)
    assert scene.extra_objects() == [1, 1]
    assert scene.pose() == pytest.approx([0.0, 0.0, 0.0], abs=0.1)


def test_identical_room_next_door_is_no_slip() -> None:
    scene = Scene()
    for _ in range(8):
        scene.position += (1.0, 0.0)
        scene.see([], PERIOD_S)
    scene.see([(label, (x + 8.0, y)) for label, (x, y) in ROOM], 30)
    assert scene.extra_objects() == [len(ROOM)] * 2
    assert scene.pose() == pytest.approx([8.0, 0.0, 0.0], abs=0.1)


def test_rotated_pattern_that_is_seen_with_the_original_is_no_slip() -> None:
    scene = Scene()
    twins = [(label, rotation(math.radians(75.0)) @ place) for label, place in ROOM]
    scene.see([*ROOM, *twins], 30)
    assert scene.extra_objects() == [len(ROOM)] * 2


@pytest.mark.parametrize(('label', 'extra'), [(ROOM[0][0], 0), ('dog', 1)])
def test_rarely_detected_object_is_removed_only_if_it_may_be_a_copy(label: str, extra: int) -> None:
    scene = Scene()
    scene.see([(label, (7.5, 0.5)), *ROOM[1:3], *ROOM[4:]], 8)
    scene.see(ROOM, 12)
    assert scene.extra_objects() == [1, 1]
    scene.see(ROOM, 60)
    assert scene.extra_objects() == [extra] * 2


@pytest.mark.parametrize(('others', 'extra'), [(ROOM[1:], 0), (ROOM, 1)])
def test_close_neighbour_stays_only_if_both_were_seen_together(others: Things, extra: int) -> None:
    scene = Scene()
    scene.see([(ROOM[0][0], (6.7, 0.0)), *others], 40)
    assert scene.extra_objects() == [1, 1]
    scene.see(ROOM, 30)
    assert scene.extra_objects() == [extra] * 2
