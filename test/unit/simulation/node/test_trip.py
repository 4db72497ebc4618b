"""Tests that a simulated robot navigates around obstacles or reports why it cannot."""

from __future__ import annotations

import math

import pytest

from swarm_consensus.simulation.embedded.arena import Arena, Thing, Wall, rooms
from swarm_consensus.simulation.embedded.physics import Physics, missing
from swarm_consensus.simulation.nav2.model import REST, Nav2Model
from swarm_consensus.simulation.node.pilot import Map, Pose
from swarm_consensus.simulation.node.trip import BESIDE_M, ArenaChassis

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')
CRATE = Thing('crate', 2.0, 2.5, 0.0, (1.0, 0.0, 0.0))
ARENA = Arena(rooms(), (CRATE,), {'a': (1.0, 1.0, 0.0)})


def drive(place: Pose, arena: Arena = ARENA, held: bool = False) -> tuple[int, Pose, float]:
    """Drive to `place`, and return the error code, the last pose and the time."""
    with Physics(arena) as physics:
        chassis = ArenaChassis(Map(arena), 'a')
        chassis.bodies, nav2 = physics, Nav2Model(chassis)
        nav2.send('goal', place, 0.0)
        while nav2.goal is not None and not (held and nav2.recoveries):
            velocity = nav2.step(physics.time_s)
            physics.drive('a', *(REST if held else velocity))
            physics.run(0.1)
        nav2.cancel('goal')
        return nav2.take_results()[0].code, physics.pose('a'), physics.time_s


@pytest.mark.slow
def test_robot_reaches_a_goal_pose_in_another_room() -> None:
    code, (x_m, y_m, yaw), _ = drive((8.5, 6.5, 1.0))
    assert code == 0
    assert math.dist((x_m, y_m), (8.5, 6.5)) < 0.3
    assert abs(yaw - 1.0) < 0.35


def test_occupied_goal_is_reached_by_stopping_beside_it() -> None:
    code, (x_m, y_m, _), _ = drive((CRATE.x_m, CRATE.y_m, 0.0))
    assert code == 0
    assert math.dist((x_m, y_m), (CRATE.x_m, CRATE.y_m)) < BESIDE_M + 0.05


@pytest.mark.slow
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
    code, _, time_s = drive((*goal, 0.0), arena)
    assert code == 0 and time_s < 25.0


@pytest.mark.slow
def test_unreachable_goal_ends_with_the_code_of_nav2() -> None:
    assert drive((10.5, 4.0, 0.0))[0] == 204
    assert drive((8.5, 6.5, 0.0), held=True)[0] == 105
    block = Arena((*rooms(), Wall(6.0, 4.0, 10.0, 8.0)), (), ARENA.starts)
    assert drive((8.5, 6.5, 0.0), block)[0] == 208
