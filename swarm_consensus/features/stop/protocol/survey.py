"""
Polls robots for their motion state; peers relay the questions and reports.

A report's validity is measured from the *question* it answers, and does not exceed the time for
which a robot that reports rest must stay at rest (`StopConfig`). A valid report is therefore still
true, whatever its latency.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import NamedTuple

from swarm_consensus.features.stop.protocol.messages import Motion, MotionQuery, MotionReport


class _Answer(NamedTuple):
    """A robot's motion, and the time and number of the question that it answers."""

    asked_at: int
    number: int
    motion: Motion


class Survey:
    """
    The questions and reports known to one robot.

    :param valid_ticks: how long an answer stays valid, measured from the question.
    :ivar holds: latest reported reason, other than a stop, why each robot is held; '' if it is not.
    """

    def __init__(self, robot: str, incarnation: int, valid_ticks: int) -> None:
        self._robot = robot
        self._incarnation = incarnation
        self._valid_ticks = valid_ticks
        self._last_question = 0
        # Send times of this robot's questions; the leader may still answer an expired one.
        self._asked_at: dict[int, int] = {}
        # Latest question from each peer, with its arrival time.
        self._questions: dict[str, tuple[MotionQuery, int]] = {}
        self._reports: dict[str, MotionReport] = {}
        self._gathered: dict[str, _Answer] = {}
        self.holds: dict[str, str] = {}
        self._last_report = 0
        # Questions and reports waiting to be sent or relayed.
        self._new_questions: dict[str, MotionQuery] = {}
        self._new_reports: dict[str, MotionReport] = {}
        self.must_answer = False

    @property
    def last_question(self) -> int:
        """Return the number of the last question; 0 before the first."""
        return self._last_question

    @property
    def has_new_reports(self) -> bool:
        """Return whether there are peer reports to relay."""
        return bool(self._new_reports)

    @property
    def has_new_questions(self) -> bool:
        """Return whether there are questions to send or relay."""
        return bool(self._new_questions)

    def queue_question(self, now: int) -> int:
        """Queue a question for all robots and return its number."""
        self._new_questions[self._robot] = self.create_question(now)
        return self._last_question

    def create_question(self, now: int) -> MotionQuery:
        """Return this robot's next question."""
        self._asked_at = {
            n: at for n, at in self._asked_at.items() if now - at <= 2 * self._valid_ticks
        }
        self._last_question += 1
        self._asked_at[self._last_question] = now
        return MotionQuery(self._robot, self._incarnation, self._last_question)

    def receive_gathered(
        self, question: MotionQuery, delay_ticks: int, motions: Mapping[str, Motion], now: int
    ) -> None:
        """Take the answers to a question that the leader asked at least so long after this one."""
        asked_at = self._asked_at.get(question.number)
        is_own = (question.robot, question.incarnation) == (self._robot, self._incarnation)
        if is_own and asked_at is not None:
            asked_at = min(asked_at + delay_ticks, now)
            for robot, motion in motions.items():
                if robot not in self._gathered or self._gathered[robot].asked_at <= asked_at:
                    self._gathered[robot] = _Answer(asked_at, question.number, motion)

    def receive(
        self,
        questions: Collection[MotionQuery],
        reports: Collection[MotionReport],
        holds: Mapping[str, str],
        members: Collection[str],
        now: int,
    ) -> None:
        """Process received questions and reports, ignoring stale ones and non-members."""
        for question in questions:
            robot = question.robot
            if robot == self._robot or robot not in members:
                continue
            known = self._questions.get(robot)
            order = question.incarnation, question.number
            if known is None or order > (known[0].incarnation, known[0].number):
                self._questions[robot] = question, now
                self._new_questions[robot] = question
                self.must_answer = True
        for report in reports:
            robot = report.robot
            if robot == self._robot or robot not in members:
                continue
            before = self._reports.get(robot)
            order = report.incarnation, report.number
            if before is None or order > (before.incarnation, before.number):
                self._reports[robot] = report
                self._new_reports[robot] = report
                self.holds[robot] = holds.get(robot, '')

    def create_report(self, motion: Motion, now: int) -> MotionReport:
        """Create this robot's report in answer to all recent questions."""
        self._last_report += 1
        answers = [
            question for question, at in self._questions.values() if now - at <= self._valid_ticks
        ]
        self.must_answer = False
        return MotionReport(
            self._robot, self._incarnation, self._last_report, motion, tuple(answers)
        )

    def take_questions(self) -> tuple[MotionQuery, ...]:
        """Remove and return the questions to send or relay."""
        taken = self._new_questions
        self._new_questions = {}
        return tuple(taken.values())

    def take_reports(self) -> tuple[MotionReport, ...]:
        """Remove and return the peer reports to relay."""
        taken = self._new_reports
        self._new_reports = {}
        return tuple(taken.values())

    def last_answered_question(self, robot: str) -> int:
        """Return the number of the last question that a robot answered, or 0 if none."""
        report = self._reports.get(robot)
        for question in () if report is None else report.answers:
            if (question.robot, question.incarnation) == (self._robot, self._incarnation):
                return question.number
        return 0

    def motion_of(self, robot: str, since: int, now: int) -> Motion | None:
        """
        Return the motion state of another robot, or None if it is unknown.

        :param since: lowest question number whose answer is accepted.
        """
        number = self.last_answered_question(robot)
        answer = self._gathered.get(robot)
        asked_at = self._asked_at.get(number)
        if asked_at is not None and (answer is None or asked_at >= answer.asked_at):
            answer = _Answer(asked_at, number, self._reports[robot].motion)
        if answer is None or answer.number < since or now - answer.asked_at > self._valid_ticks:
            return None
        return answer.motion
