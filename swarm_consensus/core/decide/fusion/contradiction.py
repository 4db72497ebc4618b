"""
The check that the robots do not reject the label that a fusion rule puts in front.

If each robot is sure of another label, a product or a median can be sure of a label that none of
them believes. A label is *rejected* if the robots give it, on average, less than half of the
probability that they give to their own favourites. So robots that agree never reject their label,
however unsure they are, and a robot that knows nothing rejects nothing.

A rejected label is no answer. The label with the highest mean probability takes its place, as a
guess that is never DECIDED. All operations here give the same bits on every processor.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import math

import numpy as np

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import Floats

REJECTION_RATIO = 0.5
DISAGREE = 'the robots disagree'
# A reason names at most this many labels, and this many robots for each.
NAMED_MAX = 4

_PerRobot = Sequence[float] | Floats


@value
class BestLabel:
    """
    The result of a fusion.

    :param index: index of the label.
    :param disagreement: who says what, if the robots contradict each other; otherwise ''.
    :param numbers: the answer of a subject of numbers, which has no label (values/estimates.py).
    """

    index: int
    confidence: float
    disagreement: str = ''
    numbers: str = ''


def backing(of_label: _PerRobot, of_favourite: _PerRobot, weights: _PerRobot) -> float:
    """Return the sum that is negative if a label is rejected; see `is_rejected`."""
    margins = np.asarray(of_label) - REJECTION_RATIO * np.asarray(of_favourite)
    return math.fsum(margins * np.asarray(weights))


def is_rejected(
    of_label: _PerRobot, of_favourite: _PerRobot, weights: _PerRobot, *, is_robust: bool = False
) -> bool:
    """
    Return whether the robots reject a label.

    :param of_label: each robot's probability of the label.
    :param of_favourite: each robot's highest probability.
    :param is_robust: true for all rules but the pools. A minority must not overrule these, so
        robots with half of the weight must also reject the label one by one.
    """
    if backing(of_label, of_favourite, weights) >= 0.0:
        return False
    rejects = np.asarray(of_label) < REJECTION_RATIO * np.asarray(of_favourite)
    return not is_robust or 2 * math.fsum(np.asarray(weights)[rejects]) >= math.fsum(weights)


def unless_rejected(
    best: BestLabel,
    probabilities: Floats,
    weights: _PerRobot,
    *,
    robots: Sequence[str],
    labels: Sequence[str],
    is_robust: bool,
) -> BestLabel:
    """
    Return a rule's result, or the guess that replaces it.

    :param probabilities: shape (robots, labels).
    """
    of_label = probabilities[:, best.index]
    if not is_rejected(of_label, probabilities.max(axis=1), weights, is_robust=is_robust):
        return best
    # Added row by row, because the rounding of a matrix product depends on the processor.
    sums = np.zeros(len(labels))
    for row, weight in zip(probabilities, weights, strict=True):
        sums += weight * row
    guess = int(sums.argmax())
    mean = float(sums[guess]) / math.fsum(weights)
    favourites = [labels[index] for index in probabilities.argmax(axis=1)]
    statements = describe_favourites(dict(zip(robots, favourites, strict=True)))
    return BestLabel(guess, mean, f'{DISAGREE}: {statements}')


def unless_rejected_by_sums(
    best: BestLabel, means: Floats, mean_square: float, labels: Sequence[str]
) -> BestLabel:
    """
    Like `unless_rejected`, for `gossip: averaging`, which knows no single belief.

    :param means: each label's mean probability.
    :param mean_square: mean of the robots' sums of squared probabilities.
    """
    # Both are lower bounds of the favourites' mean probability, and tight for sure robots.
    of_favourites = max(mean_square, float(means.max()))
    if not is_rejected([means[best.index]], [of_favourites], [1.0]):
        return best
    ranked = np.argsort(-means, kind='stable')[:NAMED_MAX].tolist()
    shares = ', '.join(f"'{labels[index]}' {format_confidence(means[index])}" for index in ranked)
    return BestLabel(ranked[0], float(means[ranked[0]]), f'{DISAGREE}: on average, {shares}')


def describe_favourites(favourites: Mapping[str, str]) -> str:
    """Describe who says what, given the best label of each robot."""
    by_label: dict[str, list[str]] = {}
    for robot, label in favourites.items():
        by_label.setdefault(label, []).append(robot)
    ranked = sorted(by_label, key=lambda label: -len(by_label[label]))
    parts = [_statement(by_label[label], label) for label in ranked[:NAMED_MAX]]
    if unnamed := sum(len(by_label[label]) for label in ranked[NAMED_MAX:]):
        parts.append(f'{unnamed} more with other labels')
    return '; '.join(parts)


def _statement(robots: list[str], label: str) -> str:
    names = ', '.join(robots[:NAMED_MAX])
    if len(robots) > NAMED_MAX:
        names += f' and {len(robots) - NAMED_MAX} more'
    verb = 'says' if len(robots) == 1 else 'say'
    return f"{names} {verb} '{label}'"
