"""Every proposal ends with a correct outcome (thesis 6.3, 6.4; see proposals.py)."""

from __future__ import annotations

from random import Random

from raft_cluster import Cluster

from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.effects import ProposalOutcome, ProposalResult, Refusal
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    Heartbeat,
    ProposalForward,
    ProposalReply,
    VoteReply,
    VoteRequest,
)
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.status import Role


def outcome(swarm: Cluster, request_id: str) -> tuple[ProposalOutcome, Refusal]:
    result = swarm.result(request_id)
    assert result is not None, f'{request_id} has not ended'
    return result.outcome, result.reason


def elected(names: str = 'abc', **settings: int) -> Cluster:
    swarm = Cluster(names, **settings)
    swarm.elect('a')
    swarm.run(4)
    return swarm


def test_leader_proposal_commits_with_index_and_term() -> None:
    swarm = elected()
    request = swarm.propose('a', b'x')
    swarm.settle()
    assert swarm.result(request) == ProposalResult(request, ProposalOutcome.COMMITTED, 2, 1)


def test_follower_proposal_is_forwarded_and_completes_on_local_commit() -> None:
    swarm = elected()
    request = swarm.propose('b', b'x')
    swarm.settle()
    assert swarm.result(request) == ProposalResult(request, ProposalOutcome.COMMITTED, 2, 1)
    assert swarm.applied('b') == [b'x']


def test_many_proposals_of_a_follower_share_one_message() -> None:
    swarm = elected()
    raft = swarm['b']
    for number in range(100):
        raft.propose(str(number), b'x')
    (send,) = raft.take_effects().send_now
    assert send.to == ('a',) and len(send.message.request_ids) == 100


def test_forward_message_is_bounded_in_bytes() -> None:
    swarm = elected(append_bytes_max=300, entry_bytes_max=100)
    raft = swarm['b']
    for number in range(10):
        raft.propose(str(number), bytes(100))
    sends = raft.take_effects().send_now
    assert [len(send.message.data) for send in sends] == [2, 2, 2, 2, 2]


def test_a_proposal_waits_for_a_leader() -> None:
    swarm = Cluster('abc')
    request = swarm.propose('b', b'x')
    swarm.run(60)
    assert outcome(swarm, request) == (ProposalOutcome.COMMITTED, Refusal.NONE)


def test_unsent_proposal_is_refused_with_no_quorum() -> None:
    swarm = Cluster('abc')
    with swarm.cut('b'):
        request = swarm.propose('b', b'x', deadline_ticks=30)
        swarm.run(29)
        assert swarm.result(request) is None
        swarm.run(1)
        assert outcome(swarm, request) == (ProposalOutcome.REFUSED, Refusal.NO_QUORUM)
    swarm.run(100)
    assert swarm.applied('a') == []


def test_proposal_at_partitioned_leader_ends_unknown() -> None:
    swarm = elected()
    with swarm.cut('a'):
        request = swarm.propose('a', b'x', deadline_ticks=30)
        swarm.run(30)
        assert outcome(swarm, request) == (ProposalOutcome.UNKNOWN, Refusal.NONE)


def test_a_forwarded_proposal_without_answer_ends_unknown() -> None:
    swarm = elected()
    swarm.lost = lambda sender, to, message: isinstance(message, ProposalForward)
    request = swarm.propose('b', b'x', deadline_ticks=30)
    swarm.run(30)
    assert outcome(swarm, request) == (ProposalOutcome.UNKNOWN, Refusal.NONE)


def silenced() -> Cluster:
    """
    Return three robots; `b` has not heard the leader for an election timeout but still follows.
    """
    swarm = elected()
    swarm.lost = lambda sender, to, message: 'b' in (sender, to)
    for _ in range(100):
        if not swarm['b'].status().has_quorum:
            break
        swarm.run(1)
    status = swarm['b'].status()
    assert (status.role, status.leader, status.has_quorum) == (Role.FOLLOWER, 'a', False)
    return swarm


def test_proposal_is_not_forwarded_to_silent_leader_and_is_refused() -> None:
    swarm = silenced()
    request = swarm.propose('b', b'x', deadline_ticks=30)
    swarm.run(30)
    assert outcome(swarm, request) == (ProposalOutcome.REFUSED, Refusal.NO_QUORUM)


def test_proposal_is_forwarded_when_leader_is_reachable_again() -> None:
    swarm = silenced()
    request = swarm.propose('b', b'x')
    swarm.lost = lambda sender, to, message: isinstance(message, (VoteRequest, VoteReply))
    swarm.run(20)
    assert swarm['b'].status().leader == 'a'
    assert outcome(swarm, request) == (ProposalOutcome.COMMITTED, Refusal.NONE)


def test_lost_forward_is_retransmitted() -> None:
    swarm = elected(retry_ticks=5)
    swarm.lost = lambda sender, to, message: isinstance(message, ProposalForward)
    request = swarm.propose('b', b'x')
    swarm.run(3)
    swarm.lost = lambda sender, to, message: False
    swarm.run(3)
    assert outcome(swarm, request) == (ProposalOutcome.COMMITTED, Refusal.NONE)


def test_duplicate_forward_gets_same_index() -> None:
    swarm = elected(retry_ticks=5)
    swarm.lost = lambda sender, to, message: isinstance(message, ProposalReply)
    request = swarm.propose('b', b'x')
    swarm.run(12)
    swarm.lost = lambda sender, to, message: False
    swarm.run(6)
    assert swarm.result(request).index == 2
    assert swarm.applied('c') == [b'x'], 'once'


def test_proposal_completes_when_state_machine_has_applied_request() -> None:
    swarm = elected()
    swarm.lost = lambda sender, to, message: isinstance(message, ProposalReply)
    request = swarm.propose('b', b'x')
    swarm.settle()
    assert swarm.result(request) is None
    swarm['b'].on_proposal_applied(request, 2, 1)
    swarm['b'].on_proposal_applied('unknown', 2, 1)
    swarm.carry_out('b')
    assert swarm.result(request) == ProposalResult(request, ProposalOutcome.COMMITTED, 2, 1)


def test_unreplicated_proposal_is_retried_at_new_leader() -> None:
    swarm = elected()
    swarm.lost = lambda sender, to, message: isinstance(message, AppendEntries)
    request = swarm.propose('b', b'x')
    swarm.settle()
    swarm.crash('a')
    swarm.lost = lambda sender, to, message: False
    swarm.run(60)
    assert outcome(swarm, request) == (ProposalOutcome.COMMITTED, Refusal.NONE)
    assert swarm.applied('c') == [b'x']


def test_deposed_leader_reproposes_overwritten_entry() -> None:
    swarm = elected('abcde')
    with swarm.cut('a'):
        request = swarm.propose('a', b'x')
        swarm.run(40)
        assert swarm.role('a') is not Role.LEADER
    swarm.run(20)
    assert outcome(swarm, request) == (ProposalOutcome.COMMITTED, Refusal.NONE)
    assert swarm.result(request).term == swarm['a'].term
    assert swarm.applied('e') == [b'x']


def test_an_entry_that_survives_a_change_of_leader_is_not_proposed_again() -> None:
    swarm = elected()
    swarm.lost = lambda sender, to, message: to == 'a'
    request = swarm.propose('a', b'x')
    swarm.settle()
    assert swarm.terms('b') == [1, 1] and swarm.result(request) is None
    swarm.lost = lambda sender, to, message: False
    swarm.elect('b')
    swarm.run(10)
    assert swarm.result(request) == ProposalResult(request, ProposalOutcome.COMMITTED, 2, 1)
    assert swarm.applied('c') == [b'x'], 'once'


def test_proposals_keep_their_order() -> None:
    swarm = elected()
    data = [str(number).encode() for number in range(20)]
    for item in data:
        swarm.propose('b', item)
    swarm.settle()
    assert swarm.applied('a') == data


def test_leader_refuses_at_uncommitted_bytes_limit_and_recovers() -> None:
    swarm = elected(uncommitted_bytes_max=200, entry_bytes_max=100)
    with swarm.cut('a'):
        kept = swarm.propose('a', bytes(100))
        refused = swarm.propose('a', bytes(100))
    assert outcome(swarm, refused) == (ProposalOutcome.REFUSED, Refusal.OVERLOADED)
    swarm.run(6)
    again = swarm.propose('a', bytes(100))
    swarm.settle()
    assert swarm.committed(kept) and swarm.committed(again)


def test_an_overloaded_leader_refuses_forwarded_proposals() -> None:
    swarm = elected(uncommitted_bytes_max=200, entry_bytes_max=100)
    swarm.lost = lambda sender, to, message: isinstance(message, AppendEntries)
    swarm.propose('a', bytes(100))
    request = swarm.propose('b', bytes(100))
    swarm.settle()
    assert outcome(swarm, request) == (ProposalOutcome.REFUSED, Refusal.OVERLOADED)


def test_oversized_proposal_is_refused_immediately() -> None:
    swarm = elected(entry_bytes_max=100)
    for name in 'ab':
        request = swarm.propose(name, bytes(101))
        assert outcome(swarm, request) == (ProposalOutcome.REFUSED, Refusal.TOO_LARGE)


def test_pending_proposals_are_bounded() -> None:
    swarm = Cluster('abc', proposals_max=2, uncommitted_bytes_max=40_000, entry_bytes_max=20_000)
    requests = [swarm.propose('b', b'x') for _ in range(3)]
    assert outcome(swarm, requests[2]) == (ProposalOutcome.REFUSED, Refusal.OVERLOADED)
    swarm = Cluster('abc', uncommitted_bytes_max=40_000, entry_bytes_max=20_000)
    requests = [swarm.propose('b', bytes(20_000)) for _ in range(3)]
    assert outcome(swarm, requests[2]) == (ProposalOutcome.REFUSED, Refusal.OVERLOADED)


def test_proposing_twice_under_one_id_gives_one_entry_and_one_result() -> None:
    raft = Raft(RaftConfig('a', ('a',)), Restored(), Random(1))
    for _ in range(20):
        raft.tick()
    raft.propose('1', b'x')
    raft.propose('1', b'x')
    last = raft.take_effects().persist.entries[-1]
    raft.on_persisted(last.index, last.term)
    assert [result.index for result in raft.take_effects().proposals] == [2]


def test_follower_rejects_forward_with_not_leader() -> None:
    swarm = elected()
    swarm.receive('c', ProposalForward('b', ('b/1',), (b'x',)))
    assert swarm.trace[-1][2] == ProposalReply(1, 'c', ('b/1',), (), Refusal.NOT_LEADER)


def test_wrong_index_in_proposal_reply_is_ignored() -> None:
    swarm = elected(retry_ticks=5)
    other = swarm.propose('a', b'other')
    swarm.settle()
    swarm.lost = lambda sender, to, message: isinstance(message, ProposalForward)
    request = swarm.propose('b', b'x')
    swarm.lost = lambda sender, to, message: False
    swarm.receive('b', ProposalReply(1, 'c', (request,), (swarm.result(other).index,)))
    swarm.run(8)
    assert swarm.result(request).index == 3 and swarm.applied('c') == [b'other', b'x']


def test_expired_requests_leak_no_state() -> None:
    swarm = elected(proposal_ticks=10)
    for _ in range(50):
        swarm.propose('b')
        swarm.read('b')
        swarm.run(1)
    swarm.run(12)
    proposals, reads = swarm['b']._proposals, swarm['b']._reads
    assert not (
        proposals.pending or proposals._deadlines or proposals._by_index or proposals._forwarded
    )
    assert not (reads.pending or reads._deadlines or reads._requested or reads._ready)
    assert proposals._bytes == swarm['a']._replicator.uncommitted_bytes == 0


def test_single_voter_reports_index_only_after_term_is_persisted() -> None:
    raft = Raft(RaftConfig('a', ('a',), ('x',)), Restored(), Random(1))
    while raft.role is not Role.LEADER:
        raft.tick()
    raft.receive(ProposalForward('x', ('x/1',), (b'x',)))
    effects = raft.take_effects()
    # After a crash, it may lead the same term again and assign the index to another proposal.
    assert all(type(send.message) is not ProposalReply for send in effects.send_now)
    assert ProposalReply(1, 'a', ('x/1',), (2,)) in [s.message for s in effects.send_after]
    raft.on_persisted(*effects.persist.last_index_and_term)
    raft.receive(ProposalForward('x', ('x/2',), (b'x',)))
    assert ProposalReply(1, 'a', ('x/2',), (3,)) in [
        send.message for send in raft.take_effects().send_now
    ]


def test_proposals_assigned_same_index_cause_no_retry_loop() -> None:
    """A leader may report indexes from earlier terms; the ambiguous proposal is retried later."""
    raft = Raft(RaftConfig('b', ('a', 'b', 'c'), retry_ticks=4), Restored(), Random(1))
    raft.receive(Heartbeat(4, 'a', 0, 0))
    raft.propose('one', b'1')
    raft.propose('two', b'2')

    def forwards() -> int:
        count = 0
        while (effects := raft.take_effects()) is not None:
            for send in (*effects.send_now, *effects.send_after):
                count += isinstance(send.message, ProposalForward)
        return count

    assert forwards() == 1
    for _ in range(3):
        raft.receive(ProposalReply(3, 'a', ('one',), (5,)))
        raft.receive(ProposalReply(3, 'a', ('two',), (5,)))
        assert forwards() == 0
    for _ in range(4):
        raft.tick()
    assert forwards() == 1
