"""The history checker accepts correct histories and finds each planted mistake."""

from __future__ import annotations

import pytest
from swarm_testing.history_checks import (
    COUNTER,
    LOST,
    REFUSED,
    TWICE,
    UNASKED,
    Effect,
    Operation,
    Reply,
    check_counter,
    check_operations,
    summary,
)

DONE, UNKNOWN = Reply('DECIDED', position=7), Reply('UNKNOWN')
FULL, NO_QUORUM = Reply('REFUSED', 'the disk is full'), Reply('NO_QUORUM')
EXPIRED, CONFLICT = Reply('REFUSED', 'the session has expired'), Reply('REFUSED', conflict=True)
ONCE = Effect(1, 7)


def rules(replies, effect):
    effects = {} if effect is None else {'a': effect}
    return [each.rule for each in check_operations([Operation('a', replies)], effects)]


@pytest.mark.parametrize(
    ('replies', 'effect'),
    [
        ([DONE], ONCE),
        ([DONE, DONE], ONCE),
        ([DONE, Reply('DECIDED')], ONCE),
        ([], ONCE),
        ([UNKNOWN], ONCE),
        ([UNKNOWN], None),
        ([FULL, NO_QUORUM], None),
        ([CONFLICT, CONFLICT], None),
        ([FULL, DONE], ONCE),
        ([NO_QUORUM, UNKNOWN], ONCE),
        ([DONE, EXPIRED], ONCE),
        ([UNKNOWN, EXPIRED], ONCE),
        ([UNKNOWN, EXPIRED], None),
        ([UNKNOWN, FULL], ONCE),
    ],
)
def test_correct_history_is_accepted(replies, effect):
    assert rules(replies, effect) == []


@pytest.mark.parametrize(
    ('replies', 'effect', 'broken'),
    [
        ([DONE], None, [LOST]),
        ([UNKNOWN, DONE, EXPIRED], None, [LOST]),
        ([DONE, Reply('DECIDED', position=9)], Effect(1, 9), [LOST]),
        ([DONE, Reply('DECIDED', position=9)], Effect(2, 9), [TWICE]),
        ([UNKNOWN], Effect(2, 9), [TWICE]),
        ([FULL], ONCE, [REFUSED]),
        ([NO_QUORUM], ONCE, [REFUSED]),
        ([EXPIRED], ONCE, [REFUSED]),
        ([FULL, NO_QUORUM], ONCE, [REFUSED]),
        ([UNKNOWN, CONFLICT], ONCE, [REFUSED]),
        ([DONE, CONFLICT], ONCE, [REFUSED]),
        ([FULL], Effect(2, 9), [TWICE, REFUSED]),
    ],
)
def test_checker_detects_each_injected_violation(replies, effect, broken):
    assert rules(replies, effect) == broken


def test_effect_without_an_operation_is_found():
    assert [each.rule for each in check_operations([], {'a': ONCE})] == [UNASKED]


def test_counter_with_unique_increments_is_accepted():
    assert check_counter(0, {}) == check_counter(2, {'a': 2, 'b': 1}) == []


@pytest.mark.parametrize(
    ('value', 'increments'),
    [(1, {'a': 1, 'b': 1}), (2, {'a': 2}), (1, {'a': 1, 'b': 2}), (2, {'a': 1, 'b': 1})],
)
def test_lost_or_duplicate_increment_is_found(value, increments):
    assert [each.rule for each in check_counter(value, increments)] == [COUNTER]


def test_summary_names_every_broken_rule():
    operations = [Operation(f'lost{n}', [DONE]) for n in range(20)] + [Operation('a', [FULL])]
    text = summary(check_operations(operations, {'a': ONCE}))
    assert f'20 x {LOST}' in text and f'1 x {REFUSED}' in text and 'the disk is full' in text
