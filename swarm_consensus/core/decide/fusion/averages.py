"""
Sum-based fusion: each robot's contribution and the result of summing them.

The pools are sums of one vector per robot (rules.py), so a swarm of any size can fuse by addition
(core/decide/protocol/averaging.py). A vector contains, in order: the weighted log-likelihoods
(log-linear pool only), the weighted probabilities, the weight, and the weighted sum of squared
probabilities, which gives the spread.
"""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np

from swarm_consensus.core.decide.fusion.rules import LOG_RATIO_MIN, Floats, normalise


def width(rule: str, labels: int) -> int:
    """Return the length of a robot's vector."""
    return labels * (2 if rule == 'log_linear' else 1) + 2


def bounded(log_likelihood: Sequence[float]) -> Floats:
    """Shift evidence so that the best label is 0, and clamp it to LOG_RATIO_MIN."""
    row = np.array(log_likelihood, dtype=np.float64)
    row -= row.max()
    return np.asarray(np.maximum(row, LOG_RATIO_MIN), dtype=np.float64)


def components(rule: str, log_likelihood: Sequence[float], weight: float) -> Floats:
    """
    Return the vector that a robot contributes.

    :param rule: one of POOLS.
    :param log_likelihood: natural log, finite.
    :returns: shape (width,).
    """
    row = bounded(log_likelihood)
    probabilities = normalise(row)
    parts = [probabilities, np.array([1.0, float(probabilities @ probabilities)])]
    if rule == 'log_linear':
        parts.insert(0, row)
    weighted: Floats = weight * np.concatenate(parts)
    return weighted


def mean_probabilities(sums: Floats, labels: int) -> tuple[Floats, float]:
    """Return each label's mean probability, and the mean sum of squares; the weight must be > 0."""
    weight = float(sums[-2])
    return np.clip(sums[-2 - labels : -2] / weight, 0.0, 1.0), float(sums[-1]) / weight


def pooled(rule: str, sums: Floats, labels: int) -> tuple[Floats, float] | None:
    """
    Compute the pooled result from the sum of all robots' vectors.

    :param sums: shape (width,).
    :returns: the label probabilities and the spread, or None if the total weight is zero.
    """
    weight = float(sums[-2])
    if weight <= 0.0:
        return None
    means = sums[-2 - labels : -2] / weight
    apart = math.sqrt(max(0.0, float(sums[-1]) / weight - float(means @ means)))
    if rule == 'log_linear':
        return normalise(sums[:labels]), apart
    means = np.maximum(means, 0.0)
    total = float(means.sum())
    return (means / total, apart) if total > 0.0 else None
