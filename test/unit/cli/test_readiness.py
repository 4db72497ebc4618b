"""Tests of how `swarm up` derives readiness from the statuses of the robots it started."""

from __future__ import annotations

from swarm_consensus.cli._support.readiness import standing_of
from swarm_consensus.msg import SwarmStatus

TOPICS = {name: f'/{name}/swarm_status' for name in ('a', 'b', 'c')}


def test_readiness_names_leaderless_robots_when_others_have_a_leader() -> None:
    """
    A robot added to the file but not yet admitted is not reported as running on another machine.
    """
    heard = {name: SwarmStatus(leader='a') for name in TOPICS}
    assert standing_of(TOPICS, heard, ()).complete
    heard['c'] = SwarmStatus()
    standing = standing_of(TOPICS, heard, ())
    assert (standing.leader, standing.astray) == ('', ('c',))
    assert not standing_of(TOPICS, {'a': heard['a'], 'c': heard['c']}, ()).astray
    # With no leader or two leaders, no single robot is reported as astray.
    heard['b'] = SwarmStatus(leader='b')
    assert not standing_of(TOPICS, heard, ()).astray


def test_guests_are_ready_once_they_have_peers() -> None:
    """Guests have no leader until they are admitted to the log."""
    alone = SwarmStatus(guest=True, alive=['a'])
    among = SwarmStatus(guest=True, alive=['a', 'b', 'r'])
    topics = {'a': '/a/swarm_status', 'b': '/b/swarm_status'}
    assert not standing_of(topics, {'a': alone, 'b': among}, ()).complete
    standing = standing_of(topics, {'a': among, 'b': among}, ())
    assert standing.complete and standing.guests == ('a', 'b') and not standing.leader
    with_one = {'a': among, 'b': SwarmStatus(leader='r')}
    assert standing_of(topics, with_one, ()).leader == 'r'
    assert not standing_of(topics, with_one, ()).astray
