"""Transports that wait for a person, in the fast world."""

import math

import pytest
from swarm_testing.depot import TIMEOUT_NS, Depot
from swarm_testing.finding_codes import produces

from swarm_consensus.features.fleet.controls.messages import ConfirmButton
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, TermsRequest
from swarm_consensus.features.fleet.tasks.protocol.control_values import ConfirmStep
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    LoadResolution,
    ResolveTransport,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import CancelTask
from swarm_consensus.features.fleet.tasks.shift.protocol.figures import PERSON, WORKING


def waits_at(depot, step):
    return depot.run(90, lambda: any(each.confirm == step for each in depot.listing().tasks))


def is_at(depot, location):
    return math.dist(depot.body('robot_1').position, depot.site.location(location).point) < 0.5


@produces('confirmation-overdue')
def test_each_step_waits_through_a_restart_and_park_all_until_it_is_confirmed():
    depot = Depot(1)
    assert depot.add(
        'tray',
        'west_1',
        'west_3',
        confirm_pickup=True,
        confirm_dropoff=True,
        confirm_timeout_ms=40_000,
    )
    assert not depot.confirm('tray')
    assert waits_at(depot, 'pickup')
    assert not depot.run(30, lambda: depot.findings() or not is_at(depot, 'west_1'))
    assert depot.doing('robot_1').activity == 'awaits_confirmation'
    depot.restart('robot_1')
    depot.run(40)
    assert set(depot.findings()) == {'confirmation-overdue'} and is_at(depot, 'west_1')
    assert not depot.confirm('tray', 'dropoff') and depot.confirm('tray', 'pickup')

    assert waits_at(depot, 'dropoff') and not depot.findings()
    assert depot.park_all() and depot.run(30, lambda: depot.doing('robot_1').activity == 'parked')
    assert not is_at(depot, 'west_3')
    assert depot.park_all(False) and depot.run(30, lambda: is_at(depot, 'west_3'))
    assert depot.load('tray') == 'ON_ROBOT'
    assert depot.confirm('tray') and depot.status('tray') == 'DONE'
    assert depot.run(20, lambda: not is_at(depot, 'west_3'))


def test_only_the_waits_for_a_person_count_as_such_in_the_shift():
    depot = Depot(1)
    activity = depot.fleet.robots['robot_1'].worker.activity
    assert depot.add('plain', 'west_1', 'west_2')
    assert depot.run(150, lambda: depot.status('plain') == 'DONE' or activity() == PERSON)
    assert depot.status('plain') == 'DONE'
    assert depot.add('tray', 'west_2', 'west_1', confirm_pickup=True) and waits_at(depot, 'pickup')
    depot.run(2)
    assert not depot.run(20, lambda: activity() != PERSON)
    assert depot.confirm('tray') and depot.run(20, lambda: depot.load('tray') == 'ON_ROBOT')
    assert depot.run(2, lambda: activity() == WORKING)
    # The load of a cancelled transport needs a person too.
    assert depot.cancel('tray') and depot.run(15, lambda: activity() == PERSON)
    assert depot.resolve('tray', 'GIVE_UP') and depot.run(10, lambda: activity() == 'idle')


def test_stuck_button_confirms_nothing():
    depot = Depot(1)
    assert depot.add('tray', 'west_1', 'west_2', confirm_pickup=True)
    depot.run(70, lambda: depot.swarm.put('robot_1', ConfirmButton(True)))
    assert depot.why('tray').startswith('confirmation: ')
    for pressed in (False, True):
        depot.swarm.put('robot_1', ConfirmButton(pressed))
    assert depot.finishes('tray')


@produces('load-waiting')
def test_cancelled_transport_needs_its_load_resolved_and_a_new_pickup_waits_again():
    depot = Depot(1)
    assert depot.add('tray', 'west_1', 'west_2', confirm_pickup=True) and waits_at(depot, 'pickup')
    assert depot.resolve('tray', 'AT_PICKUP') and not depot.confirm('tray')
    assert waits_at(depot, 'pickup')
    assert depot.change(TaskRequest, CancelTask('tray')) and not depot.confirm('tray')
    assert depot.run(10, lambda: 'load-waiting' in depot.findings())
    assert depot.doing('robot_1').activity == 'needs_person'
    elsewhere = ResolveTransport('tray', LoadResolution.AT_PLACE, TaskPlace(400.0, 2.0))
    assert 'outside the map' in depot.ask(TaskRequest, elsewhere, '', TIMEOUT_NS).reason
    assert depot.resolve('tray', 'GIVE_UP') and depot.status('tray') == 'CANCELLED'
    assert depot.doing('robot_1').activity == 'free'


def test_robot_that_waits_for_long_charges_and_comes_back():
    depot = Depot(
        1, locations='dock: {at: [0.7, 7.0], charger: true}', simulation='battery_charge_time: 200'
    )
    assert depot.add('tray', 'west_1', 'west_2', confirm_dropoff=True)
    assert waits_at(depot, 'dropoff')
    depot.body('robot_1').battery.level = 0.12
    assert depot.run(150, lambda: is_at(depot, 'dock'))
    assert depot.run(300, lambda: is_at(depot, 'west_2'))
    assert depot.confirm('tray')


@pytest.mark.parametrize('right_of_way', [True, False])
def test_step_is_not_confirmed_while_the_robot_is_away(right_of_way):
    depot = Depot(
        1,
        right_of_way=right_of_way,
        locations='dock: {at: [0.7, 7.0], charger: true}',
        simulation='battery_charge_time: 200',
    )
    assert depot.add('tray', 'west_2', 'west_1', confirm_dropoff=True, confirm_timeout_ms=5000)
    assert waits_at(depot, 'dropoff')
    depot.body('robot_1').battery.level = 0.12
    assert depot.run(150, lambda: is_at(depot, 'dock'))
    depot.run(20)
    assert depot.doing('robot_1').activity == 'charging'
    assert [(each.confirm, each.unresolved) for each in depot.listing().tasks] == [('', True)]
    assert 'west_1' in depot.why('tray') and 'when it has returned' in depot.why('tray')
    assert 'wait until the robot has returned' in depot.findings()['confirmation-overdue']
    response = depot.ask(TermsRequest, ConfirmStep('tray'), '', TIMEOUT_NS)
    assert response.status.name == 'REFUSED'
    assert response.reason.endswith('`swarm tasks resolve tray delivered`')
    depot.swarm.put('robot_1', ConfirmButton(True))
    assert not depot.finishes('tray', 3)
    assert depot.resolve('tray', 'DELIVERED') and depot.status('tray') == 'DONE'
