"""Tests of reliable broadcast at one robot: Bracha's rules and attacks by liars."""

from __future__ import annotations

from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st
import pytest

from swarm_consensus.features.agreed.protocol.broadcast import (
    PieceRules,
    ReliableBroadcast,
    digest,
    root_of,
)
from swarm_consensus.features.agreed.protocol.messages import PIECES_MAX, Piece
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import OwnStatements

FOUR = QuorumSizes(4, 1, True)
RULES = PieceRules(value_bytes_max=64, piece_bytes=4)
PROPOSER = 3


class Robot(ReliableBroadcast):
    """One robot, which receives messages only from the test."""

    def __init__(
        self, me: int = 0, thresholds: QuorumSizes = FOUR, proposer: int = PROPOSER
    ) -> None:
        self.statements = OwnStatements('s', 1, thresholds.robots)
        super().__init__(thresholds, me, proposer, self.statements, RULES)

    def hear(self, what: str, value: bytes, *senders: int) -> None:
        receive = self.receive_echo if what == 'echo' else self.receive_ready
        for sender in senders:
            assert receive(sender, root(value))

    def get(self, value: bytes, sender: int = PROPOSER) -> None:
        for piece in cut(value):
            self.receive_piece(sender, piece)

    @property
    def echo(self) -> bytes | None:
        return self.statements.echoed_hash(PROPOSER)

    @property
    def ready(self) -> bytes | None:
        return self.statements.ready_hash(PROPOSER)


def cut(value: bytes, proposer: int = PROPOSER) -> tuple[Piece, ...]:
    return RULES.split('s', 1, proposer, value)


def root(value: bytes) -> bytes:
    found = RULES.root_hash(cut(value)[0])
    assert found is not None
    return found


def sorted_by_root(*values: bytes) -> list[bytes]:
    return sorted(values, key=root)


# -- Bracha's rules -------------------------------------------------------------------------------

A, B = b'a value', b'b value'


def test_proposers_first_value_is_echoed_once_all_pieces_arrive() -> None:
    rb = Robot()
    first, second = cut(A)
    rb.receive_piece(PROPOSER, second)
    assert rb.echo is None and rb.held is None and rb.has_proposer_value
    rb.receive_piece(PROPOSER, first)
    assert rb.echo == root(A) and rb.held == A


def test_second_value_from_proposer_is_rejected_and_not_echoed() -> None:
    rb = Robot()
    rb.get(A)
    assert not rb.receive_piece(PROPOSER, cut(B)[0])
    assert not rb.receive_piece(PROPOSER, cut(B)[1])
    assert rb.receive_piece(PROPOSER, cut(A)[0])
    assert rb.echo == root(A) and rb.pieces('s', 1, root(B), ()) == ()


def test_value_is_requested_only_after_f_plus_1_echoes() -> None:
    rb = Robot()
    rb.hear('echo', A, 1)
    assert rb.missing_pieces() is None
    rb.get(A, sender=1)
    assert rb.echo is None
    rb.hear('echo', A, 2)
    assert rb.missing_pieces() == (root(A), (), 0b0110)
    rb.get(A, sender=1)
    assert rb.echo == root(A) and rb.missing_pieces() is None


def test_only_missing_pieces_of_partial_value_are_requested() -> None:
    rb = Robot()
    rb.receive_piece(PROPOSER, cut(b'0123456789')[1])
    rb.hear('echo', b'0123456789', 1)
    assert rb.missing_pieces() == (root(b'0123456789'), (0, 2), 0b0010)


@pytest.mark.parametrize(
    ('thresholds', 'needed'),
    [(FOUR, 3), (QuorumSizes(5, 1, True), 4), (QuorumSizes(7, 2, True), 5)],
)
def test_echo_quorum_triggers_ready(thresholds: QuorumSizes, needed: int) -> None:
    rb = Robot(thresholds=thresholds)
    rb.hear('echo', A, *range(1, needed))
    assert rb.ready is None
    rb.hear('echo', A, needed)
    assert rb.ready == root(A)


def test_own_echo_counts_towards_echo_quorum() -> None:
    rb = Robot()
    rb.get(A)
    rb.hear('echo', A, 1)
    assert rb.ready is None
    rb.hear('echo', A, 2)
    assert rb.ready == root(A)


@pytest.mark.parametrize('thresholds', [FOUR, QuorumSizes(7, 2, True)])
def test_f_plus_1_ready_messages_trigger_ready(thresholds: QuorumSizes) -> None:
    rb = Robot(thresholds=thresholds)
    rb.hear('ready', A, *range(1, thresholds.faults + 1))
    assert rb.ready is None
    rb.hear('ready', A, thresholds.faults + 1)
    assert rb.ready == root(A)


def test_robot_sends_ready_for_only_one_value() -> None:
    rb = Robot()
    rb.hear('ready', A, 1, 2)
    rb.hear('echo', B, 1, 2, 3)
    rb.hear('ready', B, 3)
    assert rb.ready == root(A)


@pytest.mark.parametrize('thresholds', [FOUR, QuorumSizes(7, 2, True)])
def test_value_is_delivered_at_2f_plus_1_ready_messages(thresholds: QuorumSizes) -> None:
    rb = Robot(thresholds=thresholds)
    rb.get(A)
    # The robot's own READY counts too, once f + 1 others are ready.
    rb.hear('ready', A, *range(1, 2 * thresholds.faults))
    assert rb.delivered is None
    rb.hear('ready', A, 2 * thresholds.faults)
    assert rb.delivered == A and rb.delivered_root == root(A)


def test_delivery_waits_for_all_pieces() -> None:
    rb = Robot()
    rb.hear('ready', A, 1, 2, 3)
    assert rb.delivered is None and rb.missing_pieces() == (root(A), (), 0)
    rb.receive_piece(2, cut(A)[1])
    assert rb.delivered is None and rb.missing_pieces() == (root(A), (0,), 0)
    rb.receive_piece(1, cut(A)[0])
    assert rb.delivered == A and rb.missing_pieces() is None


def test_robot_that_echoed_another_value_delivers_and_serves_agreed_value() -> None:
    rb = Robot()
    rb.get(B)
    rb.hear('echo', A, 1, 2, 3)
    rb.hear('ready', A, 1, 2)
    assert rb.missing_pieces() == (root(A), (), 0b1110)
    rb.get(A, sender=1)
    assert (rb.echo, rb.held, rb.delivered) == (root(B), B, A)
    assert rb.pieces('s', 1, root(A), (1,)) == cut(A)[1:]


@pytest.mark.parametrize('what', ['echo', 'ready'])
def test_conflicting_hash_from_one_sender_is_detected_and_first_is_kept(what: str) -> None:
    rb = Robot()
    receive = rb.receive_echo if what == 'echo' else rb.receive_ready
    assert receive(1, root(A)) and receive(1, root(A))
    assert not receive(1, root(B))
    rb.hear(what, B, 2)
    assert rb.ready is None and rb.missing_pieces() is None, 'f + 1 robots would say B'


def test_own_echo_and_ready_are_restored_after_restart() -> None:
    statements = OwnStatements('s', 1, 4)
    statements.echo(PROPOSER, root(A))
    statements.ready(PROPOSER, root(A))
    rb = ReliableBroadcast(FOUR, 0, PROPOSER, statements, RULES)
    rb.restore(cut(A))
    assert rb.held == A and rb.holders_of_echoed_value == 0b0001
    assert rb.receive_ready(1, root(A)) and rb.delivered is None
    assert rb.receive_ready(2, root(A)) and rb.delivered == A


# -- pieces ---------------------------------------------------------------------------------------


@given(st.binary(max_size=64))
def test_every_piece_has_the_root_hash_of_its_value(value: bytes) -> None:
    pieces = cut(value)
    assert b''.join(piece.data for piece in pieces) == value
    assert {RULES.root_hash(piece) for piece in pieces} == {root(value)}


@given(st.binary(max_size=64), st.binary(max_size=64))
def test_different_values_have_different_hashes(value: bytes, other: bytes) -> None:
    assert (root(value) == root(other)) == (value == other)


PIECE = cut(b'0123456789')[2]


@pytest.mark.parametrize(
    'forged',
    [
        replace(PIECE, data=b'xx'),
        replace(PIECE, data=b'8'),
        replace(PIECE, data=b'890'),
        replace(PIECE, index=1),
        replace(PIECE, index=3),
        replace(PIECE, size=9),
        replace(PIECE, size=13),
        replace(PIECE, digests=PIECE.digests[:2]),
        replace(PIECE, digests=(*PIECE.digests, PIECE.digests[0])),
        replace(PIECE, digests=()),
        replace(cut(b'one')[0], digests=(digest(b'one'),)),
        replace(cut(b'one')[0], index=1),
        replace(cut(b'')[0], data=b'x'),
        PieceRules(128, 4).split('s', 1, PROPOSER, b'x' * 65)[0],
        PieceRules(64, 8).split('s', 1, PROPOSER, b'x' * 20)[0],
    ],
)
def test_malformed_piece_is_ignored_and_not_treated_as_contradiction(forged: Piece) -> None:
    assert RULES.root_hash(forged) is None
    rb = Robot()
    assert rb.receive_piece(PROPOSER, forged)
    assert not rb.has_proposer_value
    rb.get(A)
    assert rb.echo == root(A)


def test_changed_first_digest_changes_root_hash() -> None:
    other = replace(PIECE, digests=(digest(b'x'), *PIECE.digests[1:]))
    assert RULES.root_hash(other) not in (None, RULES.root_hash(PIECE))


def test_only_stored_pieces_are_served() -> None:
    rb = Robot()
    rb.receive_piece(PROPOSER, PIECE)
    of = root(b'0123456789')
    assert rb.pieces('s', 1, of, (0, 2, 200)) == (PIECE,)
    assert rb.pieces('s', 1, of, ()) == (PIECE,)
    assert rb.pieces('s', 1, root(A), ()) == ()


def test_value_exceeding_maximum_piece_count_is_rejected() -> None:
    assert PieceRules(4 * PIECES_MAX, 4).count(4 * PIECES_MAX) == PIECES_MAX
    for most, piece in ((4 * PIECES_MAX + 1, 4), (10, 0)):
        with pytest.raises(ValueError) as error:
            PieceRules(most, piece)
        assert str(error.value) == (
            f'a value of {most} bytes has more than {PIECES_MAX} pieces of {piece} bytes; '
            'make the pieces larger'
        )


# -- crash faults only -----------------------------------------------------------------------------

FIVE_CRASH = QuorumSizes(5, 2, False)


def test_crash_mode_delivers_value_held_by_f_plus_1_robots() -> None:
    rb = Robot(thresholds=FIVE_CRASH)
    rb.get(A)
    assert rb.echo == root(A) and rb.delivered is None
    rb.hear('echo', A, 1)
    assert rb.delivered is None
    rb.hear('echo', A, 2)
    assert rb.delivered == A and rb.ready is None


def test_crash_mode_pulls_value_after_one_echo() -> None:
    rb = Robot(thresholds=FIVE_CRASH)
    rb.hear('echo', A, 1)
    assert rb.missing_pieces() == (root(A), (), 0b10)
    rb.get(A, sender=1)
    assert rb.echo == root(A)
    rb.hear('echo', A, 4)
    assert rb.delivered == A


# -- attacks by liars ------------------------------------------------------------------------------


def test_proposers_partial_value_does_not_block_pulling_echoed_value() -> None:
    # The liar sends one piece of a value that no other robot gets, and echoes it. If the smaller
    # hash were requested first, we would request only that value forever.
    bait, value = sorted_by_root(b'aaaaa', b'bbbbb')
    rb = Robot()
    rb.receive_piece(PROPOSER, cut(bait)[0])
    rb.receive_echo(PROPOSER, root(bait))
    assert rb.missing_pieces() == (root(bait), (1,), 0b1000)
    rb.receive_echo(1, root(value))
    rb.receive_echo(2, root(value))
    assert rb.missing_pieces() == (root(value), (), 0b0110)


def test_ready_value_is_requested_before_echoed_value() -> None:
    thresholds = QuorumSizes(10, 2, True)
    other, value = sorted_by_root(b'aaaaa', b'bbbbb')
    rb = Robot(thresholds=thresholds)
    for sender in (1, 2, 3, 4, 5):
        rb.receive_echo(sender, root(other))
    assert rb.missing_pieces() == (root(other), (), 0b111110)
    for sender in (6, 7, 8):
        rb.receive_ready(sender, root(value))
    rb.receive_echo(6, root(value))
    assert rb.missing_pieces() == (root(value), (), 0b1000000)


def test_liars_value_flood_does_not_evict_deliverable_value() -> None:
    # With far more robots than one liar requires, three values are each echoed by f + 1 robots, the
    # proposer started a fourth, and all others deliver a fifth.
    thresholds = QuorumSizes(16, 1, True)
    rb = Robot(thresholds=thresholds, proposer=15)
    *spread, begun, value = (bytes([letter]) * 8 for letter in b'abcde')
    rb.receive_piece(15, cut(begun, 15)[0])
    for place, lie in enumerate(spread):
        for sender in (1 + 2 * place, 2 + 2 * place):
            rb.receive_echo(sender, root(lie))
        rb.receive_piece(1 + 2 * place, cut(lie, 15)[0])
    for sender in range(7, 16):
        rb.receive_echo(sender, root(value))
        rb.receive_ready(sender, root(value))
    for piece in cut(value, 15):
        rb.receive_piece(7, piece)
    assert rb.delivered == value


def test_piece_with_wrong_digest_length_is_invalid_despite_matching_root() -> None:
    # If stored, these digests would be forwarded with every piece, and peers would refuse them.
    value = b'0123456789'
    first = cut(value)[0]
    own, second, third = first.digests
    shifted = replace(first, digests=(own, second + third[:1], third[1:]))
    assert root_of(shifted.size, shifted.digests) == root(value)
    assert RULES.root_hash(shifted) is None
    rb = Robot()
    rb.receive_piece(PROPOSER, shifted)
    for piece in cut(value):
        rb.receive_piece(PROPOSER, piece)
    assert rb.pieces('s', 1, root(value), ()) == cut(value)
    assert digest(value[:4]) == own
