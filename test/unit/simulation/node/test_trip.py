"""Tests that a simulated robot navigates around obstacles or reports why it cannot."""

from __future__ import annotations

import math

import pytest

from swarm_consensus.simulation.embedded.arena import Arena, Thing, rooms
from swarm_consensus.simulation.embedded.physics import Physics, missing
from swarm_consensus.simulation.node.pilot import Map, Pose
from swarm_consensus.simulation.node.trip import BESIDE_M, PATIENCE_S, REACHED_M, REACHED_RAD, Trip

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')
CRATE = Thing('crate', 2.0, 2.5, 0.0, (1.0, 0.0, 0.0))
ARENA = Arena(rooms(), (CRATE,), {'a': (1.0, 1.0, 0.0)})


def drive(place: Pose) -> tuple[Trip, Pose]:
    """Drive to `place`, for at most two minutes."""
    with Physics(ARENA) as physics:
        trip = Trip(Map(ARENA), place, physics.time_s)
        while trip.outcome is None and physics.time_s < 120.0:
            scan = physics.scan('a')
            physics.drive('a', *trip.drive(physics.pose('a'), scan, physics.time_s))
            physics.run(0.1)
        return trip, physics.pose('a')


def test_robot_reaches_a_goal_pose_in_another_room() -> None:
    trip, (x_m, y_m, yaw) = drive((8.5, 6.5, 1.0))
    assert trip.outcome == ''
    assert math.dist((x_m, y_m), (8.5, 6.5)) < REACHED_M + 0.05
    assert abs(yaw - 1.0) < REACHED_RAD + 0.1


def test_occupied_goal_is_reached_by_stopping_beside_it() -> None:
    trip, (x_m, y_m, _) = drive((CRATE.x_m, CRATE.y_m, 0.0))
    assert trip.outcome == ''
    assert math.dist((x_m, y_m), (CRATE.x_m, CRATE.y_m)) < BESIDE_M + 0.05


@pytest.mark.parametrize(
    ('start', 'thing', 'goal'),
    [
        # A gap between a crate and a waiting robot.
        ((6.49, 5.01, -1.9), (6.75, 3.32), (6.3, 0.9)),
        # A gap between a ball and a wall: from either side, the other route looks free.
        ((6.58, 6.97, 2.87), (6.6, 6.42), (3.7, 6.9)),
    ],
)
def test_robot_detours_around_a_narrow_gap(
    start: Pose, thing: tuple[float, float], goal: tuple[float, float]
) -> None:
    things = (Thing('ball', *thing, 0.0, (1.0, 0.0, 0.0)),)
    arena = Arena(rooms(), things, {'a': start, 'waits': (6.02, 3.65, 2.0)})
    with Physics(arena) as physics:
        trip = Trip(Map(arena), (*goal, 0.0), physics.time_s)
        while trip.outcome is None:
            scan = physics.scan('a')
            physics.drive('a', *trip.drive(physics.pose('a'), scan, physics.time_s))
            physics.run(0.1)
        assert trip.outcome == ''
        assert physics.time_s < 25.0


def test_unreachable_goal_is_reported() -> None:
    trip, _ = drive((10.5, 4.0, 0.0))
    assert trip.outcome == 'the place 10.50, 4.00 is outside the map'
    # Simulate a robot that is stuck.
    stuck = Trip(Map(ARENA), (8.5, 6.5, 0.0), 0.0)
    with Physics(ARENA) as physics:
        scan = physics.scan('a')
    for second in range(round(PATIENCE_S) + 2):
        stuck.drive((1.0, 1.0, 0.0), scan, float(second))
    assert stuck.outcome == 'the robot has made no progress for 20 s'
