"""
Merges the two topics of a watch into what its program is given. Times are on a steady clock.

Answers from evidence, their expiries and reports such as NO_QUORUM come from the topic `answers`,
and expire by the program's clock (core/decide/answers/held_answers.py). Proposed values come from
the topic `decision`, whose history leaves none out at the start or at a failover. `answers` then
only adds the values that this topic has not brought. A watch of the past takes everything from
`decision`, and from `answers` only how long it is valid.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Iterable
from enum import Enum, auto

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.client.decision_watch.changes import has_support_age, is_proposed_value
from swarm_consensus.core.decide.answers.held_answers import AnswerSource, HeldAnswer, HeldAnswers
from swarm_consensus.core.decide.answers.present_answers import (
    SILENCE_NS_MAX,
    AnswersRepeated,
    PresentAnswer,
)
from swarm_consensus.core.decide.values.revisions import position
from swarm_consensus.core.decide.values.types import Decision, Level

# How long a proposed value from `answers` leaves the lead to `decision`, which has those before it.
VALUE_WAIT_NS = SECOND


class WatchStart(Enum):
    """What a watch begins with."""

    PAST = auto()
    PRESENT = auto()
    NOTHING = auto()


class WatchedAnswers:
    """
    The answers of one watch. Its methods return what the program must be given, in order.

    :param is_after_start: returns whether a repeated decision is known to be newer than the watch.
    """

    def __init__(self, start: WatchStart, is_after_start: Callable[[Decision], bool]) -> None:
        self._start = start
        self._is_after_start = is_after_start
        self._held = HeldAnswers()
        # By subject, in the order in which they are due: the time, the value and its source.
        self._waiting_values: OrderedDict[str, tuple[int, Decision, AnswerSource]] = OrderedDict()

    def on_decisions(self, decisions: Iterable[Decision], now_ns: int) -> list[HeldAnswer]:
        """Take the selected messages of the topic `decision`."""
        given = []
        for decision in decisions:
            if not decision.status.answered and not decision.expired:
                given.append(HeldAnswer(decision))
            elif self._start is WatchStart.PAST:
                # It has this long for its first repeat, which says whether it can expire.
                may_expire = decision.status.answered and has_support_age(decision)
                until_ns = now_ns + SILENCE_NS_MAX if may_expire else None
                given.append(self._held.hold(decision, until_ns))
            elif not self._was_overtaken(decision):
                given.append(self._held.hold(decision, None))
        return given

    def on_repeat(self, repeat: AnswersRepeated, now_ns: int, waited_ns: int) -> list[HeldAnswer]:
        """Take a message of the topic `answers`, which may have waited for `waited_ns`."""
        given = self._held.expire(now_ns)
        if self._start is WatchStart.PAST:
            answers = [each for each in map(self._as_renewal, repeat.answers) if each is not None]
        else:
            boot = (repeat.robot, repeat.incarnation)
            answers = [each for each in repeat.answers if self._admit(each, boot, now_ns)]
        return given + self._held.apply(replace(repeat, answers=tuple(answers)), now_ns, waited_ns)

    def take_due(self, now_ns: int) -> list[HeldAnswer]:
        """Return the expiries that are due, and the values that `decision` has not brought."""
        given = self._held.expire(now_ns)
        while self._waiting_values:
            subject, (due_ns, value, boot) = next(iter(self._waiting_values.items()))
            if due_ns > now_ns:
                break
            del self._waiting_values[subject]
            held = self._held.get(subject)
            if held is None or held.decision.expired or position(held.decision) < position(value):
                given.append(self._held.hold(value, None, boot))
        return given

    def _was_overtaken(self, value: Decision) -> bool:
        """Return whether `answers` has already brought a proposed value, or a later decision."""
        held = self._held.get(value.subject)
        if held is None:
            return False
        if value.level is Level.COMMITTED:
            return value.index <= held.decision.index
        # The revisions of an instance restart when it is forgotten, so they prove less.
        if held.boot is None or held.decision.expired:
            return False
        if is_proposed_value(held.decision):
            return (value.revision, value.choice) == (held.decision.revision, held.decision.choice)
        return value.revision < held.decision.revision

    def _admit(self, answer: PresentAnswer, boot: AnswerSource, now_ns: int) -> bool:
        """Return whether an answer takes effect at once; a proposed value is put on hold."""
        decision = answer.decision
        subject = decision.subject
        is_known = self._held.get(subject) is not None
        if self._start is WatchStart.NOTHING and not is_known:
            is_event = answer.is_new and not is_proposed_value(decision)
            if not is_event and not self._is_after_start(decision):
                return False
        if not is_proposed_value(decision):
            if decision.status.answered or decision.expired:
                self._waiting_values.pop(subject, None)
            return True
        self._held.mark_present(subject)
        waiting = self._waiting_values.get(subject)
        if waiting is None or position(waiting[1]) != position(decision):
            self._waiting_values.pop(subject, None)
            self._waiting_values[subject] = now_ns + VALUE_WAIT_NS, decision, boot
        return False

    def _as_renewal(self, answer: PresentAnswer) -> PresentAnswer | None:
        """Return an answer as a repeat of the one that is held; None if it is another."""
        decision = answer.decision
        held = self._held.get(decision.subject)
        if held is None or not decision.status.answered:
            return None
        if held.decision.expired and not held.has_timed_out:
            return None
        if position(held.decision) != position(decision):
            return None
        return PresentAnswer(decision if held.has_timed_out else held.decision, answer.valid_ns)
