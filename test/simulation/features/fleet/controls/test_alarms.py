"""The topic `park_all`: a release during an alarm, and the alarm of a robot that is cut off."""

from __future__ import annotations

import pytest
from swarm_testing.depot import TIMEOUT_NS, Depot
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.features.fleet.controls.alarm import ACTIVE, MISSED
from swarm_consensus.features.fleet.controls.messages import ControlRequest
from swarm_consensus.features.fleet.tasks.protocol.control_values import ParkAll

pytestmark = pytest.mark.slow


def release(depot, robot):
    """Release the fleet, and return the warning."""
    response = depot.ask(ControlRequest, ParkAll(False), '', TIMEOUT_NS, robot=robot)
    assert response.status.name == 'DECIDED'
    return response.reason


def sound(depot, robots, seconds):
    for _ in range(seconds // 2):
        for robot in robots:
            depot.alarm(robot)
        depot.run(2)


def parks(depot, seconds=40):
    return depot.run(seconds, lambda: depot.state.controls.parked)


def has_keys(depot):
    return any(depot.state.keyvalue.get(x + y) for x in (ACTIVE, MISSED) for y in depot.running)


def cut_off_depot():
    """Return a fleet whose robot_3 has no quorum."""
    depot = Depot(3)
    depot.swarm.radio.split([['robot_1', 'robot_2'], ['robot_3']])
    depot.run(20)
    return depot


@pytest.mark.parametrize('asked', rest_in_soak(['robot_2', 'robot_1']))
@pytest.mark.parametrize('end', ['false', 'silence'])
def test_release_warns_while_an_alarm_is_active_on_any_robot(asked, end):
    depot = Depot(3)
    sound(depot, ['robot_2'], 14)
    assert 'park_all of robot_2 is still active' in release(depot, asked)
    sound(depot, ['robot_2'], 2)
    assert depot.state.controls.parked
    if end == 'false':
        depot.alarm('robot_2', False)
    depot.run(3 if end == 'false' else 12)
    assert release(depot, asked) == '' and not parks(depot, 10) and not has_keys(depot)


@pytest.mark.parametrize('heard_by', [['robot_3'], ['robot_1', 'robot_3']])
def test_missed_alarm_does_not_park_a_fleet_that_was_released_since(heard_by):
    depot = cut_off_depot()
    sound(depot, heard_by, 4)
    assert depot.change(ControlRequest, ParkAll(True), robot='robot_1')
    depot.run(15)
    release(depot, 'robot_2')
    depot.swarm.radio.heal()
    assert not parks(depot) and not has_keys(depot)
    assert 'alarm-pending' not in depot.findings()


@pytest.mark.parametrize('seconds_ago', [0, 30])
def test_missed_alarm_that_outlasted_the_release_parks_the_fleet(seconds_ago):
    depot = cut_off_depot()
    sound(depot, ['robot_1', 'robot_3'], 4)
    release(depot, 'robot_2')
    sound(depot, ['robot_3'], 2)
    depot.run(seconds_ago)
    assert not depot.state.controls.parked
    depot.swarm.radio.heal()
    assert parks(depot)
    assert depot.run(20, lambda: not has_keys(depot))


def test_release_of_a_fleet_that_is_not_parked_does_not_dismiss_an_alarm():
    depot = cut_off_depot()
    depot.alarm('robot_3')
    depot.run(15)
    release(depot, 'robot_2')
    depot.swarm.radio.heal()
    assert parks(depot)
