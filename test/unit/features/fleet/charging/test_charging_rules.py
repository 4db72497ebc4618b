"""Who charges when and where, with real worker cores and a real store."""

from __future__ import annotations

import math

import pytest
from swarm_testing.charging_hall import CHARGERS, ROADMAP, Hall
from swarm_testing.finding_codes import produces

from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.board import PREFIX
from swarm_consensus.features.fleet.charging.protocol.charging import Charging
from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.routes.listing import ClosedArea, RouteState
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import (
    ExecutionOutcome,
    ExecutionPlan,
)
from swarm_consensus.features.fleet.tasks.protocol.explainer import MISSION_CODE
from swarm_consensus.features.fleet.tasks.protocol.explanations import WorkerSummary
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    DROPOFF,
    PICKUP,
    Itinerary,
    LoadState,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.shift.protocol import figures
from swarm_consensus.features.keyvalue.protocol.operations import Put

CARRIED = Itinerary('pallet', (TaskPlace(4.0, 2.0), TaskPlace(5.0, 2.0)), LoadState.ON_ROBOT, 'r0')


def range_m(robot):
    return robot.core.range_m(robot.hall.now_ns, 1e9)


def begin(robot, step=''):
    plan = ExecutionPlan(step=step, task='pallet')
    assert robot.core.begin(robot.hall.now_ns, (4.0, 2.0, 0.0), plan, None) is None


def test_nothing_changes_without_chargers_or_a_reserve():
    gauge = BatteryGauge(ChargingSettings())
    assert Charging.applies(Hall(1).site, gauge)
    assert not Charging.applies(Hall(0).site, gauge)
    assert not Charging.applies(Hall(1).site, BatteryGauge(ChargingSettings(battery_reserve=0.0)))


def test_range_for_tasks_leaves_the_way_back_and_survives_a_restart():
    hall = Hall(1, 0.8, battery_range=100.0)
    (robot,) = hall.robots
    hall.run(7)
    back_m = ROADMAP.distance((13.0, 1.0), CHARGERS[0].point)
    assert 30 < range_m(robot) < 0.6 * 100 - back_m
    assert robot.charging.queue.board.entries['r0'].range_m == 0.0, 'a setting is no measurement'
    robot.charging.meter.recall(60.0)
    hall.run(6)
    robot.boot()
    hall.run(2)
    assert 5 < range_m(robot) < 0.6 * 60 - back_m


def test_restart_below_battery_charged_does_not_make_charging_urgent():
    hall = Hall(1, 0.8, 0.1)
    robot = hall.robots[0]
    robot.charging.meter.recall(500.0)
    hall.run(7)
    robot.level = 0.45
    robot.boot()
    assert hall.run(5) == ['', 'charging']


def test_robot_without_a_measurement_works_only_when_well_charged():
    hall = Hall(1, 0.55, 0.45)
    hall.run(1)
    assert [range_m(each) for each in hall.robots] == [1e9, 0.0]


def test_emptiest_goes_first_and_a_charged_robot_makes_room():
    hall = Hall(1, 0.18, 0.1, 0.15)
    _, first, second = hall.robots
    assert hall.run(10) == ['charger_queue', 'charging', 'charger_queue']
    first.level = 0.45
    assert hall.run(10) == ['charger_queue', 'charging', 'charger_queue']
    first.level = 0.51
    assert hall.run(20) == ['charger_queue', '', 'charging']
    assert first.calls[-2:] == ['undock', 'drive'] and math.dist(first.at, second.at) > 1.0


@produces('charger-held')
def test_silent_robot_loses_its_turn_but_not_its_charger():
    hall = Hall(1, 0.1, 0.12, 0.15)
    holder, silent, last = hall.robots
    hall.run(10)
    silent.connected = False
    hall.run(22)
    holder.level = 0.6
    hall.run(20)
    assert last.code == 'charging'
    hall.robots.remove(last)
    holder.level = 0.1
    assert hall.run(600)[0] == 'no_charger'
    assert holder.findings == ['robot-stranded', 'charger-held']
    assert silent.findings == ['battery-low'], 'a robot that is cut off cannot judge others'


def test_half_of_an_idle_fleet_charges_early_and_stays_on_duty():
    hall = Hall(4, 0.6, 0.65, 0.55, 0.68)
    assert hall.run(10) == [''] * 4
    assert hall.run(12) == ['charging', '', 'charging', '']
    robot = hall.robots[0]
    assert robot.core.refusal(hall.now_ns) is None
    assert robot.core.begin(hall.now_ns, (4.0, 2.0, 0.0), ExecutionPlan(), None) is None
    hall.run(3)
    assert robot.calls == ['drive', 'dock', 'undock', 'drive']
    assert [each.outcome for each in robot.results] == [ExecutionOutcome.DONE]
    assert 'r0' not in robot.charging.queue.board.holders.values()


def test_robot_on_loan_to_a_mission_does_not_charge_early():
    hall = Hall(1, 0.6)
    hall.robots[0].workers = [WorkerSummary('r0', 'busy', MISSION_CODE)]
    assert hall.run(30) == [''] and not hall.robots[0].calls


@pytest.mark.parametrize(
    ('options', 'ends', 'seconds'),
    [
        ({'docking': 'none'}, {}, 45),
        ({'dock_attempts': 2}, {}, 80),
        ({'dock_attempts': 3}, {'dock': CallEnd.ABORTED}, 50),
    ],
)
@produces('charger-faulty')
def test_faulty_charger_is_reported_and_retried(options, ends, seconds):
    hall = Hall(1, 0.1, **options)
    (robot,) = hall.robots
    robot.ends = dict(ends)
    assert hall.run(seconds) == ['no_charger']
    assert robot.calls.count('dock') == options.get('dock_attempts', 0)
    assert robot.findings == ['robot-stranded', 'charger-faulty']
    assert not robot.charging.queue.held and math.dist(robot.at, CHARGERS[0].point) > 1.0
    robot.ends.clear()
    assert hall.run(60) == ['charging']
    robot.level = 0.15
    hall.run(8)
    assert robot.findings == []


def test_battery_that_stops_at_79_per_cent_blames_no_charger_and_works_again():
    hall = Hall(1, 0.1, battery_charged=0.85)
    (robot,) = hall.robots
    hall.run(10)
    robot.level = 0.79
    assert hall.run(120) == [''] and not robot.findings
    assert robot.calls.count('dock') == 1 and robot.core.refusal(hall.now_ns) is None


def test_unknown_level_on_a_charger_is_neither_charging_nor_a_fault():
    hall = Hall(1, 0.1)
    (robot,) = hall.robots
    hall.run(10)
    robot.level = math.nan
    assert hall.run(60) == [''] and not robot.findings
    assert robot.core.refusal(hall.now_ns).code == 'battery_unknown'


def test_robot_beyond_its_measured_range_parks_and_calls_for_help():
    hall = Hall(1, 0.05, at=(11.5, 4.0))
    (robot,) = hall.robots
    robot.charging.meter.recall(100.0)
    assert hall.run(20) == ['no_charger']
    assert robot.calls == ['drive'] and robot.at[0] > 7 and robot.findings == ['robot-stranded']


def test_robot_that_starts_on_a_charger_without_its_key_clears_it():
    hall = Hall(1, 0.9, at=CHARGERS[0].point)
    hall.run(5)
    assert hall.robots[0].calls == ['undock', 'drive']


@pytest.mark.parametrize('junk', [b'\xff', b'[]', b'{"level": NaN}', b'[' * 10**5], ids=range(4))
def test_invalid_entries_are_ignored_and_replaced(junk):
    hall = Hall(1, 0.1)
    for name in ('r0', 'other'):
        hall.robots[0].write(Put(f'{PREFIX}robots/{name}', junk))
    assert hall.run(10) == ['charging']


@pytest.mark.parametrize(('level', 'findings'), [(0.15, []), (0.09, ['battery-low'])])
def test_robot_in_the_queue_reports_its_battery_at_half_of_its_reserve(level, findings):
    hall = Hall(1, 0.08, level, charge_timeout=300.0)
    assert hall.run(50)[1] == 'charger_queue' and hall.robots[1].findings == findings


def test_long_stop_during_docking_is_no_fault_of_the_charger():
    hall = Hall(1, 0.1)
    (robot,) = hall.robots
    robot.dock = lambda charger, told: lambda: told(CallEnd.CANCELLED, '')
    assert hall.run(10) == ['to_charger'] and robot.charging.visit.docked
    robot.core.hold(hall.now_ns, 'a fleet stop')
    hall.run(400)
    assert robot.findings == ['battery-low']
    del robot.dock
    robot.core.hold(hall.now_ns, None)
    assert hall.run(10) == ['charging']


def test_robot_with_an_unknown_level_makes_room_after_the_timeout():
    hall = Hall(1, 0.1, 0.15)
    hall.run(10)
    hall.robots[0].level = math.nan
    assert hall.run(15) == ['', 'charger_queue']
    assert hall.run(25) == ['', 'charging']


@produces('robot-stranded')
def test_robot_that_runs_empty_on_its_way_calls_for_help():
    hall = Hall(1, 0.1)
    (robot,) = hall.robots
    robot.drive = lambda *_, any_yaw: None
    assert hall.run(10) == ['to_charger'] and not robot.findings
    robot.connected, robot.level = False, 0.03
    hall.run(5)
    assert robot.findings == ['robot-stranded']


def test_key_of_a_removed_charger_causes_no_writes_and_blocks_no_early_charge():
    hall = Hall(1, 0.9)
    (robot,) = hall.robots
    robot.write(Put(f'{PREFIX}chargers/removed', b'r0'))
    hall.run(10)
    index = hall.index
    hall.run(30)
    assert hall.index == index
    robot.level = 0.6
    assert hall.run(15) == ['charging']


@pytest.mark.slow
def test_writes_do_not_grow_with_the_queue_and_its_order_holds():
    hall = Hall(1, *[0.19 - n / 200 for n in range(20)])
    assert hall.run(15)[-1] == 'charging'
    index = hall.index
    hall.run(15)
    assert hall.index - index <= 12
    for robot in hall.robots[:-6:-1]:
        assert robot.code == 'charging'
        robot.level = 0.96
        hall.run(15)


def test_loaded_robot_does_not_charge_early_after_a_pause():
    hall = Hall(1, 0.3, battery_range=500.0)
    (robot,) = hall.robots
    robot.itineraries = [CARRIED]
    robot.step(0)
    for step, code in ((PICKUP, ''), (DROPOFF, 'charging')):
        begin(robot, step)
        assert hall.run(30) == [code]


def test_robot_whose_load_was_resolved_is_idle_and_charges():
    hall = Hall(1, 0.6, battery_range=500.0)
    (robot,) = hall.robots
    robot.itineraries = [CARRIED]
    robot.step(0)
    begin(robot, PICKUP)
    assert hall.run(30) == [''] and robot.core.take_sample().activity == figures.PERSON
    robot.itineraries = [Itinerary('pallet', CARRIED.places, LoadState.ABANDONED, 'r0')]
    assert hall.run(15) == ['charging']


def test_level_that_has_counted_down_to_zero_is_charged():
    hall = Hall(1, 0.02)
    (robot,) = hall.robots
    robot.available = False
    robot.core.hold(0, 'a fleet stop')
    hall.run(6)
    robot.level = 0.0
    hall.run(10)
    assert robot.findings == ['robot-stranded']
    robot.boot()
    assert hall.run(10) == ['charging']


def lost_robot(seconds):
    x_m, y_m = CHARGERS[0].point
    return RouteState('other', 'lost', (x_m + 0.5,), (y_m,), 0, -1, 0.9, '', (), seconds)


@pytest.mark.parametrize(
    ('areas', 'routes', 'chosen'),
    [
        ([ClosedArea('works', False, (0.0, 6.5, 2.0, 8.0), '')], [], 'c1'),
        ([ClosedArea('only the dock', False, (0.5, 7.1, 0.7, 8.0), '')], [], 'c1'),
        ([ClosedArea('elsewhere', False, (3.0, 6.5, 4.0, 8.0), '')], [], 'c0'),
        ([], [lost_robot(200.0)], 'c1'),
        ([], [lost_robot(20.0)], 'c0'),
    ],
)
def test_closed_or_blocked_charger_is_not_chosen_and_not_faulty(areas, routes, chosen):
    hall = Hall(2, 0.1, at=(3.0, 7.0), dock_m=0.7)
    (robot,) = hall.robots
    robot.areas = areas
    robot.routes = routes
    hall.run(10)
    assert robot.text == f'it waits for power at {chosen}' and not robot.findings


def test_robot_whose_only_charger_is_closed_says_so_and_goes_once_it_is_open():
    hall = Hall(1, 0.1)
    (robot,) = hall.robots
    robot.areas = [ClosedArea('works', False, (0.0, 6.5, 2.0, 8.0), '')]
    assert hall.run(20) == ['no_charger'] and 'the floor at c0 is closed' in robot.text
    assert robot.findings == ['robot-stranded']
    robot.areas = []
    assert hall.run(15) == ['charging']


@produces('charger-blocked')
def test_charger_that_cannot_be_reached_is_blocked_and_the_other_one_is_used():
    hall = Hall(2, 0.1, at=(3.0, 7.0))
    (robot,) = hall.robots
    robot.ends = {'drive': [CallEnd.ABORTED] * 4}
    assert hall.run(17) == ['to_charger'] and robot.findings == ['charger-blocked']
    hall.run(20)
    assert robot.text == 'it waits for power at c1' and not robot.findings
    assert not robot.charging.queue.board.faults


def test_holder_charges_fully_while_another_robot_works_and_waits_for_the_next_to_come_near():
    hall = Hall(1, 0.1, 0.15, 0.9, at=(11.5, 4.0), charge_timeout=300.0)
    holder, waiter, _ = hall.robots
    hall.run(10)
    holder.level = 0.8
    assert hall.run(20) == ['charging', 'charger_queue', ''] and waiter.at[0] > 7.0
    assert holder.core.refusal(hall.now_ns).code == 'charging'
    arrivals = []
    waiter.drive = lambda now_ns, place, yaw, told, any_yaw: arrivals.append((place[:2], told))
    holder.level = 0.91
    assert hall.run(20)[0] == 'charging' and waiter.text == 'it waits for c0'
    waiter.at, told = arrivals.pop()
    assert 1.0 < math.dist(waiter.at, CHARGERS[0].point) < 3.0
    told(CallEnd.SUCCEEDED, '')
    del waiter.drive
    assert hall.run(10) == ['', 'charging', '']


@pytest.mark.parametrize(
    'levels',
    [(0.1, 0.15), (0.05, 0.08, 0.9)],
    ids=['no other robot works', 'the next one is nearly empty'],
)
def test_holder_makes_room_before_it_is_full(levels):
    hall = Hall(1, *levels)
    hall.run(10)
    hall.robots[0].level = 0.6
    assert hall.run(20)[:2] == ['', 'charging']


def test_battery_early_lets_a_robot_with_work_use_a_free_charger_up_to_full():
    hall = Hall(1, 0.6, battery_early=0.65, battery_range=5000.0)
    (robot,) = hall.robots
    assert hall.run(8) == ['charging']
    robot.level = 0.85
    hall.run(5)
    assert robot.core.refusal(hall.now_ns).code == 'charging'


def test_robot_keeps_its_turn_while_it_finishes_a_transport():
    hall = Hall(1, 0.6, 0.61, battery_early=0.65, battery_range=5000.0)
    first, second = hall.robots
    first.itineraries = [CARRIED]
    for robot in hall.robots:
        robot.step(0)
        robot.drive = lambda *_, any_yaw: None
        begin(robot, PICKUP)
    hall.run(10)
    assert range_m(first) == 0.0 and range_m(second) > 0.0
    second.level = 0.55
    hall.run(10)
    assert range_m(first) == 0.0 and range_m(second) > 0.0


def test_urgent_robot_with_a_long_task_does_not_keep_a_charger_from_one_that_is_ready():
    hall = Hall(1, 0.9, 0.9)
    busy, ready = hall.robots
    busy.step(0)
    busy.drive = lambda *_, any_yaw: None
    begin(busy)
    busy.level = 0.3
    hall.run(10)
    assert range_m(busy) == 0.0
    ready.level = 0.4
    assert hall.run(15) == ['', 'charging']


def test_level_that_jumps_on_the_way_is_no_measurement_of_the_range():
    hall = Hall(1, 1.0)
    (robot,) = hall.robots
    hall.run(6)
    robot.at = 12.0, 4.0
    robot.level = 0.6
    hall.run(10)
    assert robot.charging.meter.measured_m == 0.0


@produces('battery-range-differs')
def test_range_far_from_the_setting_is_a_finding_and_is_not_used():
    hall = Hall(1, 1.0, battery_range=4000.0)
    (robot,) = hall.robots
    for leg in range(10):
        hall.run(6)
        robot.at = 4.0 + 8.0 * (leg % 2 == 0), 4.0
        robot.level -= 0.04
    assert robot.findings == ['battery-range-differs']
    assert robot.charging.meter.measured_m == pytest.approx(200.0) and range_m(robot) > 1000.0
