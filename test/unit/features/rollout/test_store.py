"""The pushed files on a robot's disk."""

from pathlib import Path

import msgspec
import pytest

from swarm_consensus.core.base.blobs import cut, join
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.models import chunks as chunk_store
from swarm_consensus.features.rollout.messages import ChosenFiles
from swarm_consensus.features.rollout.protocol.values import (
    FileRevision,
    ModelRow,
    PushedFile,
    PushFile,
    RolloutCommand,
    RunnersReport,
)
from swarm_consensus.features.rollout.store import FileStore


def stored(directory, content=b'model{}', index=5):
    store = FileStore(directory, ['m'])
    blob, chunks = cut(content)
    file = PushedFile('new.onnx', blob, (2, 0))
    store.choose(ChosenFiles(index, (ModelRow('m', FileRevision(index, file)),)))
    store.collect()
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


@pytest.mark.parametrize(
    'names',
    [
        *([name] for name in ('../w', '/w', 'a/../../w', 'a//w', '', '.', 'w\0', 'w' * 241)),
        *([name] for name in ('new.onnx', 'new.onnx/w', 'new.onnx.part', 'config.json')),
        ['w', 'w'],
        ['w/a', 'w'],
    ],
)
def test_name_of_a_weight_file_cannot_leave_its_directory_or_replace_another_file(names):
    described = msgspec.to_builtins(PushedFile('new.onnx', cut(b'model')[0]))
    described['extension'] = {'weights': [{'name': name, 'size': 1} for name in names]}
    with pytest.raises(msgspec.ValidationError, match='name'):
        msgspec.convert(described, PushedFile)


def test_abandoned_upload_makes_room_for_the_next(tmp_path, monkeypatch):
    monkeypatch.setattr(chunk_store, 'YOUNG_S', 0.0)
    blob, _ = stored(tmp_path)
    store = rebooted(tmp_path)
    abandoned, _ = cut(b'abandoned')
    store.chunks.keep(abandoned.root, b'abandoned')
    assert not store.prepare_upload(PushedFile('again.onnx', abandoned))
    assert store.prepare_upload(PushedFile('next.onnx', cut(b'next')[0]))
    assert store.chunks.held(blob.root) and not store.chunks.held(abandoned.root)


def test_values_without_the_newer_fields_are_encoded_as_released():
    codec = Codec({24: RolloutCommand})
    blob = cut(b'model')[0]
    released = {
        PushFile('m', PushedFile('a.onnx', blob), 0.0, 1.0): [
            *(1, 'm', ['a.onnx', [5, blob.root], [0, 0], [], '{}'], 0.0, 1.0)
        ],
        RunnersReport('r', ()): [4, 'r', []],
    }
    for operation, fields in released.items():
        command = RolloutCommand('id', 0, 0, operation)
        assert codec.encode(command) == msgspec.msgpack.encode([24, ['id', 0, 0, fields]])


def test_kept_preprocessing_outlasts_a_power_cut(tmp_path):
    blob, _ = stored(tmp_path, index=4)
    file = PushedFile('new.onnx', blob, (2, 0)).keeping('kept')
    FileStore(tmp_path, ['m']).choose(ChosenFiles(5, (ModelRow('m', FileRevision(5, file)),)))
    assert rebooted(tmp_path).assignments()['m'].current.kept == 'kept'
