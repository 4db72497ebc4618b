"""Tests of model parameter handling in consensus_node, on a real directory without ROS."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
import threading

import numpy as np
import pytest
from swarm_testing.onnx_models import linear_model
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.base.blobs import Blob, chunks_of, cut, join
from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.settings.consensus_parameters import CONSENSUS_PARAMETERS
from swarm_consensus.core.storage.budget import RobotDisk
from swarm_consensus.features.models.messages import (
    ModelContributed,
    ModelDamaged,
    ModelJob,
    ModelMade,
    ModelReady,
)
from swarm_consensus.features.models.node.config import models_from, trials_from
from swarm_consensus.features.models.node.worker import ModelWorker, SharedModel
from swarm_consensus.features.models.protocol.exchange import Make, Ready
from swarm_consensus.features.models.protocol.merge import Rule, RuleKind
from swarm_consensus.features.models.protocol.quantise import Encoding
from swarm_consensus.inference.parameter_file import arrays_from_bytes, arrays_to_bytes, read_arrays

WEIGHTS = np.random.default_rng(0).normal(size=(100, 4)).astype(np.float32)
INCARNATION = 7


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return linear_model(tmp_path / 'model.onnx', [1, 100], WEIGHTS)


def values(**changes: Value) -> dict[str, Value]:
    return {parameter.name: parameter.default for parameter in CONSENSUS_PARAMETERS} | changes


def shared(file: Path) -> SharedModel:
    (model,) = models_from(
        values(models=['signs'], model_files=[str(file)], model_encoding='float32')
    )
    return model


class Place:
    """Model worker on a real directory that records its inputs to the runtime."""

    def __init__(self, folder: Path, file: Path) -> None:
        self.folder = folder
        self.told: list[Input] = []
        self.errors: list[Exception] = []
        self.worker = ModelWorker('r1', (shared(file),), self.errors.append)
        self.chunks = self.worker.open(folder, INCARNATION, RobotDisk())
        self.worker.begin(self.told.append)
        self.initial = self.worker.setups[0].initial

    def ready(self, revision: int, blob: Blob) -> Path:
        return self.worker.ready(ModelReady('signs', Ready(revision, blob, None)))


@pytest.fixture
def place(tmp_path: Path, file: Path) -> Iterator[Place]:
    it = Place(tmp_path / 'models', file)
    yield it
    it.worker.end()
    assert not it.errors


def arrays(weights: np.ndarray) -> bytes:
    return arrays_to_bytes({'weights': weights})


def test_current_model_parameters_are_readable_once_ready(place: Place) -> None:
    with pytest.raises(ParametersError, match='not arrived yet'):
        place.worker.in_force('signs')
    path = place.ready(0, place.initial)
    ready, found, architecture = place.worker.in_force('signs')
    assert (ready.revision, found) == (0, path)
    assert architecture == place.worker.setups[0].architecture.hash
    with path.open('rb') as opened:
        assert np.array_equal(read_arrays(opened)['weights'], WEIGHTS)
    with pytest.raises(ParametersError, match="shares no model 'stones'; it shares signs"):
        place.worker.in_force('stones')


def test_contribution_is_a_delta_and_is_idempotent(place: Place) -> None:
    place.ready(0, place.initial)
    base = place.initial.root.hex()
    manifest = place.worker.contribute('signs', arrays(WEIGHTS + 1), base, 5.0)
    assert place.told == [ModelContributed('signs', manifest)]
    assert (manifest.robot, manifest.version >> 20, manifest.weight) == ('r1', INCARNATION, 5.0)
    data = join(manifest.update, place.chunks.read)
    assert data is not None
    assert np.allclose(np.frombuffer(data, '<f4'), 1, atol=1e-6)
    assert place.worker.contribute('signs', arrays(WEIGHTS + 1), base, 5.0) is manifest
    assert len(place.told) == 1
    newer = place.worker.contribute('signs', arrays(WEIGHTS + 2), '', 5.0)
    assert newer.version > manifest.version


@pytest.mark.parametrize(
    ('data', 'base', 'weight', 'message'),
    [
        (b'no file', '', 1.0, 'not a .npz file'),
        (arrays(WEIGHTS[:3]), '', 1.0, r'has shape \[3, 4\]'),
        (arrays(WEIGHTS * np.nan), '', 1.0, 'not finite'),
        (arrays(WEIGHTS), 'ab' * 32, 1.0, 'continue training from those'),
        (arrays(WEIGHTS), '', 0.0, 'weight 0.0'),
    ],
)
def test_invalid_contributions_are_refused(
    place: Place, data: bytes, base: str, weight: float, message: str
) -> None:
    place.ready(0, place.initial)
    with pytest.raises(ParametersError, match=message):
        place.worker.contribute('signs', data, base, weight)
    assert not place.told


def test_merge_creates_candidate_version_with_trial_file(place: Place) -> None:
    place.ready(0, place.initial)
    manifest = place.worker.contribute('signs', arrays(WEIGHTS + 1), '', 1.0)
    job = Make(place.initial, (manifest,), Rule(), None)
    candidate = place.worker.make(ModelJob('signs', job, 3, 0))
    assert candidate is not None and (candidate.key, candidate.revision) == (3, 0)
    assert place.told[-1] == ModelMade('signs', job, candidate.version.result)
    # Until the candidate is decided, readers get the current version.
    assert place.worker.in_force('signs')[1] != candidate.file
    with candidate.file.open('rb') as opened:
        assert np.allclose(read_arrays(opened)['weights'], WEIGHTS + 1, atol=1e-6)
    # A decided version is built only for the runtime and yields no candidate.
    wanted = Make(place.initial, (manifest,), Rule(), candidate.version.result)
    assert place.worker.make(ModelJob('signs', wanted, 0, 1)) is None
    assert place.told[-1] == ModelMade('signs', wanted, candidate.version.result)


def test_failed_merge_is_reported_with_reason(place: Place) -> None:
    place.ready(0, place.initial)
    manifest = place.worker.contribute('signs', arrays(WEIGHTS + 1), '', 1.0)
    few = Make(place.initial, (manifest,), Rule(RuleKind.TRIMMED_MEAN, 1), None)
    assert place.worker.make(ModelJob('signs', few, 3, 0)) is None
    told = place.told[-1]
    assert isinstance(told, ModelMade) and told.result is None and 'needs 3' in told.reason
    (place.folder / 'chunks' / manifest.update.root.hex()).unlink()
    job = Make(place.initial, (manifest,), Rule(), None)
    assert place.worker.make(ModelJob('signs', job, 3, 0)) is None
    told = place.told[-1]
    assert isinstance(told, ModelMade) and 'the update of r1 is missing' in told.reason


def test_unused_files_and_chunks_are_garbage_collected(place: Place, monkeypatch) -> None:
    from swarm_consensus.features.models import chunks

    monkeypatch.setattr(chunks, 'YOUNG_S', 0.0)
    first = place.ready(0, place.initial)
    other = (WEIGHTS + 1).astype('<f4').tobytes()
    blob, parts = cut(other)
    for name, data in parts.items():
        place.chunks.keep(name, data)
    second = place.ready(1, blob)
    own = first.with_name('own.npz')
    own.touch()
    assert first.exists() and place.chunks.held(place.initial.root)
    place.worker.clean_up(frozenset(parts))
    assert not first.exists() and second.exists() and own.exists()
    assert not place.chunks.held(place.initial.root)
    assert set(chunks_of(blob, place.chunks.read)) == set(parts)


def test_corrupt_parameters_are_reported_and_not_loaded(place: Place) -> None:
    path = place.folder / 'chunks' / place.initial.root.hex()
    path.write_bytes(b'\0' + path.read_bytes()[1:])
    with pytest.raises(ParametersError, match='missing or corrupt'):
        place.ready(0, place.initial)
    assert place.told == [ModelDamaged('signs', place.initial)]


def test_stored_parameters_are_found_after_restart(tmp_path: Path, file: Path) -> None:
    one = Place(tmp_path / 'models', file)
    path = one.ready(0, one.initial)
    one.worker.end()
    two = Place(tmp_path / 'models', file)
    assert two.ready(0, two.initial) == path
    two.worker.end()


def test_torn_chunks_are_rebuilt_from_parameter_file(tmp_path: Path, file: Path) -> None:
    """Torn chunks are rebuilt from the file, since no other robot may have a copy."""
    one = Place(tmp_path / 'models', file)
    blob, parts = cut((WEIGHTS + 1).astype('<f4').tobytes())
    for name, data in parts.items():
        one.chunks.keep(name, data)
    one.ready(1, blob)
    one.worker.end()
    for path in (tmp_path / 'models' / 'chunks').iterdir():
        path.write_bytes(b'')
    two = Place(tmp_path / 'models', file)
    for each in (two.initial, blob):
        assert join(each, two.chunks.read) is not None
    two.worker.end()


def test_unexpected_worker_error_is_passed_to_callback(place: Place) -> None:
    seen = threading.Event()

    def fail() -> None:
        seen.set()
        raise KeyError('broken')

    place.worker.submit(fail)
    assert seen.wait(WAIT_S)
    place.worker.end()
    assert [str(error) for error in place.errors] == ["'broken'"]
    place.errors.clear()


# -- parameters ------------------------------------------------------------------------------------


def test_model_settings_are_loaded_from_files(file: Path) -> None:
    model = shared(file)
    assert (model.name, model.encoding, model.rule) == ('signs', Encoding.FLOAT32, Rule())
    assert [tensor.name for tensor in model.architecture.tensors] == ['weights']
    assert np.array_equal(model.initial, WEIGHTS.reshape(-1))
    assert models_from(values()) == ()


@pytest.mark.parametrize(
    ('changes', 'message'),
    [
        ({'model_files': []}, 'models names 1 models and model_files 0 files'),
        ({'models': ['a', 'a'], 'model_files': ['x', 'y']}, 'a name of its own'),
        ({'models': ['../a']}, "model name '../a'"),
        ({'model_files': ['/nowhere.onnx']}, 'cannot be parsed'),
        ({'model_trim': 1}, 'weighted_mean 0'),
        ({'model_merge': 'trimmed_mean'}, 'leaves out at least 1'),
        ({'frame_bytes_max': 32_768}, 'must be at least 33268'),
    ],
)
def test_invalid_model_settings_are_rejected_with_advice(
    file: Path, changes: dict[str, Value], message: str
) -> None:
    given = values(models=['signs'], model_files=[str(file)]) | changes
    with pytest.raises(ValueError, match=message):
        models_from(given)


def test_trial_nodes_are_parsed_per_model() -> None:
    given = values(models=['a', 'b'], model_trials=['a/eye', 'a/ear'])
    assert trials_from(given) == {'a': frozenset({'eye', 'ear'}), 'b': frozenset()}
    for wrong in ('c/eye', 'a', 'a/'):
        with pytest.raises(ValueError, match='give <model>/<node>'):
            trials_from(values(models=['a'], model_trials=[wrong]))


# -- array files -----------------------------------------------------------------------------------


def test_npz_round_trips_arrays_of_any_name() -> None:
    given = {'file': np.ones(2), 'a/b:0': np.zeros((2, 3), np.float16), 's': np.array(1.5)}
    again = arrays_from_bytes(arrays_to_bytes(given))
    assert set(again) == set(given)
    assert all(
        np.array_equal(again[name], given[name]) and again[name].dtype == given[name].dtype
        for name in given
    )


@pytest.mark.parametrize('data', [b'', b'PK\3\4 nothing', b'\x93NUMPY\1\0', b'\x80\4K\1.'])
def test_invalid_npz_bytes_are_rejected(data: bytes) -> None:
    with pytest.raises(ParametersError, match='not a .npz file'):
        arrays_from_bytes(data)
