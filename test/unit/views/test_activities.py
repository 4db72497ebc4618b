"""What a robot does in a few words, and the reports from which that follows."""

from __future__ import annotations

from dataclasses import replace
import math

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.readings import BatteryReading
from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.features.fleet.controls.listing import FleetListing, RobotSummary
from swarm_consensus.features.fleet.routes.listing import RouteState
from swarm_consensus.features.fleet.tasks.protocol.execution.duty import Duty
from swarm_consensus.operations.doctor.examination import absent_robots
from swarm_consensus.views.activities import ActivityKind, RobotActivity, activities
from swarm_consensus.views.detectors import ERROR, OK, SILENT_S, WARN
from swarm_consensus.views.fleet import FleetView
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.right_of_way import RightOfWayView
from swarm_consensus.views.robot_reports import NAMESPACES_MAX, WARNINGS_MAX, RobotReports
from swarm_consensus.views.values import (
    DutyRow,
    MissionLine,
    RobotRow,
    TaskLine,
    WorkerDuty,
    WorkView,
)

ROW = RobotRow('r1', True, 0.1, 'alive', 'leader', 'voter', 'r1', 1, 1, 1, True, 0, (), 0, False, 0)
ON = DutyRow(WorkerDuty.ON)
NO_WORK = WorkView('r1')
STARTED = WorkView(
    'r1', (TaskLine('a', 'AWARDED', ('r1',), ''), TaskLine('b', 'STARTED', ('r1',), ''))
)
OPEN = WorkView('r1', (TaskLine('a', 'OPEN', ('r1',), ''), TaskLine('b', 'DONE', ('r1',), '')))
MISSION = WorkView('r1', missions=(MissionLine('m', 'patrol', 'RUNNING', 'r1', (), ''),))
LOADED = WorkView('r1', (TaskLine('a', 'OPEN', ('r1',), '', carrier='r1'),))
WORKER = '/r1/nav_worker: worker'


def listed(code, problem=''):
    summary = RobotSummary('r1', code, 'from the log', 'why', may_be_off=code == 'out_of_service')
    return WorkView(
        'r1', fleet=FleetView(FleetListing(Status.DECIDED, '', robots=(summary,)), 0.0, problem)
    )


def activity(duty: DutyRow = ON, work: WorkView = NO_WORK, **row: object) -> RobotActivity:
    robots = (replace(ROW, **row),)
    return activities(replace(Picture().look(0), robots=robots, work=work, duties={'r1': duty}))[
        'r1'
    ]


@pytest.mark.parametrize(
    ('found', 'kind', 'text'),
    [
        (activity(), 'idle', 'idle'),
        (activity(work=OPEN), 'idle', 'waiting for a task'),
        (activity(work=MISSION), 'idle', 'idle'),
        (activity(work=LOADED), 'unavailable', 'has the load of a'),
        (activity(work=LOADED, heard=False), 'unknown', 'not heard; has the load of a'),
        (activity(work=listed('waits_for_robot')), 'waiting', 'from the log'),
        (activity(work=listed('awaits_confirmation')), 'waiting', 'from the log'),
        (activity(work=listed('blocked')), 'unavailable', 'from the log'),
        (activity(work=listed('parked')), 'unavailable', 'from the log'),
        (activity(work=listed('parked', problem='no quorum')), 'idle', 'idle'),
        (activity(work=listed('parked'), heard=False), 'unknown', 'not heard'),
        (activity(work=listed('out_of_service'), heard=False), 'unavailable', 'from the log'),
        (activity(DutyRow()), 'idle', 'no worker'),
        (activity(work=STARTED), 'working', 'working on b'),
        (activity(replace(ON, task='c')), 'working', 'working on c'),
        (activity(work=WorkView()), 'unknown', 'on duty'),
        (activity(work=replace(STARTED, problem='timeout')), 'unknown', 'last known task: b'),
        (activity(work=STARTED, heard=False), 'unknown', 'not heard'),
        (activity(heard=False, state='left'), 'unavailable', 'left the swarm'),
        (activity(work=STARTED, has_quorum=False), 'unavailable', 'no quorum'),
        (activity(has_quorum=False, part='guest'), 'idle', 'idle'),
        (activity(replace(ON, stops=('s',), hold='stopped'), STARTED), 'held', 'told to stop'),
        (activity(replace(ON, hold='a gate fault'), STARTED), 'held', 'must not move'),
        (activity(replace(ON, task='b', overdue='it moves')), 'unavailable', 'does not stop'),
        (activity(DutyRow(WorkerDuty.SILENT), STARTED), 'unavailable', 'worker silent'),
        (activity(DutyRow(WorkerDuty.OFF)), 'unavailable', 'off duty'),
        (activity(DutyRow(WorkerDuty.PAUSED)), 'unavailable', 'paused'),
        (activity(DutyRow(WorkerDuty.OFF, code='lid')), 'unavailable', 'off duty: lid'),
        (activity(DutyRow(WorkerDuty.OFF, code='charging', reason='at c')), 'idle', 'charging'),
        (activity(replace(ON, charging=('charger_queue', 'full'))), 'idle', 'queues for a charger'),
        (activity(replace(ON, charging=('charging', 'at c')), STARTED), 'working', 'working on b'),
        (activity(DutyRow(WorkerDuty.SILENT, code='charging')), 'unavailable', 'worker silent'),
        (activity(replace(ON, code='no_charger', reason='x')), 'unavailable', 'reaches no charger'),
        (activity(work=replace(OPEN, suspects={'r1': 'it failed'})), 'unavailable', 'suspect'),
        (activity(replace(ON, refusal='x', code='nav2_inactive')), 'unavailable', 'Nav2 inactive'),
        (activity(replace(ON, refusal='x', code='new')), 'unavailable', 'takes no tasks'),
    ],
)
def test_each_activity_state_has_a_text_and_a_reason(
    found: RobotActivity, kind: str, text: str
) -> None:
    assert (found.kind.value, found.text) == (kind, text)
    assert bool(found.reason) == (found.kind is not ActivityKind.WORKING)


def test_nav_worker_refusals_and_battery_state_are_shown() -> None:
    duty = Duty(BatteryGauge(ChargingSettings()))

    def seen(now_ns: int = 0) -> tuple[str, float | None]:
        refusal = duty.refusal(now_ns)
        row = replace(ON, refusal=refusal.text, code=refusal.code) if refusal else ON
        return activity(row).text, duty.battery.level(now_ns)

    assert seen() == ('idle', None)
    duty.battery.read(0, BatteryReading(0.1))
    assert seen() == ('battery low', 0.1)
    assert seen(100 * SECOND) == ('battery unknown', None)
    duty.battery.read(0, BatteryReading(math.nan))
    assert seen() == ('battery unknown', None)
    duty.went_wrong(0, 'the navigator has given up')
    assert seen()[0] == 'pausing after a failure'


def test_robot_on_duty_is_shown_as_charging_until_its_report_expires() -> None:
    reports = RobotReports()
    reports.add_status(WORKER, OK, 'it charges at c', {'task': '', 'charging': 'charging'}, 0.0)
    found = activity(reports.duty('/r1', 1.0))
    assert (found.text, found.reason) == ('charging', 'it charges at c')
    assert activity(reports.duty('/r1', SILENT_S + 1.0)).text == 'no worker'


def test_stale_reports_and_defaults_are_not_shown_as_measurements() -> None:
    reports = RobotReports()
    reports.add_worker('/r1', WorkerDuty.ON, 1e9, ['grip', 'swarm_consensus/transport'], 0.0)
    reports.add_status(WORKER, OK, 'takes tasks', {'task': 'a', 'battery': '0.5'}, 0.0)
    reports.add_consensus('/r1/consensus_node', '', (), 100.0, 0.0)
    assert reports.duty('/r1', 1.0) == DutyRow(WorkerDuty.ON, task='a', battery=0.5)
    details = reports.details('/r1', ['/r1'], 1.0)
    assert (details.range_m, details.version, details.clock_s) == (None, '', 101.0)
    assert details.capabilities == ('grip',)
    reports.add_condition('/r1', -1.0, 'lid', 'open', 0.0)
    assert (reports.duty('/r1', 1.0).battery, reports.duty('/r1', 1.0).reason) == (0.5, 'open')
    assert reports.duty('/r1', SILENT_S + 1) == DutyRow(WorkerDuty.SILENT)
    assert reports.details('/r1', ['/r1'], SILENT_S + 1).clock_s is None
    assert activity(replace(ON, battery=0.5), heard=False).battery is None


@pytest.mark.parametrize('text', ['', 'nan', 'inf', '-1', '50', 'full'])
def test_an_invalid_battery_is_unknown(text: str) -> None:
    reports = RobotReports()
    reports.add_status(WORKER, WARN, 'takes no tasks: why', {'task': '', 'battery': text}, 0.0)
    assert reports.duty('/r1', 0.0) == DutyRow(refusal='why')


def test_warnings_are_per_robot_and_duplicates_are_merged() -> None:
    reports, namespaces = RobotReports(), ['/r1', '/r10', '/r1/arm']
    for second in range(3):
        reports.add_status('r1/eye: detection', ERROR, f'no frame for {second} s', {}, second)
    reports.add_warning('/r1/costmap/costmap', Severity.WARNING, 'slow', 3.0)
    reports.add_consensus('/r1/consensus_node', '', [Finding('c', 'full', 'delete')], 0.0, 4.0)
    reports.add_warning('/r1/consensus_node', Severity.WARNING, 'full: delete', 4.0)
    for other in ('/r10/node', '/r1/arm/node', '/node'):
        reports.add_warning(other, Severity.ERROR, 'of another robot', 4.0)
    found = reports.details('/r1', namespaces, 10.0).warnings
    assert [(w.node, w.text, w.first_age_s, w.last_age_s, w.log_only) for w in found] == [
        ('consensus_node', 'full: delete', 6.0, 6.0, False),
        ('costmap/costmap', 'slow', 7.0, 7.0, True),
        ('eye', 'no frame for 2 s', 10.0, 8.0, False),
    ]


def test_warnings_are_bounded_and_report_truncation() -> None:
    reports = RobotReports()
    for number in range(3 * WARNINGS_MAX):
        node = f'/r1/part{number % 2}/node'
        reports.add_warning(node, Severity.WARNING, f'w{number}' + 'x' * 1000, number)
    details = reports.details('/r1', ['/r1'], 100.0)
    assert (len(details.warnings), details.warnings_left_out) == (WARNINGS_MAX, 2 * WARNINGS_MAX)
    assert details.warnings[0].text.endswith('(603 more characters)')
    for number in range(NAMESPACES_MAX):
        reports.add_warning(f'/other{number}/node', Severity.WARNING, 'text', 100.0)
    assert not reports.details('/r1', ['/r1'], 100.0).warnings


def test_warning_ends_only_when_a_later_status_omits_it() -> None:
    reports, node = RobotReports(), '/r1/consensus_node'
    reports.add_consensus(node, '', [Finding('a', 'no quorum'), Finding('b', 'full')], 0.0, 0.0)
    reports.add_warning(node, Severity.WARNING, 'logged', 0.0)
    reports.add_status('/r1/eye: detection', WARN, 'slow', {}, 0.0)
    reports.add_status('/r1/eye: places', WARN, 'no depth', {}, 0.0)
    reports.add_consensus(node, '', [Finding('b', 'full')], 1.0, 1.0)
    reports.add_status('/r1/eye: detection', OK, 'fine', {}, 1.0)
    found = reports.details('/r1', ['/r1'], 60.0).warnings
    assert (len(found), {each.text for each in found if each.ended}) == (5, {'no quorum', 'slow'})


def test_worker_timeout_follows_slow_simulation_time() -> None:
    reports = RobotReports()
    for second in range(3):
        reports.add_consensus('/r1/consensus_node', '', (), second, 5.0 * second)
    reports.add_worker('/r1', WorkerDuty.ON, 1e9, [], 10.0)
    assert reports.details('/r1', ['/r1'], 20.0).clock_s == pytest.approx(4.0)
    assert reports.duty('/r1', 20.0).worker is WorkerDuty.ON
    assert reports.duty('/r1', 40.0).worker is WorkerDuty.SILENT


@pytest.mark.parametrize(('code', 'absent'), [('out_of_service', ()), ('unknown', ('r1',))])
def test_doctor_does_not_miss_a_robot_that_is_out_of_service(code, absent):
    view = replace(Picture().look(0), robots=(replace(ROW, heard=False),), work=listed(code))
    assert absent_robots(None, view) == absent


@pytest.mark.parametrize(('state', 'kind'), [('driving', 'working'), ('at_goal', 'waiting')])
def test_robot_of_a_mission_works_only_while_it_drives(state, kind):
    route = RouteState(
        'r1',
        state,
        x=(0.0,),
        y=(0.0,),
        held=0,
        goal=0,
        clearance=0.9,
        near='',
        waits_for=(),
        seconds=0.0,
    )
    view = replace(
        Picture().look(0),
        robots=(ROW,),
        work=listed('mission'),
        right_of_way=RightOfWayView((route,)),
    )
    assert activities(view)['r1'].kind.value == kind
