"""
The reference for fusion: the range of results that some beliefs can give.

Noise and slow cameras leave open which beliefs a robot holds, so the result is an interval. This
module shares no code with the robots' fusion.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import Enum
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.simulation.cameras.plan import ModelOutputs

# An answer may be this much surer than the fusion of the full, newest beliefs.
SURER_MAX = 0.01
# Summaries of many labels may lower the confidence; more than this counts as a defect.
LESS_SURE_MAX = 0.05

_Numbers = NDArray[np.float64]


class EvidenceStrength(Enum):
    """How the beliefs of a steady scene relate to the policy."""

    MEETS = 'meet the policy'
    WEAK = 'have a quorum, but miss the confidence or contradict each other'
    TOO_FEW = 'have no quorum'
    BORDERLINE = 'allow several answers'


@value
class ExpectedAnswer:
    """
    The fusion of a steady scene in one partition.

    :param label: the best label; '' if there is none, or it may vary.
    """

    strength: EvidenceStrength
    label: str = ''
    confidence_min: float = 0.0
    confidence_max: float = 1.0

    def __str__(self) -> str:
        text = f'the beliefs {self.strength.value}'
        if not self.label:
            return text
        return f'{text} ({self.label}, {self.confidence_min:.3f} to {self.confidence_max:.3f})'


def expect(
    policy: Policy, held: Sequence[ModelOutputs], optional: Sequence[ModelOutputs]
) -> ExpectedAnswer:
    """Return the fusion of a steady scene; the arguments are those of `confidence_range`."""
    if sightings_need_no_quorum(policy) and (sighting := _expect_sighting(policy, held, optional)):
        return sighting
    if len(held) + len(optional) < policy.quorum:
        return ExpectedAnswer(EvidenceStrength.TOO_FEW)
    if len(held) < policy.quorum:
        return ExpectedAnswer(EvidenceStrength.BORDERLINE)
    for label in sorted({int(outputs[0].argmax()) for outputs in held}):
        low, high = confidence_range(policy, label, held, optional)
        backing_min, backing_max = backing_range(policy, label, held, optional)
        if backing_max < 0 and low - LESS_SURE_MAX > 0.5 and policy.fusion == 'log_linear':
            return _expect_guess(policy, held, optional)
        if backing_min < 0:
            continue
        if low - LESS_SURE_MAX >= policy.confidence:
            return ExpectedAnswer(EvidenceStrength.MEETS, policy.labels[label], low, high)
        if low - SURER_MAX > 0.5 and high + SURER_MAX < policy.confidence:
            return ExpectedAnswer(EvidenceStrength.WEAK, policy.labels[label], low, high)
    return ExpectedAnswer(EvidenceStrength.BORDERLINE)


def sightings_need_no_quorum(policy: Policy) -> bool:
    """Return whether sure sightings decide the second label, however few robots have evidence."""
    return policy.fusion == ANY and policy.level is not Level.AGREED


def _expect_sighting(
    policy: Policy, held: Sequence[ModelOutputs], optional: Sequence[ModelOutputs]
) -> ExpectedAnswer | None:
    """Return the answer if the sightings may be sure, or else None."""
    if not held and not optional:
        return None
    low, high = confidence_range(replace(policy, quorum=1), 1, held, optional)
    if held and low - LESS_SURE_MAX >= policy.confidence:
        return ExpectedAnswer(EvidenceStrength.MEETS, policy.labels[1], low, high)
    may_be_sure = high + SURER_MAX >= policy.confidence
    return ExpectedAnswer(EvidenceStrength.BORDERLINE) if may_be_sure else None


def _expect_guess(
    policy: Policy, held: Sequence[ModelOutputs], optional: Sequence[ModelOutputs]
) -> ExpectedAnswer:
    """Return the answer if the robots reject the fused label: their mean, which is never firm."""
    return expect(replace(policy, fusion='linear', confidence=np.inf), held, optional)


def contradicts(
    policy: Policy, label: int, held: Sequence[ModelOutputs], optional: Sequence[ModelOutputs]
) -> bool:
    """
    Return whether every table is against a DECIDED label; see `confidence_range` for the arguments.

    A table is if it misses `confidence`, and a robot is sure of another label or a quorum
    finds this one less likely than not.
    """
    others = [np.delete(np.exp(outputs), label, axis=1).max(axis=1).min() for outputs in held]
    is_one_sure = bool(max(others) - LESS_SURE_MAX >= policy.confidence)
    # With ANY, a robot that sees nothing does not contradict a sighting.
    if is_one_sure and not (policy.fusion == ANY and label == 1):
        _, high = confidence_range(replace(policy, quorum=1), label, held, optional)
        return high + SURER_MAX < policy.confidence
    if len(held) < policy.quorum:
        return False
    _, high = confidence_range(policy, label, held, optional)
    return high + LESS_SURE_MAX < min(policy.confidence, 0.5)


def may_miss_policy(policy: Policy, label: int, robots: Sequence[ModelOutputs]) -> bool:
    """Return whether the beliefs of some of these robots may fail to give a DECIDED label."""
    if not robots:
        return False
    any_table = replace(policy, quorum=1)
    low, _ = confidence_range(any_table, label, (), robots)
    backing_min, _ = backing_range(any_table, label, (), robots)
    return low - LESS_SURE_MAX < policy.confidence or backing_min < 0


def backing_range(
    policy: Policy, label: int, held: Sequence[ModelOutputs], optional: Sequence[ModelOutputs]
) -> tuple[float, float]:
    """Like `confidence_range`, for a number that is negative if the robots reject the label."""
    if policy.fusion == ANY:
        return 0.0, 0.0
    probabilities = [np.exp(outputs) for outputs in (*held, *optional)]
    margins = [rows[:, [label]] - rows.max(axis=1, keepdims=True) / 2 for rows in probabilities]
    low, high = _pooled_range(np.mean, margins, len(held), policy.quorum)
    return float(low[0]), float(high[0])


def confidence_range(
    policy: Policy, label: int, held: Sequence[ModelOutputs], optional: Sequence[ModelOutputs]
) -> tuple[float, float]:
    """
    Return bounds on a label's fused probability, over all tables that have a quorum.

    :param held: for each robot that is in the table, the beliefs that it may have there.
    :param optional: the same for robots that may be missing. With `held`, they must be a quorum.
    """

    def discounted_sum(rows: _Numbers, axis: int) -> _Numbers:
        return np.asarray(rows.sum(axis=axis) / (1 + (len(rows) - 1) * policy.correlation))

    robots = [*held, *optional]
    if policy.fusion == 'log_linear':
        log_odds = [outputs - outputs[:, [label]] for outputs in robots]
        low, high = _pooled_range(discounted_sum, log_odds, len(held), policy.quorum)
        return float(1 / np.exp(high).sum()), float(1 / np.exp(low).sum())
    if policy.fusion == ANY:
        least, most = _sighting_range(held, optional, policy.quorum)
        return (least, most) if label else (1 - most, 1 - least)
    probabilities = [np.exp(outputs) for outputs in robots]
    if policy.fusion == 'linear':
        low, high = _pooled_range(np.mean, probabilities, len(held), policy.quorum)
        return float(low[label]), float(high[label])
    low, high = _pooled_range(np.median, probabilities, len(held), policy.quorum)
    width = high[label] - low[label]
    return float(low[label] / (high.sum() - width)), float(high[label] / (low.sum() + width))


def is_sighting(outputs: ModelOutputs) -> bool:
    """Return whether all of a robot's possible beliefs favour the second of two labels."""
    return bool(_log_odds(outputs).min() > 0)


def _sighting_range(
    held: Sequence[ModelOutputs], optional: Sequence[ModelOutputs], quorum: int
) -> tuple[float, float]:
    """Return bounds on the second label's probability with ANY, which no further robot lowers."""

    def probability(table: list[float]) -> float:
        sightings = [log_odds for log_odds in table if log_odds > 0]
        return 1 / (1 + math.exp(-(sum(sightings) if sightings else max(table))))

    lowest_held = [float(_log_odds(outputs).min()) for outputs in held]
    lowest_optional = sorted(float(_log_odds(outputs).min()) for outputs in optional)
    missing = max(quorum - len(held), 0)
    highest = [float(_log_odds(outputs).max()) for outputs in (*held, *optional)]
    return probability(lowest_held + lowest_optional[:missing]), probability(highest)


def _log_odds(outputs: ModelOutputs) -> _Numbers:
    return outputs[:, 1] - outputs[:, 0]


def _pooled_range(
    pool: Callable[..., _Numbers], robots: Sequence[_Numbers], held: int, quorum: int
) -> tuple[_Numbers, _Numbers]:
    """Return each label's least and greatest pooled value; the first `held` robots always count."""

    def least(rows: _Numbers) -> _Numbers:
        rows[held:].sort(axis=0)
        sizes = range(max(held, quorum), len(rows) + 1)
        return np.asarray(np.min([pool(rows[:size], axis=0) for size in sizes], axis=0))

    lowest = np.array([numbers.min(axis=0) for numbers in robots])
    highest = np.array([numbers.max(axis=0) for numbers in robots])
    return least(lowest), -least(-highest)
