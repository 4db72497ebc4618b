"""A model's way from its files, through the uploads, to the disk of a robot."""

from pathlib import Path
import tracemalloc

import numpy as np
import pytest
from swarm_testing.onnx_models import linear_model, split_weights, with_ballast

from swarm_consensus.core.base.blobs import BLOB_BYTES_MAX, CHUNK_BYTES, cut
from swarm_consensus.features.rollout.bundle import ModelBundle
from swarm_consensus.features.rollout.messages import TRIAL_S, ChosenFiles, default_deadline_s
from swarm_consensus.features.rollout.protocol.values import PUSH_BYTES_MAX, FileRevision, ModelRow
from swarm_consensus.features.rollout.store import FileStore
from swarm_consensus.inference.model_files import hash_model


@pytest.fixture
def single(tmp_path):
    small = linear_model(tmp_path / 'small.onnx', [1, 2], np.eye(2, dtype=np.float32))
    return with_ballast(small, tmp_path / 'single.onnx', size=100_000)


@pytest.fixture
def split(single, tmp_path):
    (tmp_path / 'config.json').write_text('{}')
    return split_weights(single)


def resize(path, size):
    with path.open('r+b') as file:
        file.truncate(size)


def read(path):
    bundle = ModelBundle(path, (), {}, detects=False)
    return bundle, bundle.describe(list(bundle.blobs()))


def test_the_name_of_a_file_is_not_pushed_as_a_label(single):
    with pytest.raises(ValueError, match="labels has 'data.yaml', which names a file"):
        ModelBundle(single, ['data.yaml'], {}, detects=True)


def upload(bundle, store):
    for data, leaves in bundle.uploads():
        for start in range(0, len(data), CHUNK_BYTES):
            store.keep_uploaded(data[start : start + CHUNK_BYTES], is_leaf=leaves)


def choosing(file, directory):
    store = FileStore(directory, ['m'])
    store.choose(ChosenFiles(5, (ModelRow('m', FileRevision(5, file)),)))
    return store


def test_single_file_is_described_without_an_extension(single):
    _, file = read(single)
    assert file.extension is None and file.blob == cut(single.read_bytes())[0]


def test_single_file_keeps_the_released_default_deadline(single):
    _, file = read(single)
    assert default_deadline_s(file, 1_000) == 1800


def test_large_split_model_arrives_with_its_hash_and_is_never_held(split, tmp_path):
    resize(tmp_path / 'weights' / 'onnx::0', BLOB_BYTES_MAX + 5)
    tracemalloc.start()
    try:
        bundle, file = read(split)
        store = choosing(file, tmp_path / 'robot')
        assert len(file.blobs) == 2 and len(file.weights) > 1
        assert store.missing().blobs == file.blobs[:1]
        upload(bundle, store)
        assert store.missing().blobs == ()
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < file.size / 10
    path = Path(store.assignments()['m'].current.path)
    assert hash_model(path) == hash_model(split)
    assert path.with_name('config.json').read_text() == '{}'
    assert default_deadline_s(file, 1_000) > TRIAL_S + file.size / 1_000 > 20 * 60

    # Only the damaged blob is fetched again.
    with (path.parent / file.weights[-1].name).open('r+b') as weights:
        weights.seek(-1, 2)
        weights.write(b'?more')
    store = choosing(file, tmp_path / 'robot')
    assert store.missing().blobs == file.blobs[1:] and not store.assignments()['m'].current.path


def test_split_model_is_verified_at_boot_and_repaired(split, tmp_path):
    bundle, file = read(split)
    store = choosing(file, tmp_path / 'robot')
    upload(bundle, store)
    assert store.missing().blobs == ()
    path = Path(store.assignments()['m'].current.path)
    weights = path.parent / file.weights[0].name
    weights.write_bytes(b'x' * file.weights[0].size)
    store = choosing(file, tmp_path / 'robot')
    assert store.missing().blobs == file.blobs and not store.assignments()['m'].current.path
    upload(bundle, store)
    assert store.missing().blobs == ()
    assert hash_model(path) == hash_model(split)


def test_closed_store_ends_its_work(single, tmp_path):
    bundle, file = read(single)
    store = choosing(file, tmp_path / 'robot')
    upload(bundle, store)
    store.close()
    with pytest.raises(InterruptedError):
        store.missing()


def test_limit_counts_all_files_and_a_missing_one_is_named(split, tmp_path):
    weights = tmp_path / 'weights' / 'onnx::0'
    others = read(split)[1].size - weights.stat().st_size
    resize(weights, PUSH_BYTES_MAX - others)
    bundle = ModelBundle(split, (), {}, detects=False)
    resize(weights, PUSH_BYTES_MAX - others + 1)
    with pytest.raises(ValueError, match=r'536,870,913 bytes.*512 MiB'):
        read(split)
    resize(weights, 1)
    with pytest.raises(ValueError, match='has changed'):
        list(bundle.blobs())
    weights.unlink()
    with pytest.raises(ValueError, match='weights/onnx::0, which is missing'):
        read(split)
