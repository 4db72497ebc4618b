"""
Withdraws a DECIDED answer when fresh evidence no longer meets the policy for it.

`DecisionCoordinator` calls `assess` and `Objections.update` for each new table. A table that misses
the policy raises an *objection*, and `DecisionSupport` withdraws the answer when that is due:

- after half a deadline, if a robot favours another label or the odds are half of those required,
  with `fusion: any` after `settle`, since one robot's sighting is meant to be enough;
- after MARGINAL_DEADLINES deadlines, if the confidence is only a little too low.

A table that meets the policy ends an objection that is not yet due. A withdrawn answer returns if
its odds have also doubled since their lowest, or if it meets the policy for MARGINAL_DEADLINES
deadlines. So noise near the threshold changes nothing in either direction.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass
from enum import Enum, auto

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.answers.reasons import objection_reason
from swarm_consensus.core.decide.fusion.open_subjects import Subjects
from swarm_consensus.core.decide.fusion.table import Fused
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import ANY

MARGINAL_DEADLINES = 3
CLEAR_ODDS_RATIO = 2.0
# With more, the objection whose subject has been without evidence longest is dropped.
OBJECTIONS_MAX = 20_000


class TableStance(Enum):
    """The relation of a table to a DECIDED answer."""

    SUPPORTS = auto()
    # The answer is in front, a little or far below the required confidence.
    MARGINAL = auto()
    WEAK = auto()
    # The table misses the policy, and a robot favours another answer.
    DISPUTED = auto()


@value
class Assessment:
    """
    The result of one table for an answer.

    :param confidence: the probability of the answer; 0 if it is not in front.
    """

    stance: TableStance
    confidence: float
    reason: str = ''


@value
class Objection:
    """The answer `choice` is withdrawn from `due_ns` on."""

    choice: str
    due_ns: int
    reason: str


@dataclass(slots=True)
class _Tracked:
    """
    An objection, and the tables since it was raised.

    :ivar stance: that of the last table which missed the policy.
    :ivar contrary_ns: since when every table has been WEAK or DISPUTED; None if the last was not.
    :ivar supported_ns: since when every table has met the policy; None if the last did not.
    """

    objection: Objection
    raised_ns: int
    stance: TableStance = TableStance.DISPUTED
    lowest_confidence: float = 1.0
    contrary_ns: int | None = None
    supported_ns: int | None = None


def assess(
    subjects: Subjects, subject: str, choice: str, policy: Policy, now_ns: int
) -> Assessment | None:
    """Return how the table relates to an answer; None if it is too small to tell."""
    fused = subjects.quorum_fusion(subject, now_ns)
    if fused is not None and _meets_policy(fused, choice, policy):
        return Assessment(TableStance.SUPPORTS, fused.confidence)
    favourites = subjects.favourite_labels(subject, now_ns)
    dissenters = sum(label != choice for label in favourites.values())
    # Robots that look at other places do not contradict a sighting.
    if policy.fusion == ANY and choice == policy.labels[1]:
        dissenters = 0
    if fused is None:
        # Fewer robots than a quorum cannot give an answer, but they can contradict one.
        partial = subjects.local_fusion(subject, now_ns)
        if dissenters <= policy.liars or (partial and _meets_policy(partial, choice, policy)):
            return None
        reason = objection_reason(choice, partial, favourites, policy)
        return Assessment(TableStance.DISPUTED, 0.0, reason)
    reason = objection_reason(choice, fused, favourites, policy)
    if fused.disagreement or not policy.is_same_answer(choice, fused.choice(policy)):
        return Assessment(TableStance.DISPUTED, 0.0, reason)
    if dissenters:
        return Assessment(TableStance.DISPUTED, fused.confidence, reason)
    is_weak = _is_clearly_above(policy.confidence, fused.confidence)
    return Assessment(
        TableStance.WEAK if is_weak else TableStance.MARGINAL, fused.confidence, reason
    )


def _meets_policy(fused: Fused, choice: str, policy: Policy) -> bool:
    return fused.is_sure(policy) and policy.is_same_answer(choice, fused.choice(policy))


def _contrary_wait_ns(policy: Policy) -> int:
    # The other half of the deadline is for the network.
    wait_ns = policy.deadline_ns // 2
    # A new decision usually arrives within `settle`, and then no withdrawal precedes it.
    return min(wait_ns, policy.settle_ns) if policy.fusion == ANY else wait_ns


def _is_clearly_above(probability: float, other: float) -> bool:
    return probability * (1.0 - other) >= CLEAR_ODDS_RATIO * other * (1.0 - probability)


class Objections:
    """The objections of one robot, at most one for each subject."""

    def __init__(self) -> None:
        # Ordered from least to most recently updated.
        self._tracked: OrderedDict[str, _Tracked] = OrderedDict()
        self._changed: dict[str, None] = {}

    def get(self, subject: str) -> Objection | None:
        """Return the objection on a subject, whether or not it is due."""
        tracked = self._tracked.get(subject)
        return None if tracked is None else tracked.objection

    def against(self, subject: str, choice: str) -> Objection | None:
        """Return the objection to one answer, whether or not it is due."""
        objection = self.get(subject)
        return objection if objection is not None and objection.choice == choice else None

    def is_disputed(self, subject: str) -> bool:
        """Return whether the objection on a subject comes from a robot that disagrees."""
        return self._tracked[subject].stance is TableStance.DISPUTED

    def update(
        self, subject: str, choice: str, table: Assessment, policy: Policy, now_ns: int
    ) -> None:
        """Raise, keep or end the objection to an answer."""
        if self.against(subject, choice) is None:
            self.remove(subject)
        tracked = self._tracked.get(subject)
        patience_ns = MARGINAL_DEADLINES * policy.deadline_ns
        if table.stance is TableStance.SUPPORTS:
            if tracked is not None:
                self._on_support(subject, tracked, table.confidence, patience_ns, now_ns)
            return
        if tracked is None:
            tracked = _Tracked(Objection(choice, now_ns + patience_ns, table.reason), now_ns)
        tracked.stance = table.stance
        tracked.supported_ns = None
        tracked.lowest_confidence = min(tracked.lowest_confidence, table.confidence)
        due_ns = tracked.raised_ns + patience_ns
        if table.stance is TableStance.MARGINAL:
            tracked.contrary_ns = None
        else:
            tracked.contrary_ns = now_ns if tracked.contrary_ns is None else tracked.contrary_ns
            due_ns = min(due_ns, tracked.contrary_ns + _contrary_wait_ns(policy))
        if tracked.objection.due_ns <= now_ns:
            due_ns = tracked.objection.due_ns
        tracked.objection = Objection(choice, due_ns, table.reason)
        self._store(subject, tracked)

    def _on_support(
        self, subject: str, tracked: _Tracked, confidence: float, patience_ns: int, now_ns: int
    ) -> None:
        if tracked.supported_ns is None:
            tracked.supported_ns = now_ns
        is_withdrawn = tracked.objection.due_ns <= now_ns
        has_recovered = _is_clearly_above(confidence, tracked.lowest_confidence)
        if not is_withdrawn or has_recovered or now_ns - tracked.supported_ns >= patience_ns:
            self.remove(subject)

    def make_due(self, subject: str, now_ns: int) -> None:
        """End the wait of an objection, because subscribers have lost the answer already."""
        objection = self._tracked[subject].objection
        self._tracked[subject].objection = replace(objection, due_ns=min(objection.due_ns, now_ns))

    def adopt(self, subject: str, objection: Objection | None, now_ns: int) -> None:
        """Take the objection that the leader reports, on a robot without the table."""
        if objection is None:
            self.remove(subject)
        else:
            self._store(subject, _Tracked(objection, now_ns, lowest_confidence=0.0))

    def remove(self, subject: str) -> None:
        """Drop the objection on a subject, if there is one."""
        if self._tracked.pop(subject, None) is not None:
            self._changed[subject] = None

    def _store(self, subject: str, tracked: _Tracked) -> None:
        self._tracked[subject] = tracked
        self._tracked.move_to_end(subject)
        self._changed[subject] = None
        if len(self._tracked) > OBJECTIONS_MAX:
            self.remove(next(iter(self._tracked)))

    def take_changed(self) -> dict[str, None]:
        """Return the subjects whose objection has changed since the last call."""
        changed = self._changed
        self._changed = {}
        return changed
