"""Tests of how `swarm up` derives readiness from the statuses of the robots it started."""

from __future__ import annotations

from swarm_consensus.cli._support.readiness import readiness_of
from swarm_consensus.msg import SwarmStatus

TOPICS = {name: f'/{name}/swarm_status' for name in ('a', 'b', 'c')}


def test_readiness_names_leaderless_robots_when_others_have_a_leader() -> None:
    """
    A robot added to the file but not yet admitted is not reported as running on another machine.
    """
    heard = {name: SwarmStatus(leader='a') for name in TOPICS}
    assert readiness_of(TOPICS, heard, ()).complete
    heard['c'] = SwarmStatus()
    readiness = readiness_of(TOPICS, heard, ())
    assert (readiness.leader, readiness.astray) == ('', ('c',))
    assert not readiness_of(TOPICS, {'a': heard['a'], 'c': heard['c']}, ()).astray
    # With no leader or two leaders, no single robot is reported as astray.
    heard['b'] = SwarmStatus(leader='b')
    assert not readiness_of(TOPICS, heard, ()).astray


def test_guests_are_ready_once_they_have_peers() -> None:
    """Guests have no leader until they are admitted to the log."""
    alone = SwarmStatus(guest=True, alive=['a'])
    among = SwarmStatus(guest=True, alive=['a', 'b', 'r'])
    topics = {'a': '/a/swarm_status', 'b': '/b/swarm_status'}
    assert not readiness_of(topics, {'a': alone, 'b': among}, ()).complete
    readiness = readiness_of(topics, {'a': among, 'b': among}, ())
    assert readiness.complete and readiness.guests == ('a', 'b') and not readiness.leader
    with_one = {'a': among, 'b': SwarmStatus(leader='r')}
    assert readiness_of(topics, with_one, ()).leader == 'r'
    assert not readiness_of(topics, with_one, ()).astray
