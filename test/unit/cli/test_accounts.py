"""Commands write a robot's files for the account that runs it, or refuse."""

from contextlib import closing
import os
from pathlib import Path
import pwd

import pytest
from swarm_testing.archives import backed_up
from swarm_testing.commands import swarm
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.cli import up
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.core.storage.recovery import SqlitePlace
from swarm_consensus.operations.setup import unit

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason='needs root')

NOBODY = pwd.getpwnam('nobody')
JOIN = ('recover', 's.yaml', '--robot', 'robot_1', '--join', '5', '--yes')


@pytest.fixture(autouse=True)
def machine(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(unit, 'SYSTEM_FOLDER', tmp_path / 'system')
    monkeypatch.setattr(up.SwarmRun, 'run', lambda self: 0)
    monkeypatch.setenv('XDG_STATE_HOME', str(tmp_path / 'state'))
    monkeypatch.delenv('SUDO_USER', raising=False)
    Path('s.yaml').write_text('swarm: zoo\nrobots: 1\n')
    Path('home').mkdir()
    give('home')


@pytest.fixture(scope='module')
def restore(tmp_path_factory):
    old = VirtualSwarm(1)
    old.elect()
    old.run(1.0)
    archive = backed_up(old, tmp_path_factory.mktemp('archive'))
    return 'restore', str(archive), '--swarm-file', 's.yaml', '--allow-missing'


def give(directory):
    for path in (directory, *Path(directory).rglob('*')):
        os.chown(path, NOBODY.pw_uid, NOBODY.pw_gid)


def owners(directory):
    return {path.stat().st_uid for path in Path(directory).rglob('*')}


def refused(reason, *commands):
    for words in commands:
        code, _, errors = swarm(*words)
        assert code and reason in errors, (words, errors)
    assert not Path('state/swarm_consensus').exists()


@pytest.mark.slow
def test_sudo_writes_storage_only_for_a_robot_that_runs_as_root(restore, monkeypatch):
    monkeypatch.setenv('SUDO_USER', 'nobody')
    refused('--as-root', restore, JOIN)
    refused('for root', ('service', 'install', 's.yaml', '--user', '--print'))
    assert swarm('up', 's.yaml')[0] == 0
    assert swarm(*restore, '--as-root')[0] == 0
    assert swarm(*JOIN)[0] == 0


@pytest.mark.slow
def test_sudo_does_not_start_an_empty_copy_of_the_users_robot(tmp_path, monkeypatch):
    monkeypatch.setenv('SUDO_USER', 'nobody')
    account = pwd.struct_passwd((*NOBODY[:5], str(tmp_path / 'home'), ''))
    monkeypatch.setattr(pwd, 'getpwnam', lambda name: account)
    Path('home/.local/state/swarm_consensus/zoo/robot_1').mkdir(parents=True)
    refused('without sudo', ('up', 's.yaml'))


@pytest.mark.slow
def test_systemd_unit_determines_account_and_state_directory(restore, tmp_path, monkeypatch):
    install = ('service', 'install', 's.yaml', '--output', 'system', '--force')
    assert swarm(*install, '--run-as', 'nobody')[0] == 0
    refused('sudo -u nobody', restore, JOIN, ('up', 's.yaml'))
    monkeypatch.setenv('XDG_STATE_HOME', str(tmp_path / 'a 5%'))
    assert swarm(*install)[0] == 0
    monkeypatch.setenv('SUDO_USER', 'nobody')
    with monkeypatch.context() as patch:
        patch.setenv('XDG_STATE_HOME', str(tmp_path / 'state'))
        refused(f"XDG_STATE_HOME='{tmp_path}/a 5%'", restore)
    assert swarm(*restore)[0] == 0


@pytest.mark.slow
def test_root_cannot_write_storage_owned_by_another_account(restore, monkeypatch):
    Path('s.yaml').write_text('swarm: zoo\nrobots: 1\nstorage: {folder: home}\n')
    with monkeypatch.context() as patch:
        patch.setenv('SUDO_USER', 'nobody')
        refused('sudo -u nobody', restore, ('up', 's.yaml'))
    # Without sudo this is a container, whose volume belongs to a user of the host.
    place = SqlitePlace(Path('home/zoo/robot_1'), 'zoo', 'robot_1')
    with closing(place.open()) as storage:
        storage.boot(1)
    refused('chown', ('service', 'install', 's.yaml', '--run-as', 'nobody', '--print'))
    give('home')
    recover = ('recover', 's.yaml', '--offline', '--yes')
    refused('sudo -u nobody', restore, JOIN, recover, ('up', 's.yaml'))
    for write in (place.open, lambda: place.renew(2, 'lost', [])):
        with pytest.raises(StorageError, match='belongs to nobody'):
            write()
    assert owners('home') == {NOBODY.pw_uid}


@pytest.mark.slow
def test_keys_created_by_root_belong_to_the_directory_owner():
    file = 'home/new/fleet/swarm.yaml'
    for words in (
        ('init', file, '--network'),
        ('keys', file, '--force'),
        ('keys', file, '--own', 'ann', '--role', 'observer', '--out', 'home/more/keys'),
    ):
        code, _, errors = swarm(*words)
        assert code == 0, errors
        assert owners('home') == {NOBODY.pw_uid}
    os.chown('home/new/fleet/keys', 0, 0)
    assert swarm('keys', file, '--force')[0] == 0
    assert owners('home/new/fleet/keys') == {NOBODY.pw_uid}
