"""The id of a decision, which has all that is needed to find it in a robot's event log."""

from __future__ import annotations

from collections.abc import Sequence
import re

from swarm_consensus.core.base.units import MILLISECOND, MS_PER_S
from swarm_consensus.core.base.values import value
from swarm_consensus.views.values import DecisionLine, SubjectView

_ID = re.compile(r'(\d{1,14}):([^:]*):(fused|agreed|committed):(\d{1,10}):(.*)', re.DOTALL)
# The seconds of a ROS stamp have 31 bits, and a search begins a little after the time.
_TIME_MS_MAX = (2**31 - 60) * MS_PER_S


@value
class DecisionId:
    """
    The id of a decision; `str()` gives its text.

    :param time_ms: the stamp of the robot's message, or the `published_ns` of its record in the
        stream `decisions`, in ms. The two differ under simulated time. 0 means the newest such
        decision.
    :param robot: a robot that published the decision.
    :param level: 'fused', 'agreed' or 'committed'.
    """

    time_ms: int
    robot: str
    level: str
    revision: int
    subject: str

    def __str__(self) -> str:
        return f'{self.time_ms}:{self.robot}:{self.level}:{self.revision}:{self.subject}'

    @classmethod
    def parse(cls, text: str) -> DecisionId:
        """
        Return the id with this text.

        :raises ValueError: the text is not an id.
        """
        found = _ID.fullmatch(text)
        if found is None or int(found[1]) > _TIME_MS_MAX:
            raise ValueError('the id of a decision has the form TIME:ROBOT:LEVEL:REVISION:SUBJECT')
        return cls(int(found[1]), found[2], found[3], int(found[4]), found[5])


def decision_id(line: DecisionLine) -> str:
    """Return the id of a line of the decision log."""
    # An expiry or a return is the report of a robot, whichever one proposed the decision.
    is_report = line.expired or line.returned
    robot = line.proposer if line.proposer and not is_report else line.known_by[0]
    time_ms = max(0, line.time_ns // MILLISECOND)
    return str(DecisionId(time_ms, robot, line.level, line.revision, line.subject))


def answer_id(subject: SubjectView, lines: Sequence[DecisionLine]) -> str:
    """Return the id of a subject's current answer, or '' if it has none."""
    answer = subject.answer
    if answer is None:
        return ''
    wanted = (subject.subject, answer.level, answer.revision, answer.expired)
    for line in reversed(lines):
        given = (line.subject, line.level, line.revision, line.expired)
        if given == wanted and answer.robot in line.known_by:
            return decision_id(line)
    return str(DecisionId(0, answer.robot, answer.level, answer.revision, subject.subject))
