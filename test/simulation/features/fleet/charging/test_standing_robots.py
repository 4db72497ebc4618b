"""What a robot reports while it does not charge: under an order, or at a dead charger."""

from __future__ import annotations

import pytest
from swarm_testing.depot import Depot
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak

CHARGER = 'dock: {at: [0.7, 7.0], charger: true}'
BATTERY = 'battery_start: 0.8'


def send_to_charge(depot):
    return depot.order('robot_1', 'CHARGE')


def drain(depot):
    """Let the robot come to rest, and take its battery below the reserve."""
    depot.run(40)
    assert 'battery-low' not in depot.findings()
    depot.body('robot_1').battery.level = 0.18
    assert depot.run(30, lambda: 'battery-low' in depot.findings())


@pytest.mark.slow
@pytest.mark.parametrize(
    ('hold', 'advice', 'fix'),
    [
        (lambda x: x.order('robot_1', 'OUT_OF_SERVICE'), 'robots charge robot_1', send_to_charge),
        (lambda x: x.order('robot_1', 'GO_TO', 'west_2'), 'robots charge robot_1', send_to_charge),
        (lambda x: x.park_all(), 'park --release', lambda x: x.park_all(False)),
    ],
    ids=['out_of_service', 'go_to', 'park_all'],
)
@produces('battery-low')
def test_held_robot_reports_its_reserve_and_charges_after_the_fix(hold, advice, fix):
    depot = Depot(1, locations=CHARGER, simulation=BATTERY)
    body = depot.body('robot_1')
    assert hold(depot)
    drain(depot)
    place = body.position
    depot.run(20)
    assert advice in depot.findings()['battery-low'] and body.position == place
    assert fix(depot)
    assert depot.run(90, lambda: body.battery.charging)
    assert 'battery-low' not in depot.findings()


@pytest.mark.slow
def test_robot_on_a_site_without_chargers_reports_its_reserve():
    depot = Depot(1, simulation=BATTERY)
    assert depot.order('robot_1', 'OUT_OF_SERVICE')
    drain(depot)
    assert 'by hand' in depot.findings()['battery-low']


@pytest.mark.slow
@pytest.mark.parametrize('battery', rest_in_soak(['voltage', 'exact', 'counter', 'limited']))
@pytest.mark.parametrize(('level', 'is_sent'), [(0.19, False), (0.6, True), (0.6, False)])
def test_robot_at_a_dead_charger_is_not_shown_as_charging(battery, level, is_sent):
    depot = Depot(1, locations=CHARGER, simulation=f'battery: {battery}, battery_start: {level}')
    depot.fleet.chargers = []
    charging = depot.fleet.robots['robot_1'].worker.charging
    assert not is_sent or send_to_charge(depot)
    assert depot.run(120, lambda: charging.visit.power)
    depot.run(65)
    while 'charger-faulty' not in depot.findings():
        assert depot.swarm.now_s < 500
        assert depot.doing('robot_1').activity != 'charging'
        assert charging.status is None or charging.status.code != 'charging'
        depot.run(5)
    assert 'dock' in depot.findings()['charger-faulty']
    assert 'robot_1' in depot.findings()['charger-faulty']
