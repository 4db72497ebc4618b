"""
How the robots move, as they say themselves: questions go out, reports come back, through others.

A report counts for as long after the *question* that it answers as a robot that says that it is at
rest stays so in any case (`StopConfig`). So however long it was on its way, it is still true.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from swarm_consensus.protocols.stop.messages import Motion, MotionReport, Question


class Survey:
    """
    The questions and reports that one robot knows.

    :param valid_ticks: how long after a question an answer to it counts.
    :ivar holds: why each robot is held, apart from stops, by its newest report; '': it is not.
    """

    def __init__(self, robot: str, incarnation: int, valid_ticks: int) -> None:
        self._robot = robot
        self._incarnation = incarnation
        self._valid = valid_ticks
        self._number = 0
        # When each question of this robot was asked, while its answers count.
        self._asked: dict[int, int] = {}
        # The newest of each other robot, and when it came.
        self._questions: dict[str, tuple[Question, int]] = {}
        self._reports: dict[str, MotionReport] = {}
        self.holds: dict[str, str] = {}
        self._reported = 0
        # What is to be said, or passed on.
        self._new_questions: dict[str, Question] = {}
        self._new_reports: dict[str, MotionReport] = {}
        self.must_answer = False

    @property
    def number(self) -> int:
        """Return the number of the last question; 0 before the first."""
        return self._number

    @property
    def has_new_reports(self) -> bool:
        """Return whether there are reports of others to pass on."""
        return bool(self._new_reports)

    @property
    def has_new_questions(self) -> bool:
        """Return whether there are questions to ask or to pass on."""
        return bool(self._new_questions)

    def ask(self, now: int) -> int:
        """Ask all robots; returns the number of the question."""
        self._asked = {n: at for n, at in self._asked.items() if now - at <= self._valid}
        self._number += 1
        self._asked[self._number] = now
        question = Question(self._robot, self._incarnation, self._number)
        self._new_questions[self._robot] = question
        return self._number

    def hear(
        self,
        questions: Collection[Question],
        reports: Collection[MotionReport],
        holds: Mapping[str, str],
        members: Collection[str],
        now: int,
    ) -> None:
        """Take in what others say, as far as it is news, and about members."""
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
                self._reports[robot] = self._new_reports[robot] = report
                self.holds[robot] = holds.get(robot, '')

    def report(self, motion: Motion, now: int) -> MotionReport:
        """Return what this robot says of itself, to all who have asked lately."""
        self._reported += 1
        answers = [each for each, at in self._questions.values() if now - at <= self._valid]
        self.must_answer = False
        return MotionReport(self._robot, self._incarnation, self._reported, motion, tuple(answers))

    def take_questions(self) -> tuple[Question, ...]:
        """Return the questions to ask and to pass on, once."""
        taken, self._new_questions = self._new_questions, {}
        return tuple(taken.values())

    def take_reports(self) -> tuple[MotionReport, ...]:
        """Return the reports of others to pass on, once."""
        taken, self._new_reports = self._new_reports, {}
        return tuple(taken.values())

    def answered(self, robot: str) -> int:
        """Return the number of the last question that a robot has answered; 0: none."""
        report = self._reports.get(robot)
        for question in () if report is None else report.answers:
            if (question.robot, question.incarnation) == (self._robot, self._incarnation):
                return question.number
        return 0

    def motion(self, robot: str, since: int, now: int) -> Motion | None:
        """
        Return how another robot moves; None: that is not known.

        :param since: number of the first question whose answer counts.
        """
        number = self.answered(robot)
        asked_at = self._asked.get(number)
        if number < since or asked_at is None or now - asked_at > self._valid:
            return None
        return self._reports[robot].motion
