"""The pushed files on a robot's disk."""

from pathlib import Path
from random import Random

import msgspec
import pytest
from swarm_testing.small_disk import SmallDisk

from swarm_consensus.core.base.blobs import CHUNK_BYTES, chunk_hash, cut, join
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.storage.budget import NoRoomError
from swarm_consensus.features.rollout.messages import ChosenFiles
from swarm_consensus.features.rollout.protocol.values import (
    FileRevision,
    ModelRow,
    PushedFile,
    PushFile,
    RolloutCommand,
    RunnersReport,
)
from swarm_consensus.features.rollout.store import UPLOAD_PAUSE_S, FileStore


def stored(directory, content=b'model{}', index=5):
    store = FileStore(directory, ['m'])
    blob, chunks = cut(content)
    file = PushedFile('new.onnx', blob, (2, 0))
    store.choose(ChosenFiles(index, (ModelRow('m', FileRevision(index, file)),)))
    store.collect()
    assert store.missing().blobs == (blob,) and not store.assignments()['m'].current.path
    for chunk, data in chunks.items():
        store.chunks.keep(chunk, data)
    assert store.missing().blobs == ()
    return blob, Path(store.assignments()['m'].current.path)


def rebooted(directory):
    store = FileStore(directory, ['m'])
    store.load()
    # The log is applied again from its start.
    store.choose(ChosenFiles(0, ()))
    assert store.missing().blobs == () and store.assignments()['m'].current.revision == 5
    return store


MODEL_BYTES = 20 * CHUNK_BYTES


def model(seed):
    blob, chunks = cut(Random(seed).randbytes(MODEL_BYTES))
    return PushedFile('new.onnx', blob), chunks


def upload(store, chunks):
    for chunk, data in chunks.items():
        store.keep_uploaded(data, is_leaf=chunk == chunk_hash(data, leaf=True))


def on_trial(file, index=5):
    trial = PushFile('m', file, 0.0, 60.0)
    return ChosenFiles(index, (ModelRow('m', candidate=index, trial=trial),))


def test_push_needs_the_size_of_its_model_once_and_serves_it_from_the_file(tmp_path, monkeypatch):
    disk = SmallDisk(tmp_path, 9 * MODEL_BYTES)
    store = FileStore(tmp_path, ['m'], disk)
    file, chunks = model(1)
    assert store.prepare_upload(file)
    upload(store, chunks)
    store.choose(on_trial(file))
    read = store.chunks.read

    def read_during_the_writing(chunk):
        disk.used_bytes()
        assert all(read(each) == data for each, data in chunks.items())
        return read(chunk)

    monkeypatch.setattr(store.chunks, 'read', read_during_the_writing)
    assert store.missing().blobs == () and store.assignments()['m'].candidate.path
    assert MODEL_BYTES < disk.used_bytes() <= disk.peak_bytes < MODEL_BYTES + 2 * CHUNK_BYTES


def test_file_without_room_is_neither_uploaded_nor_fetched(tmp_path):
    disk = SmallDisk(tmp_path, 7 * MODEL_BYTES)
    store = FileStore(tmp_path, ['m'], disk)
    file, _ = model(1)
    with pytest.raises(NoRoomError, match='no room for 0.7 MB more of pushed models'):
        store.prepare_upload(file)
    store.choose(on_trial(file))
    missing = store.missing()
    assert not missing.blobs and missing.no_room == ((file, disk.refusals()[0]),)
    disk.size_bytes *= 2
    assert store.missing().blobs == file.blobs


@pytest.mark.parametrize('end', ['refused trial', 'refused request', 'pause', 'reboot'])
def test_push_that_fails_leaves_nothing(tmp_path, end):
    disk = SmallDisk(tmp_path, 100 * MODEL_BYTES)
    store = FileStore(tmp_path, ['m'], disk)
    file, chunks = model(1)
    upload(store, chunks)
    store.collect()
    assert disk.used_bytes() > MODEL_BYTES
    if end == 'refused trial':
        store.choose(on_trial(file))
        store.collect()
        store.missing()
        store.choose(ChosenFiles(6, (ModelRow('m', refusal='too slow'),)))
    elif end == 'refused request':
        store.discard_upload(file)
    elif end == 'pause':
        disk.time_s += UPLOAD_PAUSE_S
    else:
        store = FileStore(tmp_path, ['m'], disk)
        store.load()
    store.collect()
    assert disk.used_bytes() < 200 and not any(map(store.chunks.held, chunks))


def test_writing_resumes_after_a_crash(tmp_path, monkeypatch):
    store = FileStore(tmp_path, ['m'])
    file, chunks = model(1)
    upload(store, chunks)
    store.choose(on_trial(file))
    remove = store.chunks.loose.remove
    monkeypatch.setattr(store.chunks.loose, 'remove', lambda x: (remove(x), store.close()))
    with pytest.raises(InterruptedError):
        store.missing()
    store = FileStore(tmp_path, ['m'])
    store.load()
    assert store.missing().blobs == ()
    assert cut(Path(store.assignments()['m'].candidate.path).read_bytes())[0] == file.blob


def test_second_copy_of_an_older_release_is_deleted(tmp_path):
    blob, path = stored(tmp_path)
    (tmp_path / 'chunks' / blob.root.hex()).write_bytes(b'model{}')
    path.with_name('new.onnx.part').write_bytes(b'mod')
    assert join(blob, rebooted(tmp_path).chunks.read) == b'model{}'
    assert {x.name for x in tmp_path.glob('*/*')} == {'new.onnx', 'config.json'}


def test_damaged_file_is_not_offered_until_it_is_fetched_again(tmp_path):
    blob, path = stored(tmp_path)
    assert path.with_name('config.json').read_bytes() == b'{}'
    path.write_bytes(b'wrong')
    store = FileStore(tmp_path, ['m'])
    store.load()
    assert store.missing().blobs == (blob,) and not store.assignments()['m'].current.path
    store.chunks.keep(blob.root, b'model{}')
    assert store.missing().blobs == () and path.read_bytes() == b'model'


def test_files_outlast_a_damaged_choice(tmp_path):
    _, path = stored(tmp_path)
    (tmp_path / 'chosen.json').write_text('{')
    store = FileStore(tmp_path, ['m'])
    with pytest.raises(ValueError, match='damaged'):
        store.load()
    store.collect()
    assert path.exists()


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


def test_abandoned_upload_makes_room_for_the_next(tmp_path):
    store = FileStore(tmp_path, ['m'], SmallDisk(tmp_path, 12 * MODEL_BYTES))
    abandoned, chunks = model(1)
    upload(store, chunks)
    assert not store.prepare_upload(abandoned)
    assert store.prepare_upload(model(2)[0])
    assert not any(map(store.chunks.held, chunks))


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
