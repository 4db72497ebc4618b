"""The directories of streams: every valid name works, also in a store of an older release."""

from __future__ import annotations

from contextlib import closing

import pytest

from swarm_consensus.features.event_log.store.book import LOCK_FILE, Folders, Key
from swarm_consensus.features.event_log.store.errors import StreamError


@pytest.mark.parametrize('names', [('lock', 'orders'), ('orders', 'lock')])
@pytest.mark.parametrize('left_behind', ['', 'file', 'directory'])
def test_a_stream_can_be_named_lock(tmp_path, names, left_behind):
    if left_behind == 'file':
        (tmp_path / 'lock').write_text('{"pid": 1, "robot": "r"}\n')
    elif left_behind == 'directory':
        (tmp_path / 'lock').mkdir()
    with closing(Folders(tmp_path, 'r')) as folders:
        for name in names:
            folders.files(Key('r', name), make=True).create('data', name.encode())
    with closing(Folders(tmp_path, 'r')) as folders:
        for name in names:
            assert folders.files(Key('r', name), make=False).read('data') == name.encode()


def test_files_of_older_releases_are_removed_when_the_store_is_opened(tmp_path):
    kept = ['orders/0.mcap', 'a.new/0.mcap', '@peer/b.new/0.mcap']
    for name in (*kept, 'lock', 'orders/1.mcap.new', '@peer/b.new/1.mcap.new'):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    with closing(Folders(tmp_path, 'r')) as folders:
        folders.files(Key('r', 'orders'), make=False)
    files = {str(path.relative_to(tmp_path)) for path in tmp_path.rglob('*') if path.is_file()}
    assert files == {*kept, LOCK_FILE}


def test_locked_store_directory_is_refused(tmp_path):
    with closing(Folders(tmp_path, 'r')) as first, closing(Folders(tmp_path, 'r')) as second:
        first.files(Key('r', 'orders'), make=True)
        with pytest.raises(StreamError, match='uses this directory'):
            second.files(Key('r', 'lock'), make=True)
