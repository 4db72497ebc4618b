"""What robots say to each other about stops. Repeating, losing or reordering it does no harm."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.protocols.bounds import Bounds
from swarm_consensus.protocols.values import value

# Robots whose stops are remembered one by one; a robot that knows so many is stopped in any case.
STOPS_MAX = 256
# The reason of each hold that is not a stop begins with HELD, and is cut to REASON_MAX characters.
HELD = 'held'
REASON_MAX = 240

Order = tuple[int, int]


@value
class Stop:
    """
    A stop that somebody called at a robot. Of two stops of a robot only the later one counts.

    :param incarnation: boot of that robot.
    :param number: of the stop in that boot, from 1.
    """

    robot: str
    incarnation: int
    number: int

    @property
    def order(self) -> Order:
        """Return what grows with each stop of the robot."""
        return self.incarnation, self.number

    @property
    def name(self) -> str:
        """Return how people name it."""
        return f'{self.robot}:{self.incarnation}#{self.number}'


def parse_stop(name: str) -> Stop:
    """
    Return the stop of a name.

    :raises ValueError: it is the name of none.
    """
    robot, _, rest = name.rpartition(':')
    incarnation, _, number = rest.partition('#')
    if not (robot and incarnation.isdecimal() and number.isdecimal()):
        raise ValueError(f"'{name}' is not the name of a stop, such as robot_1:1700000000000#1")
    return Stop(robot, int(incarnation), int(number))


class Motion(IntEnum):
    """How a robot moves, as it says itself; the numbers never change their meaning."""

    AT_REST = 1
    STOPPING = 2
    # Nothing tells whether it moves: no velocity_gate runs, or it has no odometry.
    UNKNOWN = 3
    # No stop holds there, as all that it knew have been released.
    RELEASED = 4


@value
class Question:
    """A robot wants to know how all are moving; its next question has a larger number."""

    robot: str
    incarnation: int
    number: int


@value
class MotionReport:
    """
    How a robot moves.

    :param number: of the report in that boot; the latest counts.
    :param answers: questions that had reached the robot when it said so.
    """

    robot: str
    incarnation: int
    number: int
    motion: Motion
    answers: Annotated[tuple[Question, ...], Bounds(length_max=STOPS_MAX)]


@value
class StopNews:
    """
    What a robot knows, or has just heard of others.

    :param stops: all that hold as far as the sender knows.
    """

    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)]
    questions: Annotated[tuple[Question, ...], Bounds(length_max=STOPS_MAX)] = ()
    reports: Annotated[tuple[MotionReport, ...], Bounds(length_max=STOPS_MAX)] = ()


@value
class HoldReport:
    """Why a robot is held, apart from stops; belongs to its MotionReport in the same message."""

    robot: str
    reason: Annotated[str, Bounds(length_max=REASON_MAX)]


@value
class HoldNews:
    """Replaces a StopNews with reports of held robots, so that no report loses its reason."""

    news: StopNews
    holds: Annotated[tuple[HoldReport, ...], Bounds(length_max=STOPS_MAX)]
