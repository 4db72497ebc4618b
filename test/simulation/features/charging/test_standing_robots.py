"""A robot that cannot go and charge reports its battery, with a fix that works."""

from __future__ import annotations

import pytest
from swarm_testing.depot import Depot
from swarm_testing.finding_codes import produces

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
