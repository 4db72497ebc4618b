"""A robot at a dock that moves it, misses, and gives wrong answers."""

from __future__ import annotations

import pytest
from swarm_testing.charging_hall import CHARGERS, Hall
from swarm_testing.finding_codes import produces

from swarm_consensus.features.fleet.charging.protocol.board import HOLDERS
from swarm_consensus.features.fleet.charging.protocol.readings import SupplyStatus
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import ExecutionPlan
from swarm_consensus.features.fleet.tasks.protocol.execution.gate_hold import IN_DOCK
from swarm_consensus.features.fleet.tasks.worker.findings import worker_findings

IN_THE_DOCK = CHARGERS[0].ahead(0.7)


def one_robot(level, **options):
    hall = Hall(1, level, **{'dock_m': 0.7} | options)
    return hall, hall.robots[0]


def charging_robot(status=SupplyStatus.CHARGING, **options):
    hall, robot = one_robot(0.1, **options)
    hall.run(5)
    robot.status = status
    for _ in range(12):
        robot.level += 0.01
        hall.run(1)
    assert robot.text == 'it charges at c0' and robot.calls[-1] == 'dock'
    robot.calls.clear()
    return hall, robot


@pytest.mark.parametrize('dock_m', [0.7, 0.0])
@pytest.mark.parametrize('absent', [CallEnd.REJECTED, CallEnd.ROBOT_FAULT])
def test_robot_that_boots_in_its_dock_waits_for_a_late_server(dock_m, absent):
    hall, robot = one_robot(0.99, at=IN_THE_DOCK, dock_m=dock_m, docking='nav2')
    robot.ends = {'undock': absent}
    hall.run(1)
    assert robot.core.begin(hall.now_ns, (4.0, 2.0, 0.0), ExecutionPlan(), None) is None
    hall.run(50)
    assert set(robot.calls) == {'undock'} and not robot.findings
    assert hall.run(30) == ['no_charger'] and robot.findings == ['robot-stranded']
    robot.ends.clear()
    robot.dock_m = 0.7
    hall.run(20)
    assert robot.at == (4.0, 2.0) and not robot.docked_drives and not robot.findings


def test_robot_that_boots_beside_a_dock_does_not_call_it():
    hall, robot = one_robot(0.99, at=(1.3, 6.2))
    hall.run(10)
    assert 'undock' not in robot.calls


def test_robot_that_is_localized_in_a_dock_after_its_boot_undocks():
    hall, robot = one_robot(0.99)
    hall.run(3)
    robot.odometry = robot.at
    robot.at = IN_THE_DOCK
    hall.run(1)
    assert robot.calls[0] == 'undock'


def test_robot_docks_again_if_a_restarted_server_takes_it_for_not_docked():
    hall, robot = charging_robot(docking='nav2')
    robot.ends = {'undock': [CallEnd.ABORTED]}
    robot.level = 0.96
    assert hall.run(15) == ['']
    assert robot.calls == ['undock', 'dock', 'undock', 'drive']
    assert not robot.docked_drives and not robot.findings


@pytest.mark.parametrize(('misses', 'findings'), [(4, set()), (5, {'robot-stranded'})])
def test_robot_that_docks_again_to_undock_has_all_its_attempts(misses, findings):
    hall, robot = charging_robot(docking='nav2')
    robot.ends = {'undock': [CallEnd.ABORTED] * (misses + 1), 'dock': [CallEnd.ABORTED] * misses}
    robot.level = 0.96
    seen = {code for _ in range(80) if hall.run(1) for code in robot.findings}
    assert seen == findings and robot.calls[-1] == 'drive' and not robot.docked_drives


def test_robot_that_cannot_undock_stays_says_why_and_keeps_its_charger():
    hall, robot = charging_robot()
    robot.ends = {'undock': CallEnd.ABORTED}
    robot.level = 0.96
    assert hall.run(60) == ['no_charger'] and robot.text.startswith('it cannot undock')
    assert robot.findings == ['robot-stranded'] and 'drive' not in robot.calls
    assert robot.charging.queue.held == ['c0']
    robot.ends.clear()
    assert hall.run(30) == [''] and not robot.findings and not robot.charging.queue.held


def test_undocking_that_succeeds_without_moving_the_robot_is_not_believed():
    hall, robot = charging_robot()
    robot.undock = lambda charger, told: told(CallEnd.SUCCEEDED, '') or robot.cancel
    robot.level = 0.96
    assert hall.run(20) == ['no_charger'] and 'drive' not in robot.calls


def test_robot_without_a_call_to_undock_drives_off():
    hall, robot = charging_robot()
    robot.undock = lambda charger, told: told(CallEnd.SUCCEEDED, '') or robot.cancel
    robot.undocks = False
    robot.level = 0.96
    assert hall.run(20) == [''] and robot.calls == ['drive']


@pytest.mark.parametrize('dock_m', [0.7, 0.0])
def test_refused_undocking_after_a_miss_is_no_failure(dock_m):
    hall, robot = one_robot(0.1, dock_m=dock_m)
    robot.ends = {'dock': [CallEnd.ABORTED] * 2, 'undock': CallEnd.REJECTED}
    for _ in range(30):
        hall.run(1)
        assert not robot.findings
    assert robot.code == 'charging' and robot.calls.count('dock') == 3


def test_restart_in_the_dock_keeps_the_charger_without_a_move():
    hall, robot = charging_robot()
    claim = robot.charging.queue.board.index(HOLDERS + 'c0')
    robot.boot()
    assert hall.run(10) == ['charging'] and not robot.calls
    assert robot.charging.queue.board.index(HOLDERS + 'c0') == claim


@pytest.mark.parametrize('sign', ['status', 'level'])
def test_robot_that_loses_power_says_so_and_docks_again_at_once(sign):
    status = SupplyStatus.CHARGING if sign == 'status' else SupplyStatus.UNKNOWN
    hall, robot = charging_robot(status, charge_timeout=300.0)
    hall.run(4)
    if sign == 'status':
        robot.status = SupplyStatus.DISCHARGING
    else:
        robot.level -= 0.005
        hall.run(4)
        assert robot.text == 'it waits for power at c0' and not robot.calls
        robot.level -= 0.015
    hall.run(7)
    assert robot.calls == ['undock', 'drive', 'dock'] and robot.code == 'charge_unconfirmed'
    assert not robot.findings


@produces('charger-faulty')
def test_robot_that_drains_on_its_first_visit_docks_again_says_so_and_tries_another_charger():
    hall = Hall(2, 0.15, dock_m=0.7, charge_timeout=300.0)
    (robot,) = hall.robots
    robot.current_a = -0.4
    assert hall.run(35) == ['charge_unconfirmed'] and robot.calls.count('dock') == 2
    first = robot.charging.queue.charger
    assert robot.text == f'it is not seen to charge at {first}: its battery reports no power'
    assert not robot.findings and robot.core.activity() != 'charging'
    hall.run(60)
    (finding,) = worker_findings(robot.core, hall.now_ns)
    assert finding.text.startswith(f'{first} does not charge r0')
    hall.run(260)
    assert robot.charging.queue.charger not in ('', first) and robot.findings == ['charger-faulty']


def test_robot_that_has_only_a_level_gives_up_a_charger_at_which_it_falls():
    hall, robot = one_robot(0.18, charge_timeout=300.0)
    assert hall.run(70) == ['charge_unconfirmed'] and not robot.findings
    for _ in range(2):
        robot.level -= 0.01
        assert hall.run(290) != ['charging']
    assert 'charger-faulty' in robot.findings and robot.calls.count('dock') == 2


@pytest.mark.parametrize('status', [SupplyStatus.UNKNOWN, SupplyStatus.DISCHARGING])
@pytest.mark.parametrize(('step', 'step_s'), [(0.01, 200), (0.05, 400)])
def test_slow_charge_in_coarse_steps_is_no_fault(status, step, step_s):
    hall, robot = one_robot(0.15, charge_timeout=300.0)
    robot.status = status
    hall.run(70)
    assert robot.code == 'charge_unconfirmed'
    for _ in range(3):
        for _ in range(step_s // 10):
            hall.run(10)
            assert not robot.findings
        robot.level += step
    assert hall.run(10) == ['charging']


def test_level_that_stops_rising_is_no_longer_a_charge():
    hall, robot = charging_robot(SupplyStatus.UNKNOWN, charge_timeout=300.0)
    assert hall.run(70) == ['charge_unconfirmed'] and not robot.calls


def test_reading_that_runs_ahead_slowly_is_no_loss_of_power():
    hall, robot = one_robot(0.1, battery_charge_time=7200.0, battery_rest_time=30.0)
    while 'dock' not in robot.calls:
        hall.run(1)
    robot.status = SupplyStatus.CHARGING
    for _ in range(40):
        robot.level += 0.007
        hall.run(1)
    assert 'estimated from battery_charge_time' in robot.text and robot.calls.count('dock') == 1


def test_status_that_never_reports_power_costs_one_retry():
    hall, robot = one_robot(0.1)
    robot.status = SupplyStatus.DISCHARGING
    for _ in range(100):
        robot.level += 0.002
        hall.run(1)
    assert robot.code == 'charging' and robot.calls.count('dock') == 2 and not robot.findings


def test_charger_that_switches_off_at_79_per_cent_is_not_faulty():
    hall, robot = charging_robot(battery_charged=0.85)
    robot.level = 0.79
    hall.run(10)
    robot.status = SupplyStatus.NOT_CHARGING
    assert hall.run(90) == [''] and not robot.findings and robot.calls.count('dock') == 1


def test_status_full_at_79_per_cent_ends_the_charge():
    hall, robot = charging_robot(battery_charged=0.85)
    robot.level = 0.79
    robot.status = SupplyStatus.FULL
    assert hall.run(8) == [''] and robot.core.refusal(hall.now_ns) is None


def test_goal_of_another_client_closes_the_gate_of_a_docked_robot():
    hall, robot = charging_robot()
    robot.taken_over = True
    hall.run(1)
    assert robot.core.gate_hold == IN_DOCK
    robot.taken_over = False
    assert hall.run(5) == ['charging'] and not robot.core.gate_hold
