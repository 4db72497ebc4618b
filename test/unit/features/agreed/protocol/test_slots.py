"""Tests of detecting a contradiction from two messages alone."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from swarm_consensus.features.agreed.protocol.broadcast import PieceRules
from swarm_consensus.features.agreed.protocol.messages import Piece, Statement, StatementKind
from swarm_consensus.features.agreed.protocol.slots import contradiction, slots
from swarm_consensus.features.agreed.protocol.statements import mask_of

RULES = PieceRules(100, 10)
A, B = b'a' * 32, b'b' * 32
ONE, BOTH = mask_of([1]), mask_of([0, 1])


def said(**fields: Any) -> Statement:
    return Statement('s', 1, fields.pop('again', False), **fields)


def both_ways(first: Statement | Piece, second: Statement | Piece, sender: int = 0) -> str:
    """Return the contradiction, and assert that it does not depend on the order."""
    what = contradiction(first, second, sender, RULES)
    assert contradiction(second, first, sender, RULES) == what
    return what


CONTRADICTIONS = [
    ('echo 1', said(echoes=((1, A),)), said(echoes=((0, A), (1, B)))),
    ('ready 1', said(readies=((1, A),)), said(readies=((1, B),))),
    (
        'aux 1 0',
        said(votes=((StatementKind.AUX, 0, 0, BOTH),)),
        said(votes=((StatementKind.AUX, 0, 1, ONE),)),
    ),
    (
        'conf 1 2',
        said(votes=((StatementKind.CONF, 2, 3, ONE),)),
        said(votes=((StatementKind.CONF, 2, 1, BOTH),)),
    ),
    (
        'grade 1 4',
        said(votes=((StatementKind.GRADE, 4, 2, ONE),)),
        said(votes=((StatementKind.GRADE, 4, 0, ONE),)),
    ),
    (
        'end 1 0',
        said(votes=((StatementKind.END, 0, 0, ONE),)),
        said(votes=((StatementKind.END, 7, 1, ONE),)),
    ),
    ('share 1 2', said(shares=((1, 2, b'x'),)), said(shares=((1, 2, b'y'),))),
    ('settled', said(settled=A), said(settled=B)),
]


@pytest.mark.parametrize(('slot', 'first', 'second'), CONTRADICTIONS)
def test_two_values_in_one_slot_are_a_contradiction(
    slot: str, first: Statement, second: Statement
) -> None:
    assert both_ways(first, second) == f'two contents of slot {slot}'
    assert both_ways(replace(first, again=True), second)
    # A different subject or epoch means a different slot.
    assert not both_ways(first, replace(second, epoch=2))
    assert not both_ways(first, replace(second, subject='t'))
    assert not both_ways(first, first)


@pytest.mark.parametrize(
    ('first', 'second'),
    [
        (said(echoes=((1, A),)), said(echoes=((2, B),), readies=((1, B),))),
        (
            said(votes=((StatementKind.AUX, 0, 0, ONE),)),
            said(votes=((StatementKind.AUX, 1, 1, ONE),)),
        ),
        (
            said(votes=((StatementKind.AUX, 0, 0, ONE),)),
            said(votes=((StatementKind.AUX, 0, 1, mask_of([0])),)),
        ),
        (
            said(votes=((StatementKind.SUPPORT, 0, 0, ONE),)),
            said(votes=((StatementKind.SUPPORT, 0, 1, ONE),)),
        ),
        (
            said(votes=((StatementKind.SUPPORT_GRADE, 0, 0, ONE),)),
            said(votes=((StatementKind.SUPPORT_GRADE, 0, 2, ONE),)),
        ),
        (
            said(votes=((StatementKind.END, 0, 1, ONE),)),
            said(votes=((StatementKind.END, 9, 1, ONE),)),
        ),
        (said(settled=A), said()),
        (said(shares=((1, 2, b'x'),)), said(shares=((1, 3, b'y'),))),
    ],
)
def test_honest_message_pairs_are_not_contradictions(first: Statement, second: Statement) -> None:
    assert not both_ways(first, second)


def test_contradiction_within_one_statement_is_detected() -> None:
    lie = said(echoes=((1, A), (1, B)))
    assert both_ways(lie, said()) == 'two contents of slot echo 1'


def test_two_inputs_from_one_robot_are_a_contradiction() -> None:
    first, second = RULES.split('s', 1, 0, b'v' * 25), RULES.split('s', 1, 0, b'w' * 25)
    assert both_ways(first[0], second[2]) == 'two inputs'
    assert not both_ways(first[0], first[2])
    # Pieces that another robot relayed prove nothing about the relaying robot.
    assert not both_ways(first[0], second[0], sender=1)
    assert not both_ways(first[0], said(echoes=((0, A),)))


@pytest.mark.parametrize('changes', [{'size': 101}, {'index': 3}, {'data': b'x'}, {'digests': ()}])
def test_invalid_piece_is_not_a_contradiction(changes: dict[str, Any]) -> None:
    first, second = RULES.split('s', 1, 0, b'v' * 25), RULES.split('s', 1, 0, b'w' * 25)
    assert not both_ways(first[0], replace(second[0], **changes))


def test_only_non_repeating_statement_kinds_have_slots() -> None:
    for kind in StatementKind:
        found = list(slots(said(votes=((kind, 3, 1, BOTH),))))
        at = 0 if kind is StatementKind.END else 3
        expected = [] if kind.allows_several_values else [((kind, 0, at), 1), ((kind, 1, at), 1)]
        assert found == expected
