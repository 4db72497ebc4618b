"""Tests that robots with only odometry localize in a common frame and share a map."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray
import pytest
from swarm_testing.odometry_team import OdometryTeam

from swarm_consensus.features.mapping.objects.landmarks.frames import SavedLandmarks
from swarm_consensus.features.mapping.objects.map.alignment import Alignment, fitted
from swarm_consensus.features.mapping.objects.map.frames import frame_name

Floats = NDArray[np.float64]


def truth_of(team: OdometryTeam) -> Alignment:
    """Return the true pose of the map frame, fitted from the robots' map positions."""
    places = [robot.place for robot in team.robots]
    assert all(place is not None for place in places), [
        robot.localizer.located and robot.localizer.located.reason for robot in team.robots
    ]
    return fitted(np.array(places), np.array([robot.pose[:2] for robot in team.robots]))


def errors_of(team: OdometryTeam, way: Alignment) -> Floats:
    """Return the distance between each robot's estimated and true position."""
    places = way.apply(np.array([robot.place for robot in team.robots]))
    return np.linalg.norm(places - [robot.pose[:2] for robot in team.robots], axis=1)


@pytest.mark.slow
def test_common_frame_survives_loss_of_founding_robot() -> None:
    team = OdometryTeam(3, seed=1)
    team.go(6.0)
    for robot in team.robots:
        # No position or map is reported before a frame is found.
        assert robot.place is None and robot.map.objects() is None
        assert robot.localizer.located is not None and 'objects' in robot.localizer.located.reason
    team.go(54.0)
    way = truth_of(team)
    assert errors_of(team, way).max() < 0.3
    for robot in team.robots:
        objects = robot.map.objects()
        assert objects is not None
        apart = np.linalg.norm(way.apply(objects.positions[:, :2])[:, None] - team.things, axis=2)
        assert len(objects) >= 15 and apart.min(axis=1).max() < 0.5
        assert [each.id for each in objects.identities] == [
            each.id for each in team.robots[0].map.objects().identities
        ]
        np.testing.assert_allclose(objects.positions[:, 2], 0.4, atol=0.05)

    founder = team.robots[0].map.frame[1]
    team.restart(team.names.index(founder))
    team.go(40.0)
    assert {robot.map.frame for robot in team.robots} == {team.robots[1].map.frame}
    assert team.robots[1].map.frame[1] == founder
    # The frame has not moved, although odometry has drifted further.
    assert errors_of(team, way).max() < 0.5


@pytest.mark.slow
@pytest.mark.soak
def test_both_parts_of_a_split_team_keep_the_frame() -> None:
    team = OdometryTeam(4, seed=2)
    team.go(40.0)
    way, frame = truth_of(team), team.robots[0].map.frame
    team.apart = frozenset(team.names[2:])
    team.go(30.0)
    assert errors_of(team, way).max() < 0.4
    team.apart = frozenset()
    team.go(6.0)
    assert errors_of(team, way).max() < 0.4
    assert {robot.map.frame for robot in team.robots} == {frame}


@pytest.mark.slow
def test_lone_robot_relocalizes_in_saved_frame_after_restart() -> None:
    team = OdometryTeam(2, seed=4)
    team.go(50.0)
    way = truth_of(team)
    known = team.robots[0].map
    team.restart(0, SavedLandmarks(known.frame, known.remembered()))
    del team.robots[1]
    ids = {each.id for each in known.objects().identities}
    team.go(40.0)
    assert errors_of(team, way).max() < 0.4
    placed = team.robots[0].localizer.located.placed
    assert placed is not None and frame_name(placed) == known.frame
    again = {each.id for each in team.robots[0].map.objects().identities}
    assert len(again) >= 8 and len(again & ids) >= 0.8 * len(again)
