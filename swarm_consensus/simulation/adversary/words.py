"""
Helpers to split, invert and corrupt messages, and their wire format.

A statement bundles many parts (*words*) in one message. Delivering each part separately is harsher
than any real network, but the protocol must tolerate it because every rule counts parts.
"""

from __future__ import annotations

from collections.abc import Container, Iterator
from dataclasses import replace
from typing import Annotated, Any

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.schema import Limits
from swarm_consensus.features.agreed.protocol.messages import (
    MESSAGE_TYPES,
    InstanceMessage,
    Piece,
    PiecesWanted,
    Statement,
    StatementKind,
    Vote,
)
from swarm_consensus.features.agreed.protocol.statements import mask_of, members

KINDS_FROM = 64
CODEC: Codec[Any] = Codec(dict(enumerate(MESSAGE_TYPES, start=KINDS_FROM)))

_ANY_INT = Bounds(minimum=-(2**63))
_LooseInt = Annotated[int, _ANY_INT]


@value
class LooseStatement:
    """The wire format of a `Statement`, without field bounds."""

    subject: str
    epoch: _LooseInt
    again: bool
    echoes: tuple[tuple[_LooseInt, bytes], ...]
    readies: tuple[tuple[_LooseInt, bytes], ...]
    votes: tuple[tuple[_LooseInt, _LooseInt, _LooseInt, bytes], ...]
    shares: tuple[tuple[_LooseInt, _LooseInt, bytes], ...]
    settled: bytes


@value
class LoosePiece:
    """The wire format of a `Piece`, without field bounds."""

    subject: str
    epoch: _LooseInt
    proposer: _LooseInt
    size: _LooseInt
    digests: tuple[bytes, ...]
    index: _LooseInt
    data: bytes


LOOSE: Codec[Any] = Codec(
    {
        KINDS_FROM + MESSAGE_TYPES.index(Piece): LoosePiece,
        KINDS_FROM + MESSAGE_TYPES.index(Statement): LooseStatement,
    },
    Limits(text_characters_max=1024),
)


def arrived(data: bytes) -> InstanceMessage | None:
    """Decode bytes as an honest robot would; return None if they are malformed."""
    try:
        message: InstanceMessage = CODEC.decode(data)
    except MalformedError:
        return None
    return message


def words(message: InstanceMessage) -> Iterator[InstanceMessage]:
    """Split a statement into single parts; yield other messages unchanged."""
    if not isinstance(message, Statement):
        yield message
        return
    bare = Statement(message.subject, message.epoch, False)
    if message.again:
        yield replace(bare, again=True)
    for echo in message.echoes:
        yield replace(bare, echoes=(echo,))
    for ready in message.readies:
        yield replace(bare, readies=(ready,))
    for kind, round_, side, mask in message.votes:
        for proposer in members(mask):
            yield replace(bare, votes=((kind, round_, side, mask_of((proposer,))),))
    for share in message.shares:
        yield replace(bare, shares=(share,))


def about(message: InstanceMessage) -> int | None:
    """Return the proposer that a message is about, or None unless there is exactly one."""
    if isinstance(message, Piece | PiecesWanted):
        return message.proposer
    if not isinstance(message, Statement):
        return None
    found = {proposer for proposer, _ in message.echoes + message.readies}
    found.update(proposer for proposer, _, _ in message.shares)
    for *_, mask in message.votes:
        found.update(members(mask))
    return found.pop() if len(found) == 1 else None


def turned(statement: Statement, proposers: Container[int]) -> Statement:
    """Return the statement with all votes on the given proposers inverted."""
    votes: list[Vote] = []
    for kind, round_, side, mask in statement.votes:
        concerned = [proposer for proposer in members(mask) if proposer in proposers]
        others = [proposer for proposer in members(mask) if proposer not in proposers]
        if others:
            votes.append((kind, round_, side, mask_of(others)))
        if concerned:
            votes.append((kind, round_, other_side(kind, side), mask_of(concerned)))
    return replace(statement, votes=tuple(votes))


def other_side(kind: StatementKind, value: int) -> int:
    """Return the inverted vote; votes for neither or both sides are unchanged."""
    if kind is StatementKind.CONF:
        return 3 - value if value < 3 else value
    return 1 - value if value < 2 else value
