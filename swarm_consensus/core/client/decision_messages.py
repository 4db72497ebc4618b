"""Converts the ROS messages on decisions to the client's types."""

from __future__ import annotations

from swarm_consensus.core.client.values import Decision, Reading, with_stamp
from swarm_consensus.core.ros.convert import decision_from_message, stamp_to_ns
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.msg import Decision as DecisionMessage
from swarm_consensus.srv import Read


def decision_from(message: DecisionMessage) -> Decision:
    """
    Return the decision in a message.

    :raises ValueError: the level or status is unknown to this version.
    """
    return with_stamp(decision_from_message(message), stamp_to_ns(message.stamp))


def reading_from(subject: str, response: Read.Response) -> Reading:
    """
    Convert a `Read` response to a `Reading`.

    :raises ValueError: the level or status is unknown to this version.
    """
    decisions = tuple(map(decision_from, response.decisions))
    return from_message(Reading, response, subject=subject, decisions=decisions)
