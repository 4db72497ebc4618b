"""
Fuses the robots' measurements of numbers into values with 95 % intervals, one quantity at a time.

Errors are taken to be normal, with the deviation that each robot reports. The part `correlation` of
their variance is common to all robots, and does not shrink with their number.

- `log_linear`: the product of the distributions, which is the mean weighted by inverse variances.
  If the values scatter more than their deviations explain, the variance is multiplied by the
  reduced chi-square (Birge, 1932).
- `linear`: the mean and variance of the mixture of the distributions. It never gains precision.
- `median`: the deviation is the median of the reported ones, or that of the scatter if larger.
  Outliers, or else the tolerated liars, may all pull to one side, so their bias is added. A
  minority can move neither the value nor the deviation outside the range of the others.

All levels use this code. It has only exactly rounded operations, as the level AGREED requires.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import math
from typing import NamedTuple

from swarm_consensus.core.decide.fusion.arithmetic import median
from swarm_consensus.core.decide.fusion.contradiction import DISAGREE, NAMED_MAX, BestLabel
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import (
    COVERAGE,
    NumberEstimate,
    format_estimates,
    measured_pairs,
    parse_estimates,
    quantities_at,
)

# The interval of COVERAGE, in standard deviations.
_QUANTILE = 1.96
# The standard deviation of a normal distribution, over its median absolute deviation.
_MAD_SCALE = 1.4826
# The slope of the normal quantile function at the median, times one half.
_BIAS_SLOPE = math.sqrt(math.pi / 2)
OUTLIER_DEVIATIONS = 3.0


class WeightedRow(NamedTuple):
    """The valid evidence of one robot. A weight divides the variance."""

    row: Sequence[float]
    weight: float


class NumberSample(NamedTuple):
    """One robot's measurement of one quantity."""

    value: float
    deviation: float


def fuse_numbers(policy: Policy, evidence: Mapping[str, WeightedRow], liars: int = 0) -> BestLabel:
    """
    Return the answer for the evidence of at least one robot.

    Its `disagreement` is the reason why an interval exceeds the tolerance, or ''.

    :param liars: number of robots that may lie; the median allows for them.
    """
    robots = sorted(evidence)
    rows = [samples_of(*evidence[robot]) for robot in robots]
    columns = list(zip(*rows, strict=True))
    estimates = []
    for quantity, column in zip(policy.numbers, columns, strict=True):
        samples = _unwrapped(column, quantity.turn) if quantity.turn else column
        estimates.append(quantity.estimate(*_estimate(samples, policy, liars)))
    choice = format_estimates(estimates)
    reason = _imprecision(policy, parse_estimates(choice), robots, columns)
    return BestLabel(0, COVERAGE, reason, numbers=choice)


def fused_value(samples: Sequence[NumberSample], policy: Policy) -> float:
    """Return the value that a subject's rule gives for samples on a line."""
    return _estimate(samples, policy, liars=0)[0]


def samples_of(row: Sequence[float], weight: float) -> list[NumberSample]:
    """Return each quantity of valid evidence; the weight divides its variance."""
    # The limit keeps the variances finite, whatever weight a peer sends.
    root = math.sqrt(max(weight, 1e-30))
    return [NumberSample(number, deviation / root) for number, deviation in measured_pairs(row)]


def _estimate(samples: Sequence[NumberSample], policy: Policy, liars: int) -> tuple[float, float]:
    if policy.fusion == 'median':
        return _median(samples, policy.correlation, liars)
    if policy.fusion == 'linear':
        return _mixture(samples)
    return _product(samples, policy.correlation)


def _product(samples: Sequence[NumberSample], correlation: float) -> tuple[float, float]:
    precisions = [1.0 / _square(sample.deviation) for sample in samples]
    pairs = list(zip(precisions, samples, strict=True))
    total = math.fsum(precisions)
    mean = math.fsum([precision * sample.value for precision, sample in pairs]) / total
    common = math.fsum([precision * sample.deviation for precision, sample in pairs]) / total
    variance = (1.0 - correlation) / total + correlation * _square(common)
    if len(samples) > 1:
        scatter = math.fsum([each * _square(sample.value - mean) for each, sample in pairs])
        variance *= max(1.0, scatter / (len(samples) - 1))
    return mean, _QUANTILE * math.sqrt(variance)


def _mixture(samples: Sequence[NumberSample]) -> tuple[float, float]:
    mean = math.fsum([sample.value for sample in samples]) / len(samples)
    squares = [_square(sample.deviation) + _square(sample.value - mean) for sample in samples]
    return mean, _QUANTILE * math.sqrt(math.fsum(squares) / len(samples))


def _median(samples: Sequence[NumberSample], correlation: float, liars: int) -> tuple[float, float]:
    count = len(samples)
    middle = median(sorted([sample.value for sample in samples]))
    distances = sorted([abs(sample.value - middle) for sample in samples])
    reported = median(sorted([sample.deviation for sample in samples]))
    robust_scatter = _MAD_SCALE * distances[count // 2]
    limit = OUTLIER_DEVIATIONS * max(reported, robust_scatter)
    inliers = [sample.value for sample in samples if abs(sample.value - middle) <= limit]
    # Outliers raise the first figure, and a liar among the inliers the second.
    deviation = max(reported, min(robust_scatter, _standard_deviation(inliers)))
    faulty = min(max(count - len(inliers), liars), (count - 1) // 2)
    sound = count - faulty
    # The variance of the median of so many unit normals; exact for one, and in the limit.
    own_variance = math.pi / (2 * sound + math.pi - 2)
    error = math.sqrt(correlation + (1.0 - correlation) * own_variance)
    bias = _BIAS_SLOPE * faulty / sound * math.sqrt(1.0 - correlation)
    return middle, deviation * (_QUANTILE * error + bias)


def _standard_deviation(values: Sequence[float]) -> float:
    mean = math.fsum(values) / len(values)
    squares = math.fsum([_square(number - mean) for number in values])
    return math.sqrt(squares / max(1, len(values) - 1))


def _unwrapped(samples: Sequence[NumberSample], turn: float) -> list[NumberSample]:
    """Return angles on a line, by cutting the circle in the largest gap between them."""
    ordered = sorted(NumberSample(math.remainder(angle, turn), error) for angle, error in samples)
    gaps = [sample.value - ordered[index - 1].value for index, sample in enumerate(ordered)]
    gaps[0] += turn
    first = gaps.index(max(gaps))
    return ordered[first:] + [NumberSample(angle + turn, error) for angle, error in ordered[:first]]


def _imprecision(
    policy: Policy,
    estimates: Sequence[NumberEstimate],
    robots: Sequence[str],
    columns: Sequence[Sequence[NumberSample]],
) -> str:
    """Describe the first interval that exceeds its tolerance, and the robots outside it."""
    quantities = quantities_at(policy.numbers, estimates)
    for quantity, estimate, column in zip(quantities, estimates, columns, strict=True):
        if estimate.margin <= quantity.tolerance:
            continue
        reason = quantity.describe_margin(estimate.margin)
        offsets = [
            quantity.distance(each.value, estimate.value) / each.deviation for each in column
        ]
        ranked = sorted(zip(offsets, robots, column, strict=True), reverse=True)[:NAMED_MAX]
        far = [
            f'{robot} has {sample.value:g}'
            for offset, robot, sample in ranked
            if offset > OUTLIER_DEVIATIONS
        ]
        return f'{reason}; {DISAGREE}: {", ".join(far)}' if far else reason
    return ''


def _square(number: float) -> float:
    # `**` calls the C library, whose last bit varies.
    return number * number
