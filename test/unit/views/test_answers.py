"""Views show the present age of an answer's evidence, its expiry, and that it was forgotten."""

from __future__ import annotations

import pytest
from swarm_testing.expiries import expiry_of, return_of, supported

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.views.answer_text import age_text
from swarm_consensus.views.decision_log import DecisionLog
from swarm_consensus.views.subjects import SUBJECTS_MAX, SubjectViews

HEARD = ('r1', 'r2')
levels = pytest.mark.parametrize('level', list(Level))


def showing(*decisions):
    views = SubjectViews(belief_age_max_ns=SECOND)
    for decision in decisions:
        for robot in HEARD:
            views.tell_answer(robot, decision)
    return views


@levels
def test_age_counts_from_the_start_of_a_read_and_grows_without_one(level):
    views = showing(supported(level))
    assert views.look(HEARD, 0)[0].answer.oldest_age_s is None
    (read,) = views.begin_reads(HEARD, 10 * SECOND, 10)
    views.end_read(read, supported(level), 5)
    assert views.look((), 70 * SECOND)[0].answer.oldest_age_s == 60.5
    assert not views.begin_reads(HEARD, 10 * SECOND, 10)
    assert views.begin_reads(HEARD, 11 * SECOND, 10)


@levels
def test_late_response_does_not_undo_an_expiry(level):
    views = showing(supported(level))
    (read,) = views.begin_reads(HEARD, 0, 10)
    views.tell_answer('r1', expiry_of(supported(level)))
    assert not views.look(HEARD, 0)[0].at_one
    views.tell_answer('r2', expiry_of(supported(level)))
    views.end_read(read, supported(level), 5)
    (subject,) = views.look(HEARD, 0)
    assert subject.at_one and subject.answer.expired and subject.answer.oldest_age_s is None


@levels
def test_forgotten_instance_restarts_or_leaves_the_view(level):
    again = supported(level, index=2 * supported(level).index, choice='closed')
    views = showing(supported(level, revision=3), again)
    assert views.look(HEARD, 0)[0].answer.choice == 'closed'
    for _ in HEARD:
        for read in views.begin_reads(HEARD, 0, 10):
            views.end_read(read, None, 20)
    assert views.look(HEARD, 0) == ()


@levels
def test_answer_that_the_topic_no_longer_has_is_read(level):
    views, answer = showing(), supported(level)
    views.tell_belief('r1', answer.subject, ('open', 'closed'), 0, (0.0, -3.0), 0)
    (read,) = views.begin_reads(HEARD, 0, 10)
    views.end_read(read, None, 5)
    assert views.look(HEARD, 0)[0].answer is None
    assert not views.begin_reads(HEARD, 29 * SECOND, 10)
    (read,) = views.begin_reads(HEARD, 30 * SECOND, 10)
    views.end_read(read, answer, 5)
    shown = views.look(HEARD, 30 * SECOND)[0].answer
    assert (shown.choice, shown.oldest_age_s) == ('open', 0.5)


def test_reads_are_bounded_and_reach_every_subject_with_evidence():
    doors = [supported(subject=f'door/{number}') for number in range(30)]
    views = showing(*doors, supported(subject='mode', voters=(), oldest_age_s=-1.0))
    rounds = [views.begin_reads(HEARD, turn * SECOND // 2, 10) for turn in range(4)]
    assert [len(reads) for reads in rounds] == 4 * [10]
    assert {read.known for reads in rounds for read in reads} == set(doors)


@pytest.mark.parametrize('level', [Level.COMMITTED, Level.AGREED])
def test_log_lists_each_expiry_and_return_once_for_all_robots(level):
    log = DecisionLog()
    first = supported(level)
    for time_ns, decision in enumerate([first, expiry_of(first)]):
        for robot in HEARD:
            log.tell(robot, decision, time_ns)
    assert [(line.expired, line.known_by) for line in log.look()] == [(False, HEARD), (True, HEARD)]
    for robot in HEARD:
        log.tell(robot, return_of(first), 9)
    # The latched messages of one robot may all arrive before those of the next.
    for robot in HEARD:
        for time_s, decision in [(60, expiry_of(first)), (70, return_of(first))]:
            log.tell(robot, decision, time_s * SECOND)
    lines = log.look()
    assert [(x.expired, x.returned) for x in lines[1:]] == 2 * [(True, False), (False, True)]
    assert {line.known_by for line in lines} == {HEARD}


def test_listed_answer_is_added_but_replaces_and_evicts_nothing():
    views = showing(supported(revision=2, choice='closed'))
    views.tell_listed_answer('r1', supported(revision=3))
    for number in range(2 * SUBJECTS_MAX):
        views.tell_listed_answer('r1', supported(subject=f'gate/{number}'))
    subjects = views.look(HEARD, 0)
    assert len(subjects) == SUBJECTS_MAX and subjects[0].answer.choice == 'closed'


def test_ages_are_rounded_up():
    texts = [age_text(age_s) for age_s in (-1.0, 0.11, 10.1, 121.0, 7201.0)]
    assert texts == ['of unknown age', '0.2 s old', '11 s old', '3 min old', '3 h old']
