"""
The answers that a program holds, and their expiry by the program's own clock.

The caller passes in each `AnswersRepeated`, calls `expire` at `due_ns`, and gives the program
whatever those return. Times are on one steady clock of the program. An answer that the robot does
not repeat in time is withdrawn, and comes back with its next repeat. One that has waited for longer
than it was valid is never given.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass

from swarm_consensus.core.base.transit_delay import TransitDelay
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.answers.present_answers import (
    SILENCE_NS_MAX,
    AnswersRepeated,
    PresentAnswer,
)
from swarm_consensus.core.decide.values.revisions import position
from swarm_consensus.core.decide.values.timers import SubjectTimers
from swarm_consensus.core.decide.values.types import Decision, Level, withdrawn

# The subjects that are kept beyond twice the robot's number. The one that was repeated longest ago
# is evicted, which the robot has usually forgotten.
SPARE_SUBJECTS_MAX = 10_000
# When the evidence ends, the robot's own expiry says why. It gets this long to arrive.
GRACE_NS = 250 * MILLISECOND

# A robot's name and incarnation.
AnswerSource = tuple[str, int]


@dataclass(slots=True)
class HeldAnswer:
    """
    A decision that the program was given.

    :ivar until_ns: when it ends, unless it is repeated; None if it stays in force.
    :ivar boot: who has last given or repeated it; None if it came from elsewhere.
    :ivar has_timed_out: whether it is an expiry by the program's own clock.
    :ivar was_skipped: whether it was outdated before the program got it.
    """

    decision: Decision
    until_ns: int | None = None
    boot: AnswerSource | None = None
    has_timed_out: bool = False
    was_skipped: bool = False

    def skip_if_outdated(self, now_ns: int) -> bool:
        """Return whether it has waited too long for the program; any thread may call this."""
        self.was_skipped = self.is_outdated(now_ns)
        return self.was_skipped

    def is_outdated(self, now_ns: int) -> bool:
        """Return whether the program must no longer get it as an answer."""
        return self.until_ns is not None and self.until_ns <= now_ns


class HeldAnswers:
    """The last decision on each subject that one program was given."""

    def __init__(self) -> None:
        self._held: OrderedDict[str, HeldAnswer] = OrderedDict()
        self._timers = SubjectTimers()
        self._boot: AnswerSource | None = None
        self._delay: TransitDelay | None = None
        self._count_max = SPARE_SUBJECTS_MAX

    def get(self, subject: str) -> HeldAnswer | None:
        """Return the answer or the expiry that the program holds on a subject."""
        return self._held.get(subject)

    @property
    def due_ns(self) -> int | None:
        """Return when `expire` must be called next."""
        return self._timers.due_ns

    def take_expired(self, now_ns: int) -> list[Decision]:
        """Like `expire`, for a program that gets its decisions at once."""
        return [held.decision for held in self.expire(now_ns)]

    def on_repeat(self, repeat: AnswersRepeated, now_ns: int) -> list[Decision]:
        """Like `apply`, for a program that gets its decisions at once."""
        return [held.decision for held in self.apply(repeat, now_ns)]

    def expire(self, now_ns: int) -> list[HeldAnswer]:
        """Return the withdrawals of the answers that were not repeated in time."""
        return [self._withdraw(subject) for subject in self._timers.take_due(now_ns)]

    def apply(self, repeat: AnswersRepeated, now_ns: int, waited_ns: int = 0) -> list[HeldAnswer]:
        """
        Return what the program must be given, in order.

        :param waited_ns: how long the message may have waited in a queue.
        """
        given = self.expire(now_ns)
        self._count_max = 2 * repeat.subject_count + SPARE_SUBJECTS_MAX
        boot = (repeat.robot, repeat.incarnation)
        if self._delay is None or boot != self._boot:
            self._boot = boot
            self._delay = TransitDelay(repeat.sent_ns, now_ns)
            self._limit_fused_answers(now_ns + SILENCE_NS_MAX)
        sent_ns = now_ns - max(waited_ns, self._delay.measure_ns(repeat.sent_ns, now_ns))
        for answer in repeat.answers:
            until_ns = None if answer.valid_ns is None else sent_ns + answer.valid_ns + GRACE_NS
            news = self._apply_one(answer, HeldAnswer(answer.decision, until_ns, boot), now_ns)
            if news is not None:
                given.append(news)
        return given

    def hold(
        self, decision: Decision, until_ns: int | None, boot: AnswerSource | None = None
    ) -> HeldAnswer:
        """Record an answer or an expiry that the program is given outside of `apply`."""
        held = HeldAnswer(decision, until_ns, boot)
        self._put(held)
        return held

    def mark_present(self, subject: str) -> None:
        """Keep a subject from being evicted, because the robot still has it."""
        if subject in self._held:
            self._held.move_to_end(subject)

    def _apply_one(
        self, answer: PresentAnswer, offered: HeldAnswer, now_ns: int
    ) -> HeldAnswer | None:
        decision = answer.decision
        if not decision.status.answered and not decision.expired:
            # A report such as NO_QUORUM is an event, and replaces no decision.
            return HeldAnswer(decision) if answer.is_new else None
        held = self._held.get(decision.subject)
        is_answered = held is not None and not held.decision.expired
        if held is not None and is_answered and _lags_behind(answer, offered, held):
            return None
        if decision.expired:
            offered.until_ns = None
            self._put(offered)
            return offered if held is None or is_answered else None
        if held is not None and not held.was_skipped and _is_repeat_of(answer, held):
            held.boot = offered.boot
            held.until_ns = offered.until_ns
            self._put(held)
            return self._withdraw(decision.subject) if held.is_outdated(now_ns) else None
        if offered.is_outdated(now_ns + GRACE_NS):
            return self._withdraw(decision.subject) if is_answered else None
        self._put(offered)
        return offered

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
        while len(self._held) > self._count_max:
            oldest = next(iter(self._held.values()))
            if oldest.until_ns is not None:
                # Its expiry is still to be given, which makes it evictable.
                return
            del self._held[oldest.decision.subject]

    def _withdraw(self, subject: str) -> HeldAnswer:
        held = self._held[subject]
        decision = held.decision
        robot = 'the robot' if held.boot is None else held.boot[0]
        reason = (
            f"'{decision.choice}' has expired: {robot} has not said in time that it is still valid"
        )
        withdrawal = HeldAnswer(
            withdrawn(decision, reason, -1.0), None, held.boot, has_timed_out=True
        )
        self._put(withdrawal)
        return withdrawal


def _is_repeat_of(answer: PresentAnswer, held: HeldAnswer) -> bool:
    """Return whether an answer is the one that the program holds."""
    ours = held.decision
    theirs = answer.decision
    if (position(ours), ours.status, ours.choice) != (
        position(theirs),
        theirs.status,
        theirs.choice,
    ):
        return False
    # The revisions of a fused subject restart with its robot, and those of an instance with `keep`.
    # A return has no latency.
    return theirs.level is Level.COMMITTED or not (answer.is_new and theirs.latency_s)


def _lags_behind(answer: PresentAnswer, offered: HeldAnswer, held: HeldAnswer) -> bool:
    """Return whether another robot or boot offers a decision from before the one that is held."""
    decision = answer.decision
    if offered.boot == held.boot or decision.level is Level.FUSED:
        return False
    is_restarted_instance = decision.level is Level.AGREED and answer.is_new
    return position(decision) < position(held.decision) and not is_restarted_instance
