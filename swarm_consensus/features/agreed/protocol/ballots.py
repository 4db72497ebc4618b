"""
Ballots and outcomes of one consensus instance at the agreed level.

An instance is one epoch of one subject. Every robot submits a ballot. All correct robots evaluate
the same ballots with the same rule (rules.py), so their outcomes are byte-identical.
"""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, Bounds
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.policy.tuning import PolicyTuning
from swarm_consensus.core.decide.values.types import ANY_REVISION, Decision, Level, Status

REASON_CHARACTERS_MAX = 1024
_REASON = Bounds(length_max=REASON_CHARACTERS_MAX)
# In stored ballots without a proposal, this `expected_revision` enables the contradiction check.
_STORED_CHECK_MARK = -2


@value
class Ballot:
    """
    The input of one robot. `Ballot()` is an abstention.

    :param labels_hash: hash of the labels that the evidence covers; 0 without evidence.
    :param log_likelihood: natural-log likelihood of each label; () without evidence.
    :param late: whether the subject's deadline has passed on this robot.
    :param choice: proposed text, or ''; must be a label if the subject has labels.
    :param value: proposed bytes.
    :param expected_revision: revision that the subject must have for the proposal to count, or
        ANY_REVISION.
    :param request_id: ID of the request that made the proposal, or ''.
    :param has_current_rules: whether the epoch is checked for contradictions, and the evidence may
        replace a guess with `revise: never`. Every ballot is cast with it. Stored ballots may lack
        it, and their epoch must keep the outcome that it had.
    """

    labels_hash: int = 0
    log_likelihood: tuple[float, ...] = ()
    late: bool = False
    choice: str = ''
    value: bytes = b''
    expected_revision: Annotated[int, SIGNED] = ANY_REVISION
    request_id: str = ''
    has_current_rules: Annotated[bool, Bounds(omit_zero=True)] = False

    @property
    def has_proposal(self) -> bool:
        """Return whether the ballot contains a proposal."""
        return bool(self.choice or self.value)

    @property
    def enables_contradiction_check(self) -> bool:
        """Return whether the ballot has the current rules, or the stored mark of the check."""
        has_stored_mark = self.expected_revision == _STORED_CHECK_MARK and not self.has_proposal
        return self.has_current_rules or has_stored_mark

    def with_current_rules(self) -> Ballot:
        """Return the ballot with `has_current_rules`."""
        return replace(self, has_current_rules=True)

    @property
    def has_content(self) -> bool:
        """Return whether the ballot contains evidence or a proposal."""
        return bool(self.log_likelihood) or self.has_proposal


@value
class TunedBallot:
    """The input of a robot whose log has tuned the subject."""

    ballot: Ballot
    tuning: PolicyTuning


@value
class RequestEnd:
    """
    Result of one robot's proposal in an epoch.

    :param robot: robot that submitted the ballot; another robot may use the same request ID.
    :param status: DECIDED or LOW_CONFIDENCE if the proposal is in force; REFUSED if it did not
        count or something else was decided; UNDECIDED if it counted but the epoch decided nothing.
    :param reason: reason for a refusal.
    """

    robot: str
    request_id: str
    status: Status
    reason: Annotated[str, _REASON] = ''


@value
class EpochOutcome:
    """
    Result of one epoch of a subject, and the decision in force after it.

    :param epoch: epoch number, starting at 1.
    :param status: status of this epoch: DECIDED, LOW_CONFIDENCE or UNDECIDED.
    :param reason: why the epoch decided nothing, or that the robots disagree; otherwise ''.
    :param requests: results of the proposals that have a request ID, in robot order.
    :param revision: number of decisions on the subject so far; the newest is in force. An epoch
        that confirms the current decision does not increment it.
    :param decided_epoch: epoch of the current decision; 0 if there is none.
    :param decided_status: status of the current decision, DECIDED or LOW_CONFIDENCE; UNDECIDED if
        there is none.
    :param choice: choice of the current decision.
    :param value: value of the current decision.
    :param confidence: confidence of the current decision, 0..1.
    :param proposer: first robot that proposed the current decision; '' if it came from evidence.
    :param voters: robots that support the current decision, in order.
    """

    epoch: int
    status: Status = Status.UNDECIDED
    reason: Annotated[str, _REASON] = ''
    requests: tuple[RequestEnd, ...] = ()
    revision: int = 0
    decided_epoch: int = 0
    decided_status: Status = Status.UNDECIDED
    choice: str = ''
    value: bytes = b''
    confidence: float = 0.0
    proposer: str = ''
    voters: tuple[str, ...] = ()

    @property
    def request_ids(self) -> tuple[str, ...]:
        """Return the request IDs of the ballots, in robot order."""
        return tuple([end.request_id for end in self.requests])

    def request_result(self, robot: str, request_id: str) -> RequestEnd | None:
        """Return the result of a robot's request, or None if it was not in this epoch."""
        for end in self.requests:
            if end.robot == robot and end.request_id == request_id:
                return end
        return None


def in_force(subject: str, outcome: EpochOutcome) -> Decision | None:
    """Return the decision in force after an epoch, or None if there is none yet."""
    if not outcome.revision:
        return None
    is_guess = outcome.status is outcome.decided_status is Status.LOW_CONFIDENCE
    return _decision(subject, outcome, outcome.decided_status, outcome.reason if is_guess else '')


def answer(subject: str, outcome: EpochOutcome, end: RequestEnd) -> Decision:
    """Return the response to a request: the current decision with the request's status."""
    return _decision(subject, outcome, end.status, end.reason or outcome.reason)


def _decision(subject: str, outcome: EpochOutcome, status: Status, reason: str) -> Decision:
    # Index and term apply only to the log, and each robot measures its own latency.
    return Decision(
        subject=subject,
        revision=outcome.revision,
        choice=outcome.choice,
        value=outcome.value,
        confidence=outcome.confidence,
        level=Level.AGREED,
        status=status,
        index=0,
        term=0,
        proposer=outcome.proposer,
        voters=outcome.voters,
        latency_s=0.0,
        reason=reason,
        robots=len(outcome.voters),
    )
