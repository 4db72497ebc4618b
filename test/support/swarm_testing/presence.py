"""A detector whose scores are the mean colours of an image, and images for it."""

from __future__ import annotations

from pathlib import Path

import numpy as np
from numpy.typing import NDArray
import onnx
from onnx import helper, numpy_helper

from swarm_consensus.inference.detection.boxes import grid_of
from swarm_testing.onnx_models import save_model, value

SIDE = 64
CELLS = 8 * 8 + 4 * 4 + 2 * 2


def colour_detector(path: Path, names: tuple[str, str] = ('person', 'car')) -> Path:
    """Write a YOLOv8 model that scores its first label by red, and its second by blue."""
    grid = grid_of(CELLS, SIDE, SIDE)
    assert grid is not None
    base = np.zeros((6, CELLS), np.float32)
    base[:2] = (grid.origins + grid.strides / 2).T
    base[2:4] = 4.0
    weights = np.zeros((3, 6, CELLS), np.float32)
    weights[0, 4, 10] = 1.0
    weights[2, 5, 20] = 1.0
    nodes = [
        helper.make_node('GlobalAveragePool', ['images'], ['mean']),
        helper.make_node('Flatten', ['mean'], ['flat']),
        helper.make_node('MatMul', ['flat', 'weights'], ['scores']),
        helper.make_node('Reshape', ['scores', 'shape'], ['table']),
        helper.make_node('Add', ['table', 'base'], ['output0']),
    ]
    arrays = {'weights': weights.reshape(3, -1), 'base': base, 'shape': np.array([1, 6, CELLS])}
    constants = [numpy_helper.from_array(array, name) for name, array in arrays.items()]
    inputs = [value('images', [1, 3, SIDE, SIDE])]
    model = onnx.load(save_model(path, nodes, inputs, [value('output0', [1, 6, CELLS])], constants))
    helper.set_model_props(model, {'names': str(dict(enumerate(names)))})
    onnx.save(model, path)
    return path


def scene(random: np.random.Generator, person: float, car: float = 0.0) -> NDArray[np.uint8]:
    """Return an RGB image with these scores, whose green blocks differ in each image."""
    image = np.zeros((SIDE, SIDE, 3), np.uint8)
    image[..., 0] = round(255 * person)
    image[..., 1] = np.kron(random.integers(0, 256, (8, 8)), np.ones((8, 8)))
    image[..., 2] = round(255 * car)
    return image
