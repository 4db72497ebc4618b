"""`rotate`: the model's input, the way of its boxes back, and the turns from a transform."""

import math

import numpy as np
import pytest

from swarm_consensus.core.base.geometry.rigid import quaternion
from swarm_consensus.core.base.geometry.transforms import TransformBuffer
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.images.rotation import upright_turns
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.spec import Color, Fit, spec_from

VALUES = {'task': 'detection', 'input': 'image', 'model': 'm.onnx', 'labels': ['a']}
# The axes of an upright optical frame, as columns in a frame with x forward and z up.
OPTICAL = np.array([[0.0, 0.0, 1.0], [-1.0, 0.0, 0.0], [0.0, -1.0, 0.0]])


def written(image, **values):
    spec = spec_from(VALUES | values)
    preprocessor = ImagePreprocessor(spec, (1, 3, 48, 80), np.dtype(np.float32))
    preprocessor.write(pixels_of(image, Color.RGB if image.ndim == 3 else Color.GRAY))
    return preprocessor


@pytest.mark.parametrize('channels', [(), (3,)])
@pytest.mark.parametrize('fit', [each.value for each in Fit])
@pytest.mark.parametrize('turns', [1, 2, 3])
def test_model_gets_the_input_of_an_upright_camera(turns, fit, channels):
    upright = np.random.default_rng(1).integers(0, 255, (96, 120, *channels), np.uint8)
    turned = written(np.rot90(upright, turns), fit=fit, rotate=str(90 * turns))
    np.testing.assert_allclose(turned.buffer, written(upright, fit=fit).buffer, atol=1.5 / 255)


@pytest.mark.parametrize('crop', [[], [0.1, 0.2, 0.9, 1.0]])
@pytest.mark.parametrize('fit', ['stretch', 'letterbox', 'letterbox_corner'])
@pytest.mark.parametrize('rotate', ['auto', '90', '180', '270'])
def test_boxes_are_in_the_pixels_of_the_original(rotate, fit, crop):
    image = np.zeros((96, 120, 3), np.uint8)
    image[30:50, 20:70] = 255
    preprocessor = written(image, fit=fit, rotate=rotate, crop=crop)
    rows, columns = np.nonzero(preprocessor.buffer[0, 0] > 0.5)
    box = np.array([[columns.min(), rows.min(), columns.max() + 1, rows.max() + 1]], float)
    np.testing.assert_allclose(preprocessor.placement.to_image(box), [[20, 30, 70, 50]], atol=1.5)


def test_turns_may_change_between_images():
    image = np.random.default_rng(1).integers(0, 255, (96, 120, 3), np.uint8)
    preprocessor = written(image, fit='letterbox')
    preprocessor.turns = 1
    preprocessor.write(pixels_of(image, Color.RGB))
    assert np.array_equal(preprocessor.buffer, written(image, fit='letterbox', rotate='90').buffer)


def test_scan_cannot_be_rotated():
    with pytest.raises(ModelError, match='rotate is for images'):
        spec_from({'input': 'laser_scan', 'model': 'm', 'labels': ['a', 'b'], 'rotate': '90'})


def turns_of(frame, *, roll=0.0, pitch=0.0, parent='base_link', axes=OPTICAL, level_frame=''):
    """Return the turns for a camera that is rolled clockwise, seen from behind, and looks down."""
    cosine, sine = math.cos(math.radians(roll)), math.sin(math.radians(roll))
    rolled = np.array([[1, 0, 0], [0, cosine, -sine], [0, sine, cosine]])
    cosine, sine = math.cos(math.radians(pitch)), math.sin(math.radians(pitch))
    pitched = np.array([[cosine, 0, sine], [0, 1, 0], [-sine, 0, cosine]])
    static = TransformBuffer()
    static.add(parent, frame, 0, (0.0, 0.0, 1.0), quaternion(pitched @ rolled @ axes), static=True)
    return upright_turns(static, frame, level_frame)


@pytest.mark.parametrize('pitch', [-30.0, 0.0, 50.0])
@pytest.mark.parametrize(('roll', 'turns'), [(0, 0), (30, 0), (90, 1), (175, 2), (-90, 3)])
def test_image_is_turned_as_its_camera_is(roll, turns, pitch):
    assert turns_of('camera_optical_frame', roll=roll, pitch=pitch) == turns


def test_transform_that_does_not_tell_where_up_is_turns_nothing():
    assert upright_turns(TransformBuffer(), 'camera') == 0
    assert turns_of('camera_optical', roll=180, pitch=80) == 0
    assert turns_of('camera_optical', roll=180, parent='wrist') == 0
    assert turns_of('camera_optical', roll=180, parent='deck', level_frame='deck') == 2
    assert turns_of('camera', roll=180, parent='robot_1/base_link') == 2
    assert turns_of('camera_link', pitch=60, axes=np.eye(3)) == 0
