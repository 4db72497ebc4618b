"""The directories of streams: every valid name works, also in a store of an older release."""

from __future__ import annotations

from contextlib import closing

import pytest

from swarm_consensus.features.event_log.store.book import Folders, Key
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


def test_locked_store_directory_is_refused(tmp_path):
    with closing(Folders(tmp_path, 'r')) as first, closing(Folders(tmp_path, 'r')) as second:
        first.files(Key('r', 'orders'), make=True)
        with pytest.raises(StreamError, match='uses this directory'):
            second.files(Key('r', 'lock'), make=True)
