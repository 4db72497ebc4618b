"""Each finding about work is read alone from a swarm on virtual time; healthy work gives none."""

import pytest
from swarm_testing.mission_swarm import MissionSwarm

from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.health.finding import Finding, findings_from_text, findings_to_text
from swarm_consensus.core.health.symptoms import without_symptoms
from swarm_consensus.core.runtime_types.config import SECOND
from swarm_consensus.features.findings.messages import AcknowledgeRequest
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.stop.messages import StopRequest
from swarm_consensus.features.tasks import messages as tasks
from swarm_consensus.features.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.tasks.protocol.operations import AddTask, ReportKind
from swarm_consensus.missions import Registry, Retry
from swarm_consensus.views.findings import swarm_findings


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


class Fleet(MissionSwarm):
    """Workers that finish a task in 2 s; `states` holds 'broken', 'silent' or a pause's code."""

    def __init__(self, robots=2):
        super().__init__(code, robots, act=jam)
        self.states, self.seen, self._read = {}, set(), 0
        self.run(7)
        self.work(2)

    def add(self, name, attempts_max=3, **fields):
        operation = AddTask(Task(name, 1.0, 0.0, **fields), attempts_max)
        self.world.put('r1', tasks.TaskRequest(0, operation, '', 2 * SECOND))

    def work(self, seconds):
        for _ in range(seconds // 2):
            told, self._read = self.told[self._read :], len(self.told)
            for _, robot, output in told:
                if type(output) in (tasks.TaskGo, tasks.TaskStop):
                    self._report(robot, output)
            for place, robot in enumerate(self.robots):
                state = self.states.get(robot, '')
                if state in ('', 'broken'):
                    self.world.put(robot, tasks.WorkerConditionUpdate(1.0, '', ''))
                    self.world.put(robot, tasks.WorkerUpdate(Worker(robot, 5.0 * place, 0.0)))
                elif state != 'silent':
                    self.world.put(robot, tasks.WorkerConditionUpdate(1.0, state, f'<{state}>'))
                    self.world.put(robot, tasks.WorkerPause())
            self.run(2)
            self.seen |= {each.code for each in self.findings()}

    def _report(self, robot, order):
        if isinstance(order, tasks.TaskGo):
            kind = ReportKind.FAILED if self.states.get(robot) == 'broken' else ReportKind.DONE
            self.world.put(robot, tasks.TaskEnded(order.record.name, order.record.award, kind, ''))

    def findings(self):
        statuses = {robot: self.status(robot).status for robot in self.robots}
        sent = {x: findings_from_text(findings_to_text(y.findings)) for x, y in statuses.items()}
        return swarm_findings(statuses, sent, {}, ())

    def acknowledge(self, finding, event=0, request_id=''):
        self.world.put('r2', AcknowledgeRequest(7, finding, event, request_id, 2 * SECOND))
        self.work(4)
        return self.outputs('r2', KeyValueResponse)[-1]


def only(fleet, finding, text, robots=()):
    [found] = fleet.findings()
    assert (found.code, found.robots, fleet.seen) == (finding, robots, {finding})
    assert text in found.text
    return found


@pytest.mark.parametrize(
    ('finding', 'text', 'seconds', 'cause'),
    [
        ('task-impossible', 'termal', 14, lambda x: x.add('t', capabilities=('termal',))),
        ('tasks-failed', "'t' expired", 6, lambda x: x.add('t', closes_ms=500, payload_kg=9.0)),
        ('mission-failed', 'no shelf', 4, lambda x: x.begin('r1', 'm', 'fail')),
        ('mission-stalled', "its code 'typo'", 36, lambda x: x.begin('r1', 'm', 'typo')),
        ('mission-stalled', 'r9 does not start', 36, lambda x: x.begin('r1', 'm', 'step', 'r9')),
        ('mission-stalled', 'keeps failing', 56, lambda x: x.begin('r1', 'm', 'step', 'r1')),
    ],
)
def test_all_robots_report_one_finding(finding, text, seconds, cause):
    fleet = Fleet()
    cause(fleet)
    fleet.work(seconds)
    only(fleet, finding, text)
    assert all(fleet.status(robot).status.findings for robot in fleet.robots)


def test_tasks_stall_while_all_robots_charge():
    fleet = Fleet()
    fleet.states = dict.fromkeys(fleet.robots, 'charging')
    fleet.work(2)
    fleet.add('t')
    fleet.work(66)
    only(fleet, 'tasks-stalled', "task 't'")
    fleet.states = {}
    fleet.work(8)
    assert not fleet.findings()


@pytest.mark.parametrize(
    ('finding', 'text', 'states'),
    [
        ('worker-silent', 'stopped reporting', ['silent'] * 6),
        ('worker-paused', 'over 30 s: <battery_low>', ['battery_low'] * 18),
        ('worker-paused', 'repeatedly', ['not_localized', ''] * 4),
        ('worker-paused', '<nav2_inactive>', ['nav2_inactive', *[''] * 30]),
        ('worker-suspect', 'suspect', ['broken'] * 10),
    ],
)
def test_a_robot_reports_its_worker(finding, text, states):
    fleet = Fleet()
    for number, state in enumerate(states):
        fleet.states['r1'] = state
        if state == 'broken':
            fleet.add(f't{number}')
        fleet.work(2)
    only(fleet, finding, text, ('r1',))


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


def test_a_robot_without_a_quorum_does_not_report_its_stale_state():
    fleet = Fleet()
    fleet.begin('r1', 'm', 'fail')
    fleet.run(4)
    assert any(each.shared for each in fleet.status('r1').status.findings)
    fleet.world.crash('r2')
    fleet.run(10)
    assert not any(each.shared for each in fleet.status('r1').status.findings)


def test_a_long_queue_a_late_task_a_patient_mission_and_a_stop_give_no_finding():
    fleet = Fleet()
    for number in range(100):
        fleet.add(f't{number}')
    fleet.add('later', opens_ms=3_600_000, capabilities=('night_shift',))
    fleet.begin('r1', 'm', 'patient')
    fleet.work(70)
    fleet.world.put('r1', StopRequest(1, True, 0))
    fleet.states = dict.fromkeys(fleet.robots, 'stop')
    fleet.begin('r1', 'held', 'step', 'r1')
    fleet.work(70)
    assert 20 < len(fleet.world.runtime('r1')._state.tasks.live) < 80
    assert not fleet.seen


@pytest.mark.parametrize('finding', ['mission-failed', 'tasks-failed'])
def test_acknowledgement_holds_over_restarts_until_the_next_failure(finding):
    fleet = Fleet()

    def failure(name):
        if finding == 'mission-failed':
            fleet.begin('r1', name, 'fail')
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
    for robot in fleet.robots:
        fleet.world.crash(robot)
        fleet.world.start(robot)
    fleet.work(8)
    assert not fleet.findings()
    fleet.seen.clear()
    failure('c')
    fleet.acknowledge(finding, request_id='once#1')
    only(fleet, finding, "'c'")
