"""Tests of the storage directory's location and its exclusive lock."""

from __future__ import annotations

import os
from pathlib import Path
import subprocess
import sys
from types import SimpleNamespace

import pytest

from swarm_consensus.core.storage.errors import StorageError, StorageForeign, StorageLocked
from swarm_consensus.core.storage.folder import default_folder, holder_of, make_folder, robot_folder
from swarm_consensus.core.storage.sqlite import SqliteStorage


def test_default_storage_directory_is_user_state_directory() -> None:
    where = default_folder('team', 'robot_1', {'XDG_STATE_HOME': '/var/state', 'HOME': '/home/a'})
    assert where == Path('/var/state/swarm_consensus/team/robot_1')
    for variables in ({'HOME': '/home/a'}, {'HOME': '/home/a', 'XDG_STATE_HOME': 'relative'}):
        where = default_folder('team', 'robot_1', variables)
        assert where == Path('/home/a/.local/state/swarm_consensus/team/robot_1')


def test_explicit_base_directory_is_used_unchanged(tmp_path: Path) -> None:
    assert robot_folder(tmp_path, 'team', 'r1') == tmp_path / 'team' / 'r1'


@pytest.mark.parametrize(
    'name', ['', '.', '..', '../x', 'a/b', '-a', '.a', 'a b', 'a\0', 'ä', 'x' * 101, 'a\n']
)
def test_path_traversal_in_names_is_rejected(name: str) -> None:
    for swarm, robot in (('team', name), (name, 'r1')):
        with pytest.raises(ValueError, match='letters, digits'):
            default_folder(swarm, robot, {'HOME': '/home/a'})


HOLD = """
import pathlib, sys
from swarm_consensus.core.storage.sqlite import SqliteStorage
storage = SqliteStorage(pathlib.Path(sys.argv[1]), swarm='team', robot='robot_1')
print('held', flush=True)
sys.stdin.read()
"""


@pytest.mark.slow
def test_lock_error_names_holder_and_lock_is_freed_on_exit(
    tmp_path: Path, repository: Path
) -> None:
    environment = {**os.environ, 'PYTHONPATH': str(repository)}
    holder = subprocess.Popen(
        [sys.executable, '-c', HOLD, str(tmp_path)],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment,
    )  # fmt: skip
    try:
        assert holder.stdout is not None and holder.stdout.readline() == 'held\n'
        with pytest.raises(StorageLocked) as caught:
            SqliteStorage(tmp_path, swarm='team', robot='robot_2')
        assert caught.value.pid == holder.pid
        assert f"process {holder.pid} (robot 'robot_1')" in str(caught.value)
        assert str(tmp_path) in str(caught.value)
        assert holder_of(tmp_path) == holder.pid
    finally:
        holder.kill()
        holder.communicate()
    assert holder_of(tmp_path) == 0
    SqliteStorage(tmp_path, swarm='team', robot='robot_1').close()


def test_second_open_in_same_process_is_refused(tmp_path: Path) -> None:
    storage = SqliteStorage(tmp_path, swarm='team', robot='r1')
    with pytest.raises(StorageLocked):
        SqliteStorage(tmp_path, swarm='team', robot='r1')
    storage.close()
    SqliteStorage(tmp_path, swarm='team', robot='r1').close()


def test_unreadable_lock_file_does_not_block_open(tmp_path: Path) -> None:
    (tmp_path / 'lock').write_text('nonsense')
    SqliteStorage(tmp_path, swarm='team', robot='r1').close()


@pytest.mark.parametrize(('swarm', 'robot'), [('team', 'r2'), ('other', 'r1')])
def test_directory_of_another_robot_or_swarm_is_rejected(
    tmp_path: Path, swarm: str, robot: str
) -> None:
    SqliteStorage(tmp_path, swarm='team', robot='r1').close()
    with pytest.raises(StorageForeign, match="robot 'r1' of swarm 'team'"):
        SqliteStorage(tmp_path, swarm=swarm, robot=robot)
    # The refused open has released the lock.
    SqliteStorage(tmp_path, swarm='team', robot='r1').close()


def test_file_in_place_of_directory_is_rejected(tmp_path: Path) -> None:
    (tmp_path / 'file').write_text('x')
    for place in (tmp_path / 'file', tmp_path / 'file' / 'below'):
        with pytest.raises(StorageError, match='file'):
            SqliteStorage(place, swarm='team', robot='r1')


def test_read_only_filesystem_is_distinguished_from_missing_permission(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, 'access', lambda *_: False)
    with pytest.raises(StorageError, match='this user may not write here'):
        make_folder(tmp_path)
    monkeypatch.setattr(os, 'statvfs', lambda _: SimpleNamespace(f_flag=os.ST_RDONLY))
    with pytest.raises(StorageError, match='this file system is read-only; specify a directory on'):
        make_folder(tmp_path)


def test_storage_directory_is_private_to_user(tmp_path: Path) -> None:
    folder = tmp_path / 'a' / 'b'
    SqliteStorage(folder, swarm='team', robot='r1').close()
    assert folder.stat().st_mode & 0o077 == 0
