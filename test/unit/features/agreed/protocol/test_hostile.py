"""Tests that no peer message raises in any state, and that one liar cannot force a decision."""

from __future__ import annotations

from random import Random

from hypothesis import given, settings
from hypothesis import strategies as st
import pytest
from subset_net import PIECES, IdealCommonCoin, SubsetNet, names

from swarm_consensus.core.decide.policy.tolerance import ROBOTS_MAX
from swarm_consensus.features.agreed.protocol.broadcast import root_of
from swarm_consensus.features.agreed.protocol.messages import (
    DIGEST_BYTES,
    PIECES_MAX,
    ROUNDS_MAX,
    Piece,
    Statement,
    StatementKind,
)
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.subset import CommonSubset, SubsetRules

FOUR = QuorumSizes(4, 1, True)
CRASH = QuorumSizes(3, 1, False)

VALUES = [b'', b'short', b'a value in more than one piece']
places = st.one_of(st.integers(0, 4), st.just(ROBOTS_MAX - 1))
rounds = st.one_of(st.integers(0, 3), st.sampled_from([63, 64, 65, 66, ROUNDS_MAX]))
roots = st.one_of(
    st.binary(max_size=DIGEST_BYTES),
    st.sampled_from([PIECES.root_hash(PIECES.split('s', 1, 0, value)[0]) for value in VALUES]),
)
links = st.lists(st.tuples(places, roots), max_size=4).map(tuple)
votes = st.lists(
    st.tuples(st.sampled_from(StatementKind), rounds, st.integers(0, 3), st.binary(max_size=2)),
    max_size=8,
).map(tuple)
shares = st.lists(st.tuples(places, rounds, st.binary(max_size=4)), max_size=3).map(tuple)
statements = st.builds(
    Statement,
    st.just('s'),
    st.just(1),
    st.booleans(),
    links,
    links,
    votes,
    shares,
    st.binary(max_size=DIGEST_BYTES),
)
true_pieces = st.sampled_from(
    [piece for value in VALUES for who in range(4) for piece in PIECES.split('s', 1, who, value)]
)
false_pieces = st.builds(
    Piece,
    st.just('s'),
    st.just(1),
    places,
    st.one_of(st.integers(0, 70), st.just(2**63)),
    st.lists(st.binary(max_size=DIGEST_BYTES), max_size=5).map(tuple),
    st.integers(0, PIECES_MAX - 1),
    st.binary(max_size=10),
)
messages = st.one_of(statements, statements, true_pieces, false_pieces)


@pytest.mark.slow
@pytest.mark.parametrize('variant', ['common', 'graded', 'crash'])
@settings(max_examples=150)
@given(heard=st.lists(st.tuples(st.integers(1, 3), messages), max_size=25), proposes=st.booleans())
def test_arbitrary_messages_cause_no_exception_or_equivocation(
    variant: str, heard: list[tuple[int, Statement | Piece]], proposes: bool
) -> None:
    thresholds = CRASH if variant == 'crash' else FOUR
    robots = names(thresholds.robots)
    coin = IdealCommonCoin(robots[0], 1, 1) if variant == 'common' else None
    rules = SubsetRules(robots, 0, thresholds, PIECES, coin)
    robot = CommonSubset(rules, 's', 1, Random(1))
    if proposes:
        robot.propose(b'mine')
    net = SubsetNet(thresholds, [], common=False, seed=1)
    for sender, message in heard:
        sender = min(sender, thresholds.robots - 1)
        if isinstance(message, Piece):
            robot.receive_piece(sender, message)
        else:
            robot.receive(sender, message)
        net.hold_to_slots(0, robot.statements.take_new())
        for proposer, root, indexes, _ in robot.missing_pieces():
            robot.pieces(proposer, root, indexes)
    # The robot's full statement can be restored, and another robot accepts it.
    again = CommonSubset(rules, 's', 1, Random(2), robot.statements.full_statement(False))
    net.hold_to_slots(0, again.statements.full_statement(False))
    other = CommonSubset(SubsetRules(robots, 1, thresholds, PIECES, None), 's', 1, Random(1))
    assert other.receive(0, robot.statements.full_statement(True)) or variant == 'common'


@pytest.mark.slow
@settings(max_examples=150)
@given(heard=st.lists(messages, max_size=25))
def test_single_liar_cannot_trigger_votes_or_a_decision(heard: list[Statement | Piece]) -> None:
    rules = SubsetRules(names(4), 0, FOUR, PIECES, IdealCommonCoin('r00', 1, 1))
    robot = CommonSubset(rules, 's', 1, Random(1))
    for message in heard:
        if isinstance(message, Piece):
            robot.receive_piece(3, message)
        else:
            robot.receive(3, message)
    said = robot.statements.full_statement(False)
    assert (said.votes, said.readies, said.shares) == ((), (), ())
    # The robot echoes at most the liar's own input.
    assert {proposer for proposer, _ in said.echoes} <= {3}
    assert robot.vector is None and robot.inputs == (None,) * 4 and robot.proposer_count <= 1


def test_memory_used_for_a_liars_messages_is_bounded() -> None:
    rules = SubsetRules(names(4), 0, FOUR, PIECES, IdealCommonCoin('r00', 1, 1))
    robot = CommonSubset(rules, 's', 1, Random(1))
    for number in range(3000):
        value = b'%d' % number
        robot.receive(
            3,
            Statement(
                's',
                1,
                False,
                ((0, value),),
                ((0, value),),
                (
                    (StatementKind.SUPPORT, number, 0, b'\x0f'),
                    (StatementKind.AUX, number, 1, b'\x0f'),
                ),
                ((0, number, value),),
            ),
        )
        robot.receive_piece(3, PIECES.split('s', 1, 3, value)[0])
        robot.receive_piece(3, PIECES.split('s', 1, 0, value)[0])
    for broadcast in robot._broadcasts:
        kept = (broadcast._values, broadcast._echoes, broadcast._echoed, broadcast._ready)
        assert max(map(len, kept)) <= 6
    for binary in robot._binaries:
        assert len(binary._rounds) <= 66
        assert all(len(at.shares) <= 1 for at in binary._rounds.values())


def test_root_hash_depends_on_value_size() -> None:
    digests = (b'x' * DIGEST_BYTES, b'y' * DIGEST_BYTES)
    assert root_of(9, digests) != root_of(10, digests)
