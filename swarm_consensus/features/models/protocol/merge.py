"""
Merging of contributions into a base, with bit-identical results on every robot.

The result is deterministic because:

- contributions are sorted by robot name, regardless of arrival order;
- sums use float64, one contribution at a time, with separate whole-array additions and
  multiplications: NumPy's reductions may add in a different order on another processor, and a
  single expression might be fused;
- IEEE 754 addition, multiplication, division and rounding have unique results (section 5), sorting
  changes no values, and -0 is first converted to 0 because its sort position is unspecified;
- the result is rounded once, to float32.

The weighted mean follows FedAvg (McMahan et al., AISTATS 2017, algorithm 1). The trimmed mean is
coordinate-wise (Yin et al., ICML 2018, definition 2): it drops the `trim` largest and smallest
values of each coordinate. It ignores weights, because a Byzantine robot chooses its own. With at
most `trim` Byzantine robots, each coordinate of the result stays within the range of the honest
values.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.parameters.architecture import Vector

# Number of coordinates sorted at a time; bounds the temporary memory.
SLICE = 1 << 16

Sums = NDArray[np.float64]


class RuleKind(Enum):
    """Method for combining contributions. The values are stored in decisions."""

    WEIGHTED_MEAN = 1
    TRIMMED_MEAN = 2


@value
class Rule:
    """
    A merge rule.

    :param trim: for TRIMMED_MEAN, the number of values dropped at each end, which is the number of
        Byzantine robots tolerated; 0 for WEIGHTED_MEAN.
    :raises ParametersError: `trim` is invalid for this kind.
    """

    kind: RuleKind = RuleKind.WEIGHTED_MEAN
    trim: int = 0

    def __post_init__(self) -> None:
        if (self.kind is RuleKind.TRIMMED_MEAN) != (self.trim > 0):
            raise ParametersError(f'{self.kind.name} cannot be used with trim {self.trim}')

    @property
    def contributions_min(self) -> int:
        """Return the minimum number of contributions."""
        return 2 * self.trim + 1


@value
class Update:
    """
    One robot's contribution, ready to be merged.

    :param values: shape (count,), finite.
    """

    robot: str
    weight: float
    values: Vector


def merge(base: Vector, updates: Sequence[Update], rule: Rule) -> Vector:
    """
    Merge the updates into the base and return the new parameters.

    :param base: shape (count,).
    :param updates: one per robot, in any order.
    :returns: shape (count,), finite.
    :raises ParametersError: too few updates for the rule, two from one robot, or a float32
        overflow.
    """
    ordered = sorted(updates, key=lambda update: update.robot)
    if len({update.robot for update in ordered}) < len(ordered):
        raise ParametersError('two contributions of one robot cannot be merged')
    if len(ordered) < rule.contributions_min:
        raise ParametersError(
            f'{len(ordered)} contributions, and {rule.kind.name} with trim {rule.trim} needs '
            f'{rule.contributions_min}'
        )
    if any(update.values.shape != base.shape for update in ordered):
        raise ParametersError('a contribution differs in length from the base')
    if rule.kind is RuleKind.WEIGHTED_MEAN:
        change = _weighted_mean(ordered, base.size)
    else:
        change = _trimmed_mean(ordered, base.size, rule.trim)
    with np.errstate(over='ignore'):
        merged: Vector = (base.astype(np.float64) + change).astype(np.float32)
    if not np.isfinite(merged).all():
        raise ParametersError('the merged parameters hold a number that is not finite')
    return merged


def _weighted_mean(updates: Sequence[Update], count: int) -> Sums:
    total: Sums = np.zeros(count)
    weights = 0.0
    for update in updates:
        share = update.values.astype(np.float64)
        share *= update.weight
        total += share
        weights += update.weight
    total /= weights
    return total


def _trimmed_mean(updates: Sequence[Update], count: int, trim: int) -> Sums:
    change: Sums = np.empty(count)
    kept = len(updates) - 2 * trim
    for begin in range(0, count, SLICE):
        end = min(begin + SLICE, count)
        rows = np.stack([update.values[begin:end].astype(np.float64) for update in updates])
        rows += 0.0  # -0 becomes 0
        rows.sort(axis=0)
        total = np.zeros(end - begin)
        for row in rows[trim : trim + kept]:
            total += row
        total /= kept
        change[begin:end] = total
    return change
