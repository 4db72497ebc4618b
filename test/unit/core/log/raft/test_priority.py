"""Rank biases the choice of leader but never prevents one (see election.py and transfer.py)."""

from __future__ import annotations

from random import Random

import pytest
from raft_cluster import Cluster
from swarm_testing.seeds import seeds

from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.effects import TransferEnd
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, HardState, Restored
from swarm_consensus.core.log.raft.messages import (
    Heartbeat,
    HeartbeatReply,
    TimeoutNow,
    VoteReply,
    VoteRequest,
)
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.status import Drop, Role

HANDOVER_TICKS = 80


def voter(priority: int = 10, **settings: tuple[str, ...]) -> Raft:
    """Return robot a with a one-entry log, for the test to send vote requests to."""
    members = {'voters': ('a', 'b', 'c'), **settings}
    log = (Entry(1, 1, EntryKind.NOOP),)
    config = RaftConfig('a', priority=priority, **members)
    return Raft(config, Restored(HardState(1, ''), log), Random(1))


def votes(raft: Raft, priority: int, *, term: int = 2, last: int = 1, **kind: bool) -> bool:
    raft.take_effects()
    raft.receive(VoteRequest(term, 'b', last, 1, priority=priority, **{'pre': True, **kind}))
    (send,) = raft.take_effects().send_after
    return send.message.granted


def ranked(names: str = 'abc', **priorities: int) -> Cluster:
    """Return a swarm led by `a` whose robots have reported their ranks."""
    swarm = Cluster(names, priorities=priorities)
    swarm.elect('a')
    swarm.run(4)
    return swarm


def ends(swarm: Cluster, name: str = 'a') -> list[tuple[str, TransferEnd, bool]]:
    return [(r.target, r.end, r.asked) for r in swarm.robots[name].transfers]


@pytest.mark.parametrize(('priority', 'granted'), [(9, False), (10, True), (11, True)])
@pytest.mark.parametrize('pre', [True, False])
def test_higher_priority_voter_rejects_candidate_with_equal_log(
    priority: int, granted: bool, pre: bool
) -> None:
    assert votes(voter(), priority, pre=pre) is granted


def test_pre_vote_rejection_at_term_zero_ends_round() -> None:
    swarm = Cluster('ab', priorities={'b': 1})
    swarm.campaign('a')
    assert swarm.role('a') is Role.FOLLOWER and swarm['a'].status().drops == {}


def test_newer_log_wins_vote_regardless_of_priority() -> None:
    assert votes(voter(), 0, last=2, pre=False)


def test_priority_does_not_override_stale_log() -> None:
    assert not votes(voter(), 99, last=0, pre=False)


def test_learner_votes_regardless_of_priority() -> None:
    assert votes(voter(voters=('b', 'c'), learners=('a',)), 0, pre=False)


def test_transfer_target_gets_vote_regardless_of_priority() -> None:
    raft = voter()
    raft.receive(Heartbeat(1, 'c', 0, 1))
    assert votes(raft, 0, pre=False, transfer=True)


def test_granted_vote_is_repeated_regardless_of_priority() -> None:
    raft = voter()
    assert votes(raft, 10, pre=False) and votes(raft, 0, pre=False)


def test_required_priority_decays_without_leader_and_resets_with_one() -> None:
    raft = voter()
    least = []
    for _ in range(7):
        # Ask for the next term, so that the voter's own election does not interfere.
        least.append(min(rank for rank in range(20) if votes(raft, rank, term=raft.term + 1)))
        for _ in range(20):
            raft.tick()
    assert least == [10, 8, 6, 4, 2, 0, 0]
    raft.receive(Heartbeat(5, 'c', 0, 1))
    for _ in range(10):
        raft.tick()
    assert not votes(raft, 9, term=6) and votes(raft, 10, term=6)


def test_lower_priority_robot_leads_if_highest_is_down() -> None:
    swarm = Cluster('abc', priorities={'a': 1, 'b': 5, 'c': 9})
    swarm.crash('c')
    swarm.run(45)
    assert len(swarm.leaders) == 1


@seeds(10)
def test_lower_priority_robot_leads_if_highest_cannot_win(seed: int) -> None:
    swarm = Cluster('abc', seed, priorities={'a': 0, 'b': 100})
    swarm.crash('c')
    # Drop the vote requests of b, but deliver its replies.
    swarm.lost = lambda sender, to, message: sender == 'b' and isinstance(message, VoteRequest)
    swarm.run(90)
    assert swarm.leaders == [], 'b still waits for better'
    swarm.run(60)
    assert swarm.leaders == ['a']


def test_leader_transfers_to_higher_priority_voter_after_delay() -> None:
    swarm = ranked(b=1, c=2)
    swarm.run(HANDOVER_TICKS - 5)
    assert swarm.leaders == ['a']
    swarm.run(2)
    assert swarm.leaders == ['c'] and ends(swarm) == [('c', TransferEnd.DONE, False)]
    swarm.run(10 * HANDOVER_TICKS)
    assert swarm.leaders == ['c'] and swarm['c'].term == 2, 'nobody ranks higher'


def test_equal_priorities_cause_no_transfer() -> None:
    swarm = ranked(a=3, b=3, c=3)
    swarm.run(10 * HANDOVER_TICKS)
    assert swarm.leaders == ['a'] and swarm['a'].term == 1


def test_no_handover_to_a_robot_that_lags_until_it_has_caught_up() -> None:
    swarm = ranked(c=2)
    with swarm.cut('c'):
        swarm.propose('a')
        swarm.run(HANDOVER_TICKS + 5)
        assert swarm.leaders == ['a'] and ends(swarm) == []
    swarm.run(8)
    assert swarm.leaders == ['c']


def test_no_handover_to_a_learner() -> None:
    config = RaftConfig('a', ('a', 'b'), learners=('d',))
    raft = Raft(config, Restored(), Random(1))
    while not raft.term:
        raft.tick()
        raft.receive(VoteReply(1, 'b', True, pre=True))
    raft.receive(VoteReply(1, 'b', True, pre=False))
    for _ in range(2 * HANDOVER_TICKS):
        raft.tick()
        while (effects := raft.take_effects()) is not None:
            if effects.persist is not None and effects.persist.entries:
                raft.on_persisted(1, 1)
            for send in effects.send_now:
                if isinstance(send.message, Heartbeat):
                    for name, rank in (('b', 0), ('d', 9)):
                        raft.receive(HeartbeatReply(1, name, send.message.round, 1, rank))
        assert raft.leader == 'a' and raft.status().transfer == ''
    assert raft.commit_index == 1


def test_failed_priority_transfers_are_retried_with_backoff() -> None:
    swarm = ranked(c=2)
    swarm.lost = lambda sender, to, message: isinstance(message, TimeoutNow)
    began, before = [], ''
    for tick in range(2000):
        swarm.run(1)
        transfer = swarm['a'].status().transfer
        if transfer and not before:
            began.append(tick)
        before = transfer
    gaps = [later - earlier for earlier, later in zip(began, began[1:], strict=False)]
    assert gaps == [160, 320, 640] and swarm.leaders == ['a']
    assert ends(swarm) == [('c', TransferEnd.TIMEOUT, False)] * 4


def test_transfer_without_target_prefers_higher_priority_on_equal_logs() -> None:
    swarm = ranked('abcd', a=9, b=1, c=7, d=3)
    swarm.transfer('a')
    swarm.settle()
    assert swarm.leaders == ['c'] and ends(swarm) == [('c', TransferEnd.DONE, True)]


def test_priority_transfer_also_requested_by_user_is_reported_as_requested() -> None:
    swarm = ranked(c=2)
    swarm.lost = lambda sender, to, message: isinstance(message, TimeoutNow)
    swarm.run(HANDOVER_TICKS + 1)
    swarm.transfer('a', 'c')
    swarm.run(10)
    assert ends(swarm) == [('c', TransferEnd.TIMEOUT, True)]


def test_priority_changed_across_reboot_takes_effect() -> None:
    swarm = ranked()
    swarm.crash('b')
    swarm.restart('b', priority=4)
    swarm.run(HANDOVER_TICKS + 5)
    assert swarm.leaders == ['b']


@pytest.mark.parametrize('rank', [-1, 2**62 + 1])
def test_out_of_range_priority_is_dropped(rank: int) -> None:
    swarm = ranked()
    swarm.receive('a', HeartbeatReply(1, 'b', 1, 1, rank))
    swarm.receive('b', VoteRequest(2, 'c', 1, 1, pre=True, priority=rank))
    for name in 'ab':
        assert swarm[name].status().drops[Drop.OUT_OF_RANGE] == 1


@seeds(20)
def test_highest_priority_robot_eventually_leads(seed: int) -> None:
    random = Random(seed)
    ranks = {name: random.randrange(4) for name in 'abcde'}
    swarm = Cluster('abcde', seed, priorities=ranks)
    for _ in range(5):
        victim = random.choice('abcde')
        swarm.crash(victim)
        swarm.run(random.randint(10, 60))
        swarm.restart(victim)
    swarm.run(60 + 4 * HANDOVER_TICKS)
    (leader,) = swarm.leaders
    assert ranks[leader] == max(ranks.values()), ranks
