"""Learners replicate the log and serve requests, but never count towards a quorum (4.2.1)."""

from __future__ import annotations

import pytest
from raft_cluster import Cluster
from raft_invariants import Invariants

from swarm_consensus.core.log.raft.effects import (
    Persist,
    ProposalOutcome,
    Refusal,
    TransferEnd,
    TransferResult,
)
from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    HeartbeatReply,
    TimeoutNow,
    VoteReply,
    VoteRequest,
)
from swarm_consensus.core.log.raft.status import Drop, Role


def elected(voters: str = 'abc', learners: str = 'de', **settings: int) -> Cluster:
    swarm = Cluster(voters, learners=learners, **settings)
    swarm.elect('a')
    swarm.run(4)
    return swarm


def test_learner_replicates_and_applies_log() -> None:
    swarm = elected()
    for number in range(20):
        swarm.propose('a', b'%d' % number)
    swarm.run(3)
    assert swarm.applied('d') == swarm.applied('e') == swarm.applied('a')
    assert len(swarm.applied('a')) == 20
    assert swarm['d'].status().has_quorum and swarm['d'].leader == 'a'
    swarm.run(10)
    assert swarm['a'].status().match['d'] == 21


def test_learners_share_one_append_after_the_commit() -> None:
    swarm = elected()
    sent = len(swarm.trace)
    swarm.propose('a')
    swarm.run(2)
    appends = [(to, m.commit) for _, to, m in swarm.trace[sent:] if isinstance(m, AppendEntries)]
    assert appends == [('b,c', 1), ('d,e', 2)]


def test_learners_do_not_count_for_commits() -> None:
    swarm = elected()
    with swarm.cut('b', 'c'):
        request = swarm.propose('a')
        swarm.run(6)
        status = swarm['a'].status()
        assert status.match['d'] == status.match['e'] == 1 and status.commit_index == 1
        assert swarm.result(request) is None
    swarm.run(4)
    assert swarm.committed(request)


def test_learners_do_not_count_for_check_quorum() -> None:
    swarm = elected()
    assert swarm['a'].status().quorum_size == 2
    with swarm.cut('b', 'c'):
        swarm.run(12)
        assert swarm.role('a') is Role.FOLLOWER and not swarm['a'].status().has_quorum


def test_learners_do_not_confirm_reads() -> None:
    swarm = elected()
    with swarm.cut('b', 'c'):
        read = swarm.read('a', deadline_ticks=8)
        swarm.run(8)
        rounds = [m for sender, _, m in swarm.trace[-20:] if sender in 'de']
        assert any(isinstance(m, HeartbeatReply) for m in rounds), 'they did answer'
        assert swarm.read_result(read).reason is Refusal.TIMEOUT


def test_dead_learner_does_not_block_commits_and_catches_up() -> None:
    swarm = elected(inflight_appends_max=2)
    swarm.crash('d')
    requests = [swarm.propose(name) for name in 'abce' for _ in range(30)]
    swarm.run(5)
    assert all(swarm.committed(request) for request in requests)
    swarm.restart('d')
    swarm.run(10)
    assert swarm.applied('d') == swarm.applied('a')


def test_learner_never_campaigns_without_leader() -> None:
    swarm = elected()
    for name in 'abc':
        swarm.crash(name)
    sent = len(swarm.trace)
    swarm.run(200)
    assert [swarm.role(name) for name in 'de'] == [Role.FOLLOWER] * 2
    assert swarm.trace[sent:] == [] and swarm['d'].term == 1


def test_candidates_do_not_request_votes_from_learners() -> None:
    swarm = elected()
    asked = {to for _, to, m in swarm.trace if isinstance(m, VoteRequest)}
    assert asked == {'b,c'}


def test_learners_cannot_elect_leader() -> None:
    swarm = elected()
    swarm.crash('b')
    swarm.crash('c')
    swarm.run(40)
    assert swarm.leaders == []
    term = swarm['a'].term
    for learner in 'de':
        swarm.receive('a', VoteReply(term + 1, learner, True, pre=True))
    assert swarm['a'].term == term and swarm.leaders == []


def test_learner_answers_vote_requests_like_voter() -> None:
    swarm = elected()
    swarm.crash('a')
    swarm.tick('d', count=12)
    asked = [(1, 1, True, True), (0, 0, True, False), (1, 1, False, True), (1, 1, False, False)]
    for number, (index, term, pre, granted) in enumerate(asked):
        # The last request comes from another candidate, after the vote for this term was cast.
        candidate = 'c' if number == 3 else 'b'
        swarm.receive('d', VoteRequest(2, candidate, index, term, pre))
        sender, to, reply = swarm.trace[-1]
        assert (sender, to, reply.granted) == ('d', candidate, granted), number
    assert swarm.robots['d'].disk.hard_state.vote == 'b'


def test_a_learner_forwards_proposals_and_sees_them_committed() -> None:
    swarm = elected()
    requests = [swarm.propose('d', b'%d' % number) for number in range(10)]
    swarm.run(2)
    assert all(swarm.committed(request) for request in requests)
    assert swarm.applied('b') == [b'%d' % number for number in range(10)]


def test_a_learner_forwards_reads() -> None:
    swarm = elected()
    swarm.propose('a', b'x')
    swarm.run(1)
    read = swarm.read('e')
    swarm.run(1)
    result = swarm.read_result(read)
    assert (result.index, result.reason) == (2, Refusal.NONE)


def test_learner_proposals_and_reads_fail_without_quorum() -> None:
    swarm = elected()
    for name in 'abc':
        swarm.crash(name)
    sent, read = swarm.propose('d', deadline_ticks=30), swarm.read('d', deadline_ticks=30)
    swarm.run(30)
    assert swarm.result(sent).outcome is ProposalOutcome.UNKNOWN
    assert swarm.read_result(read).reason is Refusal.TIMEOUT
    swarm.crash('e')
    swarm.restart('e')
    held = swarm.propose('e', deadline_ticks=30)
    swarm.run(30)
    result = swarm.result(held)
    assert (result.outcome, result.reason) == (ProposalOutcome.REFUSED, Refusal.NO_QUORUM)


def test_proposals_of_a_learner_survive_a_change_of_leader() -> None:
    swarm = elected()
    swarm.crash('a')
    request = swarm.propose('d', deadline_ticks=90)
    swarm.run(60)
    assert swarm.committed(request) and swarm.leaders[0] in 'bc'


def test_single_voter_commits_alone_and_replicates_to_learners() -> None:
    swarm = Cluster('a', learners='de')
    swarm.run(25)
    assert swarm.leaders == ['a']
    request = swarm.propose('e')
    swarm.run(3)
    assert swarm.committed(request)
    assert swarm.applied('d') == swarm.applied('e') == swarm.applied('a')


def test_a_transfer_to_a_learner_is_refused() -> None:
    swarm = elected()
    swarm.transfer('a', 'd')
    request = swarm.propose('a')
    swarm.run(30)
    assert swarm.robots['a'].transfers == [TransferResult('d', TransferEnd.NO_TARGET)]
    assert swarm.leaders == ['a'] and swarm.committed(request)


def test_transfer_without_target_never_picks_learner() -> None:
    swarm = elected()
    with swarm.cut('b', 'c'):
        swarm.propose('a')
        swarm.settle()
        swarm.transfer('a')
        assert swarm['a'].status().transfer == 'b'
    alone = Cluster('a', learners='de')
    alone.run(25)
    alone.transfer('a')
    assert alone.robots['a'].transfers == [TransferResult('', TransferEnd.NO_TARGET)]


def test_learner_ignores_timeout_now() -> None:
    swarm = elected()
    swarm.receive('d', TimeoutNow(1, 'a'))
    assert swarm.role('d') is Role.FOLLOWER and swarm['d'].term == 1
    assert swarm['d'].status().drops == {Drop.UNASKED: 1}


def test_invariant_checker_excludes_learners_from_quorum() -> None:
    rules = Invariants('abc')
    entry = Entry(1, 1, EntryKind.COMMAND, b'x')
    for name in 'abcde':
        rules.restored(name, [])
    for name in 'ade':
        rules.durable(name, Persist(entries=(entry,)), [entry])
    with pytest.raises(AssertionError, match='only'):
        rules.applied('a', 1, entry, 1)
