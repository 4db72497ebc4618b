"""
Calibration of a language model's answers from labelled examples.

The log-likelihood of label k is a * log p_k + b_k: temperature scaling with a bias for each label
(Alexandari et al., Maximum Likelihood with Bias-Corrected Calibration is Hard-To-Beat at Label
Shift Adaptation, ICML 2020). It has few parameters but still corrects a model that prefers one
label. All labels have equal weight, so their frequency in the examples does not matter and the
result is a likelihood.

To keep the fit conservative with few examples, each label gets one pseudo-example with a uniformly
distributed answer (Laplace's rule of succession).
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.likelihood import log_softmax

Floats = NDArray[np.float64]

# Fraction of each answer that is spread over all labels, since no model is certain.
DOUBT = 0.5
# Regularizes the biases, which are only relative, and ensures convergence with little data.
RIDGE = 1e-3
STEPS_MAX = 100
HALVINGS_MAX = 30
TOLERANCE = 1e-9


@value
class JudgeCalibration:
    """
    Mapping from a model's answers to evidence.

    :param scale: weight of the answers; 1 leaves them unchanged.
    :param biases: added to the log-likelihood of each label; empty for no bias.
    """

    scale: float = 1.0
    biases: tuple[float, ...] = ()

    def log_likelihood(self, shares: Floats) -> Floats:
        """
        Return the natural-log likelihood of each label, normalized so the likelihoods sum to 1.

        :param shares: answer probabilities, shape (..., labels), summing to 1.
        """
        return log_softmax(self.scale * doubted(shares) + (np.array(self.biases or 0.0)))


# Default without examples: with two labels, the maximum probability is 0.75.
UNCALIBRATED = JudgeCalibration()


def doubted(shares: Floats) -> Floats:
    """Return the natural log of the shares, smoothed by `DOUBT` so that it is finite."""
    return np.asarray(np.log((1.0 - DOUBT) * shares + DOUBT / shares.shape[-1]))


def fit(shares: Floats, truth: Sequence[int]) -> JudgeCalibration:
    """
    Return the calibration that maximizes the likelihood of the examples.

    :param shares: answer probabilities, shape (examples, labels).
    :param truth: index of the true label of each example.
    """
    labels = shares.shape[1]
    every = np.arange(labels)
    # Append one pseudo-example for each pair of label and answer.
    answers = np.concatenate([doubted(shares), np.tile(doubted(np.eye(labels)), (labels, 1))])
    true = np.concatenate([np.asarray(truth, np.intp), np.repeat(every, labels)])
    counts = np.bincount(truth, minlength=labels) + 1.0
    weights = 1.0 / counts[true]
    weights[len(truth) :] /= labels
    # The logit of label k is features[:, k] @ (scale, *biases).
    biases = np.broadcast_to(np.eye(labels), (len(true), labels, labels))
    features = np.concatenate([answers[:, :, None], biases], axis=2)
    found = _newton(features, true, weights)
    return JudgeCalibration(float(found[0]), tuple(map(float, found[1:])))


def _newton(features: Floats, true: NDArray[np.intp], weights: Floats) -> Floats:
    """Minimise the weighted negative log-likelihood, which is convex."""
    rows = np.arange(len(true))

    def loss(at: Floats) -> float:
        log_p = log_softmax(features @ at)[rows, true]
        return float(RIDGE / 2 * at @ at - weights @ log_p)

    at = np.zeros(features.shape[2])
    at[0] = 1.0
    for _ in range(STEPS_MAX):
        p = np.exp(log_softmax(features @ at))
        mean = np.einsum('nk,nkd->nd', p, features)
        slope = weights @ (mean - features[rows, true]) + RIDGE * at
        squares = np.einsum('nk,nkd,nke->de', weights[:, None] * p, features, features)
        curvature = squares - (weights[:, None] * mean).T @ mean + RIDGE * np.eye(len(at))
        step = np.linalg.solve(curvature, slope)
        before = loss(at)
        for _ in range(HALVINGS_MAX):
            if loss(at - step) <= before:
                break
            step /= 2
        at = at - step
        if np.abs(step).max() < TOLERANCE:
            break
    return at
