"""
A network with one hidden layer: its training with numpy, and its export as ONNX.

scikit-learn's MLPClassifier trains the same network, but its import and its overhead for each batch
would delay the demo's first decision by several seconds.
"""

from __future__ import annotations

import math
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.examples.demo.views import SIDE

Floats = NDArray[np.float32]

HIDDEN_UNITS = 128
EPOCHS = 10
BATCH_SIZE = 128
# The rate falls linearly from this value to zero.
LEARNING_RATE = 4e-3
# The defaults of Adam (Kingma and Ba, 2015, algorithm 1).
MEAN_DECAY = 0.9
SQUARE_DECAY = 0.999
EPSILON = 1e-8
# Added to each gradient. Without it, Adam's averages for an inactive unit decay to subnormal
# numbers, on which a processor is many times slower.
GRADIENT_FLOOR = 1e-12


class Weights(NamedTuple):
    """The parameters of the network, or the gradients of the loss with respect to them."""

    hidden: Floats  # (pixels, HIDDEN_UNITS)
    hidden_bias: Floats  # (HIDDEN_UNITS,)
    out: Floats  # (HIDDEN_UNITS, labels)
    out_bias: Floats  # (labels,)

    def activations(self, inputs: Floats) -> Floats:
        """Return the output of the hidden layer for inputs of shape (n, pixels)."""
        hidden: Floats = np.maximum(inputs @ self.hidden + self.hidden_bias, np.float32(0.0))
        return hidden

    def logits(self, inputs: Floats) -> Floats:
        """Return the logits, shape (n, labels), for inputs of shape (n, pixels)."""
        logits: Floats = self.activations(inputs) @ self.out + self.out_bias
        return logits


class _Adam:
    """Updates one array of parameters in place."""

    def __init__(self, parameters: Floats) -> None:
        self._parameters = parameters
        self._mean = np.zeros_like(parameters)
        self._square = np.zeros_like(parameters)
        self._steps = 0

    def step(self, gradient: Floats, rate: float) -> None:
        gradient = gradient + np.float32(GRADIENT_FLOOR)
        self._steps += 1
        self._mean += (1.0 - MEAN_DECAY) * (gradient - self._mean)
        self._square += (1.0 - SQUARE_DECAY) * (gradient * gradient - self._square)
        correction = math.sqrt(1.0 - SQUARE_DECAY**self._steps) / (1.0 - MEAN_DECAY**self._steps)
        self._parameters -= rate * correction * self._mean / (np.sqrt(self._square) + EPSILON)


def fit(
    inputs: Floats, truths: NDArray[np.int64], label_count: int, random: np.random.Generator
) -> Weights:
    """
    Train a network by minimizing the cross-entropy.

    :param inputs: shape (n, pixels), 0..1.
    :param truths: shape (n,), the index of each input's label.
    :raises ImportError: threadpoolctl is missing; it is part of the `demo` extra.
    """
    from threadpoolctl import threadpool_limits

    weights = Weights(
        hidden=_initial(inputs.shape[1], HIDDEN_UNITS, random),
        hidden_bias=np.zeros(HIDDEN_UNITS, np.float32),
        out=_initial(HIDDEN_UNITS, label_count, random),
        out_bias=np.zeros(label_count, np.float32),
    )
    optimizers = [_Adam(parameters) for parameters in weights]
    order = np.concatenate([random.permutation(len(inputs)) for _ in range(EPOCHS)])
    # On a busy machine, BLAS threads cost ten times what they save on small matrices.
    with threadpool_limits(1):
        for start in range(0, len(order), BATCH_SIZE):
            batch = order[start : start + BATCH_SIZE]
            rate = LEARNING_RATE * (1.0 - start / len(order))
            gradients = gradients_of(weights, inputs[batch], truths[batch])
            for optimizer, gradient in zip(optimizers, gradients, strict=True):
                optimizer.step(gradient, rate)
    return weights


def gradients_of(weights: Weights, inputs: Floats, truths: NDArray[np.int64]) -> Weights:
    """Return the gradients of the mean cross-entropy of a batch."""
    activations = weights.activations(inputs)
    logits = activations @ weights.out + weights.out_bias
    odds = np.exp(logits - logits.max(axis=1, keepdims=True))
    out_error = odds / odds.sum(axis=1, keepdims=True)
    out_error[np.arange(len(truths)), truths] -= 1.0
    out_error /= len(truths)
    hidden_error = (out_error @ weights.out.T) * (activations > 0.0)
    return Weights(
        hidden=inputs.T @ hidden_error,
        hidden_bias=hidden_error.sum(axis=0),
        out=activations.T @ out_error,
        out_bias=out_error.sum(axis=0),
    )


def _initial(rows: int, columns: int, random: np.random.Generator) -> Floats:
    """Return the initial weights of a layer (Glorot and Bengio, 2010, equation 16)."""
    bound = math.sqrt(6.0 / (rows + columns))
    return random.uniform(-bound, bound, (rows, columns)).astype(np.float32)


def write_onnx(path: Path, weights: Weights) -> None:
    """Export the network as ONNX: image (1, 1, SIDE, SIDE) to logits."""
    from onnx import TensorProto, checker, helper, numpy_helper, save

    graph = helper.make_graph(
        [
            helper.make_node('Flatten', ['image'], ['pixels']),
            helper.make_node('Gemm', ['pixels', 'hidden', 'hidden_bias'], ['sums']),
            helper.make_node('Relu', ['sums'], ['activations']),
            helper.make_node('Gemm', ['activations', 'out', 'out_bias'], ['logits']),
        ],
        'digits',
        [helper.make_tensor_value_info('image', TensorProto.FLOAT, [1, 1, SIDE, SIDE])],
        [helper.make_tensor_value_info('logits', TensorProto.FLOAT, [1, len(weights.out_bias)])],
        [numpy_helper.from_array(array, name) for name, array in weights._asdict().items()],
    )
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid('', 17)], ir_version=9)
    checker.check_model(model)
    save(model, str(path))
