"""A restore or a recovery revives no revoked key that this machine knows of, and keeps stops."""

from __future__ import annotations

from contextlib import closing
import shutil

import pytest
from swarm_testing.archives import asked, backed_up, boot_from, write_swarm_file
from swarm_testing.commands import swarm as command
from swarm_testing.key_changes import admit, key_change, key_report, keyring_of
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, STATIONS, holder, swarm_keys
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.storage.database import DATABASE_FILE
from swarm_consensus.core.storage.sqlite import SqliteStorage
from swarm_consensus.features.admin.access.history.changes import CHANGES
from swarm_consensus.features.admin.access.stored_changes import (
    CHANGES_FILE,
    change_records,
    recorded_changes,
    write_changes_file,
)
from swarm_consensus.features.stop.messages import ReleaseRequest, StopRequest
from swarm_consensus.features.stop.protocol.messages import Stop
from swarm_consensus.features.stop.runtime.records import kept_stops, stops_record

ROBOTS = names(3)
KEYS = swarm_keys(ROBOTS)
# The archive has the first change. The others are made after the backup.
ARCHIVED = key_change(None, 'bob', role='operator')
ADMISSION = key_change(ARCHIVED, 'ada', role='observer')
REVOCATION = key_change(ADMISSION, OBSERVER, revoke=holder(OBSERVER).key)
HISTORY = [ARCHIVED, ADMISSION, REVOCATION]
STOP = Stop('r2', 5, 1)


@pytest.fixture(scope='module')
def archive(tmp_path_factory):
    swarm = VirtualSwarm(3, keys=KEYS)
    swarm.elect()
    swarm.run(1.0)
    admit(swarm, 'r1', 'bob', 'operator')
    swarm.run(0.5)
    return backed_up(swarm, tmp_path_factory.mktemp('archive'))


class Host:
    """A machine with swarm.yaml, a key directory, and the storages of some robots."""

    def __init__(self, directory, archive):
        self.directory = directory
        self.storages = directory / 'new/zoo'
        self.changes_file = directory / 'keys' / CHANGES_FILE
        self.changes_file.parent.mkdir()
        roles = dict.fromkeys(ROBOTS, 'robot') | dict(STATIONS)
        members = {name: {'key': holder(name).key.hex(), 'role': roles[name]} for name in roles}
        self.file = write_swarm_file(directory, ROBOTS, keys={'folder': 'keys'}, members=members)
        self._archive = archive

    def restore(self, *words):
        return command('restore', str(self._archive), '--swarm-file', str(self.file), *words)

    def store(self, robot, changes, *stops, folder=''):
        with closing(self._open(robot, folder)) as storage:
            storage.boot(1)
            storage.write_records([*change_records(changes), stops_record(stops)])

    def records(self, robot):
        with closing(self._open(robot)) as storage:
            return storage.load().records

    def changes(self, robot):
        return recorded_changes(self.records(robot))

    def damage(self, robot, change):
        database = self.storages / robot / DATABASE_FILE
        content, encoded = database.read_bytes(), CHANGES.encode(change)
        assert encoded in content
        database.write_bytes(content.replace(encoded, bytes(len(encoded))))

    def _open(self, robot, folder=''):
        return SqliteStorage(self.storages / (folder or robot), swarm='zoo', robot=robot)


@pytest.fixture
def host(tmp_path, archive):
    return Host(tmp_path, archive)


def test_revocation_and_stop_that_one_host_knows_reach_all_restored_robots(host):
    assert host.restore('--robots', 'r1,r3', '--label', 'may')[0] == 0
    host.store('r2', HISTORY, STOP)
    code, text, _ = host.restore('--robots', 'r2', '--label', 'may', '--replace')
    assert code == 0 and f'kept the stop {STOP.name}' in text
    assert f'kept change 3 of {host.storages}/r2: olga revoked the key of otto' in text
    assert [host.changes(robot) for robot in ROBOTS] == [[ARCHIVED], HISTORY, [ARCHIVED]]

    swarm = VirtualSwarm(3, keys=KEYS)
    boot_from(swarm, host.directory)
    swarm.run(1.0)
    swarm.elect()
    swarm.run(1.0)
    for robot in ROBOTS:
        assert keyring_of(swarm, robot).is_revoked(OBSERVER)
        assert asked(swarm, robot, lambda key: StopRequest(key, False, SECOND)).stops == (STOP,)
    admit(swarm, 'r1', 'scout')
    assert asked(swarm, 'r3', lambda key: ReleaseRequest(key, (STOP,), '', SECOND)).status.answered
    swarm.run(1.0)
    assert len(set(swarm.digests().values())) == 1
    for robot in ROBOTS:
        report = key_report(swarm, robot)
        assert (report.count, report.problems) == (4, ())
        assert not asked(swarm, robot, lambda key: StopRequest(key, False, SECOND)).stops


@pytest.mark.parametrize('folder', ['keys', 'r2', 'r1.before-restore-7', 'r2/damaged-7'])
def test_restore_on_an_empty_disk_finds_a_revocation_elsewhere_on_the_machine(host, folder):
    if folder == 'keys':
        write_changes_file(host.changes_file, 'zoo', HISTORY)
    else:
        host.store('r2', HISTORY, folder=folder)
    assert host.restore('--robots', 'r1', '--label', 'may')[0] == 0
    assert host.changes('r1') == HISTORY


def test_damaged_directory_gives_its_intact_changes_and_stops(host):
    host.store('r1', HISTORY, STOP)
    host.damage('r1', ARCHIVED)
    code, _, errors = host.restore('--replace')
    assert code == 0 and 'damaged, so stops and revocations may be lost' in errors
    assert all(host.changes(robot) == HISTORY for robot in ROBOTS)
    assert kept_stops(host.records('r3')) == (STOP,)


@pytest.mark.parametrize('cause', ['gap', 'rival'])
def test_restore_that_would_lose_a_revocation_is_refused_until_the_member_is_named(host, cause):
    if cause == 'gap':
        host.store('r1', HISTORY)
        host.damage('r1', ADMISSION)
    else:
        host.store('r1', [key_change(None, OBSERVER, revoke=holder(OBSERVER).key)])
    for words in ((), ('--allow-revived', 'bob')):
        code, _, errors = host.restore('--replace', *words)
        assert code == 1 and f'--allow-revived {OBSERVER}' in errors
        assert [each.name for each in host.storages.iterdir()] == ['r1']
    code, text, _ = host.restore('--replace', '--allow-revived', OBSERVER)
    assert code == 0 and 'THAT KEY MAY BE VALID' in text
    assert host.changes('r1') == [ARCHIVED]


def test_shorter_history_with_a_revocation_wins_over_a_longer_rival(host):
    revocation = key_change(ARCHIVED, 'bob', revoke=holder('bob').key)
    host.store('r1', [ARCHIVED, ADMISSION, key_change(ADMISSION, 'eve', role='operator')])
    host.store('r2', [ARCHIVED, revocation])
    code, text, _ = host.restore('--replace')
    assert code == 0 and 'admitted eve as operator; it does not fit' in text
    assert host.changes('r1') == [ARCHIVED, revocation]


@pytest.mark.parametrize(
    ('spoil', 'reason'),
    [
        (lambda text: '', 'is damaged'),
        (lambda text: text[:-20], 'is damaged'),
        (lambda text: text[: text.index('# 3:')], 'is damaged'),
        (lambda text: text.replace(OPERATOR.encode().hex(), b'olaf'.hex()), 'is damaged'),
        (lambda text: text.replace('"zoo"', 'farm'), "of swarm 'farm'"),
    ],
)
def test_unusable_file_of_changes_stops_the_restore(host, spoil, reason):
    write_changes_file(host.changes_file, 'zoo', HISTORY)
    host.changes_file.write_text(spoil(host.changes_file.read_text()))
    code, _, errors = host.restore()
    assert code == 1 and reason in errors and not host.storages.exists()


@pytest.mark.parametrize('words', [('--force',), ('--join', '70')])
def test_recovery_takes_the_revocation_of_another_robot_on_the_machine(host, words):
    assert host.restore()[0] == 0
    shutil.rmtree(host.storages / 'r3')
    shutil.rmtree(host.storages / 'r2')
    host.store('r2', HISTORY, folder='r2.broken')
    code, text, errors = command(
        'recover', str(host.file), '--offline', '--yes', '--robot', 'r1', *words
    )
    assert code == 0 and 'olga revoked the key of otto' in text, errors
    assert host.changes('r1') == HISTORY
