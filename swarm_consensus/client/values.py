"""What the client hands out: frozen values, made from the messages of consensus_node."""

from __future__ import annotations

from dataclasses import fields

from swarm_consensus.client.answers import Answer
from swarm_consensus.client.errors import NoAnswerError
from swarm_consensus.decision import types
from swarm_consensus.decision.types import Status
from swarm_consensus.msg import Decision as DecisionMessage
from swarm_consensus.nodes.convert import decision_from_message, stamp_to_ns
from swarm_consensus.nodes.same_fields import from_message
from swarm_consensus.protocols.values import value
from swarm_consensus.srv import Read

_DECISION_FIELDS = tuple(field.name for field in fields(types.Decision))


@value
class Decision(types.Decision):
    """
    An answer of the swarm, or why there is none.

    :param stamp_ns: when the robot that was asked learned of it, ns of its ROS clock; 0: unknown.
    """

    stamp_ns: int = 0

    @property
    def answered(self) -> bool:
        """Whether it names an answer: DECIDED or LOW_CONFIDENCE."""
        return self.status.answered

    def raise_for_status(self) -> Decision:
        """
        Return itself if it names an answer.

        :raises NoAnswerError: it does not; with status and reason.
        """
        if not self.answered:
            raise NoAnswerError(self.subject, self.status, self.reason)
        return self


def with_stamp(decision: types.Decision, stamp_ns: int = 0) -> Decision:
    """Return a decision as the client's type."""
    fields = {name: getattr(decision, name) for name in _DECISION_FIELDS}
    return Decision(**fields, stamp_ns=stamp_ns)


def decision_from(message: DecisionMessage) -> Decision:
    """
    Return the decision in a message.

    :raises ValueError: a level or status that this version does not know.
    """
    return with_stamp(decision_from_message(message), stamp_to_ns(message.stamp))


@value
class Reading:
    """
    The result of a read.

    :param status: DECIDED if the read was served; otherwise NO_QUORUM, REFUSED or UNKNOWN.
    :param applied_index: log index of the state that was read.
    :param applied_digest: hash chain over the log up to there, hex.
    :param decisions: in log order; for a subject its decision in force, or none.
    :param history_from: decisions with a smaller log index are no longer kept, except those that
        are in force.
    """

    subject: str
    status: Status
    reason: str
    applied_index: int
    applied_digest: str
    decisions: tuple[Decision, ...]
    history_from: int = 0

    @property
    def decision(self) -> Decision | None:
        """Return the newest decision that was read; None where there is none."""
        return self.decisions[-1] if self.decisions else None

    def raise_for_status(self) -> Reading:
        """
        Return itself if the read was served, whether or not there was a decision.

        :raises NoAnswerError: it was not; with status and reason.
        """
        if self.status is not Status.DECIDED:
            raise NoAnswerError(self.subject, self.status, self.reason)
        return self


def reading_from(subject: str, response: Read.Response) -> Reading:
    """
    Return what the `Read` service answered.

    :raises ValueError: a level or status that this version does not know.
    """
    decisions = tuple(map(decision_from, response.decisions))
    return from_message(Reading, response, subject=subject, decisions=decisions)


@value
class Leadership(Answer):
    """
    The result of a transfer of leadership.

    :param status: DECIDED if the target leads; otherwise REFUSED, NO_QUORUM or UNKNOWN.
    :param leader: who leads now, as far as the robot that was asked knows; '': nobody.
    """

    _asked = 'leadership'

    status: Status
    reason: str
    leader: str


@value
class Members(Answer):
    """
    The result of a change of membership.

    :param status: DECIDED if it is in force; otherwise REFUSED, NO_QUORUM or UNKNOWN.
    :param voters: who votes now, as far as the robot that was asked knows.
    :param learners: who holds the log without a vote.
    """

    _asked = 'membership'

    status: Status
    reason: str
    voters: tuple[str, ...]
    learners: tuple[str, ...]


@value
class Progress:
    """
    The evidence on a subject while you wait for its decision.

    :param robots: robots with evidence.
    :param leading: likeliest label; empty: no evidence yet.
    :param confidence: its probability, 0..1.
    """

    robots: tuple[str, ...]
    leading: str
    confidence: float
    has_quorum: bool
