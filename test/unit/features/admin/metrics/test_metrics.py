"""The metrics and the health follow the status of a robot, and never outlive it."""

from __future__ import annotations

from dataclasses import replace
import re

import pytest
from swarm_testing.monitoring import dashboard_queries, needs_prometheus, promtool, samples
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.robot.robot_findings import robot_findings
from swarm_consensus.core.loop.values.events import PeerLink, RobotStatus, StatusReport
from swarm_consensus.features.admin.metrics.cli.monitoring import RULES
from swarm_consensus.features.admin.metrics.collector import RobotMetrics
from swarm_consensus.features.admin.metrics.vitals import LATE_S, START_S, Vitals


class Watched:
    """The monitoring of one robot, on a clock that the test sets."""

    def __init__(self) -> None:
        self.now_s = 100.0
        self.vitals = Vitals(lambda: self.now_s)
        self.metrics = RobotMetrics(self.vitals, {'swarm': 'zoo', 'robot': 'r1'})
        self.vitals.begin()

    def report(self, status: RobotStatus) -> None:
        self.vitals.report(status, robot_findings(status), 1.0)

    def scrape(self) -> dict[str, float]:
        return samples(self.metrics.render())


@pytest.fixture(scope='module')
def status() -> RobotStatus:
    """The status of a healthy leader."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.run(5.0)
    return swarm.status(swarm.leader).status


@pytest.fixture
def robot(status) -> Watched:
    watched = Watched()
    watched.report(status)
    watched.metrics.set_waiting(False, 0.0)
    return watched


@pytest.mark.slow
def test_metrics_reflect_robot_status(robot, status):
    expected = {
        **dict.fromkeys(('active', 'live', 'healthy', 'has_quorum', 'is_leader', 'is_voter'), 1),
        **dict.fromkeys(('peers', 'peers_alive', 'quorum_size'), 2),
        'voters_alive': 3,
        'term': status.term,
        'commit_index': status.commit_index,
        'frames_sent_total': status.frames.sent,
        'frames_refused_total{forged}': 0,
        'decisions_total{fused,no_quorum}': 0,
    }
    found = robot.scrape()
    assert {name: found[name] for name in expected} == expected
    assert not [name for name in found if name.startswith('findings') or '_created' in name]


def test_stale_status_clears_metrics_and_liveness(robot, status):
    robot.now_s += 1.0 + LATE_S + 1.0
    robot.vitals.executor_runs()
    found = robot.scrape()
    assert (found['live'], found['healthy'], found['status_age_seconds']) == (0, 0, 7)
    assert not {'has_quorum', 'is_leader', 'peers_alive', 'stops'} & found.keys()
    assert robot.vitals.unhealthy() == 'the loop is stuck: it has reported no status for 7 s'
    robot.report(status)
    assert not robot.vitals.unhealthy()


def test_stuck_executor_is_detected_while_loop_runs(robot, status):
    robot.now_s += LATE_S + 1.0
    robot.report(status)
    assert robot.vitals.stuck().startswith('the executor is stuck')


def test_an_inactive_or_starting_node_is_live_but_not_healthy(robot):
    robot.vitals.end()
    assert (robot.vitals.stuck(), robot.vitals.unhealthy()) == ('', 'the node is inactive')
    assert 'has_quorum' not in robot.scrape()
    robot.vitals.begin()
    robot.now_s += START_S - 1.0
    assert (robot.vitals.stuck(), robot.vitals.unhealthy()) == ('', 'the node is starting')
    robot.now_s += 2.0
    assert robot.vitals.stuck()


def test_only_error_findings_affect_health_and_none_affect_liveness(robot, status):
    robot.report(replace(status, task_problems=('one', 'two')))
    assert robot.scrape()['findings{task-problem,warning}'] == 2
    assert not robot.vitals.unhealthy()
    robot.report(replace(status, has_quorum=False))
    assert robot.vitals.unhealthy().startswith('[no-quorum] no quorum')
    assert not robot.vitals.stuck()


def test_guest_is_healthy_without_quorum_and_has_no_peer_label(robot, status):
    robot.report(replace(status, guest=True, has_quorum=False))
    assert 'has_quorum' not in robot.scrape()
    assert not robot.vitals.unhealthy()
    robot.report(replace(status, peers=tuple(replace(x, guest=True) for x in status.peers)))
    assert 'peer=' not in robot.metrics.render()


def test_unmeasured_link_has_no_metric(robot, status):
    peer = status.peers[0].robot
    links = (PeerLink(peer, 0.25, None, None, None),)
    robot.report(replace(status, radio=replace(status.radio, links=links)))
    found = {name: value for name, value in robot.scrape().items() if name.startswith('link_')}
    assert found == {f'link_loss_ratio{{in,{peer}}}': 0.25}


def test_only_answers_with_a_known_latency_enter_the_histogram(robot):
    robot.metrics.decided(Level.FUSED, Status.DECIDED, 0.02)
    robot.metrics.decided(Level.FUSED, Status.DECIDED, 0.0)
    robot.metrics.decided(Level.FUSED, Status.UNDECIDED, 3.0)
    found = robot.scrape()
    assert found['decisions_total{fused,decided}'] == 2
    assert found['decision_latency_seconds_count{fused}'] == 1


def test_waits_for_right_of_way_are_measured_and_end_with_the_node(robot):
    def after(*reports):
        for waiting, now_s in reports:
            robot.metrics.set_waiting(waiting, now_s)
        found, finished = robot.scrape(), 'route_wait_duration_seconds'
        names = 'route_waiting_seconds', f'{finished}_count', f'{finished}_sum'
        return [found.get(name) for name in names]

    assert after((True, 1.0), (True, 4.0)) == [3, 0, 0]
    assert after((False, 5.0), (False, 6.0)) == [0, 1, 4]
    assert after((True, 7.0), (True, 8.0), (None, 50.0)) == [None, 2, 5]
    assert after((True, 60.0), (True, 62.0)) == [2, 2, 5]


@pytest.mark.slow
@pytest.mark.parametrize(('failover', 'losses'), [('fixed', 1), ('adaptive', 0)])
def test_quorum_losses_count_leader_timeouts_but_not_transfers_or_fast_failover(failover, losses):
    swarm, robot = VirtualSwarm(3, failover=failover), Watched()
    first = swarm.elect()
    second, third = (each for each in swarm.robots if each != first)
    swarm.run(2.0)
    swarm.transfer(first, second)
    swarm.run(2.0)
    swarm.world.crash(second)
    swarm.run(5.0)
    for report in swarm.outputs(third, StatusReport):
        robot.report(report.status)
    found = robot.scrape()
    assert (found['leader_changes_total'], found['quorum_losses_total']) == (3, losses)


@needs_prometheus
def test_promtool_accepts_the_metrics(robot, status):
    robot.report(replace(status, findings=(Finding('a-code', 'a text'),)))
    promtool('check', 'metrics', text=robot.metrics.render())


def metric_names(text: str) -> set[str]:
    return set(re.findall(r'\b(?:swarm_consensus|process)_\w+', text))


def test_every_metric_and_label_value_of_the_rules_and_the_dashboard_exists(robot):
    page = robot.metrics.render()
    queries = '\n'.join((RULES.read_text(), *dashboard_queries('zoo').values()))
    assert metric_names(queries) <= metric_names(page)
    selected = re.findall(r'(reason|status|direction)=~?"(.*?)"', queries)
    assert selected
    for label, values in selected:
        assert all(f'{label}="{value}"' in page for value in values.split('|'))


def test_the_manual_lists_every_metric_and_alert(robot, repository):
    manual = (repository / 'docs' / 'monitoring.md').read_text()
    names = re.findall(r'^# TYPE swarm_consensus_(\w+)', robot.metrics.render(), re.MULTILINE)
    names += re.findall(r'alert: (\w+)', RULES.read_text())
    assert [name for name in names if f'`{name}`' not in manual] == []
