"""
Summaries of beliefs with many labels, and the bounds that they give on each label.

A summary has the exact probability of a few labels. Of the others, the *rest*, it has the smallest
probability and some norms. That is enough to bound the fused confidence from below (shortlist.py).
All numbers are natural logarithms.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import Annotated

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.averages import bounded
from swarm_consensus.core.decide.fusion.rules import Floats

# A belief with at most this many labels is not longer than its summary.
WHOLE_LABELS_MAX = 16
# A summary lists at least this many of its robot's best labels.
BEST_LABELS = 8
LISTED_MAX = 256
# 1/p for each p-norm of the rest: its maximum, three norms between, and its sum.
_INVERSE_POWERS = (0.0, 1 / 5, 1 / 3, 1 / 2, 1.0)
# Below LOG_RATIO_MIN minus the logarithm of any number of labels.
_LOG_PROBABILITY_MIN = -100.0
_ROUNDING = 1e-4
_FLOAT32 = np.dtype('<f4')
_REST_NUMBERS = 1 + len(_INVERSE_POWERS)


@value
class BeliefSummary:
    """
    The wire form of a summary.

    :param listed: indexes of the labels whose probability is exact.
    :param numbers: little-endian float32: the probability of each listed label, the smallest
        probability of the rest, and the norms of the rest.
    """

    listed: Annotated[tuple[int, ...], Bounds(length_max=LISTED_MAX)]
    numbers: Annotated[bytes, Bounds(length_max=4 * (LISTED_MAX + _REST_NUMBERS))]


@value
class BeliefBounds:
    """
    What a summary or a whole belief says about the log-probability of each label.

    :param is_exact: for each label, whether it is listed.
    :param rest_norms: the norms of the other labels; () if there are none.
    """

    lower: Floats
    upper: Floats
    is_exact: NDArray[np.bool_]
    rest_norms: tuple[float, ...] = ()
    is_summary: bool = False

    def estimate(self) -> tuple[float, ...]:
        """Return log-probabilities for display, with the rest spread evenly over its labels."""
        row = self.upper.copy()
        if self.rest_norms:
            row[~self.is_exact] = self.rest_norms[-1] - math.log(self._rest_count)
        return tuple(row.tolist())

    def cautious_estimate(self) -> tuple[float, ...]:
        """
        Return log-likelihoods in which each label of the rest has the rest's root mean square.

        The mean would hide strong rivals, and so overstate the confidence of a median.
        """
        row = self.upper.copy()
        if self.rest_norms:
            row[~self.is_exact] = self._rest_norm(2.0) - math.log(self._rest_count) / 2
        return tuple(row.tolist())

    def norm_bound_excluding(self, labels: list[int], power: float) -> float:
        """Return an upper bound of the `power`-norm of all labels but these; one must remain."""
        counts = self.is_exact.copy()
        counts[labels] = False
        terms = self.upper[counts]
        if self.rest_norms:
            terms = np.append(terms, self._rest_norm(power))
        return _log_norm(terms, power)

    def _rest_norm(self, power: float) -> float:
        if power < 1.0:
            # For a given sum, equal probabilities have the largest norm.
            return self.rest_norms[-1] + (1.0 / power - 1.0) * math.log(self._rest_count)
        # The logarithm of a p-norm is convex in 1/p, so the chord lies above it.
        return float(np.interp(1.0 / power, _INVERSE_POWERS, self.rest_norms))

    @property
    def _rest_count(self) -> int:
        return len(self.is_exact) - int(self.is_exact.sum())


def exact_bounds(log_likelihood: Sequence[float]) -> BeliefBounds:
    """Return the bounds of a whole belief, whose numbers must be finite."""
    row = bounded(log_likelihood)
    row -= _log_norm(row, 1.0)
    return BeliefBounds(lower=row, upper=row, is_exact=np.ones(len(row), dtype=np.bool_))


def summarize(belief: BeliefBounds, *, best: int, wanted: Sequence[int]) -> BeliefSummary:
    """Return the summary of a whole belief, which lists its `best` labels and those `wanted`."""
    row = belief.upper
    # One label always remains as the rest. If it is the only one, its bounds are exact.
    listed = sorted({*largest(row, best), *wanted})[: len(row) - 1]
    rest = np.delete(row, listed)
    norms = [_log_norm(rest, 1.0 / inverse) for inverse in _INVERSE_POWERS[1:]]
    numbers = np.array([*row[listed], rest.min(), rest.max(), *norms], dtype=_FLOAT32)
    return BeliefSummary(tuple(listed), numbers.tobytes())


def summary_bounds(summary: BeliefSummary, labels: int) -> BeliefBounds | None:
    """Return the bounds that a summary gives, or None if it is invalid for so many labels."""
    listed = list(summary.listed)
    if not 0 < len(set(listed)) == len(listed) < labels or max(listed) >= labels:
        return None
    if len(summary.numbers) != _FLOAT32.itemsize * (len(listed) + _REST_NUMBERS):
        return None
    numbers = np.frombuffer(summary.numbers, dtype=_FLOAT32).tolist()
    if not all(_LOG_PROBABILITY_MIN <= number <= _ROUNDING for number in numbers):
        return None
    exact = numbers[: len(listed)]
    smallest, *norms = numbers[len(listed) :]
    lower = np.full(labels, smallest)
    lower[listed] = exact
    if smallest > norms[0] or _log_norm(lower, 1.0) > _ROUNDING:
        return None
    upper = np.full(labels, norms[0])
    upper[listed] = exact
    is_exact = np.zeros(labels, dtype=np.bool_)
    is_exact[listed] = True
    if len(listed) == labels - 1:
        return BeliefBounds(lower, upper, is_exact=np.ones_like(is_exact), is_summary=True)
    return BeliefBounds(lower, upper, is_exact, rest_norms=tuple(norms), is_summary=True)


def largest(numbers: Floats, count: int) -> list[int]:
    """Return the indexes of the largest numbers; the lowest index wins ties."""
    indexes: list[int] = np.argsort(-numbers, kind='stable')[:count].tolist()
    return indexes


def _log_norm(logs: Floats, power: float) -> float:
    highest = float(logs.max())
    return highest + math.log(float(np.exp(power * (logs - highest)).sum())) / power
