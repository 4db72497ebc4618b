"""
Tells new decisions from the other messages of the topic `decision`.

A robot publishes a decision again when it expires, when it returns, when its numbers have moved,
and after a reboot. It may hold one back until its evidence arrives, so log indexes increase only
within a subject.
"""

from __future__ import annotations

from collections import OrderedDict
from enum import Enum, auto
import math

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Decision, Level, is_proposed

# A subscriber remembers this many subjects; the one that was published longest ago is evicted.
TRACKED_SUBJECTS_MAX = 10_000


class DecisionChange(Enum):
    """The meaning of a published decision. A report such as NO_QUORUM is always NEW."""

    NEW = auto()
    EXPIRED = auto()
    RETURNED = auto()
    UPDATED = auto()
    REPEATED = auto()


def is_proposed_value(decision: Decision) -> bool:
    """Return whether a message is a proposed value; an expiry has no voters either."""
    return decision.status.answered and is_proposed(decision)


def has_support_age(decision: Decision) -> bool:
    """Return whether an answer has the age of its evidence, as each one that can expire does."""
    return 0.0 <= decision.oldest_age_s < math.inf


def may_be_forgotten(subject: str) -> bool:
    """Return whether a subject may be an instance, whose revisions restart after `keep`."""
    return '/' in subject


def is_fresh_first(decision: Decision) -> bool:
    """Return whether an instance has just got revision 1; a return or a repeat has no latency."""
    return may_be_forgotten(decision.subject) and decision.revision == 1 and decision.latency_s > 0


@value
class _Last:
    revision: int
    index: int
    expired: bool
    may_expire: bool
    choice: str


class DecisionChanges:
    """Classifies decisions in the order of publication. Only committed ones can be REPEATED."""

    def __init__(self) -> None:
        self._last: OrderedDict[str, _Last] = OrderedDict()
        self._highest_index = 0
        self._evicted_index = 0

    def add(self, decision: Decision) -> DecisionChange:
        """Record a decision, and return what it means."""
        if not decision.status.answered and not decision.expired:
            return DecisionChange.NEW
        last = self._last.get(decision.subject)
        if decision.level is Level.COMMITTED:
            change = self._committed_change(decision, last)
        else:
            change = _change_without_log(decision, last)
        if change is not DecisionChange.REPEATED:
            self._record(decision, last)
        return change

    def _committed_change(self, decision: Decision, last: _Last | None) -> DecisionChange:
        if last is not None and decision.index <= last.index:
            if decision.expired and last.may_expire and not last.expired:
                # A lower index counts too: a lagging robot does not support the newer decision.
                return DecisionChange.EXPIRED
            if decision.expired or decision.index < last.index:
                return DecisionChange.REPEATED
            if last.expired:
                return DecisionChange.RETURNED
            has_new_numbers = has_support_age(decision) and decision.choice != last.choice
            return DecisionChange.UPDATED if has_new_numbers else DecisionChange.REPEATED
        if decision.expired:
            return DecisionChange.EXPIRED
        if decision.index <= self._highest_index and not has_support_age(decision):
            return DecisionChange.REPEATED
        was_evicted = last is None and decision.index <= self._evicted_index
        return DecisionChange.RETURNED if was_evicted else DecisionChange.NEW

    def _record(self, decision: Decision, last: _Last | None) -> None:
        if not decision.expired:
            self._highest_index = max(self._highest_index, decision.index)
        self._last[decision.subject] = _Last(
            revision=decision.revision,
            index=max(decision.index, last.index if last else 0),
            expired=decision.expired,
            may_expire=has_support_age(decision),
            choice=decision.choice,
        )
        self._last.move_to_end(decision.subject)
        if len(self._last) > TRACKED_SUBJECTS_MAX:
            _, evicted = self._last.popitem(last=False)
            self._evicted_index = max(self._evicted_index, evicted.index)


def _change_without_log(decision: Decision, last: _Last | None) -> DecisionChange:
    if decision.expired:
        return DecisionChange.EXPIRED
    if last is None or not last.expired or decision.revision != last.revision:
        return DecisionChange.NEW
    return DecisionChange.NEW if is_fresh_first(decision) else DecisionChange.RETURNED
