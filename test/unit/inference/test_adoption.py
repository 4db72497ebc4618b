"""Tests of reading, replacing and evaluating the parameters in a model's graph."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper
import pytest
from swarm_testing.onnx_models import linear_model, passing_model, save_model, value

from swarm_consensus.inference.adoption import Adoption
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.initializers import ModelTemplate
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.parameters.architecture import digest
from swarm_consensus.inference.spec import Spec, spec_from
from swarm_consensus.inference.trial import load_held_out, score

RNG = np.random.default_rng(0)
WEIGHTS = RNG.normal(size=(6, 3)).astype(np.float32)
INPUTS = RNG.normal(size=(50, 6)).astype(np.float32)
# Use the model's own predictions as labels, so that its accuracy is 1.
TRUTH = (INPUTS @ WEIGHTS).argmax(axis=1)
LABELS = ['a', 'b', 'c']


@pytest.fixture
def path(tmp_path) -> Path:
    return linear_model(tmp_path / 'model.onnx', [1, 6], WEIGHTS)


@pytest.fixture
def held_out(tmp_path) -> str:
    np.savez(tmp_path / 'held_out.npz', inputs=INPUTS, labels=TRUTH)
    return str(tmp_path / 'held_out.npz')


def spec_of(path: Path, **changes) -> Spec:
    return spec_from({'input': 'tensor', 'model': str(path), 'labels': LABELS} | changes)


def parameters(folder: Path, **arrays) -> str:
    np.savez(folder / 'new.npz', **arrays)
    return str(folder / 'new.npz')


def test_float_initializers_define_the_model_parameters(path):
    blueprint = ModelTemplate(path)
    tensors = blueprint.architecture.tensors
    # The shape tensor of the Reshape is excluded because it holds integers.
    assert [(each.name, each.shape, each.dtype) for each in tensors] == [
        ('weights', (6, 3), 'float32')
    ]
    assert np.array_equal(blueprint.vector, WEIGHTS.reshape(-1))


def test_model_with_replaced_parameters_uses_them_for_inference(path):
    blueprint = ModelTemplate(path)
    other = RNG.normal(size=18).astype(np.float32)
    content = blueprint.build(other)
    model = LoadedModel(spec_of(path), content)
    model.preprocessor.write(INPUTS[0])
    assert np.allclose(model.run(), INPUTS[0] @ other.reshape(6, 3), rtol=1e-4)
    # The file and the rest of the graph are unchanged.
    assert blueprint.build(other) == content
    assert np.array_equal(ModelTemplate(path).vector, WEIGHTS.reshape(-1))
    graph = onnx.load_from_string(content).graph
    shape = next(each for each in graph.initializer if each.name == 'flat_shape')
    assert numpy_helper.to_array(shape).tolist() == [1, 6]


@pytest.mark.parametrize('kind', [TensorProto.FLOAT16, TensorProto.DOUBLE])
def test_parameters_keep_their_type_in_the_model(tmp_path, kind):
    dtype = helper.tensor_dtype_to_np_dtype(kind)
    path = save_model(
        tmp_path / 'typed.onnx',
        [
            helper.make_node('Cast', ['x'], ['h'], to=kind),
            helper.make_node('Mul', ['h', 'w'], ['y']),
        ],
        [value('x', [1, 3])],
        [value('y', [1, 3], kind)],
        [numpy_helper.from_array(np.array([1, 2, 3], dtype), 'w')],
    )
    model = LoadedModel(spec_of(path), ModelTemplate(path).build(np.array([2, 4, 8], np.float32)))
    model.preprocessor.write(np.ones(3, np.float32))
    assert model.run().tolist() == [2, 4, 8]
    assert model.run().dtype == dtype


def test_external_weight_files_are_embedded_in_the_model(tmp_path, path):
    proto = onnx.load(str(path))
    outside = tmp_path / 'outside.onnx'
    onnx.save(
        proto, str(outside), save_as_external_data=True, location='weights.bin', size_threshold=0
    )
    blueprint = ModelTemplate(outside)
    assert np.array_equal(blueprint.vector, WEIGHTS.reshape(-1))
    content = blueprint.build(blueprint.vector)
    (tmp_path / 'weights.bin').unlink()
    model = LoadedModel(spec_of(outside), content)
    model.preprocessor.write(INPUTS[0])
    assert np.allclose(model.run(), INPUTS[0] @ WEIGHTS, rtol=1e-4)


def test_model_without_parameters_is_rejected(tmp_path):
    with pytest.raises(ModelError, match='0 floating-point tensors'):
        ModelTemplate(passing_model(tmp_path / 'passing.onnx', [1, 3]))


def test_invalid_model_file_is_rejected(tmp_path):
    (tmp_path / 'no.onnx').write_bytes(b'\xff' * 100)
    with pytest.raises(ModelError, match='cannot be parsed'):
        ModelTemplate(tmp_path / 'no.onnx')


# -- evaluation ------------------------------------------------------------------------------------


def test_score_is_computed_on_the_held_out_batch(path, held_out):
    model = LoadedModel(spec_of(path))
    found = score(model, load_held_out(Path(held_out), model))
    logits = (INPUTS @ WEIGHTS).astype(np.float64)
    log_p = logits - np.log(np.exp(logits).sum(axis=1, keepdims=True))
    assert found.accuracy == 1.0
    assert found.loss == pytest.approx(-log_p[np.arange(50), TRUTH].mean(), rel=1e-4)


def test_held_out_labels_may_be_given_by_name(tmp_path, path):
    np.savez(tmp_path / 'named.npz', inputs=INPUTS, labels=np.array(LABELS)[TRUTH])
    model = LoadedModel(spec_of(path))
    assert score(model, load_held_out(tmp_path / 'named.npz', model)).accuracy == 1.0


@pytest.mark.parametrize(
    ('arrays', 'message'),
    [
        ({'inputs': INPUTS}, 'it needs inputs and labels'),
        ({'inputs': INPUTS[:9], 'labels': TRUTH}, r'inputs has shape \[9, 6\] and labels \[50\]'),
        ({'inputs': INPUTS[:0], 'labels': TRUTH[:0]}, r'\(examples, ...\) and \(examples,\)'),
        ({'inputs': INPUTS[:, :5], 'labels': TRUTH}, 'has 5 numbers .* takes 6'),
        ({'inputs': INPUTS, 'labels': TRUTH + 1}, 'range from 1 to 3'),
        ({'inputs': INPUTS, 'labels': TRUTH / 2}, 'expected indices or names'),
        ({'inputs': INPUTS, 'labels': np.array(['z'] * 50)}, "label 'z' is none of a, b, c"),
        ({'inputs': np.array([{}] * 50), 'labels': TRUTH}, 'is not a .npz file of arrays'),
    ],
)
def test_mismatched_held_out_batch_is_rejected_with_advice(tmp_path, path, arrays, message):
    np.savez(tmp_path / 'bad.npz', **arrays)
    with pytest.raises(ModelError, match=message):
        load_held_out(tmp_path / 'bad.npz', LoadedModel(spec_of(path)))


def test_missing_held_out_batch_is_reported(tmp_path, path):
    with pytest.raises(ModelError, match='does not exist'):
        load_held_out(tmp_path / 'none.npz', LoadedModel(spec_of(path)))


# -- adoption -------------------------------------------------------------------------------------


def test_accepted_parameters_yield_a_runnable_model(tmp_path, path, held_out):
    adoption = Adoption(spec_of(path), held_out, 0.02)
    attempt = adoption.evaluate_file(parameters(tmp_path, weights=2 * WEIGHTS))
    assert attempt.model is not None and not attempt.reason
    assert attempt.parameters_hash == digest(2 * WEIGHTS.reshape(-1))
    assert attempt.score is not None and attempt.score.accuracy == 1.0
    attempt.model.preprocessor.write(INPUTS[0])
    assert np.allclose(attempt.model.run(), 2 * INPUTS[0] @ WEIGHTS, rtol=1e-4)


def test_parameters_that_are_worse_by_more_than_the_margin_are_refused(tmp_path, path, held_out):
    adoption = Adoption(spec_of(path), held_out, 0.02)
    attempt = adoption.evaluate_file(parameters(tmp_path, weights=-WEIGHTS))
    assert attempt.model is None
    assert 'on the held-out batch, where the model in use has 1.0000' in attempt.reason
    assert attempt.score is not None and attempt.score.accuracy < 0.5
    # With the maximum margin, any parameters that run are accepted.
    anything = Adoption(spec_of(path), held_out, 1.0)
    assert anything.evaluate_file(parameters(tmp_path, weights=-WEIGHTS)).model is not None


def test_active_parameters_are_the_baseline_and_fill_in_missing_tensors(tmp_path, held_out):
    path = save_model(
        tmp_path / 'two.onnx',
        [helper.make_node('MatMul', ['x', 'w'], ['h']), helper.make_node('Add', ['h', 'b'], ['y'])],
        [value('x', [1, 6])],
        [value('y', [1, 3])],
        [
            numpy_helper.from_array(np.zeros((6, 3), np.float32), 'w'),
            numpy_helper.from_array(np.zeros(3, np.float32), 'b'),
        ],
    )
    # Only a model that the robots train may begin with the same answer for every input.
    with pytest.raises(ModelError, match='cannot see'):
        Adoption(spec_of(path), held_out, 0.0)
    adoption = Adoption(spec_of(path, exchange='signs'), held_out, 0.0)
    better = adoption.evaluate_file(parameters(tmp_path, w=WEIGHTS))
    adoption.on_adopted(better)
    # This bias is no worse than the file's zeros, but worse than the parameters in use.
    bias = np.array([9, 0, 0], np.float32)
    worse = adoption.evaluate_file(parameters(tmp_path, b=bias))
    assert worse.model is None and worse.before == better.score
    assert worse.vector is not None
    assert np.array_equal(worse.vector, np.concatenate([WEIGHTS.reshape(-1), bias]))


@pytest.mark.parametrize(
    ('arrays', 'message'),
    [
        ({'weights': WEIGHTS[:5]}, r"tensor 'weights' has shape \[5, 3\], and the model has"),
        ({'w': WEIGHTS}, "no tensor 'w'; it has 'weights'"),
        ({'weights': WEIGHTS * np.nan}, 'not finite'),
        ({'weights': np.full((6, 3), 1e300)}, 'not finite'),
        ({'weights': np.array([[{}] * 3] * 6)}, 'is not a .npz file of arrays'),
        ({'weights': WEIGHTS.astype(complex)}, 'unsupported type complex'),
    ],
)
def test_mismatched_parameters_are_rejected(tmp_path, path, arrays, message):
    adoption = Adoption(spec_of(path), '', 0.02)
    attempt = adoption.evaluate_file(parameters(tmp_path, **arrays))
    assert attempt.model is None
    with pytest.raises(AssertionError, match=message):
        raise AssertionError(attempt.reason)


def test_parameters_that_give_non_finite_outputs_are_rejected(tmp_path, path, held_out):
    adoption = Adoption(spec_of(path), held_out, 1.0)
    # Each weight fits in a float32, but their sums overflow.
    attempt = adoption.evaluate_file(
        parameters(tmp_path, weights=np.full((6, 3), 3e38, np.float32))
    )
    assert attempt.model is None
    assert 'NaN or infinite for every test input' in attempt.reason


def test_parameters_with_the_wrong_hash_are_rejected(tmp_path, path):
    adoption = Adoption(spec_of(path), '', 0.02)
    file = parameters(tmp_path, weights=2 * WEIGHTS)
    assert adoption.evaluate_file(file, digest(2 * WEIGHTS.reshape(-1))).model is not None
    assert 'not ' + 'ab' * 32 in adoption.evaluate_file(file, 'ab' * 32).reason


def test_missing_or_invalid_parameter_file_is_reported(tmp_path, path):
    adoption = Adoption(spec_of(path), '', 0.02)
    assert 'cannot be read' in adoption.evaluate_file(str(tmp_path / 'none.npz')).reason
    (tmp_path / 'text.npz').write_text('weights')
    assert 'not a .npz file' in adoption.evaluate_file(str(tmp_path / 'text.npz')).reason
