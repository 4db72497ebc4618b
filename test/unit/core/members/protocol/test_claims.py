"""Tests of which claim about a robot takes precedence, regardless of arrival order."""

from __future__ import annotations

import itertools
from random import Random

import pytest
from swim_net import Lone, alive, dead, left, suspect

from swarm_consensus.core.members.protocol.effects import News
from swarm_consensus.core.members.protocol.messages import Claim, MemberGossip, MemberState


def test_unknown_robot_joins_on_first_message():
    me = Lone()
    me.swim.record_contact('new', 7)
    me.pass_time(30)
    assert me.told(News.JOINED) == ['new']
    assert alive('new', 7) in me.claims()


def test_a_suspect_is_a_member_until_it_is_declared_dead():
    me = Lone('a', 'b', 'c')
    me.gossip('a', suspect('b', 'a'))
    assert me.told(News.SUSPECTED) == ['b'] and me.swim.state('b') is MemberState.SUSPECT
    me.gossip('a', dead('b', 'a'))
    # b was just heard directly, so the DEAD claim counts only as another accusation.
    assert me.swim.state('b') is MemberState.SUSPECT and not me.told(News.DIED)
    me.pass_time(1_000)
    me.gossip('a', dead('b', 'a'))
    assert me.told(News.DIED) == ['b'] and me.swim.state('b') is MemberState.DEAD


def test_suspicion_is_refuted_immediately_with_higher_incarnation():
    me = Lone('a')
    me.gossip('a', suspect('me', 'a'))
    assert me.claims() == [alive('me', 1, 1)] and me.swim.health == 1
    me.taken()
    me.pass_time(2 * 30)
    me.taken()
    me.gossip('a', dead('me', 'a', refutations=5))
    assert me.claims() == [alive('me', 1, 6)]


def test_stale_suspicion_is_answered_with_current_alive_claim():
    me = Lone('a')
    me.gossip('a', suspect('me', 'a'))
    me.pass_time(100)
    me.taken()
    me.gossip('a', suspect('me', 'a'))
    assert me.claims() == [alive('me', 1, 1)]


@pytest.mark.parametrize(
    'claim', [suspect('me', 'a', incarnation=2), dead('me', 'a', refutations=2**32 - 1)]
)
def test_impossible_claim_is_counted_and_not_refuted(claim):
    me = Lone('a')
    me.gossip('a', claim)
    assert me.swim.dropped['FALSE'] == 1 and me.swim.refutations == 0


def test_claim_about_earlier_boot_is_not_refuted():
    me = Lone('a')
    me.gossip('a', dead('me', 'a', incarnation=0))
    assert me.swim.refutations == 0 and not me.swim.dropped['FALSE']


def test_refutation_clears_suspicion():
    me = Lone('a', 'b')
    me.gossip('a', suspect('b', 'a'))
    me.gossip('a', alive('b'))
    assert me.swim.state('b') is MemberState.SUSPECT
    me.gossip('a', alive('b', 1, 1))
    assert me.told(News.REFUTED) == ['b'] and me.swim.state('b') is MemberState.ALIVE
    me.gossip('a', suspect('b', 'a'))
    assert me.swim.state('b') is MemberState.ALIVE


def test_left_state_overrides_dead_state_in_any_order():
    me = Lone('a', 'b')
    me.pass_time(1_000)
    me.gossip('a', dead('b', 'a'))
    me.gossip('a', left('b'))
    assert me.swim.state('b') is MemberState.LEFT and me.told(News.LEFT) == ['b']
    me.gossip('a', dead('b', 'a'))
    assert me.swim.state('b') is MemberState.LEFT


def test_newer_boot_is_detected_and_older_boot_is_ignored():
    me = Lone('a', 'b')
    me.swim.record_contact('b', 2)
    me.pass_time(1)
    assert me.told(News.REBOOTED) == ['b']
    me.gossip('a', left('b', 1), dead('b', 'a', 1), alive('b', 1, 9))
    assert me.swim.state('b') is MemberState.ALIVE
    me.gossip('a', left('b', 2))
    me.swim.record_contact('b', 3)
    me.pass_time(1)
    assert me.told(News.RETURNED) == ['b'] and me.swim.state('b') is MemberState.ALIVE


@pytest.mark.slow
def test_claim_order_does_not_affect_member_state():
    claims = [
        alive('b', 1), suspect('b', 'a', 1), dead('b', 'a', 1), alive('b', 1, 1),
        left('b', 1, 1), alive('b', 2), dead('b', 'a', 2),
    ]  # fmt: skip
    found = set()
    for order in itertools.permutations(claims):
        me = Lone('a')
        me.gossip('a', *order)
        found.add(me.swim.members()[1])
    assert len(found) == 1 and found.pop().state is MemberState.DEAD


def test_departure_of_unknown_robot_is_stored_without_event():
    me = Lone('a')
    me.gossip('a', left('gone'))
    assert me.swim.state('gone') is MemberState.LEFT and not me.events
    # A late ALIVE claim arrives from a robot that has not heard of the departure.
    me.gossip('a', alive('gone'))
    assert me.swim.state('gone') is MemberState.LEFT


def test_departed_member_is_forgotten_after_timeout_since_departure():
    me = Lone('a', keep_ticks=1_000, sync_ticks=100_000)
    me.gossip(
        'a',
        Claim('gone', 1, 0, MemberState.LEFT, '', 7),
        Claim('old', 1, 0, MemberState.LEFT, '', 10),
    )
    # The ten seconds have expired for 'old', while 'gone' has three left.
    assert me.swim.state('old') is None
    for _ in range(4):
        me.swim.record_contact('a', 1)
        me.pass_time(100)
    assert me.swim.state('gone') is None and me.told(News.FORGOTTEN) == ['gone']


def test_configured_robots_are_never_forgotten():
    me = Lone('a', 'b', named=('b',), keep_ticks=100)
    me.gossip('a', left('b'))
    me.pass_time(1_000)
    assert me.swim.state('b') is MemberState.LEFT


def test_member_list_is_bounded_and_evicts_departed_members():
    me = Lone('a', 'b', members_max=5, named=('z',))
    me.gossip('a', alive('c'), alive('d'))
    # This robot takes one slot, and one is reserved for the named robot.
    assert me.swim.state('c') is not None and me.swim.state('d') is None
    assert me.swim.dropped['FULL'] == 1
    me.gossip('a', left('c'), alive('d'), left('e'), alive('z'))
    assert me.swim.state('c') is None and me.swim.state('d') is MemberState.ALIVE
    assert me.swim.state('e') is None and me.swim.state('z') is MemberState.ALIVE


def test_claims_about_unlisted_robots_are_dropped():
    me = Lone('a', admitted=frozenset({'a', 'b'}))
    me.gossip('a', alive('b'), alive('stranger'))
    me.hear('stranger', MemberGossip((dead('a', 'stranger'),)))
    assert [member.robot for member in me.swim.members()] == ['a', 'b']
    assert me.swim.state('a') is MemberState.ALIVE and me.swim.dropped['STRANGER'] == 2


@pytest.mark.parametrize(
    'claim',
    [
        Claim('', 1, 0, MemberState.ALIVE),
        Claim('b', 1, 0, MemberState.DEAD),
        Claim('b', 1, 0, MemberState.LEFT, 'a'),
    ],
)
def test_malformed_claims_are_counted(claim):
    me = Lone('a')
    me.gossip('a', claim)
    assert me.swim.dropped['MALFORMED'] == 1 and len(me.swim.members()) == 1


@pytest.mark.slow
def test_random_claims_never_crash_or_lower_member_version():
    for seed in range(200):
        random = Random(seed)
        me = Lone('a', 'b', seed=seed, members_max=6, keep_ticks=500, ticks_per_second=10)
        newest: dict[str, tuple[int, int]] = {}
        for _ in range(60):
            state = random.choice(list(MemberState))
            accused = state in (MemberState.SUSPECT, MemberState.DEAD)
            claim = Claim(
                random.choice(('me', 'a', 'b', 'c', 'd', 'e', 'f')), random.randrange(3),
                random.randrange(3), state, random.choice('ab') if accused else '',
                random.randrange(80),
            )  # fmt: skip
            me.gossip(random.choice('ab'), claim)
            me.pass_time(random.randrange(40))
            assert len(me.swim.members()) < 6, f'seed {seed}'
            known = {member.robot: member for member in me.swim.members()}
            for robot in me.told(News.FORGOTTEN):
                newest.pop(robot, None)
            me.taken()
            for robot, member in known.items():
                version = (member.incarnation, member.refutations)
                assert version >= newest.get(robot, version), f'seed {seed}'
                newest[robot] = version
