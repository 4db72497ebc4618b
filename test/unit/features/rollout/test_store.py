"""The pushed files on a robot's disk."""

from pathlib import Path

import pytest

from swarm_consensus.core.base.blobs import cut, join
from swarm_consensus.features.rollout.messages import ChosenFiles
from swarm_consensus.features.rollout.protocol.values import FileRevision, ModelRow, PushedFile
from swarm_consensus.features.rollout.store import FileStore


def stored(directory, content=b'model{}', index=5):
    store = FileStore(directory, ['m'])
    blob, chunks = cut(content)
    file = PushedFile('new.onnx', blob, (2, 0))
    store.choose(ChosenFiles(index, (ModelRow('m', FileRevision(index, file)),)))
    assert store.missing() == (blob,) and not store.assignments()['m'].current.path
    for chunk, data in chunks.items():
        store.chunks.keep(chunk, data)
    assert store.missing() == ()
    return blob, Path(store.assignments()['m'].current.path)


def rebooted(directory):
    store = FileStore(directory, ['m'])
    store.load()
    # The log is applied again from its start.
    store.choose(ChosenFiles(0, ()))
    assert store.missing() == () and store.assignments()['m'].current.revision == 5
    return store


def test_file_and_chunks_repair_each_other_after_a_power_cut(tmp_path):
    blob, path = stored(tmp_path)
    assert path.with_name('config.json').read_bytes() == b'{}'
    (tmp_path / 'chunks' / blob.root.hex()).write_bytes(b'')
    assert join(blob, rebooted(tmp_path).chunks.read) == b'model{}'
    path.write_bytes(b'wrong')
    rebooted(tmp_path)
    assert path.read_bytes() == b'model'


def test_files_that_the_choice_no_longer_names_are_deleted(tmp_path):
    blob, path = stored(tmp_path)
    stored(tmp_path, b'other{}', 9)
    assert not path.exists() and not (tmp_path / 'chunks' / blob.root.hex()).exists()


@pytest.mark.parametrize('name', ['../a.onnx', '/a.onnx', 'config.json', 'a.onnx\n', ''])
def test_name_of_a_file_cannot_leave_its_directory(name):
    with pytest.raises(ValueError, match='name'):
        PushedFile(name, cut(b'model')[0])
