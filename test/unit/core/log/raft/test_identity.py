"""The rules by which a robot tells logs apart, message by message."""

from __future__ import annotations

from random import Random

import pytest

from swarm_consensus.core.log.raft.changes import decode_membership, encode_membership
from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.entry import (
    UNNAMED_LOG_ID,
    Entry,
    EntryKind,
    HardState,
    Membership,
    Restored,
)
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    Heartbeat,
    LogQuery,
    LogReply,
    VoteReply,
    VoteRequest,
)
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.state import RaftHost

VOTERS = ('a', 'b', 'c')
OURS, THEIRS = 7, 8


def membership_entry(index, log_id, unstarted=VOTERS, term=1):
    data = encode_membership(Membership(VOTERS, unstarted=unstarted, log_id=log_id))
    return Entry(index, term, EntryKind.CONFIG, data)


def robot(*entries, committed=0):
    """Return the robot a, and the list of the peers whose logs it finds to differ."""
    differing = []
    host = RaftHost(on_conflict=lambda conflict: differing.append(conflict.robot))
    restored = Restored(HardState(1 if entries else 0), entries, committed=committed)
    config = RaftConfig('a', VOTERS, new_log_id=99, incarnation=5)
    return Raft(config, restored, Random(1), host), differing


def answer(raft, message):
    raft.receive(message)
    effects = raft.take_effects()
    return [send.message for send in (*effects.send_now, *effects.send_after)] if effects else []


def vote_request(log_id):
    return VoteRequest(2, 'b', 9, 1, False, log_id=log_id, is_founded=True)


@pytest.mark.parametrize('has_started', [False, True])
def test_empty_robot_votes_only_if_the_log_has_never_had_it(has_started):
    raft, _ = robot()
    assert answer(raft, vote_request(OURS)) == [LogQuery('a')]
    assert answer(raft, LogReply('b', OURS, has_started)) == [
        VoteReply(2, 'a', not has_started, False)
    ]
    assert raft.lost_log_token == ('a:5' if has_started else '')


def test_empty_robot_confirms_no_leader_before_it_has_asked():
    raft, _ = robot()
    assert answer(raft, Heartbeat(1, 'b', 4, 1, OURS, True)) == [LogQuery('a')]
    assert raft.leader == ''


def test_late_reply_does_not_mark_a_robot_that_has_received_the_log():
    raft, _ = robot(membership_entry(1, OURS))
    answer(raft, LogReply('b', OURS, True))
    assert not raft.lost_log_token


def test_robot_that_has_heard_of_a_log_begins_no_other():
    raft, _ = robot()
    answer(raft, LogReply('b', OURS, False))
    assert answer(raft, VoteRequest(1, 'c', 0, 0, True)) == []
    raft.pass_time(100)
    assert raft.take_effects() is None


def test_log_without_an_id_is_founded_and_has_had_all_members():
    raft, _ = robot(Entry(1, 1, EntryKind.NOOP))
    assert answer(raft, LogQuery('b')) == [LogReply('a', UNNAMED_LOG_ID, True)]


@pytest.mark.parametrize(
    ('entries', 'committed'),
    [
        ((membership_entry(1, OURS),), 1),
        ((membership_entry(1, OURS), membership_entry(2, OURS, ('c',))), 0),
    ],
    ids=['commit known', 'commit forgotten'],
)
def test_founded_log_is_not_overwritten_by_another(entries, committed):
    raft, differing = robot(*entries, committed=committed)
    theirs = (membership_entry(1, THEIRS, term=4),)
    assert answer(raft, AppendEntries(4, 'b', 0, 0, theirs, 1, THEIRS, True)) == []
    assert (differing, raft.founded_log_id, raft.last_index) == (['b'], OURS, len(entries))


@pytest.mark.parametrize(('term', 'expected'), [(2, ([], THEIRS)), (1, (['b'], 0))])
def test_uncommitted_log_is_replaced_unless_the_terms_hide_the_difference(term, expected):
    raft, differing = robot(membership_entry(1, OURS))
    theirs = (membership_entry(1, THEIRS, term=term),)
    answer(raft, AppendEntries(term, 'b', 0, 0, theirs, 1, THEIRS, True))
    answer(raft, LogReply('b', THEIRS, False))
    assert (list(dict.fromkeys(differing)), raft.founded_log_id) == expected


def test_halted_robot_follows_no_leader_but_says_which_log_it_has():
    raft, _ = robot(membership_entry(1, OURS, ('c',)), committed=1)
    raft.set_halted(True)
    assert answer(raft, Heartbeat(1, 'b', 1, 1, OURS, True)) == []
    assert answer(raft, VoteRequest(1, 'b', 0, 0, True)) == [LogReply('a', OURS, True)]
    raft.set_halted(False)
    assert answer(raft, Heartbeat(1, 'b', 1, 1, OURS, True))


def test_membership_keeps_its_id_and_unstarted_members_in_an_entry():
    membership = Membership(('a',), ('b',), unstarted=('b',), log_id=2**32 - 1)
    data = encode_membership(membership)
    assert decode_membership(data) == membership
    assert all(decode_membership(data[:size]) is None for size in range(len(data)))
    assert decode_membership(encode_membership(Membership(('a',), unstarted=('x',)))) is None
