"""The rules of the depot's checker fail on planted bugs."""

from dataclasses import replace

import pytest
from swarm_testing.depot import DOOR, Depot
from swarm_testing.depot_activities import ActivityRules
from swarm_testing.depot_checker import DepotChecker

from swarm_consensus.features.fleet.controls.listing import ActivityCode
from swarm_consensus.features.fleet.controls.runtime import ControlFeature
from swarm_consensus.features.fleet.routes.standstills import Standstills
from swarm_consensus.features.fleet.tasks.runtime import requests

pytestmark = pytest.mark.slow
WEST = '2.35,0.55,0'
THREE_WEST = f'{WEST}, 0.55,7.45,0, 4.5,7.45,0'
CHARGER = 'dock: {at: [0.7, 7.0], charger: true}'


def misreport(monkeypatch, robot, **fields):
    """Plant a bug that changes one robot's row of the listing."""
    true_listing = ControlFeature.listing

    def listing(*arguments, **options):
        listed = true_listing(*arguments, **options)
        rows = [replace(row, **fields) if row.robot == robot else row for row in listed.robots]
        return replace(listed, robots=tuple(rows))

    monkeypatch.setattr(ControlFeature, 'listing', listing)


def test_each_code_has_a_rule_and_only_one_fits_a_robot_at_work():
    depot = Depot(1, starts=WEST, locations=CHARGER)
    checker = DepotChecker(depot)
    depot.add('long', 'west_1', work=60.0)
    depot.run(20, checker.check)
    rules = ActivityRules(depot, checker.truth)
    rows = [replace(depot.doing('robot_1'), activity=code, reason='why') for code in ActivityCode]
    assert [row.activity for row in rows if not rules.contradiction(row)] == ['working']


def test_checker_finds_a_standing_robot_that_is_shown_as_loaded(monkeypatch):
    misreport(monkeypatch, 'robot_1', activity='loaded')
    depot = Depot(1, starts=WEST)
    depot.add('tray', 'west_1', 'east_1')
    assert depot.run(60, lambda: depot.load('tray') == 'ON_ROBOT')
    checker = DepotChecker(depot)
    depot.close('door', DOOR)
    with pytest.raises(AssertionError, match=r'robot_1 is shown as loaded .* but it stands'):
        depot.run(90, checker.check)


def test_checker_finds_a_wait_that_does_not_name_its_root(monkeypatch):
    misreport(monkeypatch, 'robot_3', activity='waits_for_robot', reason='it waits for robot_2')
    depot = Depot(3, starts=THREE_WEST)
    with pytest.raises(AssertionError, match='no robot that it names causes the wait'):
        depot.run(40, DepotChecker(depot).check)


@pytest.mark.soak
def test_checker_finds_a_robot_that_stands_behind_a_taken_place(monkeypatch):
    monkeypatch.setattr(Standstills, 'takes_place', lambda *_: False)
    depot = Depot(2, starts=f'{WEST}, 0.55,7.45,0')
    checker = DepotChecker(depot)
    depot.add('tray', 'west_1', 'west_3', confirm_pickup=True, robot='robot_1')
    depot.run(15, checker.check)
    depot.add('behind', 'west_1', 'west_2')
    depot.run(15, checker.check)
    depot.add('elsewhere', 'east_1', 'east_3')
    with pytest.raises(AssertionError, match='robot_2 stands; elsewhere is open'):
        depot.run(180, checker.check)


def test_checker_finds_a_low_battery_without_a_finding(monkeypatch):
    depot = Depot(1, starts=WEST, locations=CHARGER)
    monkeypatch.setattr(depot.fleet, 'findings', tuple)
    depot.order('robot_1', 'OUT_OF_SERVICE')
    depot.body('robot_1').battery.level = 0.08
    with pytest.raises(AssertionError, match='robot_1 is at 8% without a finding'):
        depot.run(60, DepotChecker(depot).check)


def test_checker_finds_a_silent_confirmation_from_afar(monkeypatch):
    monkeypatch.setattr(requests, 'confirmation_refusal', lambda *_: '')
    depot = Depot(1, starts=WEST, locations=CHARGER)
    checker = DepotChecker(depot)
    depot.add('tray', 'west_2', 'west_1', confirm_dropoff=True)
    assert depot.run(60, lambda: depot.doing('robot_1').activity == 'awaits_confirmation')
    depot.body('robot_1').battery.level = 0.12
    assert depot.run(90, lambda: checker.is_far_from_step('tray'))
    with pytest.raises(AssertionError, match='tray is confirmed from afar without a warning'):
        checker.confirm('tray')
