"""Initial parameters and an ONNX file for the network that the example `adapt_model` trains."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

import numpy as np

from swarm_consensus.examples._small_network import Arrays, Floats


def first_parameters(inputs: int, hidden: int, labels: int, random: np.random.Generator) -> Arrays:
    """Return initial parameters (He et al., ICCV 2015, section 2.2)."""
    return {
        'w1': random.normal(0.0, np.sqrt(2.0 / inputs), (inputs, hidden)).astype(np.float32),
        'b1': np.zeros(hidden, np.float32),
        'w2': random.normal(0.0, np.sqrt(2.0 / hidden), (hidden, labels)).astype(np.float32),
        'b2': np.zeros(labels, np.float32),
    }


def write_onnx(path: Path, parameters: Mapping[str, Floats]) -> None:
    """Write the network as an ONNX model: `features` (1, inputs) to `logits` (1, labels)."""
    from onnx import TensorProto, checker, helper, numpy_helper, save

    inputs, labels = parameters['w1'].shape[0], parameters['w2'].shape[1]
    graph = helper.make_graph(
        [
            helper.make_node('Gemm', ['features', 'w1', 'b1'], ['before']),
            helper.make_node('Relu', ['before'], ['hidden']),
            helper.make_node('Gemm', ['hidden', 'w2', 'b2'], ['logits']),
        ],
        'small_network',
        [helper.make_tensor_value_info('features', TensorProto.FLOAT, [1, inputs])],
        [helper.make_tensor_value_info('logits', TensorProto.FLOAT, [1, labels])],
        [
            numpy_helper.from_array(np.asarray(values, np.float32), name)
            for name, values in parameters.items()
        ],
    )
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid('', 17)], ir_version=9)
    checker.check_model(model)
    save(model, str(path))
