"""
Chooses a threshold at which a wanted share of the DECIDED answers is right.

This is Learn then Test (Angelopoulos et al., arXiv 2110.01052). Each threshold has the null
hypothesis that too few answers are right for some team size. Things are independent, so an exact
binomial test applies to each size, and the largest p-value is valid for all sizes together.

The thresholds are tested from the highest to the lowest. A few of them get a share of the risk, and
one that passes hands its share on to the next (the fallback procedure). So the probability that any
bad threshold passes is at most the risk. The shares must not depend on the held-out things.
"""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np
from scipy.special import bdtr, betaincinv

from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.operations.calibration.answers import TeamAnswers

THRESHOLDS = (
    *(0.9999, 0.9998, 0.9995, 0.999, 0.998, 0.997, 0.995, 0.993, 0.99, 0.985),
    *(percent / 100 for percent in range(98, 49, -1)),
)
# Each sequence of tests starts at the threshold that decides this share of the things which the
# lowest threshold decides. The sequences share the risk equally.
START_SHARES = (0.3, 0.5, 0.7)


def thresholds_from(lowest: float) -> tuple[float, ...]:
    """Return the thresholds that may be chosen, the highest first."""
    return tuple(threshold for threshold in THRESHOLDS if threshold >= lowest)


def things_needed(right: float, risk: float) -> int:
    """Return the least number of decided things that can show the share `right`."""
    return math.ceil(math.log(risk) / math.log(right))


def right_at_least(decided: TeamAnswers, risk: float) -> float:
    """Return the exact (Clopper-Pearson) lower bound of the share of right answers."""
    right = int(decided.is_right.sum())
    return float(betaincinv(right, len(decided) - right + 1, risk)) if right else 0.0


def right_at_most(decided: TeamAnswers, risk: float) -> float:
    """Return the upper bound that corresponds to `right_at_least`."""
    right = int(decided.is_right.sum())
    wrong = len(decided) - right
    return float(betaincinv(right + 1, wrong, 1.0 - risk)) if wrong else 1.0


def choose_threshold(
    fitting: Sequence[TeamAnswers],
    held_out: Sequence[TeamAnswers],
    right: float,
    risk: float,
    thresholds: Sequence[float] = THRESHOLDS,
) -> float | None:
    """
    Return the lowest threshold that passes, or None.

    :param fitting: answers for each team size, which only plan the tests.
    :param held_out: answers for each team size, on other things.
    """
    shares = _risk_shares(fitting, len(held_out[0]), right, risk, thresholds)
    chosen = None
    level = 0.0
    for threshold, share in zip(thresholds, shares, strict=True):
        level += share * risk
        if max(_p_value(answers.decided(threshold), right) for answers in held_out) < level:
            chosen = threshold
        else:
            level = 0.0
    return chosen


def _p_value(decided: TeamAnswers, right: float) -> float:
    wrong = int((~decided.is_right).sum())
    return float(bdtr(wrong, len(decided), 1.0 - right))


def _risk_shares(
    fitting: Sequence[TeamAnswers],
    things: int,
    right: float,
    risk: float,
    thresholds: Sequence[float],
) -> Floats:
    """Divide the risk among thresholds that are expected to decide enough things to pass."""
    decided = np.array(
        [min(len(answers.decided(threshold)) for answers in fitting) for threshold in thresholds]
    )
    share_min = things_needed(right, risk / len(START_SHARES)) / things
    shares = np.zeros(len(thresholds))
    for decided_share in START_SHARES:
        wanted = max(decided_share * decided[-1], share_min * len(fitting[0]))
        start = min(int(np.searchsorted(decided, wanted)), len(thresholds) - 1)
        shares[start] += 1 / len(START_SHARES)
    return shares
