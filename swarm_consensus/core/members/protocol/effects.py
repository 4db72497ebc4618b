"""The effects of one membership step, as an immutable, unordered batch."""

from __future__ import annotations

from enum import IntEnum

from swarm_consensus.core.base.values import value
from swarm_consensus.core.members.protocol.messages import Message


@value
class SwimSend:
    """
    A message to send.

    :param to: recipients, never including this robot; () for all robots.
    """

    to: tuple[str, ...]
    message: Message


class News(IntEnum):
    """Type of a locally observed membership event."""

    JOINED = 1  # the robot was previously unknown
    SUSPECTED = 2  # a peer cannot reach the robot
    REFUTED = 3  # the robot refuted a suspicion
    DIED = 4  # the suspicion timed out
    LEFT = 5  # the robot announced that it is leaving
    RETURNED = 6  # the robot is back after dying or leaving
    REBOOTED = 7  # the robot rebooted without being declared dead
    FORGOTTEN = 8  # the robot was gone so long that its entry was removed


@value
class MemberEvent:
    """
    A membership event for one robot.

    :param incarnation: incarnation of the affected boot.
    :param accuser: for SUSPECTED and DIED, the robot that could not reach it.
    """

    news: News
    robot: str
    incarnation: int
    accuser: str = ''


@value
class SwimEffects:
    """
    One batch of effects.

    :param events: events to report, in order.
    """

    send: tuple[SwimSend, ...] = ()
    events: tuple[MemberEvent, ...] = ()
