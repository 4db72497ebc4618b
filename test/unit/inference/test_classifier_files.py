"""Classifiers take their preprocessing from the files of transformers, timm and Ultralytics."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import numpy as np
from onnx import TensorProto
from PIL import Image
import pytest
from swarm_testing.onnx_models import answering_model

from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.spec import Color, Fit, OutputKind, Resize, spec_from

IMAGE = np.random.default_rng(0).integers(0, 256, (90, 130, 3), np.uint8)
MEAN, STD = [0.5, 0.4, 0.3], [0.25, 0.2, 0.3]
NORMALISED = {'image_mean': MEAN, 'image_std': STD}
TIMM = {
    'architecture': 'resnet18',
    'num_classes': 2,
    'pretrained_cfg': {
        'input_size': [3, 32, 32],
        'interpolation': 'bicubic',
        'crop_pct': 0.875,
        'crop_mode': 'center',
        'mean': MEAN,
        'std': STD,
    },
}


def load(
    directory: Path,
    files: dict[str, Any],
    properties: dict[str, str] | None = None,
    kind: int = TensorProto.FLOAT,
    **parameters: Any,
) -> LoadedModel:
    """Load a classifier with a free input size as inference_node does, with files beside it."""
    for name, content in files.items():
        (directory / name).write_text(json.dumps(content))
    answers = {'y': np.array([[0.9, 0.1]], np.float32)}
    path = answering_model(directory / 'm.onnx', [1, 3, 'h', 'w'], answers, properties, kind=kind)
    defaults = {each.name: each.default for each in INFERENCE_PARAMETERS}
    return LoadedModel(
        spec_from(defaults | {'model': str(path), 'labels': ['a', 'b']} | parameters)
    )


def assert_input(
    model: LoadedModel, resized: tuple[int, int], resample: int, mean=MEAN, std=STD
) -> None:
    """Compare the input with the libraries' steps: resize, crop to 32x32, normalise."""
    left, top = ((side - 32) // 2 for side in resized)
    image = Image.fromarray(IMAGE).resize(resized, resample).crop((left, top, left + 32, top + 32))
    model.preprocessor.write(pixels_of(IMAGE, Color.RGB))
    found = model.preprocessor.buffer[0].transpose(1, 2, 0) * std + mean
    np.testing.assert_allclose(found * 255, np.asarray(image), atol=1.01)


@pytest.mark.parametrize(
    ('config', 'resized', 'resample'),
    [
        ({'size': 32}, (32, 32), Image.BILINEAR),
        ({'size': {'height': 32, 'width': 32}, 'resample': 3}, (32, 32), Image.BICUBIC),
        ({'size': 32, 'crop_pct': 0.875, 'resample': 3}, (52, 36), Image.BICUBIC),
        ({'size': {'shortest_edge': 45}, 'crop_size': 32}, (65, 45), Image.BILINEAR),
        ({'size': 39, 'crop_size': 32, 'image_processor_type': 'DeiT'}, (39, 39), Image.BILINEAR),
        ({'size': 32, 'crop_size': 20, 'do_center_crop': False}, (32, 32), Image.BILINEAR),
    ],
    ids=['vit', 'square', 'resnet', 'dinov2', 'deit', 'beit'],
)
def test_preprocessing_is_read_from_transformers_config(tmp_path, config, resized, resample):
    model = load(tmp_path, {'preprocessor_config.json': NORMALISED | config})
    assert_input(model, resized, resample)
    assert model.description.endswith('read preprocessor_config.json')


def test_preprocessing_is_read_from_timm_config(tmp_path):
    assert_input(load(tmp_path, {'config.json': TIMM}), (52, 36), Image.BICUBIC)
    squash = TIMM | {'pretrained_cfg': TIMM['pretrained_cfg'] | {'crop_mode': 'squash'}}
    assert_input(load(tmp_path, {'config.json': squash}), (36, 36), Image.BICUBIC)


def test_classifier_settings_are_read_from_ultralytics_metadata(tmp_path):
    properties = {'task': 'classify', 'imgsz': '[32, 32]', 'names': "{0: 'a', 1: 'b'}"}
    model = load(tmp_path, {}, properties)
    assert_input(model, (46, 32), Image.BILINEAR, mean=0, std=1)
    assert model.spec.output_kind is OutputKind.PROBABILITIES
    assert load(tmp_path, {}, properties, output_kind='logits').spec.output_kind.value == 'logits'


def test_parameters_override_config_files(tmp_path):
    files = {'config.json': TIMM}
    spec = load(tmp_path, files, fit='stretch', resize='nearest', input_width=16).spec
    assert (spec.fit, spec.centre_crop.fraction, spec.resize) == (Fit.STRETCH, 1.0, Resize.NEAREST)
    assert (spec.input_width, spec.input_height, spec.mean) == (16, 32, tuple(MEAN))
    spec = load(tmp_path, files, scale=1.0, crop=[0.0, 0.0, 0.5, 1.0]).spec
    assert (spec.mean, spec.std, spec.fit, spec.centre_crop.fraction) == ((), (), Fit.STRETCH, 1)


def test_uint8_model_input_is_not_normalised(tmp_path):
    model = load(tmp_path, {'config.json': TIMM}, kind=TensorProto.UINT8)
    assert (model.spec.mean, model.spec.fit) == ((), Fit.CROP)


def test_config_of_another_model_does_not_state_the_normalisation(tmp_path):
    files = {'config.json': TIMM | {'num_classes': 1000}}
    with pytest.raises(ModelError, match='for 1000 classes, and not 2'):
        load(tmp_path, files, input_width=8, input_height=8)
    assert (
        load(tmp_path, files, input_width=8, input_height=8, normalisation='unit').spec.mean == ()
    )


def test_labels_in_another_order_are_reported(tmp_path):
    files = {'config.json': TIMM | {'label_names': ['b', 'a']}}
    assert 'another order than the model records (b, a)' in load(tmp_path, files).info.warnings[0]
    for labels in (['b', 'a'], ['own', 'names']):
        assert load(tmp_path, files, labels=labels).info.warnings == ()


def test_duplicate_labels_in_a_labels_file_get_a_suffix(tmp_path):
    model = load(tmp_path, {'config.json': TIMM}, labels=['a', 'a'], labels_file='names.txt')
    assert model.spec.labels == ('a', 'a (1)')


@pytest.mark.parametrize(
    'change',
    [{'std': [0, 1, 1]}, {'mean': [float('nan')]}, {'crop_pct': -1}, {'input_size': [3, 0, 1e999]}],
)
def test_invalid_config_file_is_an_error(tmp_path, change):
    config = TIMM | {'pretrained_cfg': TIMM['pretrained_cfg'] | change}
    with pytest.raises(
        ModelError, match='config.json does not describe the preprocessing of the model'
    ):
        load(tmp_path, {'config.json': config})
