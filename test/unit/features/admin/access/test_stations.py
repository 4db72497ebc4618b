"""A station learns which robots were admitted and revoked."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.key_changes import (
    SWARM,
    add_guest,
    admit,
    await_change,
    commit_change,
    draft_change,
    key_report,
    revoke,
    start_with_keys,
    submit_change,
)
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, holder, stranger_keys
from swarm_testing.virtual_stations import StationDriver

from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.features.admin.access.history.changes import digest, signed
from swarm_consensus.features.admin.access.messages import KeyChangeAnnounced


@pytest.mark.slow
def test_station_receives_past_and_new_key_changes():
    swarm = start_with_keys(4, stations=True)
    stations = StationDriver(swarm)
    for number in range(10):
        admit(swarm, 'r1', f'person_{number}', 'observer')
    admit(swarm, 'r1', 'scout')
    add_guest(swarm, 'scout')
    swarm.run(2.0)
    station = stations.add_station(
        'person_3', stranger_keys('person_3', swarm.keys['r1']), guests_max=9
    )
    swarm.run(5.0)
    assert stations.contacts('person_3') == dict.fromkeys((*swarm.robots, 'scout'), '')
    revoke(swarm, 'r1', 'r4')
    swarm.run(0.1)
    assert station.keyring.is_revoked('r4')
    swarm.run(5.0)
    assert 'its key was revoked' in stations.contacts('person_3')['r4']
    assert not stations.refusals('r1').get('NOT_A_CALL')


@pytest.mark.slow
def test_revoked_station_is_rejected_by_all_robots():
    swarm = start_with_keys(stations=True)
    stations = StationDriver(swarm)
    stations.add_station(OBSERVER, swarm.keys[OBSERVER])
    swarm.run(1.0)
    revoke(swarm, 'r1', OBSERVER)
    swarm.run(0.1)
    calls = [stations.call(OBSERVER, robot) for robot in swarm.robots]
    swarm.run(5.0)
    assert not any(map(stations.items, calls))
    assert all('revoked' in reason for reason in stations.contacts(OBSERVER).values())


def test_station_reports_unverifiable_key_change_once():
    swarm = start_with_keys(stations=True)
    stations = StationDriver(swarm)
    admit(swarm, 'r1', 'scout')
    members = (*map(holder, swarm.robots), holder(OBSERVER, 'observer'))
    stations.add_station(OBSERVER, replace(swarm.keys[OBSERVER], members=members))
    swarm.run(4.0)
    (notice,) = swarm.outputs(OBSERVER, Notice)
    assert notice.text.startswith('key change 1 does not hold here: the key of "olga"')


@pytest.mark.slow
def test_self_revoking_station_gets_all_confirmations_despite_frame_loss():
    swarm = start_with_keys(stations=True)
    stations = StationDriver(swarm)
    admit(swarm, 'r1', 'bob', 'operator')
    stations.add_station(OPERATOR, swarm.keys[OPERATOR])
    swarm.run(1.0)
    for robot in swarm.robots:
        swarm.world.network.cut_one_way(robot, OPERATOR)
    revoke(swarm, 'r1', OPERATOR)
    swarm.run(0.5)
    swarm.world.network.heal()
    swarm.run(2.0)
    head = digest(SWARM, key_report(swarm, 'r1').changes[-1])
    heard = [x.robot for x in swarm.outputs(OPERATOR, KeyChangeAnnounced) if x.head == head]
    assert sorted(heard) == list(swarm.robots)


@pytest.mark.slow
def test_station_with_new_key_accepts_changes_signed_by_old_key():
    swarm = start_with_keys(stations=True)
    stations = StationDriver(swarm)
    revoke(swarm, 'r1', OBSERVER)
    commit_change(swarm, 'r1', OPERATOR, role='operator', key=1, revoke=holder(OPERATOR).key)
    members = (*map(holder, swarm.robots), holder(OPERATOR, 'operator', 1))
    keys = replace(stranger_keys(OPERATOR, swarm.keys['r1'], 1), members=members)
    station = stations.add_station(OPERATOR, keys)
    swarm.run(2.0)
    change = draft_change(swarm, 'r1', OPERATOR, role='operator', key=1)
    await_change(swarm, submit_change(swarm, 'r1', signed(SWARM, change, keys.signing_key)))
    swarm.run(1.0)
    assert station.keyring.is_revoked(OBSERVER)
