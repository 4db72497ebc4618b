"""Fleet stop messages. The protocol tolerates duplication, loss and reordering."""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
import re
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value

# Maximum number of active stops; a robot at this limit is already stopped.
STOPS_MAX = 256
ROBOTS_MAX = 4096
DELAY_MS_MAX = 60_000
# The reason for a hold other than a stop starts with HELD and is truncated to REASON_MAX
# characters.
HELD = 'held'
REASON_MAX = 240

# The owner of a stop from `swarm stop`, the dashboard or a button. Only a release of all ends it.
PERSON = ''
# The owner of a stop whose caller gave none. Each such stop may be that of another program.
UNNAMED = 'unnamed'
OWNER_CHARACTERS_MAX = 64
_OWNER = re.compile(rf'[A-Za-z0-9_-]{{0,{OWNER_CHARACTERS_MAX}}}')

Order = tuple[int, int]
# Stops that supersede each other: the robot, the owner, and the order of an unnamed stop.
Series = tuple[str, str, Order | None]


@value
class Stop:
    """
    A stop requested at a robot. It supersedes the earlier stops of its series.

    :param incarnation: boot of the requesting robot.
    :param number: sequence number of the stop within that boot, starting at 1.
    :param owner: the caller that may release the stop without asking for all.
    """

    robot: str
    incarnation: int
    number: int
    owner: Annotated[str, Bounds(length_max=OWNER_CHARACTERS_MAX, omit_zero=True)] = PERSON

    @property
    def series(self) -> Series:
        """Return a key that only stops of the same caller at the same robot share."""
        return self.robot, self.owner, self.order if self.owner == UNNAMED else None

    @property
    def order(self) -> Order:
        """Return a sort key that increases with each stop of the robot."""
        return self.incarnation, self.number

    @property
    def name(self) -> str:
        """Return the human-readable name of the stop."""
        name = f'{self.robot}:{self.incarnation}#{self.number}'
        return name if self.owner == PERSON else f'{name}/{self.owner}'


def is_owner(text: str) -> bool:
    """Return whether a text is a valid owner of stops."""
    return _OWNER.fullmatch(text) is not None


def newest_stops(stops: Iterable[Stop]) -> tuple[Stop, ...]:
    """Return the stops that no other supersedes, sorted by robot and order."""
    ordered = sorted(stops, key=lambda stop: (stop.robot, stop.order))
    newest = {stop.series: stop for stop in ordered}
    return tuple(stop for stop in ordered if newest[stop.series] is stop)


def parse_stop(name: str) -> Stop:
    """
    Parse the name of a stop.

    :raises ValueError: if the name is invalid.
    """
    robot, _, rest = name.rpartition(':')
    order, _, owner = rest.partition('/')
    incarnation, _, number = order.partition('#')
    if not (robot and incarnation.isdecimal() and number.isdecimal() and is_owner(owner)):
        raise ValueError(f"'{name}' is not the name of a stop, such as robot_1:1700000000000#1")
    return Stop(robot, int(incarnation), int(number), owner)


class Motion(IntEnum):
    """Self-reported motion state of a robot; the numeric values are stable."""

    AT_REST = 1
    STOPPING = 2
    # No motion data: no velocity_gate is running, or it has no odometry.
    UNKNOWN = 3
    # The robot has no active stop: all stops known to it have been released.
    RELEASED = 4


@value
class MotionQuery:
    """Request for the motion state of all robots; the number increases with each one."""

    robot: str
    incarnation: int
    number: int


@value
class MotionReport:
    """
    Report of a robot's motion state.

    :param number: sequence number of the report within the boot; the highest wins.
    :param answers: questions that the robot had received when it created the report.
    """

    robot: str
    incarnation: int
    number: int
    motion: Motion
    answers: Annotated[tuple[MotionQuery, ...], Bounds(length_max=STOPS_MAX)]


@value
class StopNews:
    """
    Message with a robot's known stops and its own or relayed questions and reports.

    :param stops: all active stops known to the sender.
    """

    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)]
    questions: Annotated[tuple[MotionQuery, ...], Bounds(length_max=STOPS_MAX)] = ()
    reports: Annotated[tuple[MotionReport, ...], Bounds(length_max=STOPS_MAX)] = ()


@value
class HoldReport:
    """Reason, other than a stop, why a robot is held; sent with its MotionReport."""

    robot: str
    reason: Annotated[str, Bounds(length_max=REASON_MAX)]


@value
class HoldNews:
    """A StopNews bundled with hold reasons, so that no report arrives without its reason."""

    news: StopNews
    holds: Annotated[tuple[HoldReport, ...], Bounds(length_max=STOPS_MAX)]


@value
class MotionsWanted:
    """
    Asks the leader for the answers to its own questions, in place of a question to all robots.

    :param stops: the sender's own active stops, which those questions must carry.
    """

    question: MotionQuery
    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)]


@value
class GatheredMotions:
    """
    The leader's response to `MotionsWanted`.

    :param delay_ms: from the arrival of that request until the leader asked; may be negative.
    :param robots_hash: identifies the sorted robots, for each of which `motions` has a byte.
    :param motions: a `Motion`, or 0 for a robot that has not answered.
    """

    question: MotionQuery
    delay_ms: Annotated[int, Bounds(minimum=-DELAY_MS_MAX, maximum=DELAY_MS_MAX)]
    robots_hash: int
    motions: Annotated[bytes, Bounds(length_max=ROBOTS_MAX)]


@value
class RobotMotion:
    """
    Motion state of one robot in the swarm.

    :param motion: the motion state; None if the robot did not answer.
    :param reason: why the robot is not known to be at rest. Starts with `held` if something other
        than a stop holds the robot.
    """

    robot: str
    motion: Motion | None
    reason: str = ''
