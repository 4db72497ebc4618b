"""
Messages of the agreement protocol.

A *statement* batches everything that a robot has to send about an instance since its last message.
Each item occupies a *slot*, which an honest robot fills only once. Two statements with different
contents in one slot prove that the sender is faulty.

Robots are identified by their index in the sorted list of all robots. Sets of robots are bit masks,
with the first robot in the lowest bit of the first byte.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.tolerance import ROBOTS_MAX

DIGEST_BYTES = 32
ROUNDS_MAX = 10_000
PIECES_MAX = 256
SHARE_BYTES_MAX = 128
RECENT_MAX = 16
PAGE_ROWS_MAX = 64

_DIGEST = Bounds(length_max=DIGEST_BYTES)
_MASK = Bounds(length_max=ROBOTS_MAX // 8)
_INDEX = Bounds(maximum=ROBOTS_MAX - 1)
_ROUND = Bounds(maximum=ROUNDS_MAX)
_SHARE = Bounds(length_max=SHARE_BYTES_MAX)
_VOTES = Bounds(length_max=8192)


class StatementKind(IntEnum):
    """Type of a vote; the values are part of the wire format."""

    SUPPORT = 1  # BVAL: this value has a supporter; both values may be supported
    AUX = 2  # the value that this robot votes for in this round
    CONF = 3  # the AUX values seen: 1 for {0}, 2 for {1}, 3 for both
    SUPPORT_GRADE = 4  # like SUPPORT, for the result of the round's first half; 2 means 'neither'
    GRADE = 5  # like AUX, for the result of the round's first half
    END = 6  # TERM: this value is decided; counts in every round without another vote

    @property
    def allows_several_values(self) -> bool:
        """Whether an honest robot may send this kind with several values in one round."""
        return self in (StatementKind.SUPPORT, StatementKind.SUPPORT_GRADE)


# (kind, round, value, mask of the proposers whose agreements the vote applies to)
Vote = tuple[
    StatementKind,
    Annotated[int, _ROUND],
    Annotated[int, Bounds(maximum=3)],
    Annotated[bytes, _MASK],
]
# (proposer, hash of the value)
Link = tuple[Annotated[int, _INDEX], Annotated[bytes, _DIGEST]]
# (proposer, round, share of the coin)
Share = tuple[Annotated[int, _INDEX], Annotated[int, _ROUND], Annotated[bytes, _SHARE]]


@value
class Piece:
    """
    A piece of a robot's input value.

    :param proposer: index of the robot that proposed the value.
    :param size: size of the whole value in bytes.
    :param digests: BLAKE2b digest of each piece; () if there is only one.
    :param index: index of this piece.
    """

    subject: str
    epoch: int
    proposer: Annotated[int, _INDEX]
    size: int
    digests: Annotated[tuple[bytes, ...], Bounds(length_max=PIECES_MAX)]
    index: Annotated[int, Bounds(maximum=PIECES_MAX - 1)]
    data: bytes


@value
class PiecesWanted:
    """
    Request for pieces of a value, sent to robots that echoed it.

    :param root: hash of the value.
    :param indexes: indexes of the requested pieces; () for all that the receiver has.
    """

    subject: str
    epoch: int
    proposer: Annotated[int, _INDEX]
    root: Annotated[bytes, _DIGEST]
    indexes: Annotated[tuple[int, ...], Bounds(length_max=PIECES_MAX)]


@value
class Statement:
    """
    A robot's messages about an instance, either the new ones or all of them.

    :param again: whether this is a full retransmission because the sender is missing something;
        receivers then retransmit theirs too.
    :param echoes: values that this robot holds.
    :param readies: values for which the sender knows that no other can be delivered.
    :param settled: hash of the outcome if the sender has settled the instance; otherwise empty.
    """

    subject: str
    epoch: int
    again: bool
    echoes: Annotated[tuple[Link, ...], Bounds(length_max=ROBOTS_MAX)] = ()
    readies: Annotated[tuple[Link, ...], Bounds(length_max=ROBOTS_MAX)] = ()
    votes: Annotated[tuple[Vote, ...], _VOTES] = ()
    shares: Annotated[tuple[Share, ...], _VOTES] = ()
    settled: Annotated[bytes, _DIGEST] = b''


@value
class OutcomeWanted:
    """
    Request for a subject's latest outcome.

    :param epoch: the requester's newest settled epoch; only robots with a newer one respond.
    """

    subject: str
    epoch: int


# (epoch, hash of its outcome)
Recent = tuple[int, Annotated[bytes, _DIGEST]]


@value
class OutcomeNotification:
    """
    A subject's latest outcome, for a robot that was offline.

    :param recent: (epoch, outcome hash) of the sender's newest settled epochs, oldest first.
    :param outcome: outcome of the newest epoch.
    """

    subject: str
    recent: Annotated[tuple[Recent, ...], Bounds(length_max=RECENT_MAX)]
    outcome: bytes


@value
class EpochsWanted:
    """
    Request from a returning robot for a page of settled and running subjects.

    :param after: the page starts after this subject in sort order.
    """

    after: str


# (subject, newest settled epoch, newest running or settled epoch)
EpochsRow = tuple[str, int, int]


@value
class EpochsPage:
    """
    A page of settled and running subjects.

    :param after: the `after` value of the request.
    :param more: whether more subjects follow this page.
    """

    after: str
    epochs: Annotated[tuple[EpochsRow, ...], Bounds(length_max=PAGE_ROWS_MAX)]
    more: bool


# Messages within one instance; the other types are for catching up.
InstanceMessage = Piece | PiecesWanted | Statement

Message = InstanceMessage | OutcomeWanted | OutcomeNotification | EpochsWanted | EpochsPage
MESSAGE_TYPES = (
    Piece,
    PiecesWanted,
    Statement,
    OutcomeWanted,
    OutcomeNotification,
    EpochsWanted,
    EpochsPage,
)


def statement_scope(message: Statement, receivers: tuple[str, ...]) -> object:
    """Return the coalescing key of a statement that covers its whole epoch, or None."""
    # Only a retransmitted or requested statement is whole; any other is incremental.
    whole = message.again or len(receivers) == 1
    return (message.subject, message.epoch, message.again) if whole else None
