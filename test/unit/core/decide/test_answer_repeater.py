"""A program holds an answer only while its robot says that it is still valid."""

from __future__ import annotations

import pytest
from swarm_testing.deciding_swarm import DecidingSwarm
from swarm_testing.watched_door import Site, door

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.answers.held_answers import HeldAnswers
from swarm_consensus.core.decide.answers.present_answers import (
    REPEAT_PERIOD_NS,
    AnswersRepeated,
    RepeatAnswers,
)
from swarm_consensus.core.decide.beliefs.messages import DecisionReadRequest, DecisionReadResponse
from swarm_consensus.core.decide.runtime import answer_repeater

levels = pytest.mark.parametrize('level', ['fused', 'agreed', 'committed'])
FOLLOWING = 'revise: on_change, evidence_age_max: 3'


class Program:
    """A subscriber on robot_1. `given` has each (time in ns, decision)."""

    def __init__(self, site):
        self.world = site.swarm.world
        self.held = HeldAnswers()
        self.given = []
        self.repeats = []
        site.swarm.listen(self._hear)
        self.world.put('robot_1', RepeatAnswers(has_new_subscriber=True))
        site.swarm.every(
            REPEAT_PERIOD_NS / SECOND, lambda: self.world.put('robot_1', RepeatAnswers())
        )
        site.swarm.every(0.05, lambda: self._give(self.held.take_expired(self.world.now_ns)))

    def _hear(self, now_ns, robot, output):
        if robot == 'robot_1' and isinstance(output, AnswersRepeated):
            self.repeats.append(output)
            self._give(self.held.on_repeat(output, now_ns))

    def _give(self, decisions):
        self.given += [(self.world.now_ns, each) for each in decisions if each.revision]

    @property
    def choices(self):
        """The choices that the program has held; '' is an expiry."""
        held = [decision.choice for _, decision in self.given]
        return [choice for at, choice in enumerate(held) if held[at - 1 : at] != [choice]]


def watched(policy):
    site = Site(policy).cameras()
    program = Program(site)
    site.show(2, door(0.99))
    assert program.choices == ['open']
    return site, program


@pytest.mark.slow
@levels
@pytest.mark.parametrize('expires_after', [1, 5, 60])
def test_answer_stands_while_the_robot_runs_and_ends_when_it_hangs(level, expires_after):
    ages = f'evidence_age_max: {min(3, expires_after)}, expires_after: {expires_after}'
    site, program = watched(f'level: {level}, revise: on_change, {ages}')
    site.run(8)
    assert program.choices == ['open']
    site.swarm.world.stall('robot_1')
    site.run(min(3, expires_after) + 0.35)
    assert program.choices == ['open', '']
    assert 'robot_1 has not said' in program.given[-1][1].reason
    site.swarm.world.resume('robot_1')
    site.run(4)
    assert program.choices == ['open', '', 'open']


@levels
def test_blind_robots_give_one_expiry_with_their_reason(level):
    site, program = watched(f'level: {level}, {FOLLOWING}, expires_after: 5')
    site.show(8, None)
    (expiry,) = [decision for _, decision in program.given if decision.expired]
    assert 'the last evidence for it' in expiry.reason


@pytest.mark.parametrize('expires_after', [0, 5])
def test_robot_that_restarts_without_its_fused_answer_withdraws_it(expires_after):
    site, program = watched(f'level: fused, {FOLLOWING}, expires_after: {expires_after}')
    site.show(0.1, None)
    for robot in site.robots:
        site.swarm.world.crash(robot)
    site.swarm.world.start('robot_1')
    site.run(4)
    assert program.choices == ['open', '']


def test_proposed_value_and_answer_without_expiry_stay_in_force():
    site, program = watched('revise: never, expires_after: 0')
    site.swarm.propose('robot_1', 'night', 'mode')
    site.run(1)
    site.swarm.world.crash('robot_1')
    site.run(10)
    site.swarm.world.start('robot_1')
    site.run(5)
    assert [decision.choice for _, decision in program.given] == ['open', 'night']


def test_nothing_is_repeated_without_a_subscriber_and_nothing_is_sent_for_one():
    sent_bytes = []
    for has_subscriber in (False, True):
        site = Site(f'{FOLLOWING}, expires_after: 5').cameras()
        if has_subscriber:
            Program(site)
        site.show(5, door(0.99))
        sent_bytes.append(site.bytes_in(10))
        repeats = [each for _, _, each in site.swarm.told if isinstance(each, AnswersRepeated)]
        assert bool(repeats) == has_subscriber
    assert sent_bytes[1] <= 1.02 * sent_bytes[0]


def test_new_subscriber_gets_every_answer_at_once_and_then_they_take_turns(monkeypatch):
    monkeypatch.setattr(answer_repeater, 'ANSWERS_MAX', 10)
    site = Site(f'{FOLLOWING}, expires_after: 5', robots=1).cameras()
    for number in range(200):
        site.swarm.propose('robot_1', 'full', f'slot/{number}')
    site.show(1, door(0.99))
    program = Program(site)
    site.run(2)
    assert len(program.given) == 201
    site.run(2)
    program.repeats.clear()
    site.run(15)
    assert len(program.given) == 201
    assert sum(len(each.answers) for each in program.repeats) <= 31 * (10 + 1)
    assert len({one.decision.subject for each in program.repeats for one in each.answers}) == 201


def test_many_instances_that_can_expire_stay_valid_between_their_turns(monkeypatch):
    monkeypatch.setattr(answer_repeater, 'ANSWERS_MAX', 5)
    site = Site(f'{FOLLOWING}, expires_after: 5', robots=1)
    program = Program(site)
    subjects = [f'door/{number}' for number in range(80)]
    site.swarm.every(1, lambda: [site.believe('robot_1', door(0.99), each) for each in subjects])
    site.run(15)
    assert sorted(decision.subject for _, decision in program.given) == sorted(subjects)


def test_large_values_are_repeated_at_a_bounded_rate():
    site = Site(FOLLOWING, robots=1)
    for number in range(10):
        site.swarm.propose('robot_1', 'new', f'map/{number}', value=bytes(4_000))
    program = Program(site)
    site.run(2)
    program.repeats.clear()
    site.run(20)
    repeated = sum(len(one.decision.value) for each in program.repeats for one in each.answers)
    assert 0 < repeated <= 41 * answer_repeater.VALUE_BYTES_PER_TURN + 4_000


def test_recently_read_subject_is_sent_first_to_a_new_subscriber(monkeypatch):
    monkeypatch.setattr(answer_repeater, 'ANSWERS_MAX', 3)
    swarm = DecidingSwarm(robots=1)
    for number in range(20):
        swarm.see(f'sign/{number:02}')
    swarm.run(0.2)
    swarm.ask(DecisionReadRequest(1, 'sign/12', 1, 1, False, SECOND), DecisionReadResponse)
    first = swarm.ask(RepeatAnswers(has_new_subscriber=True), AnswersRepeated)
    assert first.answers[0].decision.subject == 'sign/12'
