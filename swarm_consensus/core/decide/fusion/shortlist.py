"""
The *shortlist*: a pool reduced to its top labels, the *contenders*, and one score for all others.

It serves two purposes, for the rules `log_linear` and `linear`:

**A lower bound of the confidence from summaries.** The leading label gets its lower bound from each
robot, and all others their upper bounds. In the product, Hoelder's inequality bounds the labels
that are no contenders: sum_l prod_i p_il^w_i <= prod_i ||p_i||_W^w_i, where W is the sum of the
weights.

**The test whether a new belief matters.** The pool is a sum S of one vector for each of n robots.
If robot i has changed by d_i, the true sum is the mean of the n vectors S + n d_i. The sums at
which a label has at least a given confidence form a convex set. So if no robot finds that S + n d_i
lowers the confidence by more than a tolerance, all changes together do not either. This method is
known as geometric monitoring. It also watches the sum that tells whether the robots reject the
leading label (contradiction.py).
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import Annotated

import numpy as np

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.contradiction import backing
from swarm_consensus.core.decide.fusion.rules import Floats, normalise
from swarm_consensus.core.decide.fusion.summary import (
    BEST_LABELS,
    WHOLE_LABELS_MAX,
    BeliefBounds,
    largest,
)

# Unsent beliefs and summaries make the fused confidence at most this much too high.
CONFIDENCE_TOLERANCE = 0.01


@value
class Detail:
    """
    How many labels are looked at one by one.

    :param own: the best labels of a robot, which its summary lists besides the contenders.
    :param of_pool: the best labels of the pool, which are contenders.
    :param of_robots: the best labels of any single robot, which are contenders too.
    """

    own: int
    of_pool: int
    of_robots: int


NARROW = Detail(own=BEST_LABELS, of_pool=8, of_robots=WHOLE_LABELS_MAX)
# Hoelder's inequality is tight if robots favour the same labels. With a dissenter, it is not.
WIDE = Detail(own=64, of_pool=32, of_robots=96)
CONTENDERS_MAX = WIDE.of_pool + WIDE.of_robots


@value
class Shortlist:
    """
    The top labels of a subject, with their pooled scores.

    :param contenders: label indexes, the leading label first.
    :param sums: the weighted sum of the robots' scores for each contender, and then for all other
        labels together, if there are any.
    :param weight: sum of the robots' weights.
    :param is_wide: whether the summaries need the detail WIDE.
    :param backing: of the leading label; negative if the robots reject it.
    :param guess: the label that then takes its place.
    """

    contenders: Annotated[tuple[int, ...], Bounds(length_max=CONTENDERS_MAX)]
    sums: Annotated[tuple[float, ...], Bounds(length_max=CONTENDERS_MAX + 1)]
    weight: float
    robots: int
    is_wide: bool
    backing: float
    guess: int | None

    @property
    def required_summary_detail(self) -> Detail:
        """Return the detail that the summaries need."""
        return WIDE if self.is_wide else NARROW

    def is_valid_for(self, labels: int) -> bool:
        """Return whether a peer's shortlist is valid for a subject with so many labels."""
        count = len(self.contenders)
        return (
            0 < len(set(self.contenders)) == count
            and max(self.contenders) < labels
            and len(self.sums) == min(count + 1, labels)
            and self.weight > 0.0
            and self.robots > 0
            and (self.guess is None or self.guess < labels)
        )

    def confidence(self, rule: str) -> float:
        """Return a lower bound of the fused probability of the leading label."""
        return float(_shares(rule, np.array(self.sums))[0])

    def score_terms(self, rule: str, belief: BeliefBounds) -> Floats:
        """Return what a belief of weight 1 adds to `sums`."""
        return _scores(rule, belief, list(self.contenders), self.weight)

    def probability_shift(self, rule: str, change: Floats) -> Floats:
        """Return how the probabilities would move if all robots changed their scores like this."""
        sums = np.array(self.sums)
        # A peer's sums may overflow. Nothing is tolerated then, because the result is NaN.
        with np.errstate(all='ignore'):
            return _shares(rule, sums + self.robots * change) - _shares(rule, sums)

    def is_negligible_change(self, rule: str, change: Floats, required: float) -> bool:
        """
        Return whether a robot may keep this change of its weighted scores to itself.

        A rise can wait, unless it may reach the `required` confidence. So the noise of an unclear
        scene is sent only when it gives a new low.
        """
        shift = float(self.probability_shift(rule, change)[0])
        confidence = self.confidence(rule)
        may_decide = confidence < required <= confidence + shift
        return shift >= -CONFIDENCE_TOLERANCE and not may_decide

    def backing_term(self, belief: BeliefBounds, weight: float) -> float:
        """Return what a belief adds to `backing`."""
        return _backing(self.contenders[0], [belief], np.array([weight]))

    def may_flip_rejection(self, backing_change: float) -> bool:
        """Return whether such a change on all robots would begin or end a rejection."""
        return (self.backing < 0.0) != (self.backing + self.robots * backing_change < 0.0)


def shortlist_of(rule: str, beliefs: Sequence[BeliefBounds], weights: Floats) -> Shortlist:
    """Return the shortlist of at least one belief."""
    narrow = _shortlist(rule, beliefs, weights, NARROW)
    has_others = len(narrow.sums) > len(narrow.contenders)
    if rule == 'linear' or not has_others:
        return narrow
    has_dissent = len({int(belief.lower.argmax()) for belief in beliefs}) > 1
    others_matter = narrow.sums[-1] - narrow.sums[0] > math.log(CONFIDENCE_TOLERANCE)
    lower = np.array([belief.lower[list(narrow.contenders)] for belief in beliefs])
    has_favourite = normalise(weights @ lower)[0] > 0.5
    if has_dissent and others_matter and has_favourite:
        return _shortlist(rule, beliefs, weights, WIDE)
    return narrow


def _shortlist(
    rule: str, beliefs: Sequence[BeliefBounds], weights: Floats, detail: Detail
) -> Shortlist:
    contenders = _contenders(rule, beliefs, weights, detail)
    weight = float(weights.sum())
    sums = weights @ np.array([_scores(rule, belief, contenders, weight) for belief in beliefs])
    of_leader = _backing(contenders[0], beliefs, weights)
    guess = None
    if of_leader < 0.0:
        guess = int((weights @ np.exp([belief.lower for belief in beliefs])).argmax())
    return Shortlist(
        contenders=tuple(contenders),
        sums=tuple(sums.tolist()),
        weight=weight,
        robots=len(beliefs),
        is_wide=detail is WIDE,
        backing=of_leader,
        guess=guess,
    )


def _backing(label: int, beliefs: Sequence[BeliefBounds], weights: Floats) -> float:
    lower = np.array([belief.lower for belief in beliefs])
    return backing(np.exp(lower[:, label]), np.exp(lower.max(axis=1)), weights)


def _contenders(
    rule: str, beliefs: Sequence[BeliefBounds], weights: Floats, detail: Detail
) -> list[int]:
    # Ranked by lower bounds, which listing a label can only raise. By upper bounds, a label would
    # drop out as soon as it is listed, and the summaries would never settle.
    listed = np.flatnonzero(np.any([belief.is_exact for belief in beliefs], axis=0))
    lower = np.array([belief.lower[listed] for belief in beliefs])
    pooled = weights @ (np.exp(lower) if rule == 'linear' else lower)
    columns = largest(pooled, detail.of_pool) + largest(lower.max(axis=0), detail.of_robots)
    return [int(listed[column]) for column in dict.fromkeys(columns)]


def _scores(rule: str, belief: BeliefBounds, contenders: list[int], weight: float) -> Floats:
    has_others = len(contenders) < len(belief.upper)
    if rule == 'linear':
        scores: Floats = np.exp(belief.lower[contenders])
        return np.append(scores, max(0.0, 1.0 - scores.sum())) if has_others else scores
    scores = belief.upper[contenders]
    scores[0] = belief.lower[contenders[0]]
    return (
        np.append(scores, belief.norm_bound_excluding(contenders, weight)) if has_others else scores
    )


def _shares(rule: str, sums: Floats) -> Floats:
    return np.asarray(sums / sums.sum()) if rule == 'linear' else normalise(sums)
