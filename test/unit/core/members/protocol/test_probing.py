"""Tests of SWIM probing: choosing targets and helpers, and handling the responses."""

from __future__ import annotations

import pytest
from swim_net import GOSSIP, PROBE, TIMEOUT, Lone, alive, dead, suspect

from swarm_consensus.core.members.protocol.config import SwimConfig, SwimConfigError
from swarm_consensus.core.members.protocol.effects import News, SwimSend
from swarm_consensus.core.members.protocol.messages import (
    Ack,
    Digest,
    MemberGossip,
    MemberState,
    Nack,
    Ping,
    PingRequest,
    Roll,
)
from swarm_consensus.core.members.protocol.swim import Swim


def answer_rounds(me, rounds):
    """Run rounds in which every ping is answered, and return the pinged robots."""
    asked = []
    for _ in range(rounds * PROBE):
        me.pass_time(1)
        for send in me.sent(Ping):
            asked += send.to
            for robot in send.to:
                me.hear(robot, Ack(send.message.number, robot))
        me.taken()
    return asked


def test_each_probe_cycle_covers_all_robots_in_new_order():
    names = [f'r{n}' for n in range(8)]
    me = Lone(*names)
    asked = answer_rounds(me, 40)
    # Each robot is pinged at least once in any 2n - 1 consecutive rounds.
    assert len(asked) >= 39
    starts = range(len(asked) - 15)
    assert all(set(asked[start : start + 15]) == set(names) for start in starts)
    turns = {tuple(asked[n : n + 8]) for n in range(0, 32, 8)}
    assert len(turns) > 1


def test_a_ping_is_answered():
    me = Lone('a')
    me.hear('a', Ping(9))
    assert me.taken() == [SwimSend(('a',), Ack(9, 'me'))]


def test_robot_is_not_suspected_before_the_least_silence():
    me = Lone('a')
    me.swim.set_neighbours((), (), (), silence_ticks_min=4 * PROBE)
    me.hear('a', Ping(1))
    me.pass_time(4 * PROBE - 1)
    assert len(me.sent(Ping)) > 1 and not me.told(News.SUSPECTED)
    me.pass_time(4 * PROBE)
    assert me.told(News.SUSPECTED) == ['a']


def test_helpers_are_asked_only_in_a_round_that_can_end_in_a_suspicion():
    me = Lone('a', 'b')
    me.swim.set_neighbours(('a',), (), (), silence_ticks_min=8 * PROBE)
    me.hear('a', Ping(1))
    me.pass_time(4 * PROBE)
    assert me.sent(Ping) and not me.sent(PingRequest)
    me.pass_time(12 * PROBE)
    assert me.sent(PingRequest) and 'a' in me.told(News.SUSPECTED)


def test_several_silent_neighbours_are_suspected_after_twice_the_least_silence():
    me = Lone('a', 'b')
    me.swim.set_neighbours(('a', 'b'), (), (), silence_ticks_min=8 * PROBE)
    me.hear('a', Ping(1))
    me.hear('b', Ping(1))
    me.pass_time(16 * PROBE - 1)
    assert not me.told(News.SUSPECTED)
    me.pass_time(9 * PROBE)
    assert sorted(me.told(News.SUSPECTED)) == ['a', 'b']


def test_unresponsive_robot_is_probed_indirectly_then_suspected():
    me = Lone('a', 'b', 'c', 'd')
    ping = me.wait_for(Ping)
    (target,) = ping.to
    me.taken()
    me.pass_time(TIMEOUT - 1)
    assert not me.sent(PingRequest)
    me.pass_time(1)
    (request,) = me.sent(PingRequest)
    # A single message is sent to all helpers.
    assert len(request.to) == 3 and target not in request.to
    assert request.message == PingRequest(ping.message.number, (target,))
    # A robot that hears no peer would keep its suspicion to itself.
    me.swim.record_contact(request.to[0], 1)
    me.pass_time(PROBE - TIMEOUT)
    assert me.told(News.SUSPECTED) == [target]
    assert me.claims() == [suspect(target, 'me')]


def test_indirect_ack_prevents_suspicion():
    me = Lone('a', 'b')
    ping = me.wait_for(Ping)
    (target,), (helper,) = ping.to, {'a', 'b'} - set(ping.to)
    me.wait_for(PingRequest)
    me.hear(helper, Ack(ping.message.number, target))
    me.pass_time(PROBE - TIMEOUT)
    assert not me.told(News.SUSPECTED) and me.swim.health == 0


def test_unsolicited_ack_is_ignored():
    me = Lone('a', 'b')
    ping = me.wait_for(Ping)
    (target,), (other,) = ping.to, {'a', 'b'} - set(ping.to)
    # The first ack comes before help was requested, and the second has the wrong ping number.
    me.hear(other, Ack(ping.message.number, target), Ack(ping.message.number + 1, other))
    assert me.swim.dropped['UNASKED'] == 2
    me.pass_time(PROBE)
    assert me.told(News.SUSPECTED) == [target]


def test_probe_ends_early_when_all_helpers_nack():
    me = Lone('a', 'b', 'c')
    ping = me.wait_for(Ping)
    request = me.wait_for(PingRequest)
    for helper in request.to:
        me.hear(helper, Nack(ping.message.number, ping.to))
    assert me.told(News.SUSPECTED) == list(ping.to)
    # All helpers responded, so this robot considers itself healthy.
    assert me.swim.health == 0


@pytest.mark.parametrize('heard', [0, 1])
def test_missing_nacks_degrade_local_health(heard):
    me = Lone('a', 'b', 'c')
    ping = me.wait_for(Ping)
    request = me.wait_for(PingRequest)
    for helper in request.to[:heard]:
        me.hear(helper, Nack(ping.message.number, ping.to))
    me.taken()
    me.pass_time(PROBE - TIMEOUT)
    assert me.swim.health == 2 - heard
    # Its probe rounds now get longer in proportion to its health score.
    first = me.wait_for(Ping)
    me.taken()
    me.pass_time((2 - heard) * PROBE)
    assert first and not me.sent(Ping)


def test_indirect_probe_forwards_ack():
    me = Lone('a', 'b')
    me.taken()
    me.hear('a', PingRequest(5, ('b',)))
    (ping,) = me.sent(Ping)
    assert ping.to == ('b',)
    me.hear('b', Ack(ping.message.number, 'b'))
    assert me.sent(Ack) == [SwimSend(('a',), Ack(5, 'b'))]
    me.taken()
    me.pass_time(TIMEOUT)
    assert not me.sent(Nack)


def test_failed_indirect_probe_sends_nack():
    me = Lone('a', 'b')
    me.hear('a', PingRequest(5, ('b',)))
    me.pass_time(TIMEOUT)
    assert me.sent(Nack) == [SwimSend(('a',), Nack(5, ('b',)))]


@pytest.mark.parametrize('robots', [(), ('me',), ('b', 'b'), ('',), ('a',)])
def test_malformed_ping_requests_are_counted(robots):
    me = Lone('a', 'b')
    me.hear('a', PingRequest(5, robots))
    assert me.swim.dropped['MALFORMED'] == 1 and not me.sent(Ping)


def test_pending_ping_requests_are_bounded():
    me = Lone('a', 'b')
    for number in range(300):
        me.hear('a', PingRequest(number, ('b',)))
    assert me.swim.dropped['FULL'] == 300 - 256


def test_suspect_is_notified_when_probed_or_heard():
    me = Lone('a', 'b')
    me.gossip('a', suspect('b', 'a'))
    warning = SwimSend(('b',), MemberGossip((suspect('b', 'a'),)))
    me.taken()
    me.swim.record_contact('b', 1)
    me.pass_time(1)
    assert warning in me.sends
    me.taken()
    asked = set()
    me.pass_time(GOSSIP)
    me.taken()
    for _ in range(3 * PROBE):
        me.pass_time(1)
        if me.sent(Ping):
            asked |= set(me.sent(Ping)[0].to)
            assert (warning in me.sends) == (me.sent(Ping)[0].to == ('b',))
            me.taken()
    assert 'b' in asked


def test_suspect_dies_at_timeout_that_confirmations_shorten():
    # With only two robots, no third one can confirm the suspicion.
    me = Lone('b', suspicion_multiplier=2)
    me.gossip('b', alive('b'))
    me.wait_for(Ping)
    me.pass_time(PROBE)
    assert me.told(News.SUSPECTED) == ['b']
    me.pass_time(2 * PROBE - 1)
    assert not me.told(News.DIED)
    me.pass_time(2)
    # This robot may be the isolated one, so it sends no accusation.
    assert me.told(News.DIED) == ['b'] and dead('b', 'me') not in me.claims()


def test_recently_heard_robots_are_not_probed():
    me = Lone('a', 'b', 'c', fresh_ticks=PROBE, targets_max=8)
    for _ in range(10 * PROBE // 20):
        for robot in ('a', 'b', 'c'):
            me.swim.record_contact(robot, 1)
        me.pass_time(20)
    assert not me.sent(Ping) and me.swim.health == 0
    # Two robots go silent, and a single ping addresses both.
    me.taken()
    for _ in range(2 * PROBE // 20):
        me.swim.record_contact('a', 1)
        me.pass_time(20)
    assert {send.to for send in me.sent(Ping)} <= {('b', 'c'), ('c', 'b')}
    assert me.sent(Ping)


def test_dead_members_are_probed_and_notified_periodically():
    me = Lone('a', 'b', reconnect_ticks=PROBE)
    me.pass_time(1_000)
    me.gossip('a', dead('b', 'a'))
    me.taken()
    me.hear('a', Ping(1))
    for _ in range(20):
        me.swim.record_contact('a', 1)
        me.pass_time(PROBE)
    assert [s for s in me.sent(Ping) if s.to == ('b',)]
    assert [s for s in me.sent(MemberGossip) if s.to == ('b',) and s.message.claims[0].robot == 'b']


def test_dead_member_that_sends_is_notified_so_it_can_refute():
    me = Lone('a', 'b')
    me.pass_time(1_000)
    me.gossip('a', dead('b', 'a'))
    me.taken()
    me.swim.record_contact('b', 1)
    me.swim.record_contact('b', 1)
    me.pass_time(1)
    # The warning is rate limited, however often the robot is heard.
    warnings = [s for s in me.sent(MemberGossip) if s.to == ('b',)]
    assert [s.message.claims[0].state for s in warnings] == [MemberState.DEAD]
    me.hear('b', MemberGossip((alive('b', 1, 1),)))
    assert me.told(News.RETURNED) == ['b']


def test_gossip_retransmissions_are_bounded_and_suppressed_by_duplicates():
    me = Lone('a', 'b', 'c')
    copies = me.config.retransmit_limit(4)
    me.gossip('a', alive('new'))
    me.pass_time(100 * GOSSIP)
    assert me.claims().count(alive('new')) == copies
    me.taken()
    me.gossip('a', alive('newer'))
    for _ in range(copies):
        me.gossip('b', alive('newer'))
    me.pass_time(100 * GOSSIP)
    # The claim is sent at least once, since some peers may hear only this robot.
    assert me.claims().count(alive('newer')) == 1
    assert me.swim.queued_updates == 0


def test_leaving_member_sends_only_left_claim():
    me = Lone('a')
    me.taken()
    me.swim.leave()
    me.pass_time(1)
    assert [claim.state for claim in me.claims()] == [MemberState.LEFT]
    me.taken()
    me.hear('a', Ping(1), MemberGossip((suspect('me', 'a'),)))
    me.pass_time(1_000)
    assert not me.sends and me.swim.refutations == 0


def test_newcomer_sends_digests_to_seed_robots_until_synced():
    me = Lone(named=('me', 'a', 'b'))
    me.pass_time(500)
    assert {send.to for send in me.sent(Digest)} == {('a',), ('b',)}
    me.hear('a', Roll('', '', (alive('a'), alive('b'), alive('c')), True))
    assert me.told(News.JOINED) == ['a', 'b', 'c']
    me.taken()
    me.pass_time(500)
    assert not me.sent(Digest)


def test_equal_member_lists_exchange_only_digests():
    one, other = Lone('a', 'b'), Lone('a', 'b')
    digest = one.wait_for(Digest, 200_000).message
    other.hear('a', digest)
    assert other.sent(Roll) == [SwimSend(('a',), Roll('', '', (), False))]


def test_member_list_is_synced_in_pages():
    names = [f'r{n:03}' for n in range(100)]
    me = Lone(*names)
    me.taken()
    me.hear('r000', Digest(0))
    pages = [send.message for send in me.sent(Roll)]
    assert len(pages) == 4 and all(page.reply for page in pages)
    assert [claim.robot for page in pages for claim in page.claims] == sorted([*names, 'me'])
    other = Lone('x', 'r050a')
    for page in pages:
        other.hear('x', page)
    # The receiver has learnt all members and replies with the two that were missing.
    assert len(other.swim.members()) == 102
    assert sorted(c.robot for s in other.sent(Roll) for c in s.message.claims) == ['r050a', 'x']


def test_death_learned_by_sync_starts_as_suspicion():
    me = Lone()
    me.gossip('a', alive('b'))
    # b was never heard directly.
    me.hear('a', Roll('', '', (dead('b', 'z'),), False))
    assert me.told(News.SUSPECTED) == ['b'] and me.swim.state('b') is MemberState.SUSPECT
    me.gossip('a', dead('b', 'z'))
    assert me.told(News.DIED) == ['b']


def test_local_stall_degrades_local_health():
    me = Lone('a')
    me.swim.on_stall()
    assert me.swim.health == 1


@pytest.mark.slow
def test_skipping_idle_ticks_equals_stepping_through_them():
    for seed in range(20):
        stepped, jumping = Lone('a', 'b', seed=seed), Lone('a', 'b', seed=seed)
        for _ in range(100):
            ticks = jumping.swim.ticks_until_due()
            assert ticks >= 1
            stepped.pass_time(ticks - 1)
            assert not stepped.sends, f'seed {seed}'
            stepped.pass_time(1)
            jumping.swim.pass_time(ticks)
            jumping._gather()
            assert stepped.taken() == jumping.taken(), f'seed {seed}'


@pytest.mark.parametrize(
    'settings',
    [
        {'probe_ticks': 30, 'probe_timeout_ticks': 15},
        {'helpers': -1},
        {'gossip_ticks': 0},
        {'targets_max': 33},
        {'named': ('a', 'b', 'c'), 'members_max': 3},
        {'named': ('a',), 'admitted': frozenset({'b'})},
        {'named': ('',)},
    ],
)
def test_invalid_swim_settings_are_rejected(settings):
    with pytest.raises(SwimConfigError):
        Swim(SwimConfig('r', 1, **settings), None)
