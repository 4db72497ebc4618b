"""Admitted keys count, and revoked keys stop counting within 2 s of virtual time, under faults."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.key_changes import (
    SWARM,
    add_guest,
    admit,
    await_change,
    commit_change,
    key_change,
    key_report,
    keyring_of,
    revoke,
    start_with_keys,
    submit_change,
)
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, holder, stranger_keys
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm, policy

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.core.members.messages import VoterChangeResponse
from swarm_consensus.features.admin.access.history.changes import CHANGES
from swarm_consensus.features.admin.access.history.key_history import OVERTAKEN
from swarm_consensus.features.admin.access.runtime import log_key
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, KeyValueResponse
from swarm_consensus.features.keyvalue.protocol import store
from swarm_consensus.features.keyvalue.protocol.operations import KEY_CHANGES_PREFIX, Delete, Put
from swarm_consensus.simulation.network import Faults

LOSSY = Faults(loss=0.2, duplication=0.1, delay_max_ns=30 * MILLISECOND)


def ignores(swarm: VirtualSwarm, robot: str, revoked: str) -> bool:
    """Return whether a robot has no key of another, and does not count it as alive."""
    alive = [each.robot for each in key_report(swarm, robot).robots]
    return keyring_of(swarm, robot).is_revoked(revoked) and revoked not in alive


def write_as_robot(swarm: VirtualSwarm, robot: str, operation: Put | Delete) -> None:
    """Change a reserved key, as a robot of the first release or a faulty one can."""
    swarm.world.put(robot, KeyValueRequest(-5, operation, '', SECOND))
    swarm.run(0.3)


def commits(swarm: VirtualSwarm, robot: str) -> bool:
    key = swarm.change(robot, Put('probe', b''), timeout=4.0)
    swarm.run(4.1)
    return swarm.response(key, KeyValueResponse).status is Status.DECIDED


def follower(swarm: VirtualSwarm, *besides: str) -> str:
    return min(set(swarm.robots) - {swarm.leader, *besides})


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak(range(6), kept=2))
def test_voters_and_guests_ignore_revoked_robot_within_2_s(seed):
    swarm = start_with_keys(4, seed, LOSSY, dealt=seed % 3 == 0)
    admit(swarm, 'r1', 'scout')
    add_guest(swarm, 'scout')
    swarm.run(2.0)
    revoked = swarm.leader if seed % 2 else follower(swarm)
    others = [robot for robot in (*swarm.robots, 'scout') if robot != revoked]
    revoke(swarm, others[0], revoked)
    swarm.run(2.0)
    assert all(ignores(swarm, robot, revoked) for robot in others)
    assert swarm.status('scout').status.last_index == 0
    swarm.world.network.faults = Faults()
    assert commits(swarm, others[1]) and not commits(swarm, revoked)
    assert swarm.status(others[1]).status.frames.forged > 0


def test_revoked_robot_reports_revocation_in_status():
    swarm = start_with_keys()
    revoked = follower(swarm)
    revoke(swarm, swarm.leader, revoked)
    swarm.run(1.5)
    assert swarm.status(revoked).status.key_problems == (
        'the key of this robot was revoked; the other robots ignore it',
    )


@pytest.mark.slow
def test_followers_learn_self_revocation_of_crashed_leader():
    swarm = start_with_keys(5)
    leader, deaf = swarm.leader, follower(swarm)
    swarm.world.network.cut_one_way(leader, deaf)
    revoke(swarm, leader, leader)
    swarm.run(0.005)
    swarm.world.crash(leader)
    swarm.run(0.3)
    assert all(ignores(swarm, robot, leader) for robot in swarm.robots if robot != leader)


@pytest.mark.slow
def test_revoked_voter_does_not_count_towards_quorum():
    swarm = start_with_keys()
    leader, revoked = swarm.leader, follower(swarm)
    revoke(swarm, leader, revoked)
    swarm.world.crash(follower(swarm, revoked))
    assert not commits(swarm, leader)


@pytest.mark.slow
def test_stored_and_relayed_evidence_of_revoked_key_is_ignored():
    """r4 hears r3 only through r1, whose swarm.yaml lacks the operator, so it keeps relaying."""
    waits = {'deadline_ns': 4 * SECOND, 'evidence_age_max_ns': 9 * SECOND, 'quorum': 2}
    swarm = start_with_keys(4, policies=[policy(4, level=Level.FUSED, **waits)])
    keyring_of(swarm, 'r1').holders = {name: holder(name) for name in swarm.robots}
    swarm.world.network.miss([('r3', 'r4'), ('r4', 'r3')])
    swarm.run(3.0)
    for subject in ('animal/before', 'animal/held', 'animal/new'):
        swarm.believe('r3', 0.9, 0.05, 0.05, subject=subject)
        swarm.run(1.0)
        if subject == 'animal/held':
            revoke(swarm, 'r2', 'r3')
            swarm.run(0.1)
        swarm.believe('r4', 0.9, 0.05, 0.05, subject=subject)
        swarm.run(0.5)
    assert keyring_of(swarm, 'r1').is_robot('r3')
    swarm.run(4.0)
    counted = {each.subject for each in swarm.decisions('r4') if 'r3' in each.voters}
    assert counted == {'animal/before'}


@pytest.mark.slow
def test_revocation_applies_immediately_after_restart():
    swarm = start_with_keys(dealt=True)
    revoke(swarm, 'r1', 'r3')
    swarm.run(0.5)
    for robot in ('r1', 'r2'):
        swarm.world.crash(robot)
    # The operator has left, and is no longer in swarm.yaml.
    swarm.world._hosts['r2'].keys = replace(swarm.keys['r2'], members=())
    swarm.world.start('r2')
    assert swarm.world.runtime('r2').state.index == 0 and keyring_of(swarm, 'r2').is_revoked('r3')
    assert not commits(swarm, 'r2')


@pytest.mark.slow
@pytest.mark.parametrize('deleted', [False, True])
def test_robot_with_new_disk_learns_revocation_after_log_compaction(deleted):
    swarm = start_with_keys(4, snapshot_entries=10, trailing_entries=0)
    leader = swarm.leader
    away, revoked = follower(swarm), follower(swarm, follower(swarm))
    revoke(swarm, leader, revoked)
    if deleted:
        write_as_robot(swarm, leader, Delete(log_key(SWARM, key_report(swarm, leader).changes[0])))
        stored = swarm.world.runtime(leader).state.keyvalue
        assert not stored.range(KEY_CHANGES_PREFIX, f'{KEY_CHANGES_PREFIX}~', 9, 999).items
    for _ in range(30):
        swarm.change(leader, Put('filler', b''))
        swarm.run(0.02)
    swarm.world.crash(away)
    swarm.world.replace_disk(away)
    swarm.world.start(away)
    swarm.run(2.0)
    assert ignores(swarm, away, revoked) and ignores(swarm, leader, revoked)


@pytest.mark.slow
def test_snapshot_includes_key_changes(monkeypatch):
    monkeypatch.setattr(
        'swarm_consensus.features.admin.access.history.gossip.KeyGossip.news', lambda *_: []
    )
    swarm = start_with_keys(snapshot_entries=10, trailing_entries=0)
    leader, away = swarm.leader, follower(swarm)
    swarm.world.crash(away)
    revoke(swarm, leader, OBSERVER)
    for _ in range(30):
        swarm.change(leader, Put('filler', b''))
        swarm.run(0.02)
    swarm.world.start(away)
    swarm.run(2.0)
    assert keyring_of(swarm, away).is_revoked(OBSERVER)


@pytest.mark.slow
@pytest.mark.parametrize(('seed', 'missed'), [(1, 0), (2, 20)])
def test_returning_robot_accepts_leader_admitted_during_its_absence(seed, missed):
    """The new leader is the only robot in reach, so nobody else can tell."""
    swarm = start_with_keys(3, seed)
    away = follower(swarm)
    here = [robot for robot in swarm.robots if robot != away]
    swarm.world.crash(away)
    for number in range(missed):
        admit(swarm, here[0], f'person_{number}', 'observer')
    admit(swarm, here[0], 'scout')
    add_guest(swarm, 'scout')
    swarm.run(2.0)
    for voters, learners in ((swarm.robots, ['scout']), ([away, here[0], 'scout'], [])):
        key = swarm.change_members(here[0], voters, learners)
        swarm.run(3.0)
        assert swarm.response(key, VoterChangeResponse).status.answered
    for robot in here:
        swarm.world.crash(robot)
    swarm.run(3.0)
    swarm.world.start(away)
    swarm.run(2.0)
    assert keyring_of(swarm, away).is_robot('scout')
    assert commits(swarm, away) and swarm.status(away).status.leader == 'scout'


@pytest.mark.slow
def test_guest_is_ignored_until_its_key_is_admitted():
    swarm = start_with_keys()
    add_guest(swarm, 'scout')
    swarm.run(3.0)
    assert 'scout' not in swarm.status('r2').status.alive
    admit(swarm, 'r1', 'scout')
    swarm.run(6.0)
    assert all('scout' in swarm.status(robot).status.alive for robot in swarm.robots)
    assert [each.count for each in key_report(swarm, 'r1').robots] == [1] * 4


@pytest.mark.slow
def test_robot_rejoins_with_replaced_key():
    swarm = start_with_keys(dealt=True)
    leader, robot = swarm.leader, follower(swarm)
    old = keyring_of(swarm, leader).key(robot)
    assert commit_change(swarm, leader, robot, role='robot', key=1, revoke=old).status.answered
    assert not commits(swarm, robot)
    swarm.world.crash(robot)
    keys = stranger_keys(robot, swarm.keys[robot], 1)
    swarm.world._hosts[robot].keys = replace(keys, members=(*keys.members, holder(robot, number=1)))
    swarm.world.start(robot)
    assert commits(swarm, robot) and swarm.status(robot).status.key_problems == ()


def test_robot_cannot_forge_or_block_key_changes_through_the_log():
    swarm = start_with_keys()
    own = key_change(None, 'scout', role='robot', author='r1')
    assert (
        'lacks the right `manage_keys`'
        in await_change(swarm, submit_change(swarm, 'r1', own)).reason
    )
    real = key_change(None, 'r3', revoke=holder('r3').key)
    write_as_robot(swarm, 'r1', Put(log_key(SWARM, own), CHANGES.encode(own)))
    write_as_robot(swarm, 'r1', Put(log_key(SWARM, real), b'junk'))
    assert all(key_report(swarm, robot).count == 0 for robot in swarm.robots)
    assert await_change(swarm, submit_change(swarm, 'r2', real)).status is Status.DECIDED


@pytest.mark.slow
def test_one_of_two_concurrent_key_changes_wins_and_replay_is_refused():
    swarm = start_with_keys()
    changes = {r: key_change(None, f'for_{r}', role='observer') for r in ('r1', 'r2')}
    keys = {robot: submit_change(swarm, robot, change) for robot, change in changes.items()}
    reasons = {await_change(swarm, key).reason: robot for robot, key in keys.items()}
    assert set(reasons) == {'', OVERTAKEN}
    revoke(swarm, 'r1', f'for_{reasons[""]}')
    for reason, robot in reasons.items():
        change = changes[robot]
        # A repeated request gets the same response as the first.
        assert await_change(swarm, submit_change(swarm, 'r3', change)).reason == reason
        write_as_robot(swarm, 'r1', Put(f'{KEY_CHANGES_PREFIX}999', CHANGES.encode(change)))
    assert all(
        set(keyring_of(swarm, r).holders) == {*swarm.robots, OPERATOR, OBSERVER} for r in keys
    )


@pytest.mark.slow
def test_key_change_without_quorum_is_not_applied():
    swarm = start_with_keys()
    for robot in ('r2', 'r3'):
        swarm.world.crash(robot)
    swarm.run(3.0)
    assert commit_change(swarm, 'r1', 'scout', role='robot').status is Status.NO_QUORUM
    assert key_report(swarm, 'r1').count == 0


@pytest.mark.slow
def test_robot_with_different_swarm_file_reports_unverified_key_change():
    swarm = start_with_keys()
    swarm.world.crash('r3')
    swarm.world._hosts['r3'].keys = replace(
        swarm.keys['r3'], members=tuple(map(holder, swarm.robots))
    )
    swarm.world.start('r3')
    swarm.run(2.0)
    admit(swarm, 'r1', 'scout')
    swarm.run(2.0)
    assert len(set(swarm.digests().values())) == 1
    assert {each.robot: each.count for each in key_report(swarm, 'r1').robots}['r3'] == 0
    (error,) = [each.text for each in swarm.outputs('r3', Notice) if each.error]
    assert error.startswith('key change 1 does not hold here: the key of "olga" is not')


@pytest.mark.slow
def test_revocation_applies_on_full_disk_and_is_persisted_later():
    swarm = start_with_keys(4)
    leader, full = swarm.leader, follower(swarm)
    swarm.world.disk(full).full = True
    revoke(swarm, leader, OBSERVER)
    swarm.run(2.0)
    assert keyring_of(swarm, full).is_revoked(OBSERVER)
    assert 'not stored yet' in key_report(swarm, full).problems[0]
    swarm.world.disk(full).full = False
    swarm.run(2.0)
    assert key_report(swarm, full).problems == ()


@pytest.mark.slow
def test_no_key_updates_are_sent_once_robots_are_in_sync(monkeypatch):
    swarm = start_with_keys(12, crowd=True)
    admit(swarm, 'r1', 'scout')
    swarm.run(2.0)
    assert [each.count for each in key_report(swarm, 'r9').robots] == [1] * 12
    received = []
    monkeypatch.setattr(
        'swarm_consensus.features.admin.access.history.gossip.KeyGossip.receive',
        lambda *arguments: received.append(arguments),
    )
    swarm.run(6.0)
    assert not received


@pytest.mark.slow
def test_retried_key_change_is_unknown_while_first_request_is_pending():
    swarm = start_with_keys()
    leader, change = swarm.leader, key_change(None, 'scout', role='robot')
    others = [robot for robot in swarm.robots if robot != leader]
    for robot in others:
        swarm.world.crash(robot)
    for _ in range(2):
        assert await_change(swarm, submit_change(swarm, leader, change)).status is Status.UNKNOWN
    swarm.world.start(others[0])
    swarm.run(5.0)
    assert keyring_of(swarm, leader).is_robot('scout')
    assert await_change(swarm, submit_change(swarm, leader, change)).status is Status.DECIDED


@pytest.mark.parametrize('robots', [2, 3])
def test_revocation_of_the_leader_is_answered_before_the_timeout(robots):
    swarm = start_with_keys(robots)
    leader = swarm.elect()
    asked_s = swarm.now_s
    revoke(swarm, next(each for each in swarm.robots if each != leader), leader)
    assert swarm.now_s - asked_s < 0.5


@pytest.mark.parametrize(('limit', 'value'), [('KEYS_MAX', 1), ('STORE_BYTES_MAX', 300)])
def test_full_key_value_store_still_takes_a_revocation(monkeypatch, limit, value):
    swarm = start_with_keys()
    monkeypatch.setattr(store, limit, value)
    refused = swarm.wait_for(swarm.change('r1', Put('note', b'')), KeyValueResponse, 2)
    assert refused.status is Status.REFUSED
    revoke(swarm, 'r1', OBSERVER)
    swarm.run(0.5)
    assert all(keyring_of(swarm, robot).is_revoked(OBSERVER) for robot in swarm.robots)
