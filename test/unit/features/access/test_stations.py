"""A station learns which robots were admitted and revoked."""

from __future__ import annotations

from dataclasses import replace

from swarm_testing.access_swarm import AccessSwarm
from swarm_testing.keyed_swarm import OBSERVER, holder, stranger_keys
from swarm_testing.virtual_stations import StationSwarm

from swarm_consensus.core.runtime.events import Notice


class Fleet(AccessSwarm, StationSwarm):
    """A swarm with an operator that accepts calls."""


def test_a_station_follows_earlier_and_later_changes():
    swarm = Fleet(4)
    for number in range(10):
        swarm.admit('r1', f'person_{number}', 'observer')
    swarm.admit('r1', 'scout')
    swarm.add_guest('scout')
    swarm.run(2.0)
    station = swarm.add_station(
        'person_3', stranger_keys('person_3', swarm.keys['r1']), guests_max=9
    )
    swarm.run(5.0)
    assert swarm.contacts('person_3') == dict.fromkeys((*swarm.robots, 'scout'), '')
    swarm.revoke('r1', 'r4')
    swarm.run(0.1)
    assert station.keyring.is_revoked('r4')
    swarm.run(5.0)
    assert 'its key was revoked' in swarm.contacts('person_3')['r4']
    assert not swarm.refusals('r1').get('NOT_A_CALL')


def test_a_revoked_station_loses_all_robots():
    swarm = Fleet()
    swarm.add_station(OBSERVER, swarm.keys[OBSERVER])
    swarm.run(1.0)
    swarm.revoke('r1', OBSERVER)
    swarm.run(0.1)
    calls = [swarm.call(OBSERVER, robot) for robot in swarm.robots]
    swarm.run(5.0)
    assert not any(map(swarm.items, calls))
    assert all('revoked' in reason for reason in swarm.contacts(OBSERVER).values())


def test_a_station_that_cannot_verify_a_change_says_so_once():
    swarm = Fleet()
    swarm.admit('r1', 'scout')
    members = (*map(holder, swarm.robots), holder(OBSERVER, 'observer'))
    swarm.add_station(OBSERVER, replace(swarm.keys[OBSERVER], members=members))
    swarm.run(4.0)
    (notice,) = swarm.outputs(OBSERVER, Notice)
    assert notice.text.startswith('key change 1 does not hold here: the key of "olga"')
