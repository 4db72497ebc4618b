"""
The answers that a program holds, and their expiry by the program's own clock.

The caller passes in each `AnswersRepeated`, calls `take_expired` at `due_ns`, and gives the program
whatever those return. Times are on one steady clock of the program. An answer that the robot does
not repeat in time is withdrawn, and comes back with its next repeat. One that has waited for longer
than it was valid is never given.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass

from swarm_consensus.core.base.transit_delay import TransitDelay
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decisions import ledger
from swarm_consensus.core.decisions.revisions import fixed_choice, position
from swarm_consensus.core.decisions.timers import SubjectTimers
from swarm_consensus.core.decisions.types import Decision, Level, withdrawn
from swarm_consensus.core.subjects import fused_answers
from swarm_consensus.core.subjects.present_answers import (
    SILENCE_NS_MAX,
    AnswersRepeated,
    PresentAnswer,
)

# As many as a robot can have. The subject that was repeated longest ago is evicted.
HELD_SUBJECTS_MAX = ledger.SUBJECTS_MAX + fused_answers.ANSWERS_MAX

# When the evidence ends, the robot's own expiry says why. It gets this long to arrive.
GRACE_NS = 250 * MILLISECOND

# A robot's name and incarnation.
_Boot = tuple[str, int]


@dataclass(slots=True)
class HeldAnswer:
    """
    A decision that the program was given.

    :ivar until_ns: when it ends, unless it is repeated; None if it stays in force.
    :ivar boot: who has last given or repeated it; None if it came from elsewhere.
    """

    decision: Decision
    until_ns: int | None = None
    boot: _Boot | None = None

    def is_outdated(self, now_ns: int) -> bool:
        """Return whether the program must no longer get it as an answer."""
        return self.until_ns is not None and self.until_ns <= now_ns


class HeldAnswers:
    """The last decision on each subject that one program was given."""

    def __init__(self) -> None:
        self._held: OrderedDict[str, HeldAnswer] = OrderedDict()
        self._timers = SubjectTimers()
        self._boot: _Boot | None = None
        self._delay: TransitDelay | None = None

    def get(self, subject: str) -> HeldAnswer | None:
        """Return the answer or the expiry that the program holds on a subject."""
        return self._held.get(subject)

    @property
    def due_ns(self) -> int | None:
        """Return when `take_expired` must be called next."""
        return self._timers.due_ns

    def take_expired(self, now_ns: int) -> list[Decision]:
        """Return the withdrawals of the answers that were not repeated in time."""
        return [self._withdraw(subject) for subject in self._timers.take_due(now_ns)]

    def on_repeat(self, repeat: AnswersRepeated, now_ns: int, waited_ns: int = 0) -> list[Decision]:
        """
        Return the decisions that the program must be given, in order.

        :param waited_ns: how long the message is known to have waited in a queue.
        """
        given = self.take_expired(now_ns)
        boot = (repeat.robot, repeat.incarnation)
        if self._delay is None or boot != self._boot:
            self._boot = boot
            self._delay = TransitDelay(repeat.sent_ns, now_ns)
            self._limit_fused_answers(now_ns + SILENCE_NS_MAX)
        sent_ns = now_ns - max(waited_ns, self._delay.measure_ns(repeat.sent_ns, now_ns))
        for answer in repeat.answers:
            until_ns = None if answer.valid_ns is None else sent_ns + answer.valid_ns + GRACE_NS
            decision = self._apply(answer, HeldAnswer(answer.decision, until_ns, boot), now_ns)
            if decision is not None:
                given.append(decision)
        return given

    def hold(self, decision: Decision, until_ns: int | None) -> None:
        """Record an answer or an expiry that the program was given from another source."""
        self._put(HeldAnswer(decision, until_ns))

    def _apply(self, answer: PresentAnswer, offered: HeldAnswer, now_ns: int) -> Decision | None:
        decision = answer.decision
        if not decision.status.answered and not decision.expired:
            # A report such as NO_QUORUM is an event, and replaces no decision.
            return decision if answer.is_new else None
        held = self._held.get(decision.subject)
        is_answered = held is not None and not held.decision.expired
        if held is not None and is_answered and _lags_behind(answer, offered, held):
            return None
        if decision.expired:
            self._put(HeldAnswer(decision, None, offered.boot))
            return decision if held is None or is_answered else None
        if held is not None and _is_repeat_of(answer, held):
            held.boot = offered.boot
            held.until_ns = offered.until_ns
            self._put(held)
            return self._withdraw(decision.subject) if held.is_outdated(now_ns) else None
        if offered.is_outdated(now_ns + GRACE_NS):
            return self._withdraw(decision.subject) if is_answered else None
        self._put(offered)
        return decision

    def _limit_fused_answers(self, until_ns: int) -> None:
        """Let the fused answers end unless they are repeated: they belong to one robot's boot."""
        for subject, held in self._held.items():
            is_fused_answer = held.decision.level is Level.FUSED and not held.decision.expired
            if is_fused_answer and held.until_ns is None:
                held.until_ns = until_ns
                self._timers.set(subject, until_ns)

    def _put(self, held: HeldAnswer) -> None:
        subject = held.decision.subject
        self._held[subject] = held
        self._held.move_to_end(subject)
        if held.until_ns is None:
            self._timers.cancel(subject)
        else:
            self._timers.set(subject, held.until_ns)
        if len(self._held) > HELD_SUBJECTS_MAX:
            evicted, _ = self._held.popitem(last=False)
            self._timers.cancel(evicted)

    def _withdraw(self, subject: str) -> Decision:
        held = self._held[subject]
        decision = held.decision
        robot = 'the robot' if held.boot is None else held.boot[0]
        reason = (
            f"'{decision.choice}' has expired: {robot} has not said in time that it is still valid"
        )
        withdrawal = withdrawn(decision, reason, -1.0)
        self._put(HeldAnswer(withdrawal, None, held.boot))
        return withdrawal


def _is_repeat_of(answer: PresentAnswer, held: HeldAnswer) -> bool:
    """Return whether an answer is the one that the program holds; a repeat may widen intervals."""
    ours = held.decision
    theirs = answer.decision
    if (ours.revision, ours.index, ours.status) != (theirs.revision, theirs.index, theirs.status):
        return False
    if theirs.level is Level.COMMITTED:
        return not answer.is_new or ours.choice == theirs.choice
    # The revisions of a fused subject restart with its robot, and those of an instance with `keep`.
    return not answer.is_new and fixed_choice(ours.choice) == fixed_choice(theirs.choice)


def _lags_behind(answer: PresentAnswer, offered: HeldAnswer, held: HeldAnswer) -> bool:
    """Return whether another robot or boot offers a decision from before the one that is held."""
    decision = answer.decision
    if offered.boot == held.boot or decision.level is Level.FUSED:
        return False
    is_restarted_instance = decision.level is Level.AGREED and answer.is_new
    return position(decision) < position(held.decision) and not is_restarted_instance
