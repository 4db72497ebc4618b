"""Tests of the swarm snapshot, built from real runtimes on virtual time."""

from __future__ import annotations

from dataclasses import replace
import math

import pytest
from swarm_testing.virtual_swarm import LABELS, VirtualSwarm, policy

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.decide.values.types import Decision, Level, Status
from swarm_consensus.core.loop.values.events import RobotStatus, StatusReport
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.core.ros.node.consensus_diagnostics import (
    correlation_values,
    diagnosis,
    fusion_values,
    parse_diagnostic_extras,
)
from swarm_consensus.views.decision_log import LINES_MAX
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.subjects import SUBJECTS_MAX
from swarm_consensus.views.values import LinkDirection, SwarmView, TaskLine, WorkView


class Onlooker:
    """Observer that feeds the outputs of a virtual swarm into a `Picture`."""

    def __init__(self, swarm: VirtualSwarm) -> None:
        self.swarm = swarm
        self.picture = Picture()
        self.deaf_to: set[str] = set()
        self._told = 0

    def look(self) -> SwarmView:
        for time_ns, robot, output in self.swarm.told[self._told :]:
            if robot in self.deaf_to:
                continue
            if isinstance(output, StatusReport):
                self.picture.tell_status(output.status, time_ns)
            elif isinstance(output, DecisionMade):
                self.picture.tell_decision(robot, output.decision, time_ns)
        self._told = len(self.swarm.told)
        return self.picture.look(self.swarm.world.now_ns)


@pytest.fixture
def swarm() -> VirtualSwarm:
    swarm = VirtualSwarm(5)
    swarm.elect()
    swarm.run(3.0)
    return swarm


def status_of(swarm: VirtualSwarm, robot: str = 'r1') -> RobotStatus:
    return swarm.status(robot).status


def test_snapshot_is_empty_before_any_status() -> None:
    empty = Picture().look(0)
    assert (empty.swarm, empty.leader, empty.robots, empty.parts) == ('', '', (), ())
    assert not empty.has_quorum


@pytest.mark.slow
def test_healthy_swarm_is_one_partition_with_a_leader(swarm: VirtualSwarm) -> None:
    seen = Onlooker(swarm).look()
    assert (seen.swarm, seen.leader) == ('zoo', swarm.leader)
    assert seen.term == status_of(swarm).term
    assert (seen.has_quorum, seen.quorum_size) == (True, 3)
    assert seen.parts == (swarm.robots,) and seen.out_of_reach == ()
    assert {link.hearing for link in seen.links} == {LinkDirection.BOTH} and len(seen.links) == 10
    assert [(row.robot, row.state, row.part) for row in seen.robots] == [
        (robot, 'alive', 'voter') for robot in swarm.robots
    ]
    assert [row.robot for row in seen.robots if row.role == 'leader'] == [swarm.leader]
    assert seen.alarms == ()


@pytest.mark.slow
def test_partition_appears_in_the_snapshot_and_heals(swarm: VirtualSwarm) -> None:
    onlooker = Onlooker(swarm)
    minority, majority = ('r1', 'r2'), ('r3', 'r4', 'r5')
    swarm.world.network.split([minority, majority])
    swarm.run(8.0)
    seen = onlooker.look()
    assert seen.parts == (majority, minority)
    across = [link for link in seen.links if (link.first in minority) != (link.second in minority)]
    assert {link.hearing for link in across} == {LinkDirection.NONE} and len(across) == 6
    quorum = {row.robot: row.has_quorum for row in seen.robots}
    assert quorum == {robot: robot in majority for robot in swarm.robots}
    assert seen.leader in majority and seen.has_quorum
    swarm.world.network.heal()
    swarm.run(8.0)
    assert onlooker.look().parts == (swarm.robots,)


@pytest.mark.slow
def test_observer_in_one_partition_sees_the_others_as_unreachable(swarm: VirtualSwarm) -> None:
    onlooker = Onlooker(swarm)
    onlooker.look()
    swarm.world.network.split([('r1', 'r2'), ('r3', 'r4', 'r5')])
    onlooker.deaf_to = {'r3', 'r4', 'r5'}
    swarm.run(8.0)
    seen = onlooker.look()
    assert seen.parts == (('r1', 'r2'),)
    assert seen.out_of_reach == ('r3', 'r4', 'r5')
    assert not seen.has_quorum
    assert [row.heard for row in seen.robots] == [True, True, False, False, False]
    assert {row.state for row in seen.robots[2:]} <= {'suspect', 'dead'}
    # No link is reported between two robots that are both unreachable.
    assert not [link for link in seen.links if {link.first, link.second} <= {'r3', 'r4', 'r5'}]


@pytest.mark.slow
def test_one_way_link_failure_is_shown(swarm: VirtualSwarm) -> None:
    swarm.world.network.cut_one_way('r1', 'r2')
    swarm.run(5.0)
    seen = Onlooker(swarm).look()
    one_way = [link for link in seen.links if link.hearing is LinkDirection.ONE_WAY]
    assert [(link.first, link.second) for link in one_way] == [('r1', 'r2')]
    assert seen.parts == (swarm.robots,)


@pytest.mark.slow
def test_crashed_robot_is_dead_and_departed_robot_is_not_unreachable(swarm: VirtualSwarm) -> None:
    onlooker = Onlooker(swarm)
    swarm.world.crash('r1')
    swarm.world.leave('r2')
    swarm.run(30.0)
    seen = onlooker.look()
    assert [row.state for row in seen.robots[:2]] == ['dead', 'left']
    assert seen.out_of_reach == ('r1',)
    swarm.world.start('r1')
    swarm.run(5.0)
    seen = onlooker.look()
    assert (seen.robots[0].state, seen.out_of_reach) == ('alive', ())


@pytest.mark.slow
def test_status_from_an_earlier_incarnation_is_ignored(swarm: VirtualSwarm) -> None:
    picture = Picture()
    status = status_of(swarm)
    picture.tell_status(status, 0)
    picture.tell_status(replace(status, incarnation=status.incarnation - 1, term=99), 0)
    assert picture.look(0).term == status.term


@pytest.mark.slow
def test_decisions_from_several_robots_merge_into_one_line_and_newest_wins(
    swarm: VirtualSwarm,
) -> None:
    onlooker = Onlooker(swarm)
    key = swarm.propose('r2', 'dock')
    swarm.run(1.0)
    swarm.propose('r3', 'home')
    swarm.run(1.0)
    first = swarm.decision_for(key)
    assert first is not None
    seen = onlooker.look()
    lines = [line for line in seen.decisions if line.subject == 'target']
    assert [(line.choice, line.index > 0) for line in lines] == [('dock', True), ('home', True)]
    assert lines[0].index == first.index and lines[0].known_by == swarm.robots
    (subject,) = seen.subjects
    assert subject.answer is not None
    assert (subject.answer.choice, subject.answer.revision, subject.at_one) == ('home', 2, True)
    # After a reboot, a robot republishes the decisions in its log.
    swarm.world.crash('r1')
    swarm.world.start('r1')
    swarm.run(5.0)
    assert [line for line in onlooker.look().decisions if line.subject == 'target'] == lines


def decision(subject: str = 's', **fields: object) -> Decision:
    base = Decision(
        subject, 1, 'x', b'', 1.0, Level.COMMITTED, Status.DECIDED, 1, 1, 'a', (), 0.0, ''
    )
    return replace(base, **fields)  # type: ignore[arg-type]


def test_decision_log_is_bounded_and_evicted_lines_do_not_return() -> None:
    picture = Picture()
    for index in range(1, LINES_MAX + 11):
        picture.tell_decision('a', decision(index=index), index)
    picture.tell_decision('b', decision(index=5), 10_000)
    lines = picture.look(0).decisions
    assert [line.index for line in lines] == list(range(11, LINES_MAX + 11))
    for number in range(SUBJECTS_MAX + 5):
        picture.tell_decision('a', decision(f'x/{number}', index=10_000 + number), 0)
    assert len(picture.look(0).subjects) == SUBJECTS_MAX


def test_decision_from_a_snapshot_sets_the_answer_but_adds_no_log_line() -> None:
    picture = Picture()
    picture.tell_decision('a', decision(choice='night'), 0)
    seen = picture.look(0)
    assert (seen.subjects[0].answer.choice, seen.decisions) == ('night', ())


@pytest.mark.parametrize('status_first', [True, False])
def test_the_answers_of_an_earlier_boot_are_dropped(
    swarm: VirtualSwarm, status_first: bool
) -> None:
    """A restore may go back to an older decision, or to none."""
    picture, status = Picture(), status_of(swarm)
    picture.tell_decision('r1', decision('mode', choice='day', index=9, revision=2), 1)
    picture.tell_decision('r1', decision('lost', index=10), 1)
    picture.tell_status(status, 2)
    rebooted = replace(status, incarnation=status.incarnation + 1)
    if status_first:
        picture.tell_status(rebooted, 3)
    picture.tell_decision('r1', decision('mode', choice='night', index=5), 0)
    picture.tell_status(rebooted, 4)
    answers = [each.answer and each.answer.choice for each in picture.look(4).subjects]
    assert answers == [None, 'night']


def test_undecided_results_with_one_reason_share_one_updated_line() -> None:
    picture = Picture()
    for time_ns in (1, 2, 3):
        for robot in ('a', 'b'):
            picture.tell_decision(
                robot, decision(status=Status.NO_QUORUM, index=0, revision=0), time_ns
            )
    assert [(line.time_ns, line.known_by) for line in picture.look(0).decisions] == [
        (3, ('a', 'b'))
    ]
    assert picture.look(0).subjects == ()


@pytest.mark.slow
def test_differing_answers_are_shown_as_disagreement(swarm: VirtualSwarm) -> None:
    picture = Picture()
    for robot in swarm.robots:
        picture.tell_status(status_of(swarm, robot), 0)
    fused = {'level': Level.FUSED, 'index': 0}
    picture.tell_decision('r1', decision(choice='cat', **fused), 0)
    picture.tell_decision('r2', decision(choice='dog', **fused), 0)
    (subject,) = picture.look(0).subjects
    assert [(answer.robot, answer.choice) for answer in subject.answers] == [
        ('r1', 'cat'),
        ('r2', 'dog'),
    ]
    assert not subject.at_one
    # A robot that has gone silent no longer counts towards agreement.
    picture.tell_status(status_of(swarm, 'r1'), 10 * SECOND)
    assert picture.look(10 * SECOND).subjects[0].at_one


def logs(*probabilities: float) -> list[float]:
    return [math.log(p) for p in probabilities]


def test_beliefs_are_normalized_and_fused_as_the_product_of_fresh_ones() -> None:
    picture = Picture(belief_age_max_ns=5 * SECOND)
    # Constants cancel: likelihoods need not sum to 1.
    picture.tell_belief('a', 'sign', LABELS, 0, [v + 7.0 for v in logs(0.6, 0.3, 0.1)], 0)
    picture.tell_belief('b', 'sign', (), labels_hash(LABELS), logs(0.2, 0.6, 0.2), 4 * SECOND)
    (subject,) = picture.look(4 * SECOND).subjects
    assert subject.labels == LABELS
    assert [(row.robot, row.choice, row.fresh) for row in subject.beliefs] == [
        ('a', 'cat', True),
        ('b', 'dog', True),
    ]
    assert subject.beliefs[0].probabilities == pytest.approx((0.6, 0.3, 0.1))
    assert subject.together == pytest.approx([p / 0.32 for p in (0.12, 0.18, 0.02)])
    later = picture.look(7 * SECOND).subjects[0]
    assert [row.fresh for row in later.beliefs] == [False, True]
    assert later.together == pytest.approx((0.2, 0.6, 0.2))
    assert picture.look(20 * SECOND).subjects[0].together == ()


@pytest.mark.parametrize(
    'log_likelihood', [[], [0.0, math.nan, 0.0], [0.0, -math.inf, 0.0], [0.0, 0.0]]
)
def test_invalid_beliefs_are_counted(log_likelihood: list[float]) -> None:
    picture = Picture()
    picture.tell_belief('a', 'sign', LABELS, 0, log_likelihood, 0)
    seen = picture.look(0)
    assert seen.subjects == () and seen.alarms == ('1 beliefs were invalid',)


def test_beliefs_over_other_labels_do_not_mix() -> None:
    picture = Picture()
    picture.tell_belief('a', 'sign', LABELS, 0, logs(0.8, 0.1, 0.1), 0)
    picture.tell_belief('b', 'sign', ('up', 'down'), 0, logs(0.5, 0.5), 1)
    (subject,) = picture.look(1).subjects
    assert (subject.labels, [row.robot for row in subject.beliefs]) == (('up', 'down'), ['b'])
    # One misconfigured robot does not hide the others.
    picture.tell_belief('c', 'sign', LABELS, 0, logs(0.8, 0.1, 0.1), 2)
    picture.tell_belief('b', 'sign', ('up', 'down'), 0, logs(0.5, 0.5), 3)
    (subject,) = picture.look(3).subjects
    assert (subject.labels, [row.robot for row in subject.beliefs]) == (LABELS, ['a', 'c'])


def test_rates_are_derived_from_counters_and_reset_on_reboot(swarm: VirtualSwarm) -> None:
    picture = Picture()
    status = status_of(swarm)

    def sent(count: int, incarnation: int, now_ns: int) -> list[float]:
        traffic = tuple(replace(each, bytes=count) for each in status.traffic)
        picture.tell_status(replace(status, traffic=traffic, incarnation=incarnation), now_ns)
        (row,) = [row for row in picture.look(now_ns).robots if row.robot == 'r1']
        return [use.bytes_per_second for use in row.classes]

    boot = status.incarnation
    assert sent(1_000, boot, 0) == [-1.0] * len(TrafficClass)
    assert sent(1_500, boot, SECOND // 10) == [-1.0] * len(TrafficClass)
    assert sent(5_000, boot, 2 * SECOND) == [2_000.0] * len(TrafficClass)
    assert sent(9_000, boot, 2 * SECOND + 1) == [2_000.0] * len(TrafficClass)
    assert sent(100, boot + 1, 5 * SECOND) == [-1.0] * len(TrafficClass)


@pytest.mark.slow
def test_safety_violations_raise_alarms(swarm: VirtualSwarm) -> None:
    picture = Picture()
    first, second = status_of(swarm, 'r1'), status_of(swarm, 'r2')
    picture.tell_status(replace(first, leader='r1', accused=('r5',)), 0)
    picture.tell_status(
        replace(second, leader='r2', applied_index=first.applied_index, applied_digest='other'), 0
    )
    picture.tell_status(replace(status_of(swarm, 'r3'), leader='r1', lost=True), 0)
    alarms = picture.look(0).alarms
    assert f'term {first.term} has several leaders: r1, r2' in alarms
    assert f'the logs differ at index {first.applied_index}: r1 against r2' in alarms
    assert 'proved to have lied: r5' in alarms
    assert any(each.startswith('r3: the log of this robot was lost') for each in alarms)
    assert picture.look(60 * SECOND).alarms == ()


def test_snapshot_shows_the_latest_reported_tasks() -> None:
    picture = Picture()
    work = WorkView('a', (TaskLine('t', 'DONE', ('b',), ''),))
    picture.tell_work(work)
    assert picture.look(0).work == work


def test_displayed_fused_belief_matches_the_decision_confidence() -> None:
    """The confidence of a fused decision equals the one that the snapshot computes."""
    swarm = VirtualSwarm(3, policies=[policy(3, confidence=0.5)])
    swarm.elect()
    picture = Picture()
    for robot, probabilities in zip(
        swarm.robots, ((0.6, 0.3, 0.1), (0.5, 0.4, 0.1), (0.7, 0.2, 0.1)), strict=True
    ):
        swarm.believe(robot, *probabilities)
        picture.tell_belief(robot, 'animal', LABELS, 0, logs(*probabilities), 0)
    swarm.run(2.0)
    (made,) = [each for each in swarm.decisions('r1') if each.subject == 'animal']
    (subject,) = picture.look(0).subjects
    assert made.voters == swarm.robots
    assert max(subject.together) == pytest.approx(made.confidence, abs=1e-6)


def test_request_target_is_the_leader_or_else_a_robot_with_quorum(swarm: VirtualSwarm) -> None:
    def asked(*statuses: RobotStatus) -> str:
        picture = Picture()
        for status in statuses:
            picture.tell_status(status, 0)
        return picture.look(0).to_ask

    *others, last = [status_of(swarm, robot) for robot in swarm.robots if robot != swarm.leader]
    cut_off = [replace(status, has_quorum=False) for status in others]
    leader = status_of(swarm, swarm.leader)
    assert asked(last, *others, leader) == swarm.leader
    # The other robots report a leader, but its own status has not been received.
    assert asked(*cut_off, last) == last.robot == asked(last, *cut_off)
    assert asked(*cut_off) in {status.robot for status in others}
    assert asked() == ''
    stale = Picture()
    stale.tell_status(leader, 0)
    assert stale.look(60 * SECOND).to_ask == ''


@pytest.mark.parametrize(('correlation', 'expected'), [(1.0, 0.8), (0.0, 64 / 66), (-1.0, 64 / 66)])
def test_beliefs_together_use_a_valid_correlation_from_the_diagnostics(correlation, expected):
    swarm = VirtualSwarm(1)
    swarm.run(1.0)
    status = status_of(swarm)
    diagnostic = diagnosis(status, '/r1/consensus_node')
    diagnostic.values.extend(correlation_values({'sign': correlation}))
    picture = Picture()
    picture.tell_status(status, 0)
    picture.tell_correlations('r1', parse_diagnostic_extras(diagnostic).correlations or {})
    for robot in 'ab':
        picture.tell_belief(robot, 'sign/7', LABELS, 0, logs(0.8, 0.1, 0.1), 0)
    assert picture.look(0).subjects[0].together[0] == pytest.approx(expected)


def test_robots_that_look_at_different_places_do_not_disagree():
    swarm = VirtualSwarm(1)
    swarm.run(1.0)
    status = status_of(swarm)
    diagnostic = diagnosis(status, '/r1/consensus_node')
    diagnostic.values.extend(fusion_values([policy(1, fusion='any')]))
    picture = Picture()
    picture.tell_status(status, 0)
    picture.tell_fusions('r1', parse_diagnostic_extras(diagnostic).fusions)
    for robot, sighting in zip('abc', (0.9, 0.01, 0.01), strict=True):
        beliefs = logs(1 - sighting, sighting)
        picture.tell_belief(robot, 'animal/7', ('absent', 'present'), 0, beliefs, 0)
    (subject,) = picture.look(0).subjects
    assert subject.together == pytest.approx((0.1, 0.9))
    assert not any(row.apart for row in subject.beliefs)


def test_beliefs_together_are_not_sure_of_a_rejected_label():
    picture = Picture()
    picture.tell_belief('a', 'sign', LABELS, 0, logs(0.9, 0.1, 1e-9), 0)
    picture.tell_belief('b', 'sign', LABELS, 0, logs(1e-9, 0.1, 0.9), 0)
    assert picture.look(0).subjects[0].together == pytest.approx((0.45, 0.1, 0.45))
