"""Recordings and exports of stored values are readable by their owner only."""

from __future__ import annotations

import os
import stat

import pytest

from swarm_consensus.core.base.private_files import create_private, make_private_folder
from swarm_consensus.core.loop.recording.growing_file import END
from swarm_consensus.core.loop.recording.mending import mend
from swarm_consensus.features.event_log.store.mcap_file import McapFile
from swarm_consensus.features.fleet.search.cli import questions
from swarm_consensus.features.fleet.search.protocol.rows import QuestionImage
from swarm_consensus.features.mapping.recall.cli import recall
from swarm_consensus.views.live.bag import Bag


@pytest.fixture(autouse=True)
def permissive_umask():
    before = os.umask(0)
    yield
    os.umask(before)


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


def test_only_new_directories_become_private(tmp_path):
    (tmp_path / 'old').mkdir(mode=0o755)
    for folder in ('old', 'old/a/b'):
        make_private_folder(tmp_path / folder)
    assert [mode_of(tmp_path / x) for x in ('old', 'old/a', 'old/a/b')] == [0o755, 0o700, 0o700]


def test_an_existing_file_is_refused_or_replaced_by_a_private_one(tmp_path):
    path = tmp_path / 'export'
    path.write_text('old')
    with pytest.raises(FileExistsError):
        create_private(path)
    with create_private(path, overwrite=True):
        assert (mode_of(path), path.read_text()) == (0o600, '')


def test_recordings_exports_and_images_are_private(tmp_path):
    Bag(tmp_path / 'run.mcap').close()
    os.truncate(tmp_path / 'run.mcap', (tmp_path / 'run.mcap').stat().st_size - len(END) + 1)
    assert mend(tmp_path / 'run.mcap')
    with McapFile(tmp_path / 'stream.mcap', 'orders', ''):
        pass
    recall._save(b'jpeg', tmp_path / 'pictures')
    questions._save((QuestionImage(1, 'r1', b'jpeg'),), tmp_path / 'questions')
    found = sorted((each.is_dir(), mode_of(each)) for each in tmp_path.rglob('*'))
    assert found == [(False, 0o600)] * 5 + [(True, 0o700)] * 2
