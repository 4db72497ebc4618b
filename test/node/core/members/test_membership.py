"""
Membership of real processes: robots die, leave, join without being listed, and return.

test/unit/core/members/test_membership_service.py checks the detection times, on virtual time.
"""

from __future__ import annotations

from collections.abc import Iterator
import time

import pytest
from swarm_testing import member_checks
from swarm_testing.fleet import Fleet, on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.robot_processes import SWARM, RobotProcesses, names
from swarm_testing.swarm_probe import DECIDED, LATCHED, SwarmProbe

from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import write_keys
from swarm_consensus.msg import MemberEvent, PeerStatus

COUNT = 6
GUEST = 'scout'
FUSED = {
    'subjects': ['animal', 'weather'],
    'subject.weather.labels': ['dry', 'wet'],
    'subject.weather.level': 'fused',
    'subject.weather.quorum': '1',
    'subject.weather.confidence': 0.8,
    'subject.weather.evidence_age_max': 0.0,
    'subject.weather.deadline': 600.0,
}
# Silence before a probe, plus the wait for the next probe round, plus the round itself.
SUSPECTED_S = 1.0 + 0.5 + 0.5


def state_of(probe, robot, other):
    """Return the state of `other` as seen by `robot`, or None if it is unknown."""
    status = probe.statuses.get(robot)
    for peer in () if status is None else status.peers:
        if peer.robot == other:
            return peer.state
    return None


def all_see(probe, robots, other, state):
    return all(state_of(probe, robot, other) == state for robot in robots if robot != other)


def told(events, robot, kind):
    """Return the robots that reported an event of this kind about `robot`."""
    return [n for n, list_ in events.items()
            if any(e.event == kind and e.robot == robot for e in list_)]  # fmt: skip


@pytest.mark.alone
def test_membership_distinguishes_a_crash_from_a_graceful_leave(processes, figure):
    robots = RobotProcesses(processes, 5)
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        events = {
            name: probe.collect(MemberEvent, f'/{name}/member_events', LATCHED)
            for name in robots.names
        }
        probe.wait_until_ready()
        probe.wait_for(
            lambda: all(
                all_see(probe, robots.names, r, PeerStatus.STATE_ALIVE) for r in robots.names
            )
        )
        victim, leaver = [r for r in robots.names if r != probe.leader()][:2]
        others = [r for r in robots.names if r not in (victim, leaver)]
        incarnation = probe.statuses[victim].incarnation

        began = time.monotonic()
        robots.kill([victim])
        probe.wait_for(lambda: all(victim not in probe.statuses[r].alive for r in others))
        missed = time.monotonic() - began
        probe.wait_for(lambda: all_see(probe, others, victim, PeerStatus.STATE_DEAD))
        dead = time.monotonic() - began
        figure(f'killed: out of `alive` at all after {missed:.2f} s, dead after {dead:.2f} s')
        probe.wait_for(lambda: set(others) <= set(told(events, victim, MemberEvent.DIED)))
        accusers = [e.accuser for r in others for e in events[r] if e.event == MemberEvent.DIED]
        assert set(accusers) <= set(others) | {leaver}

        began = time.monotonic()
        assert robots[leaver].interrupt() == 0
        probe.wait_for(lambda: all_see(probe, others, leaver, PeerStatus.STATE_LEFT))
        figure(f'left: known to all after {time.monotonic() - began:.2f} s')
        # The robot that left is never declared dead, and is removed from `alive` immediately.
        probe.turn(2 * SUSPECTED_S)
        assert not told(events, leaver, MemberEvent.DIED)
        probe.wait_for(lambda: set(others) <= set(told(events, leaver, MemberEvent.LEFT)))
        assert all(leaver not in probe.statuses[r].alive for r in others)

        # Both robots restart, and are reported as returned.
        probe.forget([victim, leaver])
        robots.start(victim)
        robots.start(leaver)
        probe.wait_until_ready()
        for robot in (victim, leaver):
            probe.wait_for(lambda: all_see(probe, robots.names, robot, PeerStatus.STATE_ALIVE))  # noqa: B023
            probe.wait_for(lambda: set(others) <= set(told(events, robot, MemberEvent.RETURNED)))  # noqa: B023
        assert probe.statuses[victim].incarnation > incarnation
    assert not any('Traceback' in robots[name].output for name in robots.names)


def guest_takes_part(processes, count, parameters):
    """Check that an unlisted robot can join, take part and leave."""
    robots = RobotProcesses(processes, count, {**FUSED, 'membership': 'open', **parameters})
    robots.start_all()
    everybody = [*robots.names, GUEST]
    with SwarmProbe(everybody) as probe:
        events = {
            name: probe.collect(MemberEvent, f'/{name}/member_events', LATCHED)
            for name in robots.names
        }
        probe.wait_until_ready(robots.names)
        guest = robots.start(GUEST)
        probe.wait_for(lambda: all_see(probe, everybody, GUEST, PeerStatus.STATE_ALIVE))
        # The guest's own status may arrive last.
        probe.wait_for(
            lambda: all(
                r in probe.statuses and sorted(probe.statuses[r].alive) == sorted(everybody)
                for r in everybody
            )
        )
        assert probe.statuses[GUEST].guest
        assert [p.robot for p in probe.statuses['robot_1'].peers if p.guest] == [GUEST]
        # Events use a different topic than the status, so they may arrive later.
        probe.wait_for(lambda: told(events, GUEST, MemberEvent.JOINED) == robots.names)

        # A guest's evidence counts at the level `fused`, even if it is the only evidence. Publish
        # repeatedly, because the new guest's subscription may not be matched yet.
        probe.keep_believing(GUEST, 'wet', subject='weather', labels=('dry', 'wet'))
        decisions = probe.wait_for_decision('weather')
        assert all(d.choice == 'wet' and d.voters == [GUEST] for d in decisions.values())
        # At other levels, the guest can neither vote nor propose.
        probe.believe(GUEST, 'dog', 'animal/1')
        # The guest may not have matched this client yet.
        answer = probe.insist(lambda: probe.propose(GUEST, 'goal', 'mine')).decision
        assert 'guest' in answer.reason
        for robot in robots.names:
            probe.believe(robot, 'cat', 'animal/1')
        decided = probe.wait_for_decision('animal/1', robots.names)
        assert all(d.choice == 'cat' and GUEST not in d.voters for d in decided.values())
        assert probe.proposed(probe.propose('robot_1', 'goal', 'go')).status == DECIDED
        assert sorted(probe.statuses['robot_1'].voters) == robots.names[:5]
        assert GUEST not in (*probe.statuses['robot_1'].learners,)

        assert guest.interrupt() == 0
        probe.wait_for(lambda: all_see(probe, robots.names, GUEST, PeerStatus.STATE_LEFT))
        assert not told(events, GUEST, MemberEvent.DIED)
    assert 'Traceback' not in guest.output
    assert not any('Traceback' in robots[name].output for name in robots.names)


@pytest.mark.soak
def test_unlisted_robot_joins_as_a_guest_participates_and_leaves(processes):
    guest_takes_part(processes, COUNT, {})


def test_guest_needs_a_key_in_a_swarm_with_keys(processes, tmp_path):
    write_keys(tmp_path / 'keys', deal(SWARM, [*names(3), GUEST], 1))
    guest_takes_part(processes, 3, {'keys_folder': str(tmp_path / 'keys')})


def test_closed_swarm_rejects_unlisted_robots(processes):
    robots = RobotProcesses(processes, 2)
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        closed = robots.start(GUEST)
        assert closed.wait() == 2
        assert 'write `membership: open` for all robots' in closed.output
        # A robot that is configured for an open swarm is ignored.
        robots.start('other', {'membership': 'open'})
        probe.wait_for(lambda: all(probe.statuses[r].frames.stranger > 0 for r in robots.names))
        assert all(len(probe.statuses[r].peers) == 1 for r in robots.names)


# -- networks --------------------------------------------------------------------------------------


@pytest.fixture
def fleet(processes) -> Iterator[Fleet]:
    """Six robots on six hosts."""
    with on_hosts(processes, Namespaces(COUNT)) as hosts:
        robots = RobotProcesses(processes, COUNT, FUSED)
        with Fleet(hosts, robots, processes) as fleet:
            yield fleet


@pytest.mark.soak
@pytest.mark.alone
def test_membership_recovers_after_a_partition_heals(fleet, figure):
    everybody = fleet.names
    fleet.wait_until_ready(everybody)
    halves = everybody[:3], everybody[3:]
    fleet.hosts.cut_off(range(3))
    began = time.monotonic()
    for half, other in (halves, halves[::-1]):
        for robot in half:
            fleet.at(robot, member_checks.wait_for, half, PeerStatus.STATE_ALIVE)
            fleet.at(robot, member_checks.wait_for, other, PeerStatus.STATE_DEAD)
    took = time.monotonic() - began
    figure(f'split: the other half is dead to all after {took:.1f} s')
    fleet.hosts.heal()
    began = time.monotonic()
    for robot in everybody:
        fleet.at(robot, member_checks.wait_for, everybody, PeerStatus.STATE_ALIVE)
    figure(f'healed: all are alive to all after {time.monotonic() - began:.1f} s')
    fleet.wait_until_ready(everybody)
