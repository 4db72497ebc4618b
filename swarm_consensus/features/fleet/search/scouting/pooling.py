"""
The probability of a label, from its scores on all sides of an object.

The mean score over the sides is the evidence of one typical view. With a correlation r between
their errors, n sides are worth n / (1 + (n - 1) r) independent views (Kish, "Survey sampling",
1965). Each of them moves the log-odds away from the label's base rate by that evidence.

As for a subject, a label that the sides reject gains nothing. The correlation is that of
`objects_subject`. If that is 0, it is estimated like the base rates: from all questions, without
ground truth. With few questions, or with the same score from every side, the result stays near the
mean score.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import NamedTuple

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.decide.fusion.contradiction import is_rejected
from swarm_consensus.core.decide.fusion.rules import design_effect
from swarm_consensus.features.fleet.search.protocol.scores import (
    PERCENT,
    SIDES,
    QuestionScores,
    ScorePage,
)
from swarm_consensus.features.mapping.objects.perception.labels import SCORE_MAX

# Fewer sides may be nearly one direction, and are not pooled.
SIDES_MIN = 4
# A lower base rate would make a weak score of a rare label strong evidence.
BASE_RATE_MIN = 0.1
# An error that is the same from all sides looks like the truth, so the estimate is too low.
# This factor and this minimum correct it; both were chosen on simulated detectors.
CORRELATION_FACTOR = 1.4
CORRELATION_MIN = 0.2
# The estimate begins with this sum of squared errors that all sides share: a correlation of 1.
PRIOR_SQUARES = 0.05
# The probabilities and the correlation depend on each other, and are refined this often.
ROUNDS = 5
# Keeps logarithms and quotients finite.
TINY = 1e-6


class PooledLabel(NamedTuple):
    """The likeliest label of a question, and the probability that its object has that label."""

    label: str
    probability: float


def pooled_labels(
    pages: Iterable[ScorePage], numbers: Collection[int], correlation: float = 0.0
) -> dict[int, PooledLabel]:
    """Return the result for each of these questions whose place was seen from enough sides."""
    by_question: dict[int, list[QuestionScores]] = defaultdict(list)
    for page in pages:
        for report in page.questions:
            by_question[report.number].append(report)
    pooled = [
        number
        for number in numbers
        if len({side for report in by_question[number] for side in report.sides}) >= SIDES_MIN
    ]
    reports = [report for number in pooled for report in by_question[number]]
    labels = sorted({each.label for report in reports for each in report.labels})
    if not labels:
        return {}
    scores = np.array([_side_scores(by_question[number], labels) for number in pooled])
    return {
        number: PooledLabel(labels[row.argmax()], float(row.max()))
        for number, row in zip(pooled, pooled_probabilities(scores, correlation), strict=True)
    }


def _side_scores(reports: Iterable[QuestionScores], labels: list[str]) -> Floats:
    """Return the scores of a question, [sides, labels]. Robots on the same side count as one."""
    totals = np.zeros((SIDES, len(labels)))
    robots = np.zeros((SIDES, 1))
    for report in reports:
        robots[list(report.sides)] += 1.0
        for each in report.labels:
            totals[:, labels.index(each.label)] += np.frombuffer(each.percent, np.uint8) / PERCENT
    return totals / np.where(robots > 0.0, robots, np.nan)


def pooled_probabilities(scores: Floats, correlation: float = 0.0) -> Floats:
    """
    Return the probability that each object is real and has each label, [objects, labels].

    :param scores: [objects, sides, labels]; 0 for a miss, and NaN for a side that was not seen.
        The sides form a circle, and each object needs SIDES_MIN of them.
    :param correlation: of the errors of two sides; 0 estimates it.
    """
    sides = np.isfinite(scores).sum(axis=1)
    means = np.nanmean(scores, axis=1)
    base = _log_odds(np.maximum(means.mean(axis=0), BASE_RATE_MIN))
    evidence = _log_odds(means) - base
    probabilities = means
    for _ in range(1 if correlation else ROUNDS):
        assumed = correlation or _correlation(scores, means, probabilities)
        views = sides / design_effect(sides.astype(np.float64), assumed)
        odds = np.exp(base + views * evidence)
        probabilities = odds / (1.0 + odds.sum(axis=1, keepdims=True))
    for index, best in enumerate(probabilities.argmax(axis=1).tolist()):
        by_side = np.nan_to_num(scores[index])
        if is_rejected(by_side[:, best], by_side.max(axis=1), np.ones(len(by_side))):
            probabilities[index] = means[index]
    return np.asarray(np.minimum(probabilities, SCORE_MAX))


def _correlation(scores: Floats, means: Floats, probabilities: Floats) -> float:
    """Return the correlation of the errors of two sides, among true and among false labels."""
    # Neighbours are alike even if no error is common to all sides, so such pairs are left out.
    same = np.eye(scores.shape[1])
    apart = 1.0 - same - np.roll(same, 1, axis=0) - np.roll(same, -1, axis=0)
    seen = np.isfinite(scores[..., 0])
    mean_sides = seen.sum(axis=1).mean()
    mean_pairs = ((seen @ apart) * seen).sum(axis=1).mean()
    shared = PRIOR_SQUARES
    total = PRIOR_SQUARES
    for weights in (probabilities, 1.0 - probabilities):
        errors = np.nan_to_num(scores - np.average(means, weights=weights + TINY))
        weighted = weights[:, None] * errors
        shared += float((weighted * (apart @ errors)).sum() / mean_pairs)
        total += float((weighted * errors).sum() / mean_sides)
    estimate = shared / total
    return min(max(CORRELATION_FACTOR * estimate, CORRELATION_MIN), 1.0)


def _log_odds(probabilities: Floats) -> Floats:
    clipped = probabilities.clip(TINY, SCORE_MAX)
    return np.asarray(np.log(clipped / (1.0 - clipped)))
