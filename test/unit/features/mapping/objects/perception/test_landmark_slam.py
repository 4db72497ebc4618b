"""Tests that a robot with inaccurate odometry localizes by re-observing landmarks."""

from __future__ import annotations

import math

import numpy as np
from numpy.typing import NDArray
import pytest

from swarm_consensus.features.mapping.objects.landmarks.filter import OdometryError, rotation
from swarm_consensus.features.mapping.objects.landmarks.slam import LandmarkSlam, SlamSettings
from swarm_consensus.features.mapping.objects.map.alignment import (
    Alignment,
    AlignmentSettings,
    Landmarks,
    align,
    deviations,
)

Floats = NDArray[np.float64]
LABELS = ('cup', 'chair', 'box')
PERIOD_S, SPEED = 0.5, 0.2
# The scale error dominates, as with undersized wheels.
ODOMETRY = OdometryError(turn=0.05, drift=0.03, scale=0.1)


class Drive:
    """
    Robot that drives in circles among objects and runs SLAM.

    :param mates: number of teammates that drive in the same area.
    """

    def __init__(self, seed: int, mates: int = 0) -> None:
        self.random = np.random.default_rng(seed)
        grid = np.array([(x, y) for x in range(-3, 4, 2) for y in range(-3, 4, 2)], np.float64)
        self.things = grid + self.random.uniform(-0.4, 0.4, grid.shape)
        self.labels = self.random.integers(len(LABELS), size=len(grid))
        self.mates = self.random.uniform(-3.0, 3.0, (mates, 2))
        angles = self.random.uniform(-math.pi, math.pi, mates)
        self.ways = np.stack((np.cos(angles), np.sin(angles)), axis=-1)
        self.slam = LandmarkSlam(SlamSettings(ODOMETRY, view=1.8))
        self.pose = np.array([0.0, -2.0, 0.0])
        self.odometry = self.pose.copy()
        self.time_s = 1_000.0

    def go(self, seconds: float) -> None:
        for _ in range(round(seconds / PERIOD_S)):
            self.time_s += PERIOD_S
            turn = PERIOD_S * SPEED / 2.0 * (1.0 + 0.6 * math.sin(self.time_s / 31.0))
            self.pose = _after(self.pose, SPEED * PERIOD_S, turn)
            # Simulate undersized wheels and some slip.
            told = SPEED * PERIOD_S * 1.06, turn * 1.08 + self.random.normal(0.0, 0.005)
            self.odometry = _after(self.odometry, *told)
            self.slam.move(told[0], 0.0, told[1])
            self.mates = self.mates + PERIOD_S * SPEED * self.ways
            self._look()

    def _look(self) -> None:
        places = np.concatenate((self.things, self.mates))
        labels = np.concatenate((self.labels, np.zeros(len(self.mates), np.int64)))
        seen = (places - self.pose[:2]) @ rotation(self.pose[2])
        far, angles = np.hypot(*seen.T), np.arctan2(seen[:, 1], seen[:, 0])
        found = (far < 4.0) & (np.abs(angles) < 1.0) & (self.random.random(len(far)) < 0.6)
        wrong = self.random.random(len(labels)) < 0.1
        labels = np.where(wrong, (labels + 1) % len(LABELS), labels)
        self.slam.look(
            self.time_s,
            seen[found] + self.random.normal(0.0, 0.05, (int(found.sum()), 2)),
            np.repeat(0.05**2 * np.eye(2)[None], found.sum(), axis=0),
            [{LABELS[each]: 0.9} for each in labels[found]],
        )

    def fit(self) -> Alignment:
        """Return the alignment of the robot's map with the true objects."""
        tracks = self.slam.tracks(0)
        columns = [tracks.labels.index(label) for label in LABELS]
        beliefs = np.exp(tracks.log_beliefs[:, columns])
        truth = Landmarks(self.things, np.eye(len(LABELS))[self.labels], np.zeros(len(self.things)))
        settings = AlignmentSettings(0.15, evidence_min=-100.0, lead_min=0.0)
        spread = deviations(tracks.covariances)
        way = align(settings, Landmarks(tracks.states[:, :2], beliefs, spread), truth)
        assert way is not None
        return way

    def errors(self) -> Floats:
        """Return the distance from each landmark to the nearest true object."""
        places = self.fit().apply(self.slam.tracks(0).states[:, :2])
        return np.linalg.norm(places[:, None] - self.things, axis=2).min(axis=1)


def _after(pose: Floats, way: float, turn: float) -> Floats:
    x, y, heading = pose.tolist()
    return np.array([x + way * math.cos(heading), y + way * math.sin(heading), heading + turn])


@pytest.mark.slow
@pytest.mark.parametrize('seed', [0, 1, 2])
def test_slam_is_more_accurate_than_odometry(seed: int) -> None:
    drive = Drive(seed)
    drive.go(400.0)
    errors = drive.errors()
    assert len(errors) >= 10
    assert np.sqrt((errors**2).mean()) < 0.15
    here = drive.fit().apply(drive.slam.pose[None, :2])[0]
    assert np.linalg.norm(here - drive.pose[:2]) < 0.5
    assert np.linalg.norm(drive.odometry[:2] - drive.pose[:2]) > 5.0


@pytest.mark.slow
def test_slam_recovers_from_wheel_slip() -> None:
    drive = Drive(2)
    drive.go(200.0)
    drive.pose = drive.pose + (0.1, -0.1, 0.5)
    drive.go(50.0)
    errors = drive.errors()
    # No object is duplicated.
    assert len(errors) <= len(drive.things)
    assert np.median(errors) < 0.15
    here = drive.fit().apply(drive.slam.pose[None, :2])[0]
    assert np.linalg.norm(here - drive.pose[:2]) < 0.5


@pytest.mark.slow
def test_passing_robots_are_not_used_as_landmarks() -> None:
    drive = Drive(7, mates=4)
    drive.go(200.0)
    assert (drive.errors() < 0.3).mean() > 0.8


@pytest.mark.slow
def test_new_map_resets_pose_and_does_not_reuse_landmark_numbers() -> None:
    drive = Drive(3)
    drive.go(60.0)
    before = set(drive.slam.tracks(0).numbers.tolist())
    assert before
    drive.slam.restart()
    assert drive.slam.pose.tolist() == [0.0, 0.0, 0.0]
    assert not len(drive.slam.tracks(0).numbers)
    drive.go(60.0)
    after = set(drive.slam.tracks(0).numbers.tolist())
    assert after and not before & after


def test_slam_follows_odometry_without_detections() -> None:
    slam = LandmarkSlam(SlamSettings())
    slam.move(1.0, 0.0, math.pi / 2.0)
    slam.look(1.0, np.zeros((0, 2)), np.zeros((0, 2, 2)), [])
    slam.move(2.0, 0.5, 0.0)
    assert slam.pose == pytest.approx([0.5, 2.0, math.pi / 2.0])


def test_colocated_objects_are_separate_landmarks() -> None:
    """Objects at the same position, such as a cup on a table, are separate landmarks."""
    slam = LandmarkSlam(SlamSettings())
    for step in range(60):
        places, spread = np.array([[2.0, 0.5]] * 2), np.repeat(0.01 * np.eye(2)[None], 2, axis=0)
        slam.look(step / 2.0, places, spread, [{'cup': 0.9}, {'table': 0.9}])
    assert len(slam.tracks(0).numbers) == 2
    assert np.isfinite(slam.pose_covariance).all()
