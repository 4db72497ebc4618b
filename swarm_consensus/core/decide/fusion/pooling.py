"""
Pooling of the robots' votes into one distribution, bit-identical on every robot.

The log-linear and linear pools match rules.py. Plurality is the share of robots, or of their
weights, that rank a label best. Median and trimmed mean are computed per label and normalized to
sum to 1. If more than half of the robots (or all but `trim` on each side) are honest, the others
cannot move a label outside the honest range before normalization (the coordinate-wise rules of Yin
et al., 2018).
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
import math

from swarm_consensus.core.decide.fusion.arithmetic import median, normalise, scaled, trimmed_mean
from swarm_consensus.core.decide.fusion.rules import LOG_RATIO_MIN, design_effect

# One robot's log-likelihood per label: 0 for the best, never below LOG_RATIO_MIN.
Row = tuple[float, ...]
Rows = Sequence[Row]
Weights = Sequence[float]

# Puts the second label in front, with even odds.
_DOUBTED_SIGHTING_LOG_ODDS = 1e-6


def bounded(log_likelihood: Sequence[float]) -> Row:
    """Convert evidence, which must be finite and non-empty, to a row."""
    highest = max(log_likelihood)
    # The difference of two very large numbers may be infinite; it is clamped too.
    return tuple([max(value - highest, LOG_RATIO_MIN) for value in log_likelihood])


def one_hot(index: int, labels: int) -> Row:
    """Return the log-likelihoods of a robot that is certain of one label."""
    return tuple([0.0 if label == index else LOG_RATIO_MIN for label in range(labels)])


def first_best(values: Sequence[float]) -> int:
    """Return the index of the largest value; the lowest index wins ties."""
    return values.index(max(values))


def middle(columns: Sequence[Sequence[float]], rule: str, trim: int) -> list[float]:
    """
    Return the median or the trimmed mean, coordinate by coordinate.

    :param columns: for each coordinate, the finite value of each robot.
    :param rule: 'median' or 'trimmed_mean'.
    :param trim: number of values that the trimmed mean drops on each side.
    """
    if rule == 'median':
        return [median(sorted(column)) for column in columns]
    return [trimmed_mean(sorted(column), trim) for column in columns]


def _log_linear(rows: Rows, weights: Weights, trim: int) -> list[float]:
    # The weighted evidence is summed exactly, so the order does not matter.
    return normalise(
        [
            math.fsum([weight * row[label] for row, weight in zip(rows, weights, strict=True)])
            for label in range(len(rows[0]))
        ]
    )


def _linear(rows: Rows, weights: Weights, trim: int) -> list[float]:
    parts = [normalise(row) for row in rows]
    return scaled(
        [
            math.fsum([weight * part[label] for part, weight in zip(parts, weights, strict=True)])
            for label in range(len(rows[0]))
        ]
    )


def _weighted_plurality(rows: Rows, weights: Weights, trim: int) -> list[float]:
    behind: list[list[float]] = [[] for _ in rows[0]]
    for row, weight in zip(rows, weights, strict=True):
        behind[first_best(row)].append(weight)
    return scaled([math.fsum(label_weights) for label_weights in behind])


def _plurality(rows: Rows, weights: Weights, trim: int) -> list[float]:
    return _weighted_plurality(rows, [1.0] * len(rows), trim)


def _median(rows: Rows, weights: Weights, trim: int) -> list[float]:
    return scaled(middle(list(zip(*map(normalise, rows), strict=True)), 'median', trim))


def _trimmed_mean(rows: Rows, weights: Weights, trim: int) -> list[float]:
    return scaled(middle(list(zip(*map(normalise, rows), strict=True)), 'trimmed_mean', trim))


def _sightings(rows: Rows, weights: Weights, trim: int) -> list[float]:
    """Like `rules.sightings`. The `trim` surest may be lies: they only prevent the first label."""
    log_odds = sorted(weight * (row[1] - row[0]) for row, weight in zip(rows, weights, strict=True))
    if log_odds[-1] <= 0.0:
        return normalise([0.0, log_odds[-1]])
    trusted = [max(each, 0.0) for each in log_odds[: len(log_odds) - trim]]
    return normalise([0.0, max(math.fsum(trusted), _DOUBTED_SIGHTING_LOG_ODDS)])


POOLING: dict[str, Callable[[Rows, Weights, int], list[float]]] = {
    'log_linear': _log_linear,
    'linear': _linear,
    'plurality': _plurality,
    'weighted_plurality': _weighted_plurality,
    'median': _median,
    'trimmed_mean': _trimmed_mean,
    'any': _sightings,
}


def pool(
    rule: str, rows: Rows, weights: Weights, trim: int, correlation: float = 0.0
) -> list[float]:
    """
    Pool the votes of robots.

    :param rule: a key of POOLING.
    :param rows: one row per robot, at least one.
    :param weights: one weight per robot, > 0.
    :param trim: number of robots that the trimmed mean drops on each side; less than half. With
        'any', the number of robots that may lie.
    :param correlation: of the robots' errors, 0..1.
    :returns: a probability for each label.
    """
    if rule == 'log_linear':
        divisor = design_effect(len(rows), correlation)
        weights = [weight / divisor for weight in weights]
    return POOLING[rule](rows, weights, trim)
