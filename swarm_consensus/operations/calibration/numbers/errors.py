"""Compares the robots' measurements with a reference, and fits their deviation and correlation."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import combinations
import math

import numpy as np

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.fusion.number_fusion import WeightedRow, fuse_numbers
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.settings import EVIDENCE_AGE_MAX_S
from swarm_consensus.core.decide.values.estimates import (
    COVERAGE,
    DEVIATION_MIN,
    Quantity,
    parse_estimates,
)
from swarm_consensus.operations.calibration.examples import Indices

_QUANTILE = 1.96
# More moments are thinned out evenly; neighbours share their errors anyway.
MOMENTS_MAX = 2_000
# If the swarm's interval is too narrow, the deviations grow by this factor, at most so many times.
_GROWTH = 1.1
_GROWTHS_MAX = 40


@value
class NumberSeries:
    """
    The numbers of one robot, or of the reference.

    :param times_s: ascending, from the start of the recording.
    :param values: shape (times, numbers).
    :param deviations: those that the messages give by themselves; 0 where they give none.
    """

    times_s: Floats
    values: Floats
    deviations: Floats


@value
class NumberErrors:
    """
    The error of each robot at some moments of the reference; NaN where it has no measurement.

    :param errors: shape (robots, moments, numbers), as `stated`, the deviations of the messages.
    """

    robots: tuple[str, ...]
    times_s: Floats
    errors: Floats
    stated: Floats

    def part(self, moments: slice) -> NumberErrors:
        """Return the errors at some of the moments."""
        return NumberErrors(
            self.robots, self.times_s[moments], self.errors[:, moments], self.stated[:, moments]
        )


def differences(quantities: Sequence[Quantity], one: Floats, other: Floats) -> Floats:
    """Subtract arrays whose last axis has the quantities; angles by the shorter way."""
    result = np.array(one - other, float)
    for index, quantity in enumerate(quantities):
        if turn := quantity.turn:
            result[..., index] = (result[..., index] + turn / 2) % turn - turn / 2
    return result


def errors_of(
    policy: Policy, robots: Mapping[str, NumberSeries], reference: NumberSeries
) -> NumberErrors:
    """Return the errors at the moments at which any robot has a measurement that counts."""
    reach_s = (policy.evidence_age_max_ns / SECOND or EVIDENCE_AGE_MAX_S) / 2
    times_s = reference.times_s
    errors = []
    stated = []
    for series in robots.values():
        nearest = _nearest(series.times_s, times_s)
        measured_s = series.times_s[nearest]
        truth = _reference_at(policy.numbers, reference, measured_s, 2 * reach_s)
        error = differences(policy.numbers, series.values[nearest], truth)
        error[np.abs(measured_s - times_s) > reach_s] = np.nan
        errors.append(error)
        stated.append(series.deviations[nearest])
    moments = np.flatnonzero(np.isfinite(np.array(errors)).all(axis=2).any(axis=0))
    moments = moments[:: math.ceil(len(moments) / MOMENTS_MAX) or 1]
    return NumberErrors(
        tuple(robots), times_s[moments], np.array(errors)[:, moments], np.array(stated)[:, moments]
    )


def _nearest(times_s: Floats, wanted_s: Floats) -> Indices:
    return np.searchsorted((times_s[1:] + times_s[:-1]) / 2, wanted_s)


def _reference_at(
    quantities: Sequence[Quantity], reference: NumberSeries, times_s: Floats, gap_max_s: float
) -> Floats:
    """Interpolate between close samples, and otherwise take the nearest."""
    known_s = reference.times_s
    after = np.clip(np.searchsorted(known_s, times_s), 1, len(known_s) - 1)
    gaps_s = known_s[after] - known_s[after - 1]
    shares = np.clip((times_s - known_s[after - 1]) / gaps_s, 0.0, 1.0)
    shares = np.where(gaps_s <= gap_max_s, shares, np.round(shares))
    change = differences(quantities, reference.values[after], reference.values[after - 1])
    return np.asarray(reference.values[after - 1] + shares[:, None] * change)


def fit_errors(
    policy: Policy, errors: NumberErrors, groups: Sequence[Sequence[int]]
) -> tuple[Floats, float | None]:
    """
    Return the deviations, shape (robots, numbers), and the correlation if it can be measured.

    A deviation covers the sensor's bias, since nothing corrects that. It is at least what makes the
    intervals of a single robot, and those of the swarm, hold the reference.

    :param groups: the robots that share a `deviation`. The others keep what their messages give.
    """
    deviations = np.zeros((len(errors.robots), len(policy.numbers)))
    for group in groups:
        sizes = np.abs(errors.errors[list(group)]).reshape(-1, len(policy.numbers))
        fitted = np.nanquantile(sizes, COVERAGE, axis=0) / _QUANTILE
        deviations[list(group)] = np.maximum(fitted, DEVIATION_MIN)
    correlation = _correlation(errors)
    if correlation is not None:
        policy = replace(policy, correlation=correlation)
    for _ in range(_GROWTHS_MAX if groups else 0):
        is_narrow = held_shares(policy, errors, deviations) < COVERAGE
        if not is_narrow.any():
            break
        deviations[:, is_narrow] *= _GROWTH
    return deviations, correlation


def _correlation(errors: NumberErrors) -> float | None:
    """Return the largest share of a number's squared error that two robots have in common."""
    shares = []
    for one, other in combinations(errors.errors, 2):
        both = np.isfinite(one + other).all(axis=1)
        if both.any():
            one = one[both]
            other = other[both]
            sizes = np.sqrt((one**2).mean(axis=0) * (other**2).mean(axis=0))
            shares.append((one * other).mean(axis=0) / np.maximum(sizes, np.finfo(float).tiny))
    if not shares:
        return None
    return math.ceil(100 * float(np.clip(np.mean(shares, axis=0).max(), 0.0, 1.0))) / 100


def held_shares(policy: Policy, errors: NumberErrors, deviations: Floats) -> Floats:
    """Return for each number how often the fusion of the measurements holds the reference."""
    # The errors are fused in place of the values, so the truth is 0.
    claimed = np.maximum(errors.stated, deviations[:, None])
    rows = np.concatenate([errors.errors, np.maximum(claimed, DEVIATION_MIN)], axis=2)
    held = []
    for moment in rows.swapaxes(0, 1).tolist():
        named = zip(errors.robots, moment, strict=True)
        evidence = {robot: WeightedRow(row, 1.0) for robot, row in named if math.isfinite(sum(row))}
        estimates = parse_estimates(fuse_numbers(policy, evidence).numbers)
        held.append([abs(estimate.value) <= estimate.margin for estimate in estimates])
    return np.asarray(np.mean(held, axis=0))
