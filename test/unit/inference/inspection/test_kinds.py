"""A model that is no classifier is refused under the name of its kind."""

from __future__ import annotations

from pathlib import Path

import numpy as np
from onnx import TensorProto, helper
import pytest
from swarm_testing.onnx_models import answering_model, linear_model, save_model, value

from swarm_consensus.cli.main import main
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.loading import load
from swarm_consensus.inference.spec import spec_from

IMAGE = [1, 3, 64, 64]
OTHER_KINDS = [
    ({'y': (1, 21, 64, 64)}, 'looks like a segmentation model'),
    ({'y': (1, 3, 16, 16)}, 'looks like a segmentation model'),
    ({'y': (1, 64, 64, 5)}, 'looks like a segmentation model'),
    ({'predicted_depth': (1, 56, 56)}, 'looks like a depth estimator (output'),
    ({'y': (1, 1, 64, 64)}, 'looks like a depth estimator or a segmentation model'),
    ({'y': (1, 1, 17, 3)}, 'looks like a pose or keypoint model'),
    ({'y': (1, 17, 16, 12)}, 'looks like a pose or keypoint model'),
    ({'y': (1, 512, 2, 2)}, 'looks like an embedding model'),
    ({'y': (1, 1280)}, 'If it is a classifier, give 1280 labels'),
    ({'last_hidden_state': (1, 17, 384), 'pooler_output': (1, 384)}, 'an embedding model'),
    ({'y': (1, 1)}, 'looks like a regression model'),
]


def model_with(tmp_path: Path, shapes: dict, properties: dict[str, str] | None = None) -> Path:
    answers = {name: np.zeros(shape, np.float32) for name, shape in shapes.items()}
    return answering_model(tmp_path / 'm.onnx', IMAGE, answers, properties, is_constant=True)


def refusal(path: Path, **settings: object) -> str:
    values = {'input': 'image', 'model': str(path), 'labels': ['a', 'b', 'c'], **settings}
    with pytest.raises(ModelError) as caught:
        load(spec_from(values))
    return str(caught.value)


@pytest.mark.parametrize('task', ['classification', 'detection'])
@pytest.mark.parametrize(('shapes', 'said'), OTHER_KINDS)
def test_kind_is_named_by_the_outputs(tmp_path, shapes, said, task) -> None:
    assert said in refusal(model_with(tmp_path, shapes), task=task)


def test_init_names_the_kind_before_it_asks_for_labels(tmp_path, capsys) -> None:
    path = model_with(tmp_path, {'y': (1, 257, 384)})
    assert main(['init', str(tmp_path), '--name', 'a', '--model', str(path)]) == 2
    assert 'looks like an embedding model' in capsys.readouterr().err


@pytest.mark.parametrize(
    'shapes', [{'y': (1, 7, 84)}, {'y': (1, 300, 6)}, {'a': (1, 20, 4), 'b': (1, 20, 3)}]
)
def test_detector_under_a_subject_gets_the_setting_that_runs_it(tmp_path, shapes) -> None:
    said = refusal(model_with(tmp_path, shapes))
    assert 'looks like a detector' in said and '`task: detection`' in said


def test_recorded_kind_is_no_guess(tmp_path) -> None:
    path = model_with(tmp_path, {'y': (1, 8, 84)}, {'task': 'obb'})
    assert 'is a detector of rotated boxes' in refusal(path)


@pytest.mark.parametrize(
    ('inputs', 'kind', 'said'),
    [
        ({'input_ids': [1, 8], 'attention_mask': [1, 8]}, TensorProto.INT64, 'a text model'),
        ({'input_features': [1, 80, 300]}, TensorProto.FLOAT, 'a speech or audio model'),
        ({'image': IMAGE, 'joint_state': [1, 7]}, TensorProto.FLOAT, 'a control policy'),
    ],
)
def test_kind_is_named_by_the_inputs(tmp_path, inputs, kind, said) -> None:
    name, shape = next(iter(inputs.items()))
    path = save_model(
        tmp_path / 'm.onnx',
        [helper.make_node('Identity', [name], ['y'])],
        [value(*each, kind) for each in inputs.items()],
        [value('y', shape, kind)],
    )
    assert f'looks like {said}' in refusal(path)


def test_guess_does_not_hide_other_problems(tmp_path) -> None:
    path = model_with(tmp_path, {'y': (1, 21, 64, 64)})
    assert 'model_hash asks for' in refusal(path, model_hash='0' * 64)
    path = model_with(tmp_path, {'masks': (1, 21, 64, 64), 'y': (1, 3)})
    assert 'set output to the name' in refusal(path)
    path = linear_model(tmp_path / 'm.onnx', [1, 3, 2, 2], np.ones((12, 256), np.float32))
    assert 'looks like' not in refusal(path)
