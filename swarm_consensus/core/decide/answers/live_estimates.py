"""
Keeps the intervals of an answer true between two revisions, at no cost to the radio or the log.

A revision comes only when a value has moved by its tolerance. Until then, each robot gives its
programs the numbers of its newest table. `DecisionSupport` calls `follow` for every answer, so a
read and a subscriber get the same, and publishes an *update* if that has changed. The rules:

- A value stays within the tolerance of the revision's. Its margin includes whatever is left.
- A margin includes the drift since the measurements (core/decide/fusion/drift.py), and some room.
  The room follows the table's last steps: an error that is only a bias needs none.
- The numbers stay until that room is used up, or they are much too wide. So noise gives few
  updates, and there is at most one in UPDATE_NS_MIN.
- An answer is DECIDED only while its revision is, and all its margins are within the tolerance.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import NamedTuple

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.fusion.drift import Drift
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import (
    NumberEstimate,
    Quantity,
    estimates_for,
    format_estimates,
    parse_estimates,
    quantities_at,
)
from swarm_consensus.core.decide.values.timers import SubjectTimers
from swarm_consensus.core.decide.values.types import Decision, Status

UPDATE_NS_MIN = 100 * MILLISECOND
# A new margin combines these multiples of two independent errors: the margin of the table, and the
# lag. The second also allows for a speed that has grown since it was measured.
NOISE_ROOM = 1.25
LAG_ROOM = 2.0
# The room for noise is at most the largest recent step. Each table lowers a step's weight.
STEP_DECAY = 0.8
# An interval stays while it includes the lag, and this part of the table's interval. It also grows
# with the table's, unless that alone would cost the status DECIDED.
NOISE_PART_MIN = 0.7
# It is too wide if a new one would be this many times narrower.
WIDTH_RATIO_MAX = 2.0
# Rounding widens a margin by less than this factor.
_ROUNDING = 1.02
# Keeps the time finite at any speed.
_WAIT_S_MAX = 3600.0


class _Measured(NamedTuple):
    """What the newest table says about one number, and its largest recent step."""

    quantity: Quantity
    estimate: NumberEstimate
    drift: Drift
    step: float


@value
class _Held:
    """
    The numbers that programs get.

    :param decided: the choice of their revision.
    :param reason: why they are not within the tolerance, or ''.
    """

    decided: str
    choice: str
    reason: str
    since_ns: int


# The choice of a revision, and the answer and the drifts of the newest table.
_Basis = tuple[str, str, tuple[Drift, ...]]


@value
class _Checked:
    """Numbers that suit a basis until `due_ns`; None: until it changes."""

    held: _Held
    basis: _Basis
    table: Sequence[_Measured]
    due_ns: int | None

    def is_due(self, now_ns: int) -> bool:
        return self.due_ns is not None and self.due_ns <= now_ns


class LiveEstimates:
    """
    The present numbers of one robot's subjects. The owner calls `forget`, which bounds the state.

    :ivar timers: when `follow` may give other numbers without a new table.
    """

    def __init__(self) -> None:
        self._checked: dict[str, _Checked] = {}
        # The numbers that subscribers were last given.
        self._published: dict[str, str] = {}
        self.timers = SubjectTimers()

    def follow(
        self, decision: Decision, policy: Policy, newest: str, drifts: Sequence[Drift], now_ns: int
    ) -> Decision:
        """
        Return a revision with the present numbers; its own choice goes into `value`.

        :param newest: the answer of the newest table.
        """
        subject = decision.subject
        basis = (decision.choice, newest, tuple(drifts))
        before = self._checked.get(subject)
        checked = before
        if checked is None or checked.basis != basis or checked.is_due(now_ns):
            checked = _check(before, basis, policy, now_ns)
        if checked is None:
            return decision
        self._checked[subject] = checked
        held = checked.held
        if before is None or held is not before.held:
            # A read may have brought the change, and subscribers need it too.
            self.timers.set(subject, now_ns)
        elif checked.due_ns is not None:
            self.timers.set_earlier(subject, checked.due_ns)
        answer = replace(decision, choice=held.choice, value=decision.choice.encode())
        if held.reason and decision.status is Status.DECIDED:
            return replace(answer, status=Status.LOW_CONFIDENCE, reason=held.reason)
        return answer

    def mark_published(self, answer: Decision) -> bool:
        """Record that subscribers get an answer; return whether its numbers are new to them."""
        is_followed = answer.subject in self._checked and not answer.expired
        if not is_followed or self._published.get(answer.subject) == answer.choice:
            return False
        self._published[answer.subject] = answer.choice
        return True

    def forget(self, subject: str) -> None:
        """Drop the numbers of a subject."""
        self._checked.pop(subject, None)
        self._published.pop(subject, None)
        self.timers.cancel(subject)


def _check(before: _Checked | None, basis: _Basis, policy: Policy, now_ns: int) -> _Checked | None:
    """Keep or replace the numbers; None if the basis is from another swarm.yaml."""
    decided, newest, drifts = basis
    estimates = estimates_for(policy.numbers, newest)
    if not len(estimates_for(policy.numbers, decided)) == len(estimates) == len(drifts) > 0:
        return None
    steps = [estimate.margin for estimate in estimates]
    if before is not None and len(before.table) == len(estimates):
        steps = list(map(_recent_step, before.table, estimates))
    quantities = quantities_at(policy.numbers, estimates)
    table = list(map(_Measured, quantities, estimates, drifts, steps))
    new = _new_numbers(decided, table, now_ns)
    if before is not None and before.held.decided == decided:
        held = before.held
        kept = _Checked(held, basis, table, _due_ns(held, new, table, policy.deadline_ns))
        if not kept.is_due(now_ns):
            return kept
    return _Checked(new, basis, table, _due_ns(new, new, table, policy.deadline_ns))


def _recent_step(before: _Measured, estimate: NumberEstimate) -> float:
    """Return the farthest that an end of the interval has moved between two recent tables."""
    if estimate == before.estimate:
        return before.step
    moved = before.quantity.distance(before.estimate.value, estimate.value)
    return max(moved + abs(estimate.margin - before.estimate.margin), STEP_DECAY * before.step)


def _new_numbers(decided: str, table: Sequence[_Measured], now_ns: int) -> _Held:
    pairs = zip(parse_estimates(decided), table, strict=True)
    choice = format_estimates(_new_estimate(*pair, now_ns) for pair in pairs)
    return _Held(decided, choice, _imprecision(parse_estimates(choice), table), now_ns)


def _new_estimate(decided: NumberEstimate, measured: _Measured, now_ns: int) -> NumberEstimate:
    quantity, estimate, drift, step = measured
    offset = quantity.difference(estimate.value, decided.value)
    excess = max(0.0, abs(offset) - quantity.tolerance)
    number = estimate.value - math.copysign(excess, offset)
    lag = drift.lag(now_ns + UPDATE_NS_MIN)
    least = excess + max(estimate.margin, NOISE_PART_MIN * estimate.margin + lag)
    with_room = min(NOISE_ROOM * estimate.margin, estimate.margin + step)
    margin = excess + math.hypot(with_room, LAG_ROOM * lag)
    if least <= quantity.tolerance:
        # The room alone must not cost the status DECIDED.
        margin = max(least, min(margin, quantity.tolerance / _ROUNDING))
    return quantity.estimate(number, margin)


def _due_ns(held: _Held, new: _Held, table: Sequence[_Measured], deadline_ns: int) -> int | None:
    """Return when `held` must go, given what would replace it now; None if it may stay."""
    now_ns = new.since_ns
    earliest_ns = held.since_ns + UPDATE_NS_MIN
    times_ns = []
    if held.reason and not new.reason:
        # The wait keeps the status from flapping near the tolerance.
        times_ns.append(held.since_ns + deadline_ns)
    for old, other, (quantity, estimate, drift, _) in zip(
        parse_estimates(held.choice), parse_estimates(new.choice), table, strict=True
    ):
        if old.margin > WIDTH_RATIO_MAX * other.margin:
            return earliest_ns
        if old.margin >= quantity.margin_max:
            continue
        room = old.margin - quantity.distance(old.value, estimate.value)
        room -= drift.lag(now_ns)
        # Scatter beyond the tolerance may be chance. If it lasts, objections.py ends the answer.
        if held.reason or estimate.margin <= quantity.tolerance:
            room -= NOISE_PART_MIN * estimate.margin
        if old.margin < estimate.margin and (held.reason or not new.reason):
            return earliest_ns
        if room < 0.0:
            return earliest_ns
        if drift.speed_per_s:
            wait_s = min(room / drift.speed_per_s, _WAIT_S_MAX)
            times_ns.append(now_ns + 1 + int(wait_s * SECOND))
    return max(earliest_ns, min(times_ns)) if times_ns else None


def _imprecision(estimates: Sequence[NumberEstimate], table: Sequence[_Measured]) -> str:
    """Describe the first interval that exceeds its tolerance."""
    for estimate, (quantity, _, drift, _) in zip(estimates, table, strict=True):
        if estimate.margin > quantity.tolerance:
            reason = quantity.describe_margin(estimate.margin)
            if drift.speed_per_s:
                reason += f'; it changes by {drift.speed_per_s:.2g} a second'
            return reason
    return ''
