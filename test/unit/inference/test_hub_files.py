"""Tests that Hugging Face detector exports run unchanged, using their config files."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import numpy as np
from onnx import TensorProto, helper, numpy_helper
import pytest
from swarm_testing.onnx_models import answering_model, save_model, value

from swarm_consensus.inference.detection.detector import Detector, Thresholds
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.hub_files import with_files_beside
from swarm_consensus.inference.metadata import Metadata, PixelRange
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.spec import Color, ModelTask, spec_from

# Config files as the tools write them, without the keys that detectors do not use.
CONFIG = {'model_type': 'detr', 'id2label': {'1': 'box', '0': 'N/A', '2': 'ball'}}
PREPROCESSOR: dict[str, Any] = {
    'do_normalize': True,
    'do_rescale': True,
    'do_resize': True,
    'image_mean': [0.5, 0.4, 0.3],
    'image_std': [0.25, 0.2, 0.1],
    'rescale_factor': 0.00392156862745098,
    'size': {'longest_edge': 1333, 'shortest_edge': 60},
}
# Each query has a logit per label, a background logit and a box in normalised coordinates.
ANSWERS = {
    'logits': np.array([[[0, 0, 9, 0], [0, 0, 0, 9]]], np.float32),
    'pred_boxes': np.array([[[0.5, 0.5, 0.2, 0.4], [0.1, 0.1, 0.1, 0.1]]], np.float32),
}
OPEN = ['batch_size', 3, 'height', 'width']


def write(folder: Path, config: object = CONFIG, preprocessor: object = PREPROCESSOR) -> None:
    (folder / 'config.json').write_text(json.dumps(config))
    (folder / 'preprocessor_config.json').write_text(json.dumps(preprocessor))


def load(path: Path, **parameters: object) -> Detector:
    values = {'task': 'detection', 'input': 'image', 'model': str(path), 'labels': []}
    return Detector(spec_from(values | {'fit': 'auto', 'color': 'auto'} | parameters))


def check(model: Detector) -> None:
    """Check that the model finds a ball in the middle of a white image."""
    model.preprocessor.write(pixels_of(np.full((100, 200, 3), 255, np.uint8), Color.RGB))
    boxes = model.decode_boxes(model.run(), Thresholds(0.5, 0.45, 100))
    assert [model.spec.labels[number] for number in boxes.classes] == ['ball']
    np.testing.assert_allclose(boxes.corners, [[80, 30, 120, 70]], atol=0.01)


@pytest.mark.parametrize('folder', ['.', 'onnx'])
def test_hugging_face_export_loads_without_options(tmp_path, folder):
    """Labels, size and normalisation come from the files, also in exports for the browser."""
    write(tmp_path)
    (tmp_path / folder).mkdir(exist_ok=True)
    model = load(answering_model(tmp_path / folder / 'model.onnx', OPEN, ANSWERS))
    assert model.description.startswith('detr, 3 labels, 80x60 rgb by stretch')
    check(model)
    np.testing.assert_allclose(model.preprocessor.buffer[0, :, 9, 9], [2, 3, 7], atol=1e-5)


def test_the_input_follows_the_aspect_ratio_of_each_image(tmp_path):
    sides = {'shortest_edge': 60, 'longest_edge': 150}
    write(tmp_path, preprocessor=PREPROCESSOR | {'size': sides})
    path = answering_model(tmp_path / 'model.onnx', OPEN, ANSWERS)
    model = load(path)
    for image, size in (((90, 60), (90, 60)), ((100, 500), (30, 150)), ((100, 200), (60, 120))):
        model.preprocessor.write(pixels_of(np.zeros((*image, 3), np.uint8), Color.RGB))
        assert model.preprocessor.buffer.shape[2:] == size
        check(model)
    fixed = load(path, fit='stretch')
    check(fixed)
    assert fixed.preprocessor.buffer.shape[2:] == (60, 80)


def test_user_settings_override_config_files(tmp_path):
    write(tmp_path)
    path = answering_model(tmp_path / 'model.onnx', OPEN, ANSWERS)
    changes = {'labels': ['a', 'b', 'c'], 'input_width': 32, 'input_height': 48, 'mean': [0.5]}
    spec = load(path, **changes).spec
    assert (spec.labels, spec.mean, spec.std) == (('a', 'b', 'c'), (0.5,), ())
    assert (spec.input_width, spec.input_height) == (32, 48)


def test_model_type_determines_activation_only_with_the_original_classes(tmp_path):
    write(tmp_path)
    mostly_background = {name: answer[:, [0, 1, 1]] for name, answer in ANSWERS.items()}
    path = answering_model(tmp_path / 'model.onnx', OPEN, mostly_background)
    assert load(path).info.warnings == ()
    with pytest.raises(ModelError, match='add `activation: softmax`'):
        load(path, labels=['a', 'b', 'c', 'background'])


def test_pixel_mask_input_is_filled_with_ones(tmp_path):
    """The `pixel_mask` input of older exports, which has its own size, is filled with ones."""
    write(tmp_path)
    nodes = [
        helper.make_node('Cast', ['pixel_mask'], ['seen'], to=TensorProto.FLOAT),
        helper.make_node('ReduceMean', ['seen'], ['share'], keepdims=0),
        helper.make_node('Mul', ['boxes', 'share'], ['pred_boxes']),
        helper.make_node('ReduceMean', ['pixel_values'], ['mean'], keepdims=0),
        helper.make_node('Exp', ['mean'], ['gain']),
        helper.make_node('Mul', ['scores', 'gain'], ['logits']),
    ]
    inputs = [value('pixel_values', OPEN)]
    inputs += [value('pixel_mask', ['batch_size', 64, 64], TensorProto.INT64)]
    outputs = [value(name, answer.shape) for name, answer in ANSWERS.items()]
    names = zip(ANSWERS.values(), ('scores', 'boxes'), strict=True)
    constants = [numpy_helper.from_array(answer, name) for answer, name in names]
    check(load(save_model(tmp_path / 'model.onnx', nodes, inputs, outputs, constants)))


@pytest.mark.parametrize(
    ('changes', 'height', 'width', 'pixels'),
    [
        ({'size': {'height': 640, 'width': 480}, 'do_normalize': False}, 640, 480, PixelRange(1)),
        ({'size': 800, 'max_size': 1000, 'do_normalize': False}, 750, 1000, PixelRange(1)),
        ({'do_resize': False, 'do_normalize': False}, 0, 0, PixelRange(1)),
        ({'do_rescale': False, 'do_normalize': False}, 60, 80, PixelRange(255)),
    ],
)
def test_image_size_variants_in_config_files_are_parsed(tmp_path, changes, height, width, pixels):
    write(tmp_path, preprocessor=PREPROCESSOR | changes)
    told = with_files_beside(Metadata(), tmp_path / 'model.onnx', ModelTask.DETECTION)
    assert (told.height, told.width, told.pixels) == (height, width, pixels)


def test_corrupt_config_files_are_errors_and_unrelated_ones_are_ignored(tmp_path):
    path = tmp_path / 'model.onnx'
    assert with_files_beside(Metadata(), path, ModelTask.DETECTION) == Metadata()
    for other in ({'port': 80}, ['id2label'], {'id2label': 'none'}):
        (tmp_path / 'config.json').write_text(json.dumps(other))
        assert with_files_beside(Metadata(), path, ModelTask.DETECTION) == Metadata()
    for size in ({'height': 'tall'}, {'height': 9}, [60, 80]):
        write(tmp_path, preprocessor={'size': size})
        with pytest.raises(
            ModelError, match=r'does not describe the preprocessing .* copy it again'
        ):
            with_files_beside(Metadata(), path, ModelTask.DETECTION)
    for damaged in ('text', {'image_mean': 0.5}):
        write(tmp_path, preprocessor=damaged)
        with pytest.raises(
            ModelError, match=r'does not describe the preprocessing .* copy it again'
        ):
            with_files_beside(Metadata(), path, ModelTask.DETECTION)
