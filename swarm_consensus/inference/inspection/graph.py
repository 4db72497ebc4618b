"""
Reads both ends of an ONNX graph: how it scales its input, and what computes its outputs.

It needs the package onnx, which is slow to import and reads embedded weights into memory. A node
uses it only where a trial run leaves a doubt, and to explain a failure.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray
import onnx
from onnx import TensorProto, numpy_helper

from swarm_consensus.inference.errors import ModelError, describe_error
from swarm_consensus.inference.inspection.kinds import (
    Guess,
    Port,
    guess_by_inputs,
    guess_by_outputs,
    image_size,
)
from swarm_consensus.inference.spec import OutputKind

if TYPE_CHECKING:
    import onnxruntime

# Operators that change only the shape or the type of their first input.
TRANSPARENT = frozenset(
    (
        *('Cast', 'DequantizeLinear', 'Dropout', 'Flatten', 'Identity', 'QuantizeLinear'),
        *('Reshape', 'Squeeze', 'Transpose', 'Unsqueeze'),
    )
)
_HEADS = {
    'Softmax': OutputKind.PROBABILITIES,
    'LogSoftmax': OutputKind.LOG_PROBABILITIES,
    'Sigmoid': OutputKind.SCORES,
}
_LINEAR = frozenset(('Add', 'Conv', 'Gemm', 'MatMul', *_HEADS))
_LAYERS = frozenset(
    (
        *('Conv', 'ConvInteger', 'ConvTranspose', 'Gemm', 'MatMul', 'MatMulInteger'),
        *('QGemm', 'QLinearConv', 'QLinearMatMul'),
    )
)
_FLOATS = (TensorProto.FLOAT, TensorProto.FLOAT16, TensorProto.DOUBLE)
_CHANNELS_MAX = 3
_LOG_FATAL = 4


class ModelGraph:
    """
    The graph of a model file, without its external weights.

    :param content: ONNX bytes to use instead of the file.
    :raises ModelError: the file is not an ONNX model.
    :ivar properties: the metadata of the file.
    """

    def __init__(self, path: Path, content: bytes | None = None) -> None:
        try:
            model = onnx.load_from_string(path.read_bytes() if content is None else content)
        except Exception as error:  # protobuf's errors have no common type.
            raise ModelError(f'{path} is not an ONNX model: {describe_error(error)}') from error
        graph = model.graph
        self._path = path
        self._model = model
        self.properties = {entry.key: entry.value for entry in model.metadata_props}
        self._nodes = list(graph.node)
        self._sources = {name: node for node in graph.node for name in node.output}
        self._constants = {tensor.name: tensor for tensor in graph.initializer}
        # Old exporters list the weights among the inputs.
        sensors = [each for each in graph.input if each.name not in self._constants]
        self.inputs = [_port(each, None) for each in sensors]
        self.outputs = [
            _port(each, self.last_operator(each.name) in _LINEAR) for each in graph.output
        ]
        self._takes_bytes = any(x.type.tensor_type.elem_type == TensorProto.UINT8 for x in sensors)

    @property
    def has_one_sensor(self) -> bool:
        """Return whether it has one input, of a type that a sensor can fill."""
        return len(self.inputs) == 1 and (self.inputs[0].is_float or self._takes_bytes)

    def guess(self, labels: int, takes_images: bool, output: str = '') -> Guess | None:
        """
        Return the kind of the model, or None if it may be a classifier or is unknown.

        :param labels: the number of labels; 0 if they are unknown.
        :param takes_images: whether it is declared to take images.
        :param output: the output that the user has chosen, if any.
        """
        size = next(filter(None, map(image_size, self.inputs)), None)
        if not self.has_one_sensor or (takes_images and size is None):
            if guess := guess_by_inputs(self.inputs, self.outputs):
                return guess
        if output and len(self.outputs) > 1 and any(x.fits(labels) for x in self.outputs):
            return None
        guess = guess_by_outputs(self.outputs, labels, self.properties.get('task', ''), size)
        # A vector that comes from a Softmax or a Sigmoid belongs to a classifier.
        if guess is not None and guess.length and self.output_kind(self.outputs[0].name):
            return None
        return guess

    def last_operator(self, output: str) -> str:
        """Return the last operator that computes the values of an output, or ''."""
        operator, source = self._computed_by(output)
        if operator == 'Log' and self._computed_by(source)[0] == 'Softmax':
            return 'LogSoftmax'
        return operator

    def output_kind(self, output: str) -> OutputKind | None:
        """Return the meaning of an output that ends in an activation, otherwise None."""
        return _HEADS.get(self.last_operator(output))

    def source(self, name: str) -> onnx.NodeProto | None:
        """Return the node that computes a tensor; None for an input or a weight."""
        return self._sources.get(name)

    def head_operators(self, output: str) -> frozenset[str]:
        """Return the operators between the last layers and an output."""
        operators = set()
        pending = [output]
        seen = {output}
        while pending:
            node = self._sources.get(pending.pop())
            if node is not None and node.op_type not in _LAYERS:
                operators.add(node.op_type)
                pending += set(node.input) - seen
                seen.update(node.input)
        return frozenset(operators)

    def session_for(self, names: Sequence[str]) -> onnxruntime.InferenceSession | None:
        """Return a session whose outputs are these inner tensors; None if the CPU cannot run it."""
        import onnxruntime
        from onnxruntime.capi import onnxruntime_pybind11_state as errors

        model = onnx.ModelProto()
        model.CopyFrom(self._model)
        # The later nodes may need an accelerator. The nodes of a graph are sorted topologically.
        last = max(
            (n for n, node in enumerate(self._nodes) if not set(node.output).isdisjoint(names)),
            default=-1,
        )
        del model.graph.node[last + 1 :]
        del model.graph.output[:]
        model.graph.output.extend(onnx.ValueInfoProto(name=name) for name in names)
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = 1
        options.log_severity_level = _LOG_FATAL
        onnx.load_external_data_for_model(model, str(self._path.parent))
        if model.ByteSize() > onnx.checker.MAXIMUM_PROTOBUF:
            return None
        content = model.SerializeToString()
        try:
            return onnxruntime.InferenceSession(content, options, ['CPUExecutionProvider'])
        except (errors.Fail, errors.InvalidGraph, errors.NotImplemented):
            return None

    def small_constant(self, name: str) -> NDArray[Any] | None:
        """Return a constant with one value, or one for each colour; None for other tensors."""
        tensor = self._constants.get(name)
        node = self._sources.get(name)
        if node is not None and node.op_type == 'Constant':
            tensor = next((each.t for each in node.attribute if each.name == 'value'), None)
        if tensor is None or math.prod(tensor.dims) not in (1, _CHANNELS_MAX):
            return None
        return np.asarray(numpy_helper.to_array(tensor, str(self._path.parent))).reshape(-1)

    def brightest_pixel(self) -> float | None:
        """Return the value of white, 1 or 255, if the graph visibly normalises its input."""
        factor, offset = self._input_scaling()
        if not (np.isfinite(factor).all() and (factor > 0).all()):
            return None
        mean = -offset / factor
        # A usual mean is near the middle of the range of the pixels.
        if (factor < 0.05).all() or ((mean > 64) & (mean < 192)).all():
            return 255.0
        if ((mean > 0.25) & (mean < 0.75)).all() or np.allclose(factor, 255.0):
            return 1.0
        return None

    def _computed_by(self, name: str) -> tuple[str, str]:
        """Return the operator that computes a tensor, and the name of its first input."""
        # An invalid graph may have a cycle.
        for _ in self._nodes:
            node = self._sources.get(name)
            if node is None or not node.input:
                break
            name = node.input[0]
            if node.op_type not in TRANSPARENT:
                return node.op_type, name
        return '', ''

    def _input_scaling(self) -> tuple[NDArray[Any], NDArray[Any]]:
        """Return the factor and the offset of the arithmetic that precedes the first layer."""
        factor = np.ones(1)
        offset = np.zeros(1)
        name = self.inputs[0].name
        # The nodes of a graph are sorted topologically.
        for node in self._nodes:
            if name not in node.input or node.op_type == 'Shape':
                continue
            if node.op_type not in TRANSPARENT:
                others = [each for each in node.input if each != name]
                constant = self.small_constant(others[0]) if len(others) == 1 else None
                operator = node.op_type
                if constant is None or (operator in ('Sub', 'Div') and node.input[0] != name):
                    break
                if operator in ('Add', 'Sub'):
                    offset = offset + (constant if operator == 'Add' else -constant)
                elif operator in ('Mul', 'Div') and constant.all():
                    scale = constant if operator == 'Mul' else 1 / constant
                    factor = factor * scale
                    offset = offset * scale
                else:
                    break
            name = node.output[0]
        return factor, offset


def _port(declared: onnx.ValueInfoProto, is_linear: bool | None) -> Port:
    tensor = declared.type.tensor_type
    shape = tuple(
        axis.dim_value if axis.dim_value > 0 else axis.dim_param or None
        for axis in tensor.shape.dim
    )
    if not tensor.HasField('shape'):
        shape = (None, None)
    return Port(declared.name, shape, tensor.elem_type in _FLOATS, is_linear)
