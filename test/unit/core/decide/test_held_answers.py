"""The decisions that a program is given, whatever the delays and the order of its robots."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.expiries import expiry_of, supported

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.answers import held_answers
from swarm_consensus.core.decide.answers.held_answers import HeldAnswers
from swarm_consensus.core.decide.answers.present_answers import AnswersRepeated, PresentAnswer
from swarm_consensus.core.decide.values.types import Level, Status, no_answer

levels = pytest.mark.parametrize('level', list(Level))
# The robot's clock has another origin than the program's.
OFFSET_S = 7_000


def tell(held, decision, at_s, *, sent_s=None, valid_s=3, is_new=False, robot='r1', waited_s=0):
    """Deliver one answer, and return the choices that the program is given."""
    answer = PresentAnswer(decision, None if valid_s is None else valid_s * SECOND, is_new)
    sent_ns = (OFFSET_S + (at_s if sent_s is None else sent_s)) * SECOND
    repeat = AnswersRepeated(robot, 1, sent_ns, (answer,))
    return [each.decision.choice for each in held.apply(repeat, at_s * SECOND, waited_s * SECOND)]


def successor(decision):
    revision = decision.revision + 1
    return replace(decision, revision=revision, index=2 * decision.index, choice='closed')


@levels
def test_repeat_renews_silence_withdraws_and_the_next_repeat_returns(level):
    held = HeldAnswers()
    first = supported(level)
    assert tell(held, first, 0) == ['open']
    assert tell(held, first, 2) == []
    assert held.take_expired(5 * SECOND) == []
    (expiry,) = held.take_expired(held.due_ns)
    assert expiry.expired
    assert expiry.revision == first.revision
    assert held.due_ns is None
    assert tell(held, expiry_of(first), 8, valid_s=0) == []
    assert tell(held, first, 9) == ['open']


@levels
def test_backlog_of_a_stalled_program_gives_no_old_answer(level):
    held = HeldAnswers()
    first = supported(level)
    second = successor(first)
    tell(held, first, 0)
    assert tell(held, first, 100, sent_s=1) == ['']
    assert tell(held, second, 100, sent_s=50, is_new=True) == []
    assert tell(held, second, 100, sent_s=99) == ['closed']
    assert held.due_ns == 102 * SECOND + held_answers.GRACE_NS


def test_first_message_that_waited_in_the_queue_gives_no_answer():
    assert tell(HeldAnswers(), supported(), 20, sent_s=0, waited_s=20) == []


def test_successor_that_arrives_too_late_still_ends_the_answer_before_it():
    held = HeldAnswers()
    tell(held, supported(), 0)
    assert tell(held, successor(supported()), 2, sent_s=0, valid_s=1) == ['']


def test_answers_return_after_the_robots_clock_stood_still():
    held = HeldAnswers()
    tell(held, supported(), 0)
    given = [tell(held, supported(), at_s, sent_s=at_s - 500) for at_s in range(500, 570)]
    assert [choices for choices in given if choices] == [[''], ['open']]


@pytest.mark.parametrize('level', [Level.COMMITTED, Level.AGREED])
def test_lagging_robot_neither_renews_an_answer_nor_replaces_it(level):
    held = HeldAnswers()
    first = supported(level)
    tell(held, successor(first), 0)
    assert tell(held, first, 2, robot='r2') == []
    assert [each.expired for each in held.take_expired(4 * SECOND)] == [True]


@levels
def test_other_robot_takes_over_an_answer_without_news(level):
    held = HeldAnswers()
    tell(held, supported(level), 0, valid_s=None)
    assert tell(held, supported(level), 1, valid_s=None, robot='r2') == []
    assert held.due_ns is None


@levels
def test_forgotten_instance_starts_at_revision_one(level):
    held = HeldAnswers()
    before = supported(level, revision=3)
    tell(held, before, 0, valid_s=None)
    again = supported(level, index=2 * before.index)
    assert tell(held, again, 1, valid_s=None, is_new=True) == ['open']


def test_report_is_given_once_and_leaves_the_answer_to_expire():
    held = HeldAnswers()
    tell(held, supported(), 0)
    report = no_answer(supported().subject, Level.COMMITTED, Status.NO_QUORUM, 'alone')
    assert tell(held, report, 1, valid_s=0, is_new=True) == ['']
    assert tell(held, report, 1, valid_s=0) == []
    assert len(held.take_expired(4 * SECOND)) == 1


def test_table_is_bounded_but_evicts_no_answer_before_its_expiry(monkeypatch):
    monkeypatch.setattr(held_answers, 'SPARE_SUBJECTS_MAX', 5)
    held = HeldAnswers()
    subjects = [f'door/{number}' for number in range(20)]
    for subject in subjects:
        tell(held, supported(subject=subject), 0)
    assert len(held.take_expired(4 * SECOND)) == 20
    assert sum(held.get(subject) is not None for subject in subjects) == 5


def test_answer_that_the_program_had_to_skip_is_given_again():
    held = HeldAnswers()
    tell(held, supported(), 0)
    assert held.get(supported().subject).skip_if_outdated(held.due_ns)
    assert tell(held, supported(), 3) == ['open']
