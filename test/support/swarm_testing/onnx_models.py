"""Real ONNX models that are small enough for each test to create its own."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
import re
from typing import Any

import numpy as np
from numpy.typing import NDArray
import onnx
from onnx import TensorProto, helper, numpy_helper

Axis = int | str

OPSET = 17
IR_VERSION = 9  # the newest version that our oldest supported onnxruntime reads
# The metadata by which a model states that it takes pixels from 0 to 1.
UNIT_PIXELS = {'Image.NominalPixelRange': 'Normalized_0_1'}


def save_model(
    path: Path,
    nodes: Sequence[onnx.NodeProto],
    inputs: Sequence[onnx.ValueInfoProto],
    outputs: Sequence[onnx.ValueInfoProto],
    weights: Sequence[onnx.TensorProto] = (),
) -> Path:
    """Write a model of these nodes and return its path."""
    graph = helper.make_graph(nodes, 'test', inputs, outputs, weights)
    model = helper.make_model(
        graph, opset_imports=[helper.make_opsetid('', OPSET)], ir_version=IR_VERSION
    )
    onnx.checker.check_model(model)
    onnx.save(model, str(path))
    return path


def value(name: str, shape: Sequence[Axis], kind: int = TensorProto.FLOAT) -> onnx.ValueInfoProto:
    """Declare an input or output."""
    return helper.make_tensor_value_info(name, kind, list(shape))


def linear_model(
    path: Path,
    shape: Sequence[Axis],
    weights: NDArray[np.float32],
    *,
    softmax: bool = False,
    batch: Axis = 1,
    kind: int = TensorProto.FLOAT,
) -> Path:
    """
    Write a model that flattens its input and multiplies it by a matrix.

    :param shape: input shape.
    :param weights: matrix of shape (inputs, labels).
    :param softmax: output probabilities instead of logits.
    :param kind: input type, which the model casts to float32.
    """
    nodes = [
        helper.make_node('Cast', ['x'], ['float'], to=TensorProto.FLOAT),
        helper.make_node('Reshape', ['float', 'flat_shape'], ['flat']),
        helper.make_node('MatMul', ['flat', 'weights'], ['logits' if softmax else 'y']),
    ]
    if softmax:
        nodes.append(helper.make_node('Softmax', ['logits'], ['y'], axis=-1))
    save_model(
        path,
        nodes,
        [value('x', shape, kind)],
        [value('y', [batch, weights.shape[1]])],
        [
            numpy_helper.from_array(weights.astype(np.float32), 'weights'),
            numpy_helper.from_array(np.array([1, weights.shape[0]], np.int64), 'flat_shape'),
        ],
    )
    return with_properties(path, UNIT_PIXELS)


def passing_model(path: Path, shape: Sequence[Axis], kind: int = TensorProto.FLOAT) -> Path:
    """Write a model that returns its input, cast to float32."""
    nodes = [helper.make_node('Cast', ['x'], ['y'], to=TensorProto.FLOAT)]
    return save_model(path, nodes, [value('x', shape, kind)], [value('y', shape)])


def mean_colour_model(
    path: Path, shape: Sequence[Axis], properties: Mapping[str, str] = UNIT_PIXELS
) -> Path:
    """Write a model that returns 10 times the mean of each channel of an NCHW image."""
    nodes = [
        helper.make_node('GlobalAveragePool', ['x'], ['mean']),
        helper.make_node('Flatten', ['mean'], ['flat']),
        helper.make_node('Mul', ['flat', 'ten'], ['y']),
    ]
    ten = numpy_helper.from_array(np.array(10.0, np.float32), 'ten')
    save_model(path, nodes, [value('x', shape)], [value('y', [shape[0], shape[1]])], [ten])
    return with_properties(path, properties)


def answering_model(
    path: Path,
    shape: Sequence[Axis],
    answers: Mapping[str, NDArray[Any]],
    properties: Mapping[str, str] | None = None,
    *,
    kind: int = TensorProto.FLOAT,
    is_constant: bool = False,
) -> Path:
    """
    Write a model that returns nearly the same outputs for every image.

    A constant model is refused, so a bright image changes the last digits of all but the classes.

    :param answers: the value of each output for a black image, by name.
    :param properties: metadata properties of the model file.
    """
    nodes = [
        helper.make_node('Cast', ['images'], ['pixels'], to=TensorProto.FLOAT),
        helper.make_node('ReduceMean', ['pixels'], ['mean'], keepdims=0),
        helper.make_node('Cos', ['mean'], ['cosine']),
        helper.make_node('Sub', ['cosine', 'one'], ['change']),
    ]
    weights = [numpy_helper.from_array(np.float32(1), 'one')]
    outputs = []
    for name, answer in answers.items():
        weights.append(numpy_helper.from_array(answer, f'{name}_constant'))
        dtype = weights[-1].data_type
        outputs.append(value(name, answer.shape, dtype))
        if is_constant or answer.dtype.kind != 'f':
            nodes.append(helper.make_node('Identity', [f'{name}_constant'], [name]))
            continue
        varies = np.isfinite(answer) & (answer != np.rint(answer))
        if not varies.any() and not re.search('class|label|num|indices', name):
            varies = np.isfinite(answer)
        gains = np.where(varies, answer * (2e-3 if answer.dtype == np.float16 else 4e-6), 0)
        weights.append(numpy_helper.from_array(gains.astype(answer.dtype), f'{name}_gains'))
        nodes += [
            helper.make_node('Cast', ['change'], [f'{name}_factor'], to=dtype),
            helper.make_node('Mul', [f'{name}_gains', f'{name}_factor'], [f'{name}_change']),
            helper.make_node('Add', [f'{name}_constant', f'{name}_change'], [name]),
        ]
    save_model(path, nodes, [value('images', shape, kind)], outputs, weights)
    return with_properties(path, properties or {})


def with_properties(path: Path, properties: Mapping[str, str]) -> Path:
    """Replace the metadata of a model."""
    model = onnx.load(str(path))
    helper.set_model_props(model, dict(properties))
    onnx.save(model, str(path))
    return path


def split_weights(path: Path) -> Path:
    """Move each float tensor of a model into a file of its own, in the subdirectory `weights`."""
    model = onnx.load(path)
    (path.parent / 'weights').mkdir()
    for number, tensor in enumerate(model.graph.initializer):
        if tensor.data_type == TensorProto.FLOAT:
            onnx.external_data_helper.set_external_data(tensor, f'weights/onnx::{number}')
    onnx.save(model, path)
    return path


def with_ballast(source: Path, path: Path, *, size: int = 4, loops: int = 0) -> Path:
    """Copy a model, with `size` more bytes of weights, and a loop of that many empty rounds."""
    model = onnx.load(str(source))
    graph = model.graph
    output = graph.output[0].name
    for node in graph.node:
        node.output[:] = ['plain' if name == output else name for name in node.output]
    constants = {
        'ballast': np.random.default_rng(size).random(size // 4, np.float32),
        'nought': np.zeros((), np.float32),
        'loops': np.array(loops, np.int64),
    }
    graph.initializer.extend(numpy_helper.from_array(x, name) for name, x in constants.items())
    body = helper.make_graph(
        [helper.make_node('Identity', ['go'], ['go_on']), helper.make_node('Neg', ['a'], ['b'])],
        'round',
        [value('round', [], TensorProto.INT64), value('go', [], TensorProto.BOOL), value('a', [])],
        [value('go_on', [], TensorProto.BOOL), value('b', [])],
    )
    # The zero depends on the input, so that onnxruntime cannot remove these nodes.
    graph.node.extend(
        [
            helper.make_node('ReduceMax', ['plain'], ['largest'], keepdims=0),
            helper.make_node('Mul', ['largest', 'nought'], ['no_time']),
            helper.make_node('Loop', ['loops', '', 'no_time'], ['looped'], body=body),
            helper.make_node('Cast', ['looped'], ['first'], to=TensorProto.INT64),
            helper.make_node('Gather', ['ballast', 'first'], ['picked']),
            helper.make_node('Mul', ['picked', 'nought'], ['no_change']),
            helper.make_node('Add', ['plain', 'no_change'], [output]),
        ]
    )
    onnx.save(model, str(path))
    return path
