"""The kinematic fleet: its bodies, how they meet, and its faults."""

from __future__ import annotations

import math
import statistics

import pytest
from swarm_testing.floors import roadmap_of

from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.tasks.messages import TaskRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.robot_settings import settings_of

ROOM = roadmap_of([], 10, 4)
DOOR = roadmap_of([(4.9, 0, 5.1, 1.55), (4.9, 2.45, 5.1, 4)], 10, 4)
WEST, EAST = (2.0, 2.0, 0.0), (8.0, 2.0, math.pi)


def fleet_of(*starts, floor=ROOM, **options):
    swarm = InProcessSwarm(settings_of(parse_swarm(f'{{swarm: a, robots: {len(starts)}}}', 'a')))
    fleet = KinematicFleet(swarm, floor, dict(zip(swarm.robots, starts, strict=True)), **options)
    return swarm, fleet, *fleet.robots.values()


def add_far_task(swarm):
    swarm.run_until_led()
    swarm.put('robot_1', TaskRequest(1, AddTask(Task('far', 9.0, 2.0)), '', 10**10))


def drive(body, velocity, steps):
    for _ in range(steps):
        body.move(velocity, 0.1)


@pytest.mark.parametrize(
    ('starts', 'text'),
    [([(-1, 1, 0)], 'outside the map'), ([(0.1, 1, 0)], 'touches'), ([WEST, WEST], 'touches')],
)
def test_invalid_start_is_rejected(starts, text):
    with pytest.raises(ValueError, match=text):
        fleet_of(*starts)


def test_body_needs_time_to_accelerate_and_to_brake():
    body = fleet_of(WEST)[2].body
    drive(body, (0.5, 0.0), 2)
    assert body.velocity[0] == pytest.approx(0.2)
    drive(body, (0.5, 0.0), 10)
    before_m = body.at[0]
    drive(body, (0.0, 0.0), 10)
    assert body.at[0] - before_m == pytest.approx(0.1)
    assert body.driven_m == pytest.approx(body.at[0] - 2.0)


def test_localization_error_has_the_given_deviation():
    body, errors = (
        fleet_of((5.0, 1.0, 0.0), settings=SimulationSettings(localization_error=0.1))[2].body,
        [],
    )
    for _ in range(300):
        drive(body, (0.5, 0.5), 40)
        errors.append(body.estimate[0] - body.at[0])
    assert statistics.pstdev(errors) == pytest.approx(0.1, rel=0.2)


@pytest.mark.parametrize(('yaw', 'end_m', 'counts'), [(0.0, 7.6, (0, 2)), (math.pi, 0.2, (2, 0))])
def test_each_contact_is_counted_once_by_the_true_pose(yaw, end_m, counts):
    _, fleet, robot, _ = fleet_of(
        (2.0, 2.0, yaw), EAST, settings=SimulationSettings(localization_error=0.5)
    )
    for _ in range(2):
        drive(robot.body, (0.5, 0.0), 200)
        assert robot.body.at[0] == pytest.approx(end_m, abs=0.011)
        drive(robot.body, (-0.5, 0.0), 20)
    assert (fleet.floor.wall_contacts, fleet.floor.robot_contacts) == counts


@pytest.mark.slow
@pytest.mark.parametrize(('floor', 'passed'), [(ROOM, True), (DOOR, False)])
def test_robots_pass_each_other_in_a_room_but_not_in_a_door(floor, passed):
    swarm, fleet, west, east = fleet_of(WEST, EAST, floor=floor)
    # Goals of another client; the workers have no task.
    west.nav2.send(1, (*EAST[:2], 0.0), 0.0)
    east.nav2.send(1, (*WEST[:2], math.pi), 0.0)
    swarm.run(25.0)
    assert (west.body.at[0] > 7.5 and east.body.at[0] < 2.5) == passed
    assert (fleet.times.for_robots_s > 20.0) != passed
    assert fleet.floor.wall_contacts == fleet.floor.robot_contacts == 0


@pytest.mark.slow
@pytest.mark.parametrize('power', [False, True])
def test_robot_stops_in_a_crash_and_finishes_after_a_reboot(power):
    swarm, fleet, robot = fleet_of(WEST)
    add_far_task(swarm)
    swarm.run(3.0)
    (fleet.power_off if power else swarm.crash)('robot_1')
    swarm.run(20.0)
    assert 2.5 < robot.body.at[0] < (3.7 if power else 6.0)
    (fleet.power_on if power else swarm.world.start)('robot_1')
    swarm.run(30.0)
    assert robot.body.at[0] > 8.5


@pytest.mark.slow
def test_worker_stops_at_its_reserve_and_works_again_after_charging():
    settings = SimulationSettings(battery_range=50.0, battery_start=0.28, battery_charge_time=20.0)
    chargers = []
    swarm, _, robot = fleet_of(WEST, settings=settings, chargers=chargers)
    add_far_task(swarm)
    swarm.run(30.0)
    assert 6.0 < robot.body.at[0] < 7.0 and not robot.on_duty
    chargers.append(robot.body.at[:2])
    swarm.run(20.0)
    assert robot.body.at[0] > 7.5


def test_runtime_sleeps_while_its_robot_drives():
    swarm, _, robot = fleet_of(WEST)
    add_far_task(swarm)
    swarm.run(4.0)
    steps = swarm.world.steps
    swarm.run(5.0)
    assert robot.body.velocity[0] > 0.0
    # There are 50 ticks in a second.
    assert swarm.world.steps - steps < 5 * 25
