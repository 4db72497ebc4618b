"""A station learns which robots were admitted and revoked."""

from __future__ import annotations

from dataclasses import replace

from swarm_testing.access_swarm import SWARM, AccessSwarm
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, holder, stranger_keys
from swarm_testing.virtual_stations import StationSwarm

from swarm_consensus.core.runtime_types.events import Notice
from swarm_consensus.features.access.history.changes import digest, signed
from swarm_consensus.features.access.messages import KeyChangeAnnounced


class Fleet(AccessSwarm, StationSwarm):
    """A swarm with an operator that accepts calls."""


def test_station_receives_past_and_new_key_changes():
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


def test_revoked_station_is_rejected_by_all_robots():
    swarm = Fleet()
    swarm.add_station(OBSERVER, swarm.keys[OBSERVER])
    swarm.run(1.0)
    swarm.revoke('r1', OBSERVER)
    swarm.run(0.1)
    calls = [swarm.call(OBSERVER, robot) for robot in swarm.robots]
    swarm.run(5.0)
    assert not any(map(swarm.items, calls))
    assert all('revoked' in reason for reason in swarm.contacts(OBSERVER).values())


def test_station_reports_unverifiable_key_change_once():
    swarm = Fleet()
    swarm.admit('r1', 'scout')
    members = (*map(holder, swarm.robots), holder(OBSERVER, 'observer'))
    swarm.add_station(OBSERVER, replace(swarm.keys[OBSERVER], members=members))
    swarm.run(4.0)
    (notice,) = swarm.outputs(OBSERVER, Notice)
    assert notice.text.startswith('key change 1 does not hold here: the key of "olga"')


def test_self_revoking_station_gets_all_confirmations_despite_frame_loss():
    swarm = Fleet()
    swarm.admit('r1', 'bob', 'operator')
    swarm.add_station(OPERATOR, swarm.keys[OPERATOR])
    swarm.run(1.0)
    for robot in swarm.robots:
        swarm.world.network.cut_one_way(robot, OPERATOR)
    swarm.revoke('r1', OPERATOR)
    swarm.run(0.5)
    swarm.world.network.heal()
    swarm.run(2.0)
    head = digest(SWARM, swarm.report('r1').changes[-1])
    heard = [x.robot for x in swarm.outputs(OPERATOR, KeyChangeAnnounced) if x.head == head]
    assert sorted(heard) == list(swarm.robots)


def test_station_with_new_key_accepts_changes_signed_by_old_key():
    swarm = Fleet()
    swarm.revoke('r1', OBSERVER)
    swarm.commit('r1', OPERATOR, role='operator', key=1, revoke=holder(OPERATOR).key)
    members = (*map(holder, swarm.robots), holder(OPERATOR, 'operator', 1))
    keys = replace(stranger_keys(OPERATOR, swarm.keys['r1'], 1), members=members)
    station = swarm.add_station(OPERATOR, keys)
    swarm.run(2.0)
    change = swarm.draft('r1', OPERATOR, role='operator', key=1)
    swarm.answer('r1', swarm.submit('r1', signed(SWARM, change, keys.signing_key)))
    swarm.run(1.0)
    assert station.keyring.is_revoked(OBSERVER)
