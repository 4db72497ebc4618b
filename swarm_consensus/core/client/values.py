"""Immutable result types of the client. They need no ROS."""

from __future__ import annotations

from dataclasses import fields

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import StampedReading
from swarm_consensus.core.decide.values import types
from swarm_consensus.core.decide.values.estimates import NumberEstimate, parse_estimates
from swarm_consensus.core.decide.values.revisions import revision_choice
from swarm_consensus.core.decide.values.types import Status, is_proposed
from swarm_consensus.core.loop.values.answers import Answer, content
from swarm_consensus.core.loop.values.client_errors import NoAnswerError
from swarm_consensus.core.ros.same_fields import from_message

_DECISION_FIELDS = tuple(field.name for field in fields(types.Decision))


@value
class Decision(types.Decision):
    """
    A decision of the swarm, or the reason why there is none.

    On a subject of numbers, `numbers['height']` is the `NumberEstimate` of each. Its `confidence`
    is 0.95, the probability that an interval holds the true value.

    :param stamp_ns: when the queried robot learned of it, in ns on its ROS clock; 0 if unknown.
        For a read, the time of the read. `oldest_age_s` is the age at this time.
    """

    stamp_ns: int = 0

    def __bool__(self) -> bool:
        return self.answered

    @property
    def answered(self) -> bool:
        """Whether the status is DECIDED or LOW_CONFIDENCE."""
        return self.status.answered

    @property
    def numbers(self) -> dict[str, NumberEstimate]:
        """The estimates by name; empty for a label, a proposed value, and without an answer."""
        estimates = () if is_proposed(self) else parse_estimates(self.choice)
        return {estimate.name: estimate for estimate in estimates}

    @property
    def revision_numbers(self) -> dict[str, NumberEstimate]:
        """The estimates as they were decided; except at FUSED, all robots have the same."""
        estimates = parse_estimates(revision_choice(self)) if self.numbers else ()
        return {estimate.name: estimate for estimate in estimates}

    def raise_for_status(self) -> Decision:
        """
        Return self if the decision has an answer.

        :raises NoAnswerError: there is no answer; includes the status and reason.
        """
        if not self.answered:
            raise NoAnswerError(self.subject, self.status, self.reason)
        return self


def with_stamp(decision: types.Decision, stamp_ns: int = 0) -> Decision:
    """Return a decision as the client's type."""
    fields = {name: getattr(decision, name) for name in _DECISION_FIELDS}
    return Decision(**fields, stamp_ns=stamp_ns)


@content('decisions')
@value
class Reading:
    """
    The result of a read.

    :param status: DECIDED if the read was served; otherwise NO_QUORUM, REFUSED or UNKNOWN.
    :param applied_index: log index of the state that was read.
    :param applied_digest: hash chain over the log up to that index, hex.
    :param decisions: decisions in log order; for a subject, only its current decision, if any.
    :param history_from: decisions before this log index have been discarded, unless they are still
        current.
    """

    subject: str
    status: Status
    reason: str
    applied_index: int
    applied_digest: str
    decisions: tuple[Decision, ...]
    history_from: int = 0

    def __bool__(self) -> bool:
        return self.status is Status.DECIDED

    def _require_content(self) -> None:
        self.raise_for_status()

    @property
    def decision(self) -> Decision | None:
        """The newest decision, or None if there is none; raises `NoAnswerError` if not served."""
        return self.decisions[-1] if self.decisions else None

    def raise_for_status(self) -> Reading:
        """
        Return self if the read was served, even if it found no decision.

        :raises NoAnswerError: the read was not served; includes the status and reason.
        """
        if self.status is not Status.DECIDED:
            raise NoAnswerError(self.subject, self.status, self.reason)
        return self


def reading_of(subject: str, stamped: StampedReading) -> Reading:
    """Convert a response of the local channel to a `Reading`."""
    decisions = tuple([with_stamp(each, stamped.stamp_ns) for each in stamped.response.decisions])
    return from_message(Reading, stamped.response, subject=subject, decisions=decisions)


def awaited_decision(reading: Reading, revision_min: int) -> Decision | None:
    """Return the decision of a read if `decide` would return it without waiting."""
    decision = reading.decision if reading else None
    return decision if decision and decision.revision >= revision_min else None


@value
class Leadership(Answer):
    """
    The result of a leadership transfer.

    :param status: DECIDED if the target leads; otherwise REFUSED, NO_QUORUM or UNKNOWN.
    :param leader: current leader as known to the queried robot; '' if there is none.
    """

    _asked = 'leadership'

    status: Status
    reason: str
    leader: str


@value
class Members(Answer):
    """
    The result of a membership change.

    :param status: DECIDED if the change is in effect; otherwise REFUSED, NO_QUORUM or UNKNOWN.
    :param voters: current voters as known to the queried robot.
    :param learners: robots that replicate the log without voting.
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
    :param leading: most likely label, or the text of the numbers; empty without evidence.
    :param confidence: probability of that label, 0..1.
    """

    robots: tuple[str, ...]
    leading: str
    confidence: float
    has_quorum: bool
