"""`swarm restore` with archives of swarms on virtual time, which then start again."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
import errno
from random import Random

import pytest
from swarm_testing.agreed_subjects import policies
from swarm_testing.archives import (
    asked,
    backed_up,
    backup_response,
    boot_from,
    write_archive,
    write_swarm_file,
)
from swarm_testing.commands import swarm as command
from swarm_testing.keyed_swarm import OPERATOR, holder, secret_of, swarm_keys
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.storage.generation import stored_generation
from swarm_consensus.core.storage.sqlite import SqliteStorage
from swarm_consensus.features.admin.access.history.changes import signed
from swarm_consensus.features.admin.access.history.messages import KeyringChange
from swarm_consensus.features.admin.access.messages import KeyChangeRequest
from swarm_consensus.features.fleet.tasks.manifest import LOAD_KEY
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Grant, Put
from swarm_consensus.features.keyvalue.protocol.watch import WatchEnded
from swarm_consensus.features.shared_state.messages import SharedReadRequest, SharedRequest
from swarm_consensus.features.shared_state.protocol.operations import Action, SharedOperation
from swarm_consensus.features.shared_state.runtime.records import restored
from swarm_consensus.features.shared_state.runtime.standby import SETTLED_KEY
from swarm_consensus.features.stop.messages import StopRequest
from swarm_consensus.operations.backup.archive import Archive
from swarm_consensus.simulation.network import Faults

ROBOTS = names(3)


def restore(archive, directory, *words, robots=ROBOTS, **sections):
    file = write_swarm_file(directory, robots, **sections)
    return command('restore', str(archive), '--swarm-file', str(file), *words)


def started_from(archive, directory, robots=3, *words, **settings) -> VirtualSwarm:
    code, _, errors = restore(archive, directory, *words, robots=names(robots))
    assert code == 0, errors
    new = VirtualSwarm(robots, **settings)
    boot_from(new, directory)
    new.run(1.0)
    new.elect()
    return new


def stored(directory, robot):
    with closing(SqliteStorage(directory / 'new/zoo' / robot, swarm='zoo', robot=robot)) as storage:
        return storage.load()


def change(swarm, robot, operation):
    return asked(swarm, robot, lambda key: KeyValueRequest(key, operation, '', 2 * SECOND))


def share(swarm, robot, action, name, content=b'', amount=0):
    operation = SharedOperation(action, name, content, amount)
    response = asked(swarm, robot, lambda key: SharedRequest(key, operation, 5 * SECOND))
    assert response.status is Status.DECIDED


def shared(swarm, robot):
    items = asked(swarm, robot, lambda key: SharedReadRequest(key, '', count_max=1000)).items
    return {item.key: item.values or item.count for item in items}


def running(robots=3, **settings) -> VirtualSwarm:
    swarm = VirtualSwarm(robots, **settings)
    swarm.elect()
    swarm.run(1.0)
    return swarm


@pytest.fixture(scope='module')
def archive(tmp_path_factory):
    directory = tmp_path_factory.mktemp('archive')
    (directory / 'old/r3').mkdir(parents=True)
    (directory / 'old/r3/objects.json').write_text('{"version": 1}')
    return backed_up(running(), directory)


def test_every_record_kind_has_a_restore_merge_rule():
    assert {kind.key for manifest in manifests() for kind in manifest.records} == {
        # The archived ones are out of date, and are dropped.
        *('load', 'load_unchecked', 'floor_unchecked', 'ages/'),
        # Dropped too: the restored snapshot has the tunings.
        'tuning',
        # Merged.
        *('stops', 'keys/', 'said/', 'input/', 'subject/', 'accused/'),
        *('shared', 'shared/', 'shared_request/', 'shared_seen/'),
    }


@seeds(8)
def test_every_acknowledged_write_is_restored_on_any_number_of_robots(tmp_path, seed):
    random, directory = Random(seed), tmp_path / str(seed)
    old = running(seed=seed, faults=Faults(loss=0.2))
    keys, values = {}, {'count': 0}
    for number in range(30):
        robot, name = random.choice(ROBOTS), f'key{number}'
        if change(old, robot, Put(name, b'1')).status is Status.DECIDED:
            keys[name] = b'1'
        share(old, robot, Action.INCREMENT, 'count', amount=1)
        share(old, robot, Action.PUT, name, b'2')
        values |= {'count': number + 1, name: (b'2',)}
        if random.random() < 0.3:
            share(old, robot, Action.REMOVE, name)
            del values[name]
    responses = {}
    for robot in random.sample(ROBOTS, 3):
        responses[robot] = backup_response(old, robot, with_state=not responses)
        while responses[robot].status is not Status.DECIDED:
            responses[robot] = backup_response(old, robot, with_state=True)
    new = started_from(write_archive(directory, responses), directory, random.choice((1, 3, 5)))
    for robot in new.robots:
        store = new.world.runtime(robot).state.keyvalue
        assert {name: store.get(name).value for name in keys} == keys
        assert shared(new, robot) == values
    for robot in new.robots:
        share(new, robot, Action.INCREMENT, 'count', amount=1)
        assert change(new, robot, Put('later', b'')).status is Status.DECIDED
    new.run(30.0)
    values['count'] += len(new.robots)
    assert [shared(new, robot) for robot in new.robots] == [values] * len(new.robots)


def test_a_write_that_only_one_robot_has_is_restored_even_without_that_robot(tmp_path):
    old = running()
    first = backup_response(old, 'r1', with_state=True)
    old.world.crash('r1')
    old.world.crash('r2')
    share(old, 'r3', Action.PUT, 'note', b'alone')
    assert asked(old, 'r3', lambda key: StopRequest(key, True, SECOND)).stops
    last = backup_response(old, 'r3', with_state=False)
    archive = write_archive(tmp_path, {'r1': first, 'r3': last})
    new = started_from(archive, tmp_path, 1)
    assert shared(new, 'r1') == {'note': (b'alone',)}
    (stop,) = asked(new, 'r1', lambda key: StopRequest(key, False, SECOND)).stops
    assert stop.robot == 'r3'


def test_restore_advances_indexes_ends_old_watches_and_expires_leases(tmp_path):
    old = running()
    lease = change(old, 'r1', Grant(5000)).result.lease
    change(old, 'r1', Put('lock', b'', lease))
    archive = backed_up(old, tmp_path)
    lost = [change(old, 'r1', Put('lost', b'')).result.index for _ in range(20)]
    new = started_from(archive, tmp_path)
    assert change(new, 'r2', Put('next', b'')).result.index > lost[-1]
    assert new.status('r2').status.term > old.status('r2').status.term
    new.watch('r1', from_index=lost[-1])
    new.run(0.1)
    assert new.outputs('r1', WatchEnded)
    store = new.world.runtime('r1').state.keyvalue
    assert store.get('lock') and not store.get('lost')
    new.run(7.0)
    assert not store.get('lock')


def test_restore_assigns_new_incarnations_and_writer_ids_and_drops_votes(tmp_path):
    old = running(4, policies=policies(4))
    share(old, 'r1', Action.PUT, 'note', b'1')
    old.propose('r1', 'dock', subject='goal')
    old.run(1.0)
    old.propose('r2', 'undecided', subject='goal')
    old.run(0.002)
    archive = backed_up(old, tmp_path)
    with archive.open('rb') as file:
        before = Archive(file).records('r1')
    assert any(record.key.startswith('said/') for record in before)
    new = started_from(archive, tmp_path, 4, policies=policies(4))
    found = stored(tmp_path, 'r1')
    assert found.hard_state.vote == '' and found.incarnation > old.status('r1').status.incarnation
    assert not any(record.key.startswith(('said/', 'input/')) for record in found.records)
    assert restored(found.records)[0].metadata.own[-1] not in restored(before)[0].metadata.own
    key = new.read('r3', 'goal', linearizable=False)
    new.run(0.1)
    (decision,) = new.response(key, DecisionReadResponse).decisions
    key = new.propose('r4', 'charger', subject='goal')
    new.run(2.0)
    assert (new.decision_for(key).choice, new.decision_for(key).revision) == (
        'charger',
        decision.revision + 1,
    )


@pytest.mark.slow
def test_restore_keeps_a_shared_state_settlement_made_during_the_backup(tmp_path):
    old = running()
    share(old, 'r1', Action.PUT, 'note', b'1')
    first = backup_response(old, 'r1', with_state=True)
    old.run(1.0)
    old.world.crash('r1')
    old.world.start('r1')
    share(old, 'r1', Action.PUT, 'other', b'2')
    old.run(90.0)
    assert old.world.runtime('r2').state.keyvalue.get(SETTLED_KEY).version == 1
    parts = {'r1': first, 'r2': backup_response(old, 'r2', with_state=False)}
    new = started_from(write_archive(tmp_path, parts), tmp_path)
    assert new.world.runtime('r2').state.keyvalue.get(SETTLED_KEY).version == 1
    for robot in ROBOTS:
        share(new, robot, Action.INCREMENT, 'count', amount=1)
    new.run(90.0)
    for robot in ROBOTS:
        assert shared(new, robot) == {'note': (b'1',), 'other': (b'2',), 'count': 3}


def test_restore_keeps_revocations_and_requires_the_same_swarm_name(tmp_path):
    keys = swarm_keys(ROBOTS)
    old = running(keys=keys)
    draft = KeyringChange(1, b'', 'otto', b'', '', holder('otto').key, OPERATOR)
    revocation = signed('zoo', draft, secret_of(OPERATOR))
    response = asked(old, 'r1', lambda key: KeyChangeRequest(key, revocation, 2 * SECOND))
    assert response.status is Status.DECIDED
    old.run(0.5)
    archive = backed_up(old, tmp_path)
    code, _, errors = restore(archive, tmp_path, swarm='other')
    assert code == 1 and 'revoked keys would be valid again' in errors
    new = started_from(archive, tmp_path, keys=keys)
    assert all(holder('otto').key in new.world.runtime(x).keyring.revoked for x in ROBOTS)


def test_restore_generation_is_determined_by_the_label(archive, tmp_path):
    found = []
    for host, (robot, label) in enumerate((('r1', 'may'), ('r2', 'may'), ('r2', 'june'))):
        assert restore(archive, tmp_path / str(host), '--robots', robot, '--label', label)[0] == 0
        assert [each.name for each in (tmp_path / str(host) / 'new/zoo').iterdir()] == [robot]
        found.append(stored(tmp_path / str(host), robot))
    one, two, other = (stored_generation(each.records).generation.number for each in found)
    assert 0 != one == two != other
    assert found[0].snapshot == found[1].snapshot
    code, _, errors = restore(archive, tmp_path, '--robots', 'r1')
    assert code == 2 and 'needs --label' in errors


def test_robots_without_the_archive_join_the_restored_one(archive, tmp_path):
    assert restore(archive, tmp_path)[0] == 0
    new = VirtualSwarm(3)
    boot_from(new, tmp_path)
    for robot in ('r2', 'r3'):
        new.world.crash(robot)
        new.world.replace_disk(robot)
        new.world.start(robot)
    new.run(1.0)
    assert new.elect() == 'r1'
    new.run_until(lambda: len(set(new.digests().values())) == 1)


def test_restored_membership_comes_from_the_new_swarm_file(archive, tmp_path):
    robots = ['r3', 'a', 'b', 'c']
    assert restore(archive, tmp_path, robots=robots, consensus={'voters_max': 1})[0] == 0
    membership = stored(tmp_path, 'a').snapshot.mark.membership
    assert (membership.voters, membership.learners) == (('r3',), ('a', 'b', 'c'))
    assert (tmp_path / 'new/zoo/r3/objects.json').read_text() == '{"version": 1}'


def test_non_empty_directory_aborts_the_whole_restore(archive, tmp_path):
    (tmp_path / 'new/zoo/r1').mkdir(parents=True)
    (tmp_path / 'new/zoo/r3').mkdir()
    (tmp_path / 'new/zoo/r3/lock').touch()
    before = set((tmp_path / 'new').rglob('*'))
    code, _, errors = restore(archive, tmp_path)
    assert code == 1 and 'r3 is not empty' in errors
    assert set((tmp_path / 'new').rglob('*')) == before
    (tmp_path / 'new/zoo/r3/lock').unlink()
    assert restore(archive, tmp_path)[0] == 0


def test_restore_on_a_full_disk_leaves_no_directory(archive, tmp_path, monkeypatch):
    def extract(self, robot, folder):
        if robot == 'r3':
            raise OSError(errno.ENOSPC, 'No space left on device')

    monkeypatch.setattr(Archive, 'extract', extract)
    code, _, errors = restore(archive, tmp_path)
    assert code == 1 and 'No space left' in errors
    assert not list((tmp_path / 'new/zoo').iterdir())


def test_missing_data_must_be_accepted_explicitly(archive, tmp_path):
    code, _, errors = restore(archive, tmp_path, robots=['r1'])
    assert code == 1 and 'r3: ' in errors and 'its objects are left out' in errors
    partial = write_archive(
        tmp_path, {'r1': backup_response(running(), 'r1', with_state=True)}, ['r2']
    )
    code, output, _ = command('restore', str(partial), '--describe')
    assert code == 3 and 'r2: MISSING' in output and 'INCOMPLETE' in output
    assert restore(partial, tmp_path)[0] == 1 and not (tmp_path / 'new').exists()
    code, _, errors = restore(partial, tmp_path, '--allow-missing')
    assert code == 0 and 'warning: r2' in errors


def test_an_invalid_record_is_refused(tmp_path):
    response = backup_response(running(), 'r1', with_state=True)
    invalid = replace(response, records=lambda: (Record('stops', b'junk'),))
    code, _, errors = restore(write_archive(tmp_path, {'r1': invalid}), tmp_path)
    assert code == 1 and 'invalid content' in errors and not (tmp_path / 'new').exists()


def test_replacing_a_stopped_robot_keeps_its_old_directory_and_its_load(archive, tmp_path):
    assert restore(archive, tmp_path)[0] == 0
    load = Record(LOAD_KEY, b'pallet')
    with closing(SqliteStorage(tmp_path / 'new/zoo/r1', swarm='zoo', robot='r1')) as running:
        running.write_records([load])
        assert restore(archive, tmp_path, '--replace')[0] == 1
        assert not list(tmp_path.glob('new/zoo/*.before-restore-*'))
    for count in (1, 2):
        assert restore(archive, tmp_path, '--replace')[0] == 0
        assert len(list(tmp_path.glob('new/zoo/r1.before-restore-*'))) == count
        assert load in stored(tmp_path, 'r1').records and load not in stored(tmp_path, 'r2').records
