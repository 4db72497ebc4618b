"""
The robots' answers on one subject, and the age of the evidence that last supported them.

A read gives the age, which counts from the start of the read, and so is never too low. Until the
first read, a message gives it only if the observer knows when that was published: it may have
waited in a latched topic, and its stamp is from another clock.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.decision_watch.changes import (
    has_support_age,
    is_proposed_value,
    may_be_forgotten,
)
from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.decide.values.revisions import revision_choice
from swarm_consensus.core.decide.values.types import Decision, Level, is_proposed
from swarm_consensus.views.values import RobotDecision

READ_PERIOD_NS = 9 * SECOND // 10
# A subject without evidence for this long is read only this often.
IDLE_NS = 30 * SECOND
# A proposed value is read only to learn that it was forgotten, which is not worth more bytes.
READ_VALUE_BYTES_MAX = 1_000


@value
class AnswerRead:
    """A read of a robot's answer; `known` is the answer that the view had at `begun_ns`."""

    robot: str
    subject: str
    known: Decision | None
    begun_ns: int


@dataclass(slots=True)
class _Answer:
    decision: Decision
    # Time of the oldest belief that last supported it, on the observer's clock.
    supported_ns: int | None = None
    was_read: bool = False


class SubjectAnswers:
    """The latest answer or expiry of each robot."""

    def __init__(self) -> None:
        self._answers: dict[str, _Answer] = {}
        # Each robot's last answer since its last status; it may be the first of a new boot.
        self._recent: dict[str, Decision] = {}
        self._read_ns: int | None = None
        # When a robot was last asked for an answer that the view lacks.
        self._searched_ns: int | None = None

    def add(self, robot: str, decision: Decision, published_ns: int | None = None) -> bool:
        """
        Add an answer or an expiry, unless it is older than the known one.

        :returns: whether the robot's answer has changed.
        """
        self._recent[robot] = decision
        known = self._answers.get(robot)
        restarts = decision.level is not Level.COMMITTED and may_be_forgotten(decision.subject)
        if known is None or restarts or _order(known.decision) <= _order(decision):
            self._store(robot, decision)
        answer = self._answers[robot]
        if answer is known:
            return False
        if published_ns is not None and has_support_age(decision) and not decision.expired:
            answer.supported_ns = published_ns - round(decision.oldest_age_s * SECOND)
        return True

    def _store(self, robot: str, decision: Decision) -> None:
        known = self._answers.get(robot)
        if known is not None and _says_the_same(known.decision, decision):
            known.decision = decision
        else:
            self._answers[robot] = _Answer(decision)

    def mark(self, robot: str) -> None:
        """Record that a robot's answer belongs to the boot of its latest status."""
        self._recent.pop(robot, None)

    def rebooted(self, robot: str) -> None:
        """Drop a robot's answer unless it may be from the new boot."""
        self._answers.pop(robot, None)
        if robot in self._recent:
            self._store(robot, self._recent[robot])

    def read_due_ns(
        self, heard: Collection[str], believed_ns: int | None, now_ns: int
    ) -> int | None:
        """
        Return when the shown answer should be read; None for never.

        :param believed_ns: when the newest belief on the subject arrived.
        """
        robot = self.foremost(heard)
        if robot not in heard:
            if not heard or believed_ns is None:
                return None
            # A topic keeps only its last messages, so a steady answer may never have arrived.
            return now_ns if self._searched_ns is None else self._searched_ns + IDLE_NS
        answer = self._answers[robot]
        decision = answer.decision
        is_small = len(decision.value) <= READ_VALUE_BYTES_MAX
        if is_proposed_value(decision) and not (is_small and may_be_forgotten(decision.subject)):
            return None
        if self._read_ns is None:
            # New subjects wait for the overdue ones, so that a flood of them starves none.
            return now_ns - READ_PERIOD_NS
        times_ns = (believed_ns, answer.supported_ns)
        is_live = any(at is not None and self._read_ns - at < IDLE_NS for at in times_ns)
        return self._read_ns + (READ_PERIOD_NS if is_live or not answer.was_read else IDLE_NS)

    def begin_read(self, subject: str, heard: Collection[str], now_ns: int) -> AnswerRead:
        """Return the read of the shown answer, or of any robot's if no heard robot has one."""
        robot = self.foremost(heard)
        if robot not in heard:
            self._searched_ns = now_ns
            return AnswerRead(min(heard), subject, None, now_ns)
        self._read_ns = now_ns
        return AnswerRead(robot, subject, self._answers[robot].decision, now_ns)

    def end_read(self, read: AnswerRead, found: Decision | None, applied_index: int) -> None:
        """Add the result of a read; `found` is None if the robot has no decision."""
        answer = self._answers.get(read.robot)
        if answer is None:
            if read.known is not None or found is None:
                return
            self._store(read.robot, found)
        elif answer.decision is read.known:
            if found is None:
                self._forget(read.robot, applied_index)
                return
            self._store(read.robot, found)
        # Otherwise the robot has published meanwhile, and that message may be the newer one.
        answer = self._answers[read.robot]
        if found is not None and _says_the_same(answer.decision, found):
            answer.was_read = True
            answer.supported_ns = None
            if has_support_age(found):
                answer.supported_ns = read.begun_ns - round(found.oldest_age_s * SECOND)

    def _forget(self, robot: str, applied_index: int) -> None:
        """Drop a robot's answer, and all that its log has forgotten."""
        self._answers = {
            other: answer
            for other, answer in self._answers.items()
            if other != robot and not 0 < answer.decision.index <= applied_index
        }
        self._read_ns = None

    def foremost(self, heard: Collection[str]) -> str:
        """Return the robot whose answer stands for the swarm, or ''."""

        def rank(robot: str) -> tuple[object, ...]:
            answer = self._answers[robot]
            order = _order(answer.decision)
            # Fused revisions belong to one robot, so the view stays with the one that it has read.
            shared = (0, 0) if answer.decision.level is Level.FUSED else order
            # Prefer robots with a fresh status; the others' answers may be outdated.
            has_age = answer.supported_ns is not None
            is_in_force = not answer.decision.expired
            return robot in heard, shared, is_in_force, answer.was_read, has_age, order

        return max(sorted(self._answers), key=rank, default='')

    def shown(self, heard: Collection[str], now_ns: int) -> RobotDecision | None:
        """Return the answer that the views show: that of the robot chosen by `foremost`."""
        robot = self.foremost(heard)
        return _row(robot, self._answers[robot], now_ns) if robot else None

    def look(self, now_ns: int) -> dict[str, RobotDecision]:
        """Return the answers, sorted by robot."""
        return {robot: _row(robot, self._answers[robot], now_ns) for robot in sorted(self._answers)}


def _order(decision: Decision) -> tuple[int, int]:
    return decision.index, decision.revision


def _says_the_same(one: Decision, other: Decision) -> bool:
    """Return whether the evidence for one answer also supports the other."""
    is_same_revision = one.level is Level.FUSED or _order(one) == _order(other)
    is_same_choice = revision_choice(one) == revision_choice(other)
    return is_same_revision and is_same_choice and one.status == other.status


def _row(robot: str, answer: _Answer, now_ns: int) -> RobotDecision:
    decision = answer.decision
    supported_ns = answer.supported_ns
    return RobotDecision(
        robot=robot,
        choice=decision.choice,
        confidence=decision.confidence,
        revision=decision.revision,
        level=decision.level.name.lower(),
        status=decision.status.name,
        voters=decision.voters,
        oldest_age_s=None if supported_ns is None else (now_ns - supported_ns) / SECOND,
        expired=decision.expired,
        proposed=is_proposed_value(decision),
        reason=decision.reason,
        numbers=() if is_proposed(decision) else parse_estimates(decision.choice),
    )
