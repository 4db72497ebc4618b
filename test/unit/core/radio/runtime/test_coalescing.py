"""Tests of which messages supersede older ones."""

from __future__ import annotations

import pytest

from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    ProposalForward,
    ReadReply,
    ReadRequest,
    VoteReply,
    VoteRequest,
)
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.runtime.message_kinds import coalescing_key
from swarm_consensus.features.agreed.protocol import messages as agreement

ONE, ALL = ('r2',), ()
ENTRY = Entry(8, 5, EntryKind.COMMAND, b'x')

# Pairs in which the second message supersedes the first if the receivers are the same.
SUPERSEDING = [
    (Heartbeat(5, 'r1', 6, 3), Heartbeat(5, 'r1', 7, 4)),
    (HeartbeatReply(5, 'r1', 3, 6), HeartbeatReply(6, 'r1', 1, 6)),
    (AppendReply(5, 'r1', False, 6), AppendReply(5, 'r1', False, 9)),
    (AppendEntries(5, 'r1', 7, 4, (), 6), AppendEntries(5, 'r1', 7, 4, (ENTRY,), 7)),
    (ReadRequest('r1', 1), ReadRequest('r1', 2)),
    (ReadReply('r1', 1, 6), ReadReply('r1', 2, 7)),
    (VoteRequest(5, 'r1', 7, 4, True), VoteRequest(6, 'r1', 7, 4, True)),
    (Presence(False, 1), Presence(False, 2)),
    (agreement.Statement('a', 1, True), agreement.Statement('a', 1, True, ((0, b'h'),))),
    (agreement.OutcomeWanted('a', 1), agreement.OutcomeWanted('a', 2)),
]
# Pairs in which both messages must be sent.
BOTH = [
    (Heartbeat(5, 'r1', 6, 3), Heartbeat(5, 'r1', 7, 0)),
    (AppendReply(5, 'r1', True, 6), AppendReply(5, 'r1', True, 9)),
    (AppendReply(5, 'r1', False, 6), AppendReply(5, 'r1', True, 9)),
    (AppendEntries(5, 'r1', 7, 4, (), 6), AppendEntries(5, 'r1', 8, 5, (), 6)),
    (VoteRequest(5, 'r1', 7, 4, True), VoteRequest(5, 'r1', 7, 4, False)),
    (VoteReply(5, 'r1', True, True), VoteReply(6, 'r1', True, True)),
    (ProposalForward('r1', ('a',), (b'',)), ProposalForward('r1', ('b',), (b'',))),
    (agreement.Statement('a', 1, True), agreement.Statement('a', 2, True)),
    (agreement.Piece('a', 1, 0, 9, (), 0, b''), agreement.Piece('a', 1, 0, 9, (), 1, b'')),
]


@pytest.mark.parametrize(('older', 'newer'), SUPERSEDING)
@pytest.mark.parametrize('to', [ONE, ALL])
def test_newer_message_supersedes_older_one(
    older: object, newer: object, to: tuple[str, ...]
) -> None:
    key = coalescing_key(older, to)
    assert key is not None and key == coalescing_key(newer, to)
    # A message for other receivers is never superseded.
    assert key != coalescing_key(newer, ('r3',)) and hash(key) is not None


@pytest.mark.parametrize(('first', 'second'), BOTH)
def test_unrelated_messages_are_not_coalesced(first: object, second: object) -> None:
    key = coalescing_key(first, ALL)
    assert key is None or key != coalescing_key(second, ALL)


def test_only_full_retransmission_supersedes_statement() -> None:
    new = agreement.Statement('a', 1, False, ((0, b'h'),))
    # A broadcast carries only new votes; a direct reply or a retransmission carries all.
    assert coalescing_key(new, ALL) is None
    assert coalescing_key(new, ONE) is not None
    again = agreement.Statement('a', 1, True, ((0, b'h'),))
    assert coalescing_key(again, ONE) != coalescing_key(new, ONE)
