"""While messages are queued for a slow radio, Raft creates no more and treats none as lost."""

from __future__ import annotations

from collections.abc import Iterable

from raft_cluster import Cluster

from swarm_consensus.core.log.raft.effects import ProposalOutcome
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    Heartbeat,
    HeartbeatReply,
    ProposalForward,
)
from swarm_consensus.core.log.raft.raft import Raft


def elected(**settings: int) -> Cluster:
    swarm = Cluster('abc', append_target_bytes=200, heartbeat_ticks=1, **settings)
    swarm.elect('a')
    swarm.run(4)
    return swarm


def made(raft: Raft, kind: type) -> list:
    """Return a robot's outgoing messages of one type; writes complete immediately."""
    found = []
    while (effects := raft.take_effects()) is not None:
        for send in (*effects.send_now, *effects.send_after):
            if isinstance(send.message, kind):
                found.append(send.message)
        if effects.persist is not None and effects.persist.last_index_and_term is not None:
            raft.on_persisted(*effects.persist.last_index_and_term)
    return found


def indexes(appends: Iterable[AppendEntries]) -> list[int]:
    return [entry.index for append in appends for entry in append.entries]


def test_paused_leader_batches_entries_into_one_append() -> None:
    leader = elected()['a']
    leader.propose('first', b'x')
    assert indexes(made(leader, AppendEntries)) == [2]
    leader.set_sending_paused(True, False)
    for number in range(3):
        leader.propose(f'more{number}', b'x')
        assert made(leader, AppendEntries) == []
    leader.set_sending_paused(False, False)
    [append] = made(leader, AppendEntries)
    assert indexes([append]) == [3, 4, 5]
    # Unpausing a second time has no effect.
    leader.set_sending_paused(False, False)
    assert made(leader, AppendEntries) == []


def test_queued_append_is_not_retransmitted_when_heartbeats_overtake_it() -> None:
    leader = elected()['a']
    leader.propose('first', b'x')
    assert indexes(made(leader, AppendEntries)) == [2]
    leader.set_sending_paused(True, False)
    rounds = []
    for _ in range(5):
        leader.tick()
        rounds += [beat.round for beat in made(leader, Heartbeat) if beat.round]
        for follower in 'bc':
            leader.receive(HeartbeatReply(leader.term, follower, rounds[-1], 1))
        assert made(leader, AppendEntries) == []
    assert len(rounds) == 5
    # The append has now been sent. It counts as lost if the next round's replies do not cover it.
    leader.set_sending_paused(False, False)
    assert made(leader, AppendEntries) == []
    for _ in range(3):
        leader.tick()
        [beat] = [beat for beat in made(leader, Heartbeat) if beat.round]
        leader.receive(HeartbeatReply(leader.term, 'b', beat.round, 1))
    assert 2 in indexes(made(leader, AppendEntries))


def test_append_queued_with_heartbeat_is_not_treated_as_lost() -> None:
    leader = elected()['a']
    leader.propose('first', b'x')
    leader.tick()
    effects = leader.take_effects()
    beats = [s.message for s in effects.send_now if isinstance(s.message, Heartbeat)]
    assert indexes(s.message for s in effects.send_now if isinstance(s.message, AppendEntries))
    leader.receive(HeartbeatReply(leader.term, 'b', beats[-1].round, 1))
    assert made(leader, AppendEntries) == []


def test_paused_follower_holds_back_proposal_forwards() -> None:
    swarm = elected()
    follower = swarm['b']
    follower.set_sending_paused(True, False)
    for number in range(4):
        follower.propose(f'b{number}', b'x', 50)
        assert made(follower, ProposalForward) == []
    follower.set_sending_paused(False, False)
    [forward] = made(follower, ProposalForward)
    assert len(forward.request_ids) == 4
    # A queued forward is not retried; the retry timer restarts once it has been sent.
    follower.set_sending_paused(True, False)
    for _ in range(8):
        follower.tick()
        follower.receive(Heartbeat(follower.term, 'a', 1, 0))
        assert made(follower, ProposalForward) == []
    follower.set_sending_paused(False, False)
    assert made(follower, ProposalForward) == []


def test_append_size_is_limited_to_target_bytes() -> None:
    leader = elected()['a']
    for number in range(10):
        leader.propose(str(number), bytes(60))
    appends = made(leader, AppendEntries)
    assert indexes(appends) == list(range(2, 12))
    assert max(len(append.entries) for append in appends) == 2
    leader.propose('large', bytes(1_000))
    assert indexes(made(leader, AppendEntries)) == [12]


def test_large_proposal_is_accepted_if_none_is_in_flight() -> None:
    swarm = elected(uncommitted_bytes_max=10, entry_bytes_max=100)
    large = swarm.propose('a', bytes(100))
    second = swarm.propose('a', b'x')
    swarm.settle()
    assert swarm.result(large).outcome is ProposalOutcome.COMMITTED
    assert swarm.result(second).outcome is ProposalOutcome.REFUSED
    forwarded = swarm.propose('b', bytes(100))
    swarm.settle()
    assert swarm.result(forwarded).outcome is ProposalOutcome.COMMITTED
