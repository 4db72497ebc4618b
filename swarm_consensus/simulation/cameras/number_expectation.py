"""
The reference for the fusion of numbers. It shares no code with the robots' fusion.

The angles of a run lie round pi, so they are compared on the line from 0 to 2 pi.
"""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.simulation.cameras.expectation import EvidenceStrength, ExpectedAnswer
from swarm_consensus.simulation.cameras.plan import ModelOutputs

Numbers = NDArray[np.float64]

QUANTILE = 1.96
# Noise and rounding change a margin by up to this part, and a value by this part of its margin.
SLACK = 0.05
SAMPLED_TABLES = 30


@value
class ExpectedNumbers(ExpectedAnswer):
    """The fusion of a steady scene: for each quantity, its value and its smallest margin."""

    values: tuple[float, ...] = ()
    margins: tuple[float, ...] = ()

    def __str__(self) -> str:
        pairs = zip(self.values, self.margins, strict=True)
        text = ', '.join(f'{number:.4f} ± {margin:.4f}' for number, margin in pairs)
        return f'the measurements {self.strength.value} ({text})'


def tolerances_of(policy: Policy) -> Numbers:
    """Return the tolerance of each quantity."""
    return np.array([quantity.tolerance for quantity in policy.numbers])


def on_line(policy: Policy, values: Numbers) -> Numbers:
    """Return values, whose last axis has the quantities, with their angles from 0 to 2 pi."""
    return np.where([quantity.is_angle for quantity in policy.numbers], values % math.tau, values)


def split(policy: Policy, rows: ModelOutputs) -> tuple[Numbers, Numbers]:
    """Return the values and the deviations of some measurements."""
    values, deviations = np.split(rows, 2, axis=-1)
    return on_line(policy, values), deviations


def expect_numbers(
    policy: Policy, held: Sequence[ModelOutputs], optional: Sequence[ModelOutputs]
) -> ExpectedNumbers:
    """Return the fusion of a steady scene; the arguments are those of `confidence_range`."""
    if len(held) + len(optional) < policy.quorum:
        return ExpectedNumbers(EvidenceStrength.TOO_FEW)
    if optional:
        return ExpectedNumbers(EvidenceStrength.BORDERLINE)
    random = np.random.default_rng(0)
    tables = [np.array([random.choice(rows) for rows in held]) for _ in range(SAMPLED_TABLES)]
    values, margins = np.array([_fuse(policy, table) for table in tables]).swapaxes(0, 1)
    tolerances = tolerances_of(policy)
    strength = EvidenceStrength.BORDERLINE
    if (margins * (1 + SLACK) < tolerances).all():
        strength = EvidenceStrength.MEETS
    elif (margins * (1 - SLACK) > tolerances).any(axis=1).all():
        strength = EvidenceStrength.WEAK
    return ExpectedNumbers(
        strength, values=tuple(values.mean(axis=0)), margins=tuple(margins.min(axis=0))
    )


def margins_min(policy: Policy, robots: Sequence[ModelOutputs]) -> Numbers:
    """Return a lower bound of the margins that any table of these measurements gives."""
    best = np.min([split(policy, rows)[1].min(axis=0) for rows in robots], axis=0)
    share = policy.correlation + (1 - policy.correlation) / len(robots)
    return np.asarray(QUANTILE * best * math.sqrt(1.0 if policy.fusion == 'linear' else share))


def _fuse(policy: Policy, table: ModelOutputs) -> tuple[Numbers, Numbers]:
    values, deviations = split(policy, table)
    if policy.fusion == 'linear':
        variances = (deviations**2).mean(axis=0) + values.var(axis=0)
        return values.mean(axis=0), QUANTILE * np.sqrt(variances)
    fuse_one = _median if policy.fusion == 'median' else _weighted_mean
    columns = zip(values.T, deviations.T, strict=True)
    fused, margins = np.array([fuse_one(*column, policy.correlation) for column in columns]).T
    return fused, margins


def _weighted_mean(values: Numbers, deviations: Numbers, correlation: float) -> tuple[float, float]:
    covariance = correlation * np.outer(deviations, deviations)
    np.fill_diagonal(covariance, deviations**2)
    shares = deviations**-2 / (deviations**-2).sum()
    mean = shares @ values
    chi_square = (((values - mean) / deviations) ** 2).sum() / max(1, len(values) - 1)
    return mean, QUANTILE * math.sqrt(shares @ covariance @ shares * max(1, chi_square))


def _median(values: Numbers, deviations: Numbers, correlation: float) -> tuple[float, float]:
    middle = float(np.median(values))
    distances = np.abs(values - middle)
    reported = float(np.median(deviations))
    scatter = 1.4826 * float(np.quantile(distances, 0.5, method='higher'))
    inliers = values[distances <= 3 * max(reported, scatter)]
    count = len(inliers)
    deviation = max(reported, min(scatter, float(inliers.std(ddof=min(1, count - 1)))))
    variance = correlation + (1 - correlation) * math.pi / (2 * count + math.pi - 2)
    bias = math.sqrt(math.pi / 2 * (1 - correlation)) * (len(values) - count) / count
    return middle, deviation * (QUANTILE * math.sqrt(variance) + bias)
