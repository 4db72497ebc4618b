"""A watch reports each expiry and return, and ends on the answer of its robot."""

from __future__ import annotations

from dataclasses import replace
import random

import pytest
from swarm_testing.expiries import expiry_of, return_of, supported

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.client.decision_watch.changes import is_proposed_value
from swarm_consensus.core.client.decision_watch.watched_answers import WatchedAnswers, WatchStart
from swarm_consensus.core.decide.answers.present_answers import AnswersRepeated, PresentAnswer
from swarm_consensus.core.decide.values.types import Level

levels = pytest.mark.parametrize('level', list(Level))
levels_with_values = pytest.mark.parametrize('level', [Level.COMMITTED, Level.AGREED])


class Program:
    """Passes messages to a watch; each method returns the choices that the program is given."""

    def __init__(self, start=WatchStart.PRESENT, past_index=5):
        self._watch = WatchedAnswers(start, lambda decision: decision.index > past_index)
        self._now_ns = 0

    def on_answers(self, decision, *, is_new=False):
        valid_ns = None if is_proposed_value(decision) else 3 * SECOND * decision.answered
        answers = (PresentAnswer(decision, valid_ns, is_new),)
        repeat = AnswersRepeated('r1', 1, self._now_ns, answers)
        return _choices(self._watch.on_repeat(repeat, self._now_ns, 0))

    def on_decision(self, decision):
        return _choices(self._watch.on_decisions([decision], self._now_ns))

    def wait(self, seconds):
        self._now_ns += round(seconds * SECOND)
        return _choices(self._watch.take_due(self._now_ns))


def _choices(given):
    return [held.decision.choice for held in given]


def numbered(level, revision, *, is_value):
    index = 10 * revision if level is Level.COMMITTED else 0
    made = supported(level, revision=revision, index=index, choice=str(revision))
    return replace(made, voters=(), proposer='r1', oldest_age_s=-1.0) if is_value else made


@levels
def test_each_expiry_and_return_is_given(level):
    program = Program()
    first = supported(level)
    history = [first, expiry_of(first), return_of(first), expiry_of(return_of(first))]
    given = [program.on_answers(decision, is_new=True) for decision in history]
    assert given == [['open'], [''], ['open'], ['']]


@levels
def test_late_joiner_gets_the_present_state_once(level):
    for present in (supported(level), expiry_of(supported(level))):
        program = Program()
        assert program.on_answers(present) == [present.choice]
        assert program.on_answers(present) == []


def test_watch_without_the_past_gets_only_what_happens_after_its_start():
    program = Program(WatchStart.NOTHING)
    assert program.on_answers(supported()) == []
    assert program.on_answers(return_of(supported()), is_new=True) == ['open']
    assert program.on_answers(supported(subject='door/2', index=6)) == ['open']
    assert program.wait(4) == ['', '']


@levels
def test_watch_of_the_past_also_expires_by_its_own_clock(level):
    program = Program(WatchStart.PAST)
    first = supported(level)
    assert program.on_answers(first) == []
    assert program.on_decision(first) == ['open']
    for _ in range(3):
        assert program.wait(2) + program.on_answers(first) == []
    assert program.wait(4) == ['']
    assert program.on_answers(first) == ['open']
    assert program.on_decision(expiry_of(first)) == ['']
    assert program.on_answers(first) == []


@levels_with_values
def test_value_that_is_no_longer_published_is_given_once_and_stays(level):
    program = Program()
    value = numbered(level, 1, is_value=True)
    given = []
    for _ in range(4):
        given += program.on_answers(value) + program.wait(0.5)
    assert given + program.on_decision(value) + program.wait(100) == ['1']


@levels_with_values
def test_repeat_does_not_overtake_the_values_before_it(level):
    program = Program()
    values = [numbered(level, revision, is_value=True) for revision in (1, 2, 3)]
    assert program.on_answers(values[-1]) == []
    assert [program.on_decision(value) for value in values] == [['1'], ['2'], ['3']]
    assert program.wait(2) == []


@levels_with_values
def test_watch_ends_on_the_answer_of_its_robot_in_any_order_of_arrival(level):
    for seed in range(150):
        draw = random.Random(seed)
        history = [numbered(level, each, is_value=draw.random() < 0.5) for each in range(1, 8)]
        answers = list(history)
        values = list(filter(is_proposed_value, history))
        program = Program()
        given = []
        while answers or values:
            if answers and (not values or draw.random() < 0.5):
                given += program.on_answers(answers.pop(0), is_new=True)
            else:
                given += program.on_decision(values.pop(0))
        given += program.wait(1)
        assert given[-1] == '7', f'seed {seed}'
        if level is Level.COMMITTED:
            assert given == sorted(set(given)), f'seed {seed}'
