"""A file is replaced as a whole, or not at all."""

import os
import stat

import pytest

from swarm_consensus.core.storage.files import UNFINISHED, atomic_write


@pytest.fixture
def path(tmp_path):
    (tmp_path / 'file').write_bytes(b'old')
    return tmp_path / 'file'


def contents(directory):
    return {path.name: path.read_bytes() for path in directory.iterdir()}


def test_interrupted_write_leaves_only_the_old_file(path):
    with pytest.raises(KeyboardInterrupt), atomic_write(path) as file:
        file.write(b'new')
        raise KeyboardInterrupt
    assert contents(path.parent) == {'file': b'old'}


@pytest.mark.parametrize('mode', [0o600, 0o666])
def test_file_left_by_a_crash_passes_on_neither_content_nor_permissions(path, mode):
    path.with_suffix(UNFINISHED).write_bytes(b'left by a crash')
    with atomic_write(path, mode=mode) as file:
        assert stat.S_IMODE(os.fstat(file.fileno()).st_mode) == mode
        file.write(b'new')
    assert contents(path.parent) == {'file': b'new'}


def test_concurrent_writers_do_not_mix_their_content(path):
    with atomic_write(path, shared=True) as slow:
        slow.write(b'slow')
        with atomic_write(path, shared=True) as quick:
            quick.write(b'quick')
        assert path.read_bytes() == b'quick'
    assert contents(path.parent) == {'file': b'slow'}


def test_content_is_synced_before_the_rename_and_the_directory_after_it(path, monkeypatch):
    synced = []
    monkeypatch.setattr(os, 'fsync', lambda _: synced.append(contents(path.parent)))
    with atomic_write(path) as file:
        file.write(b'new')
    assert synced == [{'file': b'old', f'file{UNFINISHED}': b'new'}, {'file': b'new'}]
