"""Tests that every invalid value in a model spec gives a helpful error message."""

from __future__ import annotations

from dataclasses import fields
import math

import pytest

from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.spec import _ENUMS, InputKind, Spec, spec_from

PARAMETERS = {parameter.name: parameter for parameter in INFERENCE_PARAMETERS}
GOOD = {'input': 'image', 'model': 'm.onnx', 'labels': ['a', 'b']}


@pytest.mark.parametrize(
    ('changes', 'said'),
    [
        ({'labels': []}, 'labels has 0 entries: give the answers that the model can give'),
        ({'labels': ['a']}, 'labels has 1 entries'),
        ({'labels': ['a', '']}, 'labels has an empty entry'),
        ({'labels': ['a', 'b', 'a']}, "labels has 'a' twice"),
        ({'model_hash': 'abc'}, '`swarm check` prints'),
        ({'model_hash': 'x' * 64}, '64 hexadecimal digits'),
        ({'prior': [0.5]}, 'prior has 1 values for 2 labels'),
        ({'prior': [1.0, 0.0]}, 'prior has a value that is not above 0'),
        ({'prior': [1.0, math.nan]}, 'prior has a value that is not above 0'),
        ({'mean': [0.1, 0.2]}, "mean has 2 values, but color 'rgb' has 3"),
        ({'std': [1.0] * 3, 'color': 'gray'}, "std has 3 values, but color 'gray' has 1"),
        ({'std': [0.0]}, 'std has a value that is not above 0'),
        ({'crop': [0.0, 0.0, 1.0]}, 'crop has 3 values: give left, top, right, bottom'),
        ({'crop': [0.5, 0.0, 0.5, 1.0]}, 'left must be below right'),
        ({'crop': [0.0, 0.0, 1.0, 1.5]}, 'all between 0 and 1'),
        ({'input': 'laser_scan', 'mean': [1.0, 2.0]}, 'mean has 2 values: give one'),
        ({'classes': ['a']}, 'classes is for detectors'),
        ({'providers': []}, 'providers is empty'),
        ({'layout': 'chw'}, "layout is 'chw': choose one of 'nchw', 'nhwc', 'flat'"),
    ],
)
def test_invalid_spec_values_give_actionable_errors(changes, said):
    with pytest.raises(ModelError) as caught:
        spec_from(GOOD | changes)
    assert said in str(caught.value)


def test_spec_is_built_from_parameters():
    values = {name: parameter.default for name, parameter in PARAMETERS.items()}
    spec = spec_from(values | GOOD | {'crop': [0.0, 0.0, 0.5, 1.0], 'threads_intra': 2})
    assert spec.input is InputKind.IMAGE
    assert spec.labels == ('a', 'b')
    assert spec.crop == (0.0, 0.0, 0.5, 1.0)
    assert spec.threads_intra == 2


def test_every_field_is_a_parameter_with_the_same_default():
    for field in fields(Spec):
        if field.name in ('input', 'model', 'labels', 'centre_crop', 'auto'):
            continue
        default = PARAMETERS[field.name].default
        if default == 'auto' != getattr(field.default, 'value', ''):
            continue  # the field's default is only a fallback for models without metadata
        if field.name in _ENUMS:
            assert default == field.default.value, field.name
        elif isinstance(default, list):
            assert tuple(default) == field.default, field.name
        else:
            assert default == field.default, field.name


def test_parameter_choices_match_their_enum():
    for name, enum in _ENUMS.items():
        choices = [choice for choice in PARAMETERS[name].choices if choice != 'auto']
        assert choices == [member.value for member in enum if member.value not in ('auto', 'none')]
