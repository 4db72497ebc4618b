"""
A one-hidden-layer network and its training in plain NumPy, for the examples.

Parameter names match the ONNX model: `w1`, `b1`, `w2`, `b2`. A robot with an accelerator would use
its own library instead; contributions are arrays keyed by initializer name.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.floating[Any]]
Arrays = dict[str, Floats]


def train(
    begun: Mapping[str, Floats],
    inputs: Floats,
    labels: NDArray[np.integer[Any]],
    *,
    steps: int,
    rate: float,
    random: np.random.Generator,
    batch: int = 32,
) -> Arrays:
    """
    Run a few SGD steps on the cross-entropy. Few steps keep robots with different data from
    drifting apart before they merge (McMahan et al., AISTATS 2017).

    :param begun: initial parameters; not modified.
    :param inputs: shape (examples, inputs).
    :param labels: shape (examples,), indices.
    """
    now = {name: np.array(values, np.float64) for name, values in begun.items()}
    for _ in range(steps):
        chosen = random.integers(0, len(labels), batch)
        x, y = inputs[chosen], labels[chosen]
        before = x @ now['w1'] + now['b1']
        hidden = np.maximum(before, 0.0)
        slope = _softmax(hidden @ now['w2'] + now['b2'])
        slope[np.arange(batch), y] -= 1.0
        slope /= batch
        slope_hidden = (slope @ now['w2'].T) * (before > 0)
        now['w2'] -= rate * hidden.T @ slope
        now['b2'] -= rate * slope.sum(axis=0)
        now['w1'] -= rate * x.T @ slope_hidden
        now['b1'] -= rate * slope_hidden.sum(axis=0)
    return {name: values.astype(np.float32) for name, values in now.items()}


def accuracy(
    parameters: Mapping[str, Floats], inputs: Floats, labels: NDArray[np.integer[Any]]
) -> float:
    """Return the top-1 accuracy on the examples, 0..1."""
    hidden = np.maximum(inputs @ parameters['w1'] + parameters['b1'], 0.0)
    logits = hidden @ parameters['w2'] + parameters['b2']
    return float((logits.argmax(axis=1) == labels).mean())


def _softmax(logits: Floats) -> Floats:
    powers = np.exp(logits - logits.max(axis=1, keepdims=True))
    result: Floats = powers / powers.sum(axis=1, keepdims=True)
    return result
