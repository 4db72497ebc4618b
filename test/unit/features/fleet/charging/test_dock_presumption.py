"""A robot that starts with its lidar off is taken to be in its dock only if nothing denies that."""

from __future__ import annotations

import json

import pytest
from swarm_testing.charging_hall import CHARGERS, Hall

from swarm_consensus.features.fleet.charging.protocol.board import HOLDERS, ROBOTS
from swarm_consensus.features.fleet.charging.protocol.readings import SupplyStatus
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.routes.listing import RouteState
from swarm_consensus.features.fleet.tasks.worker.findings import silent_lidar_finding
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Put


def morning(chargers=2):
    """Return a hall whose robot was switched off in the dock of c0, and has just booted."""
    hall = Hall(chargers, 0.1, dock_m=0.7, at=(3.0, 7.0))
    [robot] = hall.robots
    hall.run(5)
    robot.status = SupplyStatus.CHARGING
    hall.run(10)
    assert robot.at == CHARGERS[0].ahead(0.7)
    robot.level = 0.99
    robot.lidar_off = True
    robot.calls.clear()
    robot.boot()
    return hall, robot


def doubt(robot):
    assert robot.core.position is None
    finding = silent_lidar_finding(robot.core, '/scan')
    assert 'sends nothing on /scan' in finding.text and 'by hand' in finding.fix
    return finding.text


def put_entry(hall, robot, charger):
    entry = {'level': 0.5, 'wants': [], 'urgent': False, 'yields': False, 'spot': -1, 'range_m': 0}
    entry |= {'dock_pose': [*charger.ahead(0.7), 0.0], 'powered': True}
    hall.apply(Put(ROBOTS + robot, json.dumps(entry).encode()))


def route(robot, state, *points):
    x, y = zip(*points, strict=True)
    return RouteState(robot, state, x, y, 0, -1, 0.9, '', (), 0.0)


def test_robot_undocks_from_the_dock_in_which_it_was_switched_off():
    hall, robot = morning()
    robot.ends = {'undock': [CallEnd.ROBOT_FAULT]}
    hall.run(7)
    assert robot.core.position == pytest.approx(robot.at, abs=0.01)
    hall.run(10)
    assert robot.calls == ['undock', 'undock'] and robot.at == CHARGERS[0].point


@pytest.mark.parametrize('status', [SupplyStatus.DISCHARGING, SupplyStatus.UNKNOWN])
@pytest.mark.parametrize('chargers', [1, 2])
def test_robot_that_does_not_charge_is_in_no_dock(chargers, status):
    hall, robot = morning(chargers)
    robot.status = status
    hall.run(30)
    assert 'does not report that it charges' in doubt(robot) and not robot.calls


def test_robot_whose_charger_was_freed_is_in_no_known_dock():
    hall, robot = morning()
    hall.apply(Delete(HOLDERS + 'c0'))
    hall.run(30)
    assert 'not switched off in the dock' in doubt(robot) and not robot.calls


@pytest.mark.parametrize('chargers', [1, 2])
def test_robot_is_not_in_a_dock_that_another_has_entered_since(chargers):
    hall, robot = morning(chargers)
    put_entry(hall, 'other', CHARGERS[0])
    hall.run(30)
    assert 'other is at c0' in doubt(robot) and not robot.calls


def test_robot_on_a_cable_gives_up_the_pose_when_its_dock_refuses():
    hall, robot = morning()
    robot.ends = {'undock': CallEnd.REJECTED}
    hall.run(60)
    assert 'refused' in doubt(robot) and robot.calls == ['undock']


def test_new_robot_that_charges_is_in_the_only_dock():
    hall = Hall(1, 0.99, dock_m=0.7, at=CHARGERS[0].ahead(0.7))
    [robot] = hall.robots
    robot.status = SupplyStatus.CHARGING
    robot.lidar_off = True
    hall.run(10)
    assert robot.calls == ['undock']


def test_robot_does_not_undock_while_another_passes_a_dock_that_it_may_be_in():
    hall, robot = morning()
    robot.routes = [route('other', 'driving', (1.5, 2.0), (1.5, 5.8))]
    hall.run(30)
    assert not robot.calls
    assert 'carried to c1; it undocks when other' in robot.core.refusal(hall.now_ns).text
    robot.routes = [route('other', 'idle', (4.0, 4.0))]
    hall.run(10)
    assert robot.calls == ['undock']


@pytest.mark.parametrize('state', ['at_goal', 'lost'])
def test_robot_in_another_dock_does_not_keep_this_one_in_its_own(state):
    hall, robot = morning()
    put_entry(hall, 'other', CHARGERS[1])
    robot.routes = [route('other', state, CHARGERS[1].ahead(0.7), CHARGERS[1].point)]
    hall.run(10)
    assert robot.calls == ['undock']


def test_robot_stands_while_its_first_localization_leaves_out_the_undocking():
    hall, robot = morning()
    robot.ends = {'undock': CallEnd.ROBOT_FAULT}
    hall.run(8)
    robot.odometry = 1.0, 7.0
    hall.run(2)
    robot.lidar_off = False
    robot.ends.clear()
    robot.calls.clear()
    hall.run(20)
    assert robot.core.refusal(hall.now_ns).code == 'pose_in_doubt' and not robot.calls
    robot.at = robot.odometry
    hall.run(2)
    assert not robot.charging.pose_problem
