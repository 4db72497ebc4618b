"""Tests that valid ONNX models run and invalid ones raise a helpful error."""

from __future__ import annotations

import hashlib
import os
from pathlib import Path

import numpy as np
from onnx import TensorProto, helper
import pytest
from swarm_testing.onnx_models import linear_model, passing_model, save_model, value

from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.preprocess import ImagePreprocessor, TensorPreprocessor
from swarm_consensus.inference.spec import Spec, spec_from

LABELS = ['a', 'b', 'c', 'd']
WEIGHTS = np.random.default_rng(0).normal(size=(12, 4)).astype(np.float32)


def spec_of(path: Path, **changes) -> Spec:
    values = {'input': 'tensor', 'model': str(path), 'labels': LABELS}
    return spec_from(values | changes)


@pytest.fixture
def good(tmp_path) -> Path:
    return linear_model(tmp_path / 'good.onnx', ['n', 12], WEIGHTS, batch='n')


def test_model_loads_and_runs_on_the_preprocessor_buffer(good):
    model = LoadedModel(spec_of(good))
    assert isinstance(model.preprocessor, TensorPreprocessor)
    values = np.arange(12, dtype=np.float32)
    model.preprocessor.write(values)
    assert np.allclose(model.run(), values @ WEIGHTS, rtol=1e-5)
    assert model.info.input_shape == (1, 12)
    assert model.info.sha256 == hashlib.sha256(good.read_bytes()).hexdigest()
    assert model.info.providers == ('CPUExecutionProvider',)
    assert model.info.run_time > 0


def test_model_hash_is_case_insensitive(good):
    digest = hashlib.sha256(good.read_bytes()).hexdigest()
    LoadedModel(spec_of(good, model_hash=digest))
    LoadedModel(spec_of(good, model_hash=digest.upper()))


@pytest.mark.parametrize(
    'kind', [TensorProto.FLOAT, TensorProto.FLOAT16, TensorProto.DOUBLE, TensorProto.UINT8]
)
def test_every_supported_input_dtype_works(tmp_path, kind):
    path = linear_model(tmp_path / 'm.onnx', [1, 3, 2, 2], WEIGHTS, kind=kind)
    model = LoadedModel(spec_of(path, input='image', normalisation='raw'))
    assert isinstance(model.preprocessor, ImagePreprocessor)
    model.preprocessor.buffer[:] = 1
    assert np.allclose(model.run(), WEIGHTS.sum(axis=0), rtol=1e-3)


def test_thread_spinning_is_disabled_by_default(good, monkeypatch):
    import onnxruntime

    entries = []
    plain = onnxruntime.SessionOptions.add_session_config_entry

    def note(self, key, text):
        entries.append((key, text))
        plain(self, key, text)

    monkeypatch.setattr(onnxruntime.SessionOptions, 'add_session_config_entry', note)
    LoadedModel(spec_of(good, threads_intra=2))
    assert ('session.intra_op.allow_spinning', '0') in entries
    assert ('session.inter_op.allow_spinning', '0') in entries


def test_unavailable_provider_fallback_is_reported(good):
    model = LoadedModel(spec_of(good, providers=['CUDAExecutionProvider', 'CPUExecutionProvider']))
    if model.info.providers[0] == 'CUDAExecutionProvider':
        pytest.skip('this machine has CUDA')
    assert model.info.fallback.startswith('running on CPUExecutionProvider: CUDA')


def failing(path: Path, **changes) -> str:
    with pytest.raises(ModelError) as caught:
        LoadedModel(spec_of(path, **changes))
    return str(caught.value)


def test_missing_model_file_is_reported(tmp_path):
    said = failing(tmp_path / 'nope.onnx')
    assert f'model {tmp_path}/nope.onnx does not exist: set model to the path' in said


def test_missing_relative_model_path_names_the_working_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    said = failing(Path('nope.onnx'))
    assert f'model {tmp_path}/nope.onnx does not exist' in said
    assert f'looked for from {tmp_path}' in said


def test_directory_as_model_path_is_rejected(tmp_path):
    assert 'is a directory: set model to the ONNX file in it' in failing(tmp_path)


def test_named_pipe_as_model_path_is_rejected(tmp_path):
    os.mkfifo(tmp_path / 'm.onnx')
    assert 'is not a regular file' in failing(tmp_path / 'm.onnx')


def test_empty_model_file_is_rejected(tmp_path):
    path = tmp_path / 'm.onnx'
    path.touch()
    assert 'is empty: copy the ONNX file again' in failing(path)


@pytest.fixture
def ordinary_user():
    """Switch to the `nobody` user during a test, because root can read every file."""
    user = os.geteuid()
    if user == 0:
        os.seteuid(65534)
    yield
    if user == 0:
        os.seteuid(0)


def test_unreadable_model_file_is_reported(good, request):
    good.chmod(0)
    request.getfixturevalue('ordinary_user')
    assert 'cannot be read: Permission denied; make it readable' in failing(good)


@pytest.mark.parametrize('share', [0.1, 0.5, 0.9])
def test_truncated_model_file_is_rejected(good, share):
    data = good.read_bytes()
    good.write_bytes(data[: int(len(data) * share)])
    said = failing(good)
    assert 'is not an ONNX model that onnxruntime' in said
    assert 'truncated' in said


def test_non_onnx_file_is_rejected(tmp_path):
    path = tmp_path / 'm.onnx'
    path.write_text('<html>404 not found</html>' * 100)
    assert 'is not an ONNX model that onnxruntime' in failing(path)


@pytest.mark.parametrize(
    ('begin', 'said'),
    [
        (b'PK\x03\x04', 'torch.onnx.export'),
        (b'\x89HDF\r\n', 'tf2onnx'),
        (b'\x1c\0\0\0TFL3', 'tf2onnx'),
        (b'version https://git-lfs.github.com/spec/v1', 'git lfs pull'),
    ],
)
def test_other_model_formats_get_an_onnx_export_hint(tmp_path, begin, said):
    path = tmp_path / 'm.onnx'
    path.write_bytes(begin + bytes(200))
    assert said in failing(path)


def test_model_hash_mismatch_is_rejected(good):
    said = failing(good, model_hash='0' * 64)
    digest = hashlib.sha256(good.read_bytes()).hexdigest()
    assert f'has SHA-256 {digest}, but model_hash asks for {"0" * 64}' in said


def test_model_hash_detects_a_flipped_bit(good):
    data = bytearray(good.read_bytes())
    digest = hashlib.sha256(data).hexdigest()
    data[len(data) // 2] ^= 1
    good.write_bytes(data)
    assert f'model_hash asks for {digest}' in failing(good, model_hash=digest)


def test_label_count_mismatch_is_rejected(good):
    said = failing(good, labels=['a', 'b'])
    assert "labels has 2 entries, but output 'y' of the model has shape [" in said
    assert 'give 4 labels' in said


def test_label_count_mismatch_is_detected_for_a_dynamic_output_shape(tmp_path):
    path = passing_model(tmp_path / 'm.onnx', ['n', 'm'])
    said = failing(path, input_length=5)
    assert 'labels has 4 entries, but the model answered with 5 numbers: give 5 labels' in said


def test_wrong_input_shape_is_rejected_with_a_layout_hint(tmp_path):
    path = linear_model(tmp_path / 'm.onnx', [1, 2, 2, 3], WEIGHTS)
    said = failing(path, input='image')
    assert "input 'x' of the model has shape [1, 2, 2, 3]" in said
    assert 'set layout to nhwc' in said


def test_unsupported_input_dtype_is_rejected(tmp_path):
    path = linear_model(tmp_path / 'm.onnx', [1, 12], WEIGHTS, kind=TensorProto.INT64)
    said = failing(path)
    assert "input 'x'" in said
    assert 'is tensor(int64)' in said
    assert 'put a Cast in front of it' in said


def test_model_with_two_inputs_is_rejected(tmp_path):
    path = save_model(
        tmp_path / 'm.onnx',
        [helper.make_node('Add', ['x', 'z'], ['y'])],
        [value('x', [1, 4]), value('z', [1, 4])],
        [value('y', [1, 4])],
    )
    said = failing(path)
    assert 'has 2 inputs (x [1, 4], z [1, 4])' in said
    assert 'export the model with a single input' in said


@pytest.fixture
def two_outputs(tmp_path) -> Path:
    """Return a model like those of skl2onnx, with the best label and the probabilities."""
    return save_model(
        tmp_path / 'm.onnx',
        [
            helper.make_node('Softmax', ['x'], ['probabilities']),
            helper.make_node('ArgMax', ['x'], ['label'], axis=1),
        ],
        [value('x', [1, 4])],
        [value('label', [1, 1], TensorProto.INT64), value('probabilities', [1, 4])],
    )


def test_model_with_two_outputs_requires_an_output_name(two_outputs):
    said = failing(two_outputs)
    assert 'has 2 outputs: set output to the name' in said
    assert 'probabilities [1, 4] tensor(float)' in said
    LoadedModel(spec_of(two_outputs, output='probabilities', output_kind='probabilities'))


def test_unknown_output_name_is_rejected(two_outputs):
    said = failing(two_outputs, output='probs')
    assert "output is 'probs', but model" in said
    assert 'choose one of label' in said


def test_unsupported_output_dtype_is_rejected(two_outputs):
    said = failing(two_outputs, output='label')
    assert "output 'label' of model" in said
    assert 'is tensor(int64), not one number for each label' in said


def test_model_that_fails_its_trial_run_is_rejected(tmp_path):
    # The model declares any input length but only works with 12 values.
    path = linear_model(tmp_path / 'm.onnx', [1, 'm'], WEIGHTS)
    said = failing(path, input_length=10)
    assert 'fails on a test input of shape [1, 10]' in said


def test_misspelt_provider_gets_a_suggestion(good):
    said = failing(good, providers=['cudaexecutionprovider'])
    assert "did you mean 'CUDAExecutionProvider'" in said
