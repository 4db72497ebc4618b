"""`swarm service install`, with the units read back by the real systemd-analyze."""

from __future__ import annotations

import os
from pathlib import Path
import re
import shlex
import shutil
import subprocess
import sys

import pytest

from swarm_consensus.cli import service
from swarm_consensus.cli.main import main
from swarm_consensus.operations.setup.unit import service_environment

needs_systemd = pytest.mark.skipif(
    not shutil.which('systemd-analyze'), reason='systemd-analyze is not installed'
)
INSTALL = ['service', 'install', 'swarm.yaml']


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(service, 'SYSTEM_FOLDER', tmp_path / 'system')
    monkeypatch.setenv('XDG_CONFIG_HOME', str(tmp_path / 'config'))
    monkeypatch.delenv('SUDO_USER', raising=False)
    Path('swarm.yaml').write_text('swarm: team\nrobots: [a, b]\n')


def verify(unit: Path, *options: str, level: str = 'info') -> str:
    environment = os.environ | {'SYSTEMD_LOG_LEVEL': level, 'XDG_RUNTIME_DIR': os.getcwd()}
    command = ['systemd-analyze', *options, 'verify', str(unit)]
    done = subprocess.run(command, capture_output=True, text=True, env=environment)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


@pytest.mark.slow
@needs_systemd
@pytest.mark.parametrize('name', ['plain', 'a b %h $HOME ${X} ; "q\' é\\', 'space '])
def test_systemd_parses_unit_paths_with_special_characters(name, tmp_path, monkeypatch) -> None:
    (folder := tmp_path / name).mkdir()
    (folder / 'swarm.yaml').write_text('swarm: team\nrobots: 1\nstorage: {folder: state}\n')
    (python := tmp_path / 'my $v %n').symlink_to(sys.executable)
    monkeypatch.setattr(sys, 'executable', str(python))
    monkeypatch.setenv('CYCLONEDDS_URI', f'{name}\n<b/>')
    assert main(['service', 'install', str(folder / 'swarm.yaml'), '--output', 'out']) == 0
    unit = tmp_path / 'out' / 'swarm-team.service'
    assert unit.name not in verify(unit)
    read = verify(unit, level='debug')
    assert f'WorkingDirectory: {folder}\n' in read
    assert f'RequiresMountsFor: {folder}/state ' in read
    assert f'Environment: CYCLONEDDS_URI={name}\n<b/>\n' in read
    # The dump quotes for a shell, where shlex keeps the backslash before a dollar sign.
    words = shlex.split(re.findall('Command Line: (.*)', read)[-1].replace('\\$', '$'))
    assert (words[0], words[4]) == (str(python), str(folder / 'swarm.yaml'))


@needs_systemd
def test_a_user_unit_goes_to_the_directory_of_the_user(capsys) -> None:
    assert main([*INSTALL, '--user', '--robots', 'b']) == 0
    unit = Path('config/systemd/user/swarm-team-b.service').absolute()
    assert unit.name not in verify(unit, '--user')
    assert 'User=' not in unit.read_text()
    assert f'systemctl --user enable {unit.name}' in capsys.readouterr().out


@pytest.mark.parametrize(('uid', 'place'), [(0, 'system'), (65534, '.')])
def test_only_root_installs_a_system_unit(uid, place, monkeypatch, capsys) -> None:
    monkeypatch.setattr(os, 'geteuid', lambda: uid)
    monkeypatch.setenv('SUDO_USER', 'nobody')
    assert main(INSTALL) == 0
    assert '\nUser=nobody\n' in Path(place, 'swarm-team.service').read_text()
    assert ('sudo install' in capsys.readouterr().out) == bool(uid)


def test_changed_unit_is_overwritten_only_with_force(capsys) -> None:
    words = [*INSTALL, '--output', '.']
    assert main(words) == main(words) == 0
    (unit := Path('swarm-team.service')).write_text('mine')
    assert (main(words), unit.read_text()) == (2, 'mine')
    assert main([*words, '--force']) == 0
    capsys.readouterr()
    assert main([*INSTALL, '--print']) == 0
    assert capsys.readouterr().out == unit.read_text()


@pytest.mark.parametrize(
    ('words', 'reason'),
    [
        ([], '--robots robot_1'),
        (['--robots', 'robot_9'], 'robot_9'),
        (['--robots', 'robot_1', '--run-as', 'no one'], 'no user no one'),
        (['--robots', 'robot_1', '--run-as', 'nobody'], 'cannot read'),
    ],
)
def test_a_unit_that_could_not_run_is_refused(words, reason, capsys) -> None:
    assert main(['init', 'fleet', '--network']) == 0
    assert main(['service', 'install', 'fleet/swarm.yaml', '--print', *words]) == 2
    assert reason in capsys.readouterr().err


def test_the_environment_has_the_workspace_and_no_secret(tmp_path: Path) -> None:
    shell = {
        'AMENT_PREFIX_PATH': 'install:/opt/ros/jazzy:',
        'XDG_STATE_HOME': '/state',
        'OPENAI_API_KEY': 'secret',
    }
    workspace = {'AMENT_PREFIX_PATH': f'{tmp_path}/install:/opt/ros/jazzy'}
    assert service_environment(shell, same_user=False) == workspace
    assert service_environment(shell, same_user=True) == workspace | {'XDG_STATE_HOME': '/state'}


@needs_systemd
def test_the_unit_keeps_the_shared_memory_after_a_logout() -> None:
    assert main([*INSTALL, '--run-as', 'nobody', '--output', '.']) == 0
    unit = Path('swarm-team.service').absolute()
    assert '\nExecStartPre=-+loginctl ' in unit.read_text()
    assert 'loginctl enable-linger nobody\n' in verify(unit, level='debug')
