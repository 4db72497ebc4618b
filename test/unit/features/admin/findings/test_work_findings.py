"""Each finding about work is read alone from a swarm on virtual time; healthy work gives none."""

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding, findings_from_text, findings_to_text
from swarm_consensus.features.admin.findings.messages import AcknowledgeRequest
from swarm_consensus.features.fleet.tasks import messages as tasks
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, ReportKind
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.stop.messages import StopRequest
from swarm_consensus.missions import Registry, Retry
from swarm_consensus.views.findings import swarm_findings
from swarm_consensus.views.symptoms import without_symptoms


async def fail(mission, _):
    raise ValueError('no shelf')


async def step(mission, robot):
    await mission.activity('jam', robot=robot, retry=Retry.after(2, factor=1, attempts=99))


async def patient(mission, _):
    await mission.gather(mission.sleep(3600), mission.wait_signal('go'))


def jam(name, given):
    raise ValueError('jammed')


def code(_robot):
    return Registry({x.__name__: x for x in (fail, step, patient)}, {'jam': lambda *_: None})


class Fleet:
    """Workers that finish a task in 2 s; `states` holds 'broken', 'silent' or a pause's code."""

    def __init__(self, robots=2):
        self.swarm = VirtualSwarm(robots, missions=code)
        self.missions = MissionDriver(self.swarm, act=jam)
        self.states = {}
        self.seen = set()
        self._orders = self.swarm.inbox(tasks.TaskGo)
        self.swarm.run(7)
        self.work(2)

    def add(self, name, attempts_max=3, **fields):
        operation = AddTask(Task(name, 1.0, 0.0, **fields), attempts_max)
        self.swarm.world.put('r1', tasks.TaskRequest(0, operation, '', 2 * SECOND))

    def work(self, seconds):
        self.swarm.run_in_steps(seconds - seconds % 2, 2, self._report, self._note_findings)

    def _report(self):
        put = self.swarm.world.put
        for _, robot, order in self._orders.take():
            if type(order) is tasks.TaskGo:
                kind = ReportKind.FAILED if self.states.get(robot) == 'broken' else ReportKind.DONE
                put(robot, tasks.TaskEnded(order.record.name, order.record.award, kind, ''))
        for place, robot in enumerate(self.swarm.robots):
            state = self.states.get(robot, '')
            if state in ('', 'broken'):
                put(robot, tasks.WorkerConditionUpdate(1.0, '', ''))
                put(robot, tasks.WorkerUpdate(Worker(robot, 5.0 * place, 0.0)))
            elif state != 'silent':
                put(robot, tasks.WorkerConditionUpdate(1.0, state, f'<{state}>'))
                put(robot, tasks.WorkerPause())

    def _note_findings(self):
        self.seen |= {each.code for each in self.findings()}

    def findings(self):
        statuses = {robot: self.swarm.status(robot).status for robot in self.swarm.robots}
        sent = {x: findings_from_text(findings_to_text(y.findings)) for x, y in statuses.items()}
        return swarm_findings(statuses, sent, {}, ())

    def acknowledge(self, finding, event=0, request_id=''):
        key = self.swarm.request('r2', AcknowledgeRequest, finding, event, request_id, 2 * SECOND)
        self.work(4)
        return self.swarm.response(key, KeyValueResponse)


def only(fleet, finding, text, robots=()):
    [found] = fleet.findings()
    assert (found.code, found.robots, fleet.seen) == (finding, robots, {finding})
    assert text in found.text
    return found


@pytest.mark.slow
@pytest.mark.parametrize(
    ('finding', 'text', 'seconds', 'cause'),
    [
        ('task-impossible', 'termal', 14, lambda x: x.add('t', capabilities=('termal',))),
        ('tasks-failed', "'t' expired", 6, lambda x: x.add('t', closes_ms=500, payload_kg=9.0)),
    ],
)
def test_all_robots_report_a_task(finding, text, seconds, cause):
    check_all_robots_report(finding, text, seconds, cause)


def test_finding_says_whether_the_other_tasks_have_the_same_cause():
    fleet = Fleet()
    fleet.add('a', capabilities=('lift',))
    fleet.add('b', capabilities=('lift',))
    fleet.work(14)
    only(fleet, 'task-impossible', '(like other tasks)')
    fleet.add('c', capabilities=('thermal',))
    fleet.work(14)
    only(fleet, 'task-impossible', '(and other tasks)')


@pytest.mark.slow
@produces('mission-failed')
def test_all_robots_report_a_failed_mission():
    check_all_robots_report(
        'mission-failed', 'no shelf', 4, lambda x: x.missions.begin('r1', 'm', 'fail')
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ('mission', 'text', 'seconds'),
    [
        (['typo'], "its code 'typo'", 36),
        (['step', 'r9'], 'r9 does not start', 36),
        (['step', 'r1'], 'keeps failing', 56),
    ],
)
@produces('mission-stalled')
def test_all_robots_report_a_stalled_mission(mission, text, seconds):
    check_all_robots_report(
        'mission-stalled', text, seconds, lambda x: x.missions.begin('r1', 'm', *mission)
    )


def check_all_robots_report(finding, text, seconds, cause):
    fleet = Fleet()
    cause(fleet)
    fleet.work(seconds)
    only(fleet, finding, text)
    assert all(fleet.swarm.status(robot).status.findings for robot in fleet.swarm.robots)


@pytest.mark.slow
@produces('tasks-stalled')
def test_tasks_stall_while_all_robots_charge():
    fleet = Fleet()
    fleet.states = dict.fromkeys(fleet.swarm.robots, 'charging')
    fleet.work(2)
    fleet.add('t')
    fleet.work(66)
    only(fleet, 'tasks-stalled', "task 't'")
    fleet.states = {}
    fleet.work(8)
    assert not fleet.findings()


@pytest.mark.slow
@pytest.mark.parametrize(
    ('finding', 'text', 'states'),
    [
        ('worker-silent', 'stopped reporting', ['silent'] * 6),
        ('worker-paused', 'over 30 s: <battery_low>', ['battery_low'] * 18),
        ('worker-paused', 'repeatedly', ['not_localized', ''] * 4),
        ('worker-paused', '<nav2_inactive>', ['nav2_inactive', *[''] * 30]),
    ],
)
def test_a_robot_reports_its_worker(finding, text, states):
    fleet = Fleet()
    for state in states:
        fleet.states['r1'] = state
        fleet.work(2)
    only(fleet, finding, text, ('r1',))


@pytest.mark.slow
@produces('worker-suspect')
def test_a_robot_that_fails_its_tasks_is_suspect():
    fleet = Fleet()
    fleet.states['r1'] = 'broken'
    for number in range(10):
        fleet.add(f't{number}')
        fleet.work(2)
    only(fleet, 'worker-suspect', 'suspect', ('r1',))


@pytest.mark.parametrize(('reason', 'count'), [('Nav2 is inactive', 1), ('the battery is low', 2)])
def test_a_pause_explains_the_same_warning_of_the_worker_node(reason, count):
    paused = Finding('worker-paused', 'paused for over 30 s: Nav2 is inactive', robots=('r1',))
    node = Finding('node-problem', f'nav_worker: worker: takes no tasks: {reason}', robots=('r1',))
    assert len(list(without_symptoms([paused, node]))) == count


@pytest.mark.parametrize(
    ('cause', 'symptom', 'reason'),
    [
        ('transform-missing', 'worker-paused', 'its transform is 31.5 s old'),
        ('worker-suspect', 'node-problem', 'it leaves tasks to others for a moment: no path'),
    ],
)
def test_a_worker_with_one_problem_has_one_finding(cause, symptom, reason):
    texts = {
        'transform-missing': f'takes no tasks: {reason}',
        'worker-paused': f'the worker is paused for over 30 s: {reason}',
        'worker-suspect': 'the robot is suspect',
        'node-problem': f'nav_worker: worker: takes no tasks: {reason}',
    }
    found = [Finding(code, texts[code], robots=('r1',)) for code in (cause, symptom)]
    assert [each.code for each in without_symptoms(found)] == [cause]


@pytest.mark.slow
def test_a_robot_without_a_quorum_does_not_report_its_stale_state():
    fleet = Fleet()
    fleet.missions.begin('r1', 'm', 'fail')
    fleet.swarm.run(4)
    assert any(each.shared for each in fleet.swarm.status('r1').status.findings)
    fleet.swarm.world.crash('r2')
    fleet.swarm.run(10)
    assert not any(each.shared for each in fleet.swarm.status('r1').status.findings)


@pytest.mark.slow
@pytest.mark.soak
def test_a_long_queue_a_late_task_a_patient_mission_and_a_stop_give_no_finding():
    fleet = Fleet()
    for number in range(100):
        fleet.add(f't{number}')
    fleet.add('later', opens_ms=3_600_000, capabilities=('night_shift',))
    fleet.missions.begin('r1', 'm', 'patient')
    fleet.work(70)
    fleet.swarm.world.put('r1', StopRequest(1, True, 0))
    fleet.states = dict.fromkeys(fleet.swarm.robots, 'stop')
    fleet.missions.begin('r1', 'held', 'step', 'r1')
    fleet.work(70)
    assert 20 < len(fleet.swarm.world.runtime('r1').state.tasks.live) < 80
    assert not fleet.seen


@pytest.mark.slow
@pytest.mark.parametrize('finding', ['mission-failed', 'tasks-failed'])
def test_acknowledgement_holds_over_restarts_until_the_next_failure(finding):
    fleet = Fleet()

    def failure(name):
        if finding == 'mission-failed':
            fleet.missions.begin('r1', name, 'fail')
        else:
            fleet.add(name, closes_ms=500, payload_kg=9.0)
        fleet.work(6)
        return only(fleet, finding, f"'{name}'").event

    seen, newest = failure('a'), failure('b')
    assert finding in fleet.acknowledge('typo').reason
    assert fleet.acknowledge(finding, newest + 1).status is Status.REFUSED
    assert fleet.acknowledge(finding, seen).status is Status.DECIDED
    assert 'more' not in only(fleet, finding, "'b'").text
    for _ in range(2):
        assert fleet.acknowledge(finding, request_id='once#1').status is Status.DECIDED
    for robot in fleet.swarm.robots:
        fleet.swarm.world.crash(robot)
        fleet.swarm.world.start(robot)
    fleet.work(8)
    assert not fleet.findings()
    fleet.seen.clear()
    failure('c')
    fleet.acknowledge(finding, request_id='once#1')
    only(fleet, finding, "'c'")
