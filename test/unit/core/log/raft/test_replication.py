"""Short tests of each replication rule (paper 5.3, 5.4.2; thesis 3.5, 3.6, 10.2)."""

from __future__ import annotations

from random import Random

import pytest
from raft_cluster import Cluster

from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, HardState, Restored
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    VoteReply,
)
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.status import Drop, LogConflict, Role


def entries(terms: str, first: int = 1) -> tuple[Entry, ...]:
    """Return entries with the given terms, one digit each, like a cluster's initial logs."""
    return tuple(
        Entry(index, int(term), EntryKind.COMMAND, f'{index}@{term}'.encode())
        for index, term in enumerate(terms, first)
    )


def follower(terms: str = '', term: int = 0) -> Raft:
    log = entries(terms)
    hard_state = HardState(max([term, *(entry.term for entry in log)]), '')
    return Raft(RaftConfig('a', ('a', 'b', 'c')), Restored(hard_state, log), Random(1))


def leader(terms: str = '', **settings: int) -> Raft:
    """A leader of term 9 that has sent nothing yet."""
    config = RaftConfig('a', ('a', 'b', 'c'), **settings)
    raft = Raft(config, Restored(HardState(8, ''), entries(terms)), Random(1))
    for _ in range(20):
        raft.tick()
    raft.receive(VoteReply(9, 'b', True, pre=True))
    raft.receive(VoteReply(9, 'b', True, pre=False))
    while (effects := raft.take_effects()) is not None:
        last = effects
    assert raft.role is Role.LEADER and isinstance(last.send_now[-1].message, AppendEntries)
    return raft


def answer(raft: Raft, message: object) -> list:
    """Deliver a message and return the messages sent in response."""
    raft.receive(message)
    effects = raft.take_effects()
    if effects is None:
        return []
    return [send.message for send in effects.send_now + effects.send_after]


def test_figure_7_all_followers_end_with_the_leaders_log() -> None:
    logs = {
        'l': '1114455666',
        'a': '111445566',
        'b': '1114',
        'c': '11144556666',
        'd': '111445566677',
        'e': '1114444',
        'f': '11122233333',
    }
    swarm = Cluster('labcdef', logs=logs, term=7)
    swarm.elect('l')
    for name in 'abcdef':
        assert swarm.terms(name) == [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 8], name


def test_figure_7_needs_one_rejection_per_term() -> None:
    swarm = Cluster('laf', logs={'l': '1114455666', 'f': '11122233333', 'a': '1'}, term=7)
    swarm.elect('l')
    rejections = [m for sender, _, m in swarm.trace if sender == 'f' and m.__class__ is AppendReply]
    assert [reply.rejected for reply in rejections] == [True, False]


def test_figure_8_old_term_entry_is_not_committed_by_counting_replicas() -> None:
    # Figure 8 (a) to (c): a leads term 4, and its entry from term 2 reaches a majority.
    swarm = Cluster('abcde', logs={'a': '12', 'b': '12', 'c': '1', 'd': '1', 'e': '13'}, term=3)
    swarm.lost = lambda sender, to, message: (
        'e' in (sender, to)
        or (
            # Entries of the leader's own term do not get through.
            isinstance(message, AppendEntries) and any(e.term == 4 for e in message.entries)
        )
    )
    swarm.elect('a')
    swarm.receive('b', AppendEntries(4, 'a', 2, 2, (), 0))
    swarm.receive('c', AppendEntries(4, 'a', 1, 1, entries('2', first=2), 0))
    swarm.settle()
    match = swarm['a'].status().match
    assert (match['a'], match['b'], match['c']) == (3, 2, 2), 'three of five hold entry 2'
    assert swarm['a'].commit_index == 0
    # Figure 8 (d): e becomes leader and overwrites the entry, so it must not have been committed.
    swarm.lost = lambda sender, to, message: False
    for name in 'abc':
        swarm.crash(name)
    for name in 'bc':
        swarm.restart(name)
    swarm.elect('e')
    assert swarm.terms('c')[:2] == [1, 3]


def test_figure_8_old_entry_commits_with_current_term_entry() -> None:
    swarm = Cluster('abcde', logs={'a': '12', 'b': '12', 'c': '1', 'd': '1', 'e': '13'}, term=3)
    with swarm.cut('e'):
        swarm.elect('a')
        assert swarm['a'].commit_index == 3 and swarm.terms('c') == [1, 2, 4]
    # Figure 8 (e): e can no longer win an election.
    swarm.crash('a')
    swarm.campaign('e')
    assert swarm.role('e') is not Role.LEADER


def test_duplicate_append_does_not_truncate_log() -> None:
    raft = follower('111')
    (reply,) = answer(raft, AppendEntries(1, 'b', 0, 0, entries('1'), 0))
    assert reply == AppendReply(1, 'a', False, 1)
    assert raft.status().last_index == 3
    (reply,) = answer(raft, AppendEntries(1, 'b', 0, 0, (), 0))
    assert raft.status().last_index == 3


def test_append_truncates_only_from_first_conflict() -> None:
    raft = follower('11222', term=3)
    raft.receive(AppendEntries(3, 'b', 1, 1, entries('123', first=2), 0))
    effects = raft.take_effects()
    assert [(e.index, e.term) for e in effects.persist.entries] == [(4, 3)]
    assert effects.send_after[0].message == AppendReply(3, 'a', False, 4)


def test_append_is_acknowledged_only_after_persist() -> None:
    raft = follower()
    raft.receive(AppendEntries(1, 'b', 0, 0, entries('11'), 0))
    effects = raft.take_effects()
    assert effects.persist.hard_state.term == 1 and len(effects.persist.entries) == 2
    assert effects.send_now == ()
    assert effects.send_after[0].message == AppendReply(1, 'a', False, 2)


def test_leader_sends_append_before_own_persist() -> None:
    raft = leader()
    raft.receive(AppendReply(9, 'b', False, 0))
    raft.take_effects()
    raft.propose('1', b'x')
    effects = raft.take_effects()
    assert effects.persist.entries[-1].data == b'x' and effects.send_after == ()
    assert effects.send_now[0].message.entries[-1].data == b'x'


def test_append_acks_are_coalesced() -> None:
    raft = follower()
    for index in range(5):
        raft.receive(AppendEntries(1, 'b', index, min(index, 1), entries('1', first=index + 1), 0))
    effects = raft.take_effects()
    assert [send.message.index for send in effects.send_after] == [5]


def test_append_with_gap_is_rejected_with_last_index_hint() -> None:
    raft = follower('11')
    (reply,) = answer(raft, AppendEntries(1, 'b', 5, 1, entries('1', first=6), 0))
    assert reply == AppendReply(1, 'a', True, 5, hint_index=2, hint_term=1)


def test_rejection_hint_skips_whole_terms() -> None:
    raft = follower('1122333', term=4)
    (reply,) = answer(raft, AppendEntries(4, 'b', 7, 1, (), 0))
    assert (reply.hint_index, reply.hint_term) == (2, 1)


def test_leader_backtracking_skips_whole_terms() -> None:
    raft = leader('1335555')
    (append,) = answer(raft, AppendReply(9, 'b', True, 7, hint_index=6, hint_term=2))
    assert (append.prev_index, append.prev_term) == (1, 1)


def test_stale_rejection_never_lowers_match_index() -> None:
    raft = leader('111')
    raft.receive(AppendReply(9, 'b', False, 4))
    raft.take_effects()
    for rejected in (0, 2, 3, 4):
        assert answer(raft, AppendReply(9, 'b', True, rejected, 0, 0)) == []
    assert raft.status().match['b'] == 4
    raft.propose('1', b'x')
    assert raft.take_effects().send_now[0].message.prev_index == 4


def test_follower_rejecting_acked_entries_is_probed_once_per_heartbeat() -> None:
    raft = leader('111')
    raft.receive(AppendReply(9, 'b', False, 4))
    raft.propose('1', b'x')
    raft.take_effects()
    answers = [answer(raft, AppendReply(9, 'b', True, index, 1, 1)) for index in (5, 4, 4, 4)]
    assert [len(messages) for messages in answers] == [1, 0, 0, 0]


def test_followers_at_same_index_share_one_append() -> None:
    swarm = Cluster('abcde')
    swarm.elect('a')
    swarm.run(10)
    start = len(swarm.trace)
    swarm.propose('a', b'x')
    assert [(to, type(m)) for _, to, m in swarm.trace[start:]] == [('b,c,d,e', AppendEntries)]


def test_followers_that_need_different_entries_get_different_messages() -> None:
    swarm = Cluster('abc')
    swarm.elect('a')
    swarm.run(4)
    swarm.lost = lambda sender, to, message: to == 'c'
    swarm.propose('a', b'x')
    swarm.settle()
    swarm.lost = lambda sender, to, message: False
    swarm.run(3)
    swarm.settle()
    start = len(swarm.trace)
    swarm.propose('a', b'y')
    swarm.settle()
    appends = [to for _, to, m in swarm.trace[start:] if isinstance(m, AppendEntries)]
    assert appends == ['b,c'], 'they need the same again after one heartbeat'
    assert swarm.applied('c') == [b'x', b'y']


def test_commit_index_is_broadcast_immediately() -> None:
    swarm = Cluster('abc')
    swarm.elect('a')
    swarm.propose('a', b'x')
    swarm.settle()
    for name in 'abc':
        assert swarm.applied(name) == [b'x'], 'without any tick'


def test_commit_index_is_piggybacked_on_appends() -> None:
    swarm = Cluster('abc')
    swarm.elect('a')
    start = len(swarm.trace)
    raft = swarm['a']
    raft.propose('a/1', b'x')
    effects = raft.take_effects()
    raft.on_persisted(effects.persist.entries[-1].index, 1)
    raft.receive(AppendReply(1, 'b', False, 2))
    raft.propose('a/2', b'y')
    effects = raft.take_effects()
    (send,) = effects.send_now
    assert isinstance(send.message, AppendEntries) and send.message.commit == 2
    assert len(swarm.trace) == start


def test_heartbeat_commits_only_matched_entries() -> None:
    raft = follower('112', term=3)
    answer(raft, Heartbeat(3, 'b', 3, 1))
    assert raft.commit_index == 0, "its own entries may not be the leader's"
    answer(raft, AppendEntries(3, 'b', 2, 1, (), 3))
    assert raft.commit_index == 2
    answer(raft, AppendEntries(3, 'b', 2, 1, entries('3', first=3), 2))
    assert raft.commit_index == 3, 'the leader had told of 3 before'


def test_follower_sends_no_unsolicited_messages() -> None:
    swarm = Cluster('abc')
    swarm.elect('a')
    raft = swarm['b']
    for _ in range(9):
        raft.tick()
        assert raft.take_effects() is None


def test_commit_only_heartbeat_gets_no_reply() -> None:
    raft = follower('1')
    answer(raft, AppendEntries(1, 'b', 1, 1, (), 0))
    assert answer(raft, Heartbeat(1, 'b', 1, 0)) == []
    assert raft.commit_index == 1


def test_inflight_window_limits_appends_and_opens_on_ack() -> None:
    raft = leader(inflight_appends_max=3)
    raft.receive(AppendReply(9, 'b', False, 1))
    raft.take_effects()
    sent = 0
    for number in range(10):
        raft.propose(str(number), b'x')
        sent += len(raft.take_effects().send_now)
    assert sent == 3
    (message, *_) = answer(raft, AppendReply(9, 'b', False, 2))
    assert isinstance(message, AppendEntries) and len(message.entries) == 7


def test_heartbeat_frees_full_inflight_window_after_loss() -> None:
    swarm = Cluster('abc', inflight_appends_max=2)
    swarm.elect('a')
    with swarm.cut('a'):
        for _ in range(6):
            swarm.propose('a')
        swarm.run(3)
    swarm.run(4)
    assert len(swarm.applied('b')) == len(swarm.applied('c')) == 6


def test_append_is_bounded_in_bytes_but_has_at_least_one_entry() -> None:
    raft = leader(append_bytes_max=200, entry_bytes_max=150)
    raft.receive(AppendReply(9, 'b', False, 1))
    raft.take_effects()
    for number, size in enumerate([60, 60, 150, 60]):
        raft.propose(str(number), bytes(size))
    appends = [send.message for send in raft.take_effects().send_now]
    assert [len(append.entries) for append in appends] == [2, 1, 1]


def test_a_lost_append_is_sent_again_after_one_heartbeat() -> None:
    swarm = Cluster('abc', heartbeat_ticks=3)
    swarm.elect('a')
    swarm.run(6)
    swarm.lost = lambda sender, to, message: isinstance(message, AppendEntries)
    request = swarm.propose('a')
    swarm.settle()
    swarm.lost = lambda sender, to, message: False
    swarm.run(3)
    swarm.settle()
    assert swarm.committed(request)


def test_heartbeat_reply_replaces_lost_append_ack() -> None:
    swarm = Cluster('abc')
    swarm.elect('a')
    swarm.run(4)
    swarm.lost = lambda sender, to, message: isinstance(message, AppendReply)
    request = swarm.propose('a')
    appends = sum(isinstance(m, AppendEntries) for _, _, m in swarm.trace)
    swarm.run(3)
    assert swarm.committed(request)
    assert appends == sum(isinstance(m, AppendEntries) for _, _, m in swarm.trace)


def test_a_rebooted_follower_learns_the_commit_index_of_an_idle_swarm() -> None:
    swarm = Cluster('abc')
    swarm.elect('a')
    swarm.propose('a', b'x')
    swarm.run(6)
    swarm.crash('b')
    swarm.restart('b')
    assert swarm.applied('b') == []
    swarm.run(8)
    assert swarm.applied('b') == [b'x']


def test_leader_counts_own_entry_only_after_persist() -> None:
    raft = leader()
    raft.receive(AppendReply(9, 'b', False, 1))
    assert raft.commit_index == 0
    raft.on_persisted(1, 9)
    assert raft.commit_index == 1


def test_two_followers_commit_before_leader_persists() -> None:
    raft = leader()
    raft.receive(AppendReply(9, 'b', False, 1))
    raft.receive(AppendReply(9, 'c', False, 1))
    assert raft.commit_index == 1 and raft.status().persisted_index == 0


def test_disk_ack_for_overwritten_entry_is_ignored() -> None:
    raft = follower(term=1)
    raft.receive(AppendEntries(1, 'b', 0, 0, entries('111'), 0))
    raft.take_effects()
    raft.receive(AppendEntries(2, 'c', 1, 1, entries('2', first=2), 0))
    raft.take_effects()
    raft.on_persisted(3, 1)
    assert raft.status().persisted_index == 1
    raft.on_persisted(2, 2)
    assert raft.status().persisted_index == 2


def test_reappended_entry_waits_for_its_own_disk_ack() -> None:
    raft = follower(term=1)
    first, other = entries('1'), entries('2')
    raft.receive(AppendEntries(2, 'b', 0, 0, first, 0))
    raft.take_effects()
    raft.receive(AppendEntries(3, 'c', 0, 0, other, 0))
    raft.take_effects()
    raft.receive(AppendEntries(4, 'b', 0, 0, first, 0))
    raft.take_effects()
    raft.on_persisted(1, 1)
    assert raft.status().persisted_index == 0, 'the disk still has to write the other one'
    raft.on_persisted(1, 2)
    assert raft.status().persisted_index == 0
    raft.on_persisted(1, 1)
    assert raft.status().persisted_index == 1


def test_unknown_disk_ack_is_ignored() -> None:
    raft = follower('11')
    raft.on_persisted(7, 7)
    raft.on_persisted(1, 1)
    assert raft.status().persisted_index == 2


def test_second_leader_in_same_term_is_ignored() -> None:
    raft = follower()
    answer(raft, Heartbeat(1, 'b', 0, 1))
    assert answer(raft, AppendEntries(1, 'c', 0, 0, entries('1'), 0)) == []
    assert raft.leader == 'b' and raft.status().drops == {Drop.SECOND_LEADER: 1}


def test_committed_entries_cannot_be_overwritten() -> None:
    raft = follower('11')
    answer(raft, AppendEntries(1, 'b', 2, 1, (), 2))
    answer(raft, AppendEntries(5, 'c', 0, 0, entries('555'), 3))
    assert [entry.term for entry in raft._state.log.slice(1, 2)] == [1, 1]


@pytest.mark.parametrize(
    ('append', 'place'),
    [
        (AppendEntries(5, 'c', 0, 0, entries('15'), 2), 2),
        (AppendEntries(5, 'c', 2, 5, (), 2), 2),
        (AppendEntries(5, 'c', 1, 1, entries('555', first=2), 4), 3),
    ],
)
def test_leader_contradicting_committed_log_is_reported_and_not_followed(
    append: AppendEntries, place: int
) -> None:
    raft = follower('1111')
    answer(raft, AppendEntries(1, 'b', 4, 1, (), 3))
    conflicts = []
    raft.host.on_conflict = conflicts.append
    assert answer(raft, append) == []
    assert answer(raft, Heartbeat(5, 'c', 2, 1)) == []
    assert [entry.term for entry in raft._state.log.slice(1, 4)] == [1, 1, 1, 1]
    status = raft.status()
    assert status.drops == {Drop.BELOW_COMMIT: 2} and status.leader != 'c'
    assert conflicts == [LogConflict('c', place, 1, 5)]
    # Once c has a new disk and has caught up, it is accepted as leader again.
    answer(raft, AppendEntries(6, 'c', 4, 1, (), 3))
    assert raft.leader == 'c' and len(conflicts) == 1


def test_already_applied_entries_are_not_delivered_again() -> None:
    config = RaftConfig('a', ('a', 'b', 'c'))
    raft = Raft(config, Restored(HardState(1, ''), entries('111'), applied=2), Random(1))
    raft.receive(AppendEntries(1, 'b', 3, 1, (), 3))
    assert [entry.index for entry in raft.take_effects().committed] == [3]


def test_reply_to_unknown_heartbeat_round_is_dropped() -> None:
    raft = leader()
    raft.receive(HeartbeatReply(9, 'b', 5, 0))
    assert raft.status().drops == {Drop.OUT_OF_RANGE: 1}


def test_lost_append_is_retransmitted_once_and_pipeline_resumes() -> None:
    raft = leader('11')
    for robot in 'bc':
        answer(raft, AppendReply(9, robot, False, 3))
    sent = []
    for request_id in 'vwxy':
        raft.propose(request_id, b'-')
        sent += [send.message for send in raft.take_effects().send_now]
    assert [append.prev_index for append in sent] == [3, 4, 5, 6]
    # The first append never reached b, so b rejects the others.
    (again,) = answer(raft, AppendReply(9, 'b', True, 4, 3, 9))
    assert (again.prev_index, len(again.entries)) == (3, 4)
    assert answer(raft, AppendReply(9, 'b', True, 5, 3, 9)) == []
    assert answer(raft, AppendReply(9, 'b', True, 6, 3, 9)) == []
    # The leader does not wait for the reply; a later append reveals whether the retry was lost too.
    raft.propose('z', b'-')
    (send,) = raft.take_effects().send_now
    assert (send.to, send.message.prev_index) == (('b', 'c'), 7)
    (again,) = answer(raft, AppendReply(9, 'b', True, 7, 3, 9))
    assert (again.prev_index, len(again.entries)) == (3, 5)
