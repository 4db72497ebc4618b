"""
Fusion rules that combine the robots' log-likelihoods into one distribution.

`BeliefTable` (table.py) calls `fuse`. The highest probability of the result is the *confidence*.

Log-linear pool: p(x) is proportional to the product of p_i(x)^w_i, which is Bayes' rule with a flat
prior if observations are independent and weights are 1 (Genest and Zidek, 1986). Linear pool: p(x)
= sum of w_i p_i(x) / sum of w_i (Stone, 1961); it is more cautious, as one confidently wrong robot
cannot veto. Median: the weighted median of p_i(x) per label, normalized to sum to 1; before
normalization, robots with less than half the weight cannot move a label outside the range of the
others. Any: the log-odds of the robots that favour the second label add up, and no other robot
outweighs them.

Robots with the same model make the same mistakes, so their observations are not independent. With a
`correlation`, the log-linear pool divides all weights by the design effect (Kish, 1965). That keeps
the best label, and lowers the confidence. The other rules gain no confidence from equal beliefs.

If the subject has a half-life, weights decay with the age of the evidence.
"""

from __future__ import annotations

from collections.abc import Callable
import math
from typing import TypeVar

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float64]
_Count = TypeVar('_Count', float, Floats)

# Lower bound of a label's log-likelihood relative to the best label. exp(-80) is far below any
# sensor's precision, and the bound prevents a permanent veto by one robot.
LOG_RATIO_MIN = -80.0
# Evidence never decays to zero, so weights can be divided by their sum.
HALVINGS_MAX = 60.0


def fuse(rule: str, log_likelihood: Floats, weights: Floats, correlation: float = 0.0) -> Floats:
    """
    Fuse the robots' evidence.

    :param rule: a key of RULES.
    :param log_likelihood: shape (robots, labels), natural log, finite.
    :param weights: shape (robots,), > 0.
    :param correlation: of the robots' errors, 0..1.
    :returns: probabilities, shape (labels,).
    :raises KeyError: unknown rule.
    """
    if rule == 'log_linear':
        weights = weights / design_effect(len(weights), correlation)
    return RULES[rule](log_likelihood, weights)


def normalise(log_weights: Floats) -> Floats:
    """
    Return the probabilities of unnormalised natural-log weights.

    :param log_weights: shape (..., labels), finite.
    :returns: probabilities of the same shape that sum to 1 along the last axis.
    """
    shifted = np.exp(log_weights - log_weights.max(axis=-1, keepdims=True))
    return np.asarray(shifted / shifted.sum(axis=-1, keepdims=True), dtype=np.float64)


def log_linear(log_likelihood: Floats, weights: Floats) -> Floats:
    """
    Pool by the weighted product.

    :param log_likelihood: shape (robots, labels), natural log.
    :param weights: shape (robots,), > 0.
    :returns: probabilities, shape (labels,).
    """
    return normalise(weights @ log_likelihood)


def linear(log_likelihood: Floats, weights: Floats) -> Floats:
    """Pool by the weighted mean of each robot's distribution; shapes as in `log_linear`."""
    pooled = weights @ normalise(log_likelihood)
    return np.asarray(pooled / weights.sum(), dtype=np.float64)


def median(log_likelihood: Floats, weights: Floats) -> Floats:
    """Pool by the weighted median of each label's probability; shapes as in `log_linear`."""
    probabilities = normalise(log_likelihood)
    order = np.argsort(probabilities, axis=0, kind='stable')
    ranked = np.take_along_axis(probabilities, order, axis=0)
    below = np.cumsum(weights[order], axis=0)
    half = below[-1] / 2.0
    # Take the first value whose cumulative weight reaches half. At exactly half, average it with
    # the next, as for an even number of equal weights.
    lower = np.argmax(below >= half, axis=0)
    upper = np.argmax(below > half, axis=0)
    labels = np.arange(probabilities.shape[1])
    middle = (ranked[lower, labels] + ranked[upper, labels]) / 2.0
    total = middle.sum()
    if total <= 0.0:
        # No label has the support of half of the robots, and all robots are highly confident.
        return np.full(len(labels), 1.0 / len(labels))
    return np.asarray(middle / total, dtype=np.float64)


def sightings(log_likelihood: Floats, weights: Floats) -> Floats:
    """
    Add the log-odds of the robots that favour the second of two labels.

    If there are none, the first label is only as probable as for the robot that doubts it most.
    """
    log_odds = weights * (log_likelihood[:, 1] - log_likelihood[:, 0])
    surest = log_odds.max()
    return normalise(np.array([0.0, log_odds[log_odds > 0].sum() if surest > 0 else surest]))


RULES: dict[str, Callable[[Floats, Floats], Floats]] = {
    'log_linear': log_linear,
    'linear': linear,
    'median': median,
    'any': sightings,
}


def design_effect(beliefs: _Count, correlation: float) -> _Count:
    """Return how many of these correlated beliefs are worth one independent belief."""
    return 1.0 + (beliefs - 1) * correlation


def spread(log_likelihood: Floats, weights: Floats) -> float:
    """
    Return how much the robots disagree.

    The spread is the weighted RMS distance of their distributions from the mean. It is 0 if all
    agree and always below 1.
    """
    probabilities = normalise(log_likelihood)
    mean = weights @ probabilities / weights.sum()
    squares = weights @ (probabilities**2).sum(axis=1) / weights.sum()
    return math.sqrt(max(0.0, float(squares - mean @ mean)))


def decay_factor(age_ns: int, half_life_ns: int) -> float:
    """
    Return the weight factor for evidence of the given age.

    :param half_life_ns: age at which the weight is halved; 0 disables decay.
    """
    if not half_life_ns:
        return 1.0
    return math.exp2(-min(age_ns / half_life_ns, HALVINGS_MAX))
