"""
State of one AGREED subject on one robot: its inputs and pending requests.

This module decides when to submit a ballot; `subjects.py` manages all subjects and calls the
agreement.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import DecisionReadRequest, ProposeRequest
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import is_within_tolerance
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.agreed.protocol.ballots import Ballot, EpochOutcome
from swarm_consensus.features.agreed.runtime.beliefs import OwnBelief, OwnEvidence

# Size of an epoch's first frames, excluding the value.
BEGIN_BYTES = 1_000
# Maximum time that a proposal waits for the byte budget before its epoch starts.
BEGIN_PATIENCE_NS = SECOND


@dataclass(slots=True)
class Proposal:
    """
    A local proposal whose outcome is not known yet.

    :ivar deadline_ns: latest deadline among the waiting callers.
    :ivar waiting: waiting requests and their arrival times; several may share a request id. Empty
        if the deadline passed before the proposal's epoch ended.
    :ivar named: whether the caller supplied the request id.
    :ivar epoch: epoch that contains the proposal; 0 if there is none.
    :ivar due_ns: earliest time to submit the proposal.
    :ivar reason: why the proposal's last epoch was undecided.
    """

    ballot: Ballot
    named: bool = False
    deadline_ns: int = 0
    waiting: list[tuple[ProposeRequest, int]] = field(default_factory=list)
    epoch: int = 0
    due_ns: int = 0
    reason: str = ''


@value
class OwnBallot:
    """
    An in-flight ballot of this robot.

    :param number: sequence number among this robot's ballots for the subject.
    :param request_id: id of the proposal in the ballot; '' if there is none.
    :param evidence: number of the evidence in the ballot; 0 if there is none.
    :param begun_ns: when this robot started the epoch or learned of it.
    """

    number: int
    request_id: str
    evidence: int
    late: bool
    begun_ns: int = 0


@dataclass(slots=True)
class Read:
    """A linearizable read, which waits for the outcome of a ballot submitted after it."""

    request: DecisionReadRequest
    deadline_ns: int
    after: int


@dataclass(slots=True)
class AgreedSubject:
    """
    A subject with pending work on this robot.

    :ivar belief: this robot's belief; None if it has not observed the subject.
    :ivar first_ns: when the round's first evidence arrived; None if no round is open.
    :ivar born_ns: sensor time of that evidence.
    :ivar is_unchallenged: whether the subject's table gives no reason to replace the decision.
    :ivar opened: time at which we learned of each epoch that still lacks our input.
    :ivar own_ballots: our in-flight ballots, by epoch.
    :ivar reason: why the last epoch was undecided.
    :ivar put_ns: when this robot last submitted an input.
    """

    policy: Policy
    belief: OwnBelief | None = None
    first_ns: int | None = None
    born_ns: int = 0
    is_unchallenged: bool = False
    proposals: dict[str, Proposal] = field(default_factory=dict)
    reads: list[Read] = field(default_factory=list)
    opened: dict[int, int] = field(default_factory=dict)
    own_ballots: dict[int, OwnBallot] = field(default_factory=dict)
    ballots: int = 0
    reason: str = ''
    has_reported_no_quorum: bool = False
    put_ns: int = 0

    @property
    def is_idle(self) -> bool:
        """Whether the subject has no pending work."""
        return not (
            self.proposals
            or self.reads
            or self.opened
            or self.own_ballots
            or self.first_ns is not None
        )

    # -- ballots -----------------------------------------------------------------------------------

    def valid_evidence(self, now_ns: int, outcome: EpochOutcome) -> OwnEvidence | None:
        """Return the currently valid evidence, if any."""
        limit_ns = self.policy.evidence_age_max_ns
        if self.belief is None or is_final(self.policy, outcome):
            return None
        if self.is_unchallenged and not self.confirms_decision(outcome):
            # An epoch may leave out f ballots, and a dissenter could win among the others.
            return None
        evidence = self.belief.evidence
        return None if limit_ns and now_ns - evidence.born_ns > limit_ns else evidence

    def is_past_deadline(self, now_ns: int) -> bool:
        """Return whether the round's deadline has passed on this robot."""
        return self.first_ns is not None and now_ns - self.first_ns >= self.policy.deadline_ns

    def next_proposal(self) -> Proposal | None:
        """Return the next proposal to submit, even if it is not due yet."""
        waiting = [proposal for proposal in self.proposals.values() if not proposal.epoch]
        return min(waiting, key=lambda proposal: proposal.due_ns, default=None)

    def wants_epoch(self, now_ns: int, outcome: EpochOutcome, has_quorum: bool) -> bool:
        """
        Return whether this robot has input that is not in an epoch yet.

        :param has_quorum: whether enough robots are reachable to finish an epoch; evidence is held
            back until then.
        """
        proposal = self.next_proposal()
        if proposal is not None and proposal.due_ns <= now_ns:
            return True
        newest = max((mine.number for mine in self.own_ballots.values()), default=0)
        if any(read.after >= newest for read in self.reads):
            return True
        evidence = self.valid_evidence(now_ns, outcome)
        if evidence is None or self.belief is None or self.first_ns is None or not has_quorum:
            return False
        if any(mine.evidence for mine in self.own_ballots.values()) or self.confirms_decision(
            outcome
        ):
            return False
        is_new = evidence.number > self.belief.tried or self.is_past_deadline(now_ns)
        return is_new and now_ns >= self.belief.retry_ns

    def may_begin_epoch(self, room: int, now_ns: int) -> bool:
        """Return whether the byte budget allows an epoch to start, or the wait has timed out."""
        proposal = self.next_proposal()
        if proposal is None:
            return room >= BEGIN_BYTES
        enough = room >= BEGIN_BYTES + len(proposal.ballot.value)
        return enough or now_ns - max(proposal.due_ns, self.put_ns) >= BEGIN_PATIENCE_NS

    def confirms_decision(self, outcome: EpochOutcome) -> bool:
        """Return whether the evidence only confirms the current, already firm decision."""
        if self.belief is None or outcome.decided_status is not Status.DECIDED:
            return False
        if numbers := self.policy.numbers:
            values = self.belief.evidence.log_likelihood[: len(numbers)]
            return is_within_tolerance(numbers, outcome.choice, values)
        return self.policy.labels[self.belief.evidence.best] == outcome.choice

    def next_ballot(self, now_ns: int, outcome: EpochOutcome) -> tuple[Ballot, OwnBallot]:
        """Build this robot's next ballot, possibly empty, and its tracking record."""
        evidence = self.valid_evidence(now_ns, outcome)
        # A proposal awaiting a retry is piggybacked on any ballot.
        proposal = self.next_proposal()
        late = self.is_past_deadline(now_ns)
        said = Ballot() if proposal is None else proposal.ballot
        if evidence is not None:
            said = replace(
                said,
                labels_hash=evidence.labels_hash,
                log_likelihood=evidence.log_likelihood,
                late=late,
            )
        self.ballots += 1
        mine = OwnBallot(
            self.ballots, said.request_id, 0 if evidence is None else evidence.number, late
        )
        return said, mine

    # -- rounds ------------------------------------------------------------------------------------

    def set_policy(self, policy: Policy) -> None:
        """Use the policy in force. Evidence that did not meet another one is tried again."""
        if policy is not self.policy and self.belief is not None:
            self.belief.tried = 0
        self.policy = policy

    def open_round(self, now_ns: int) -> None:
        """Start the deadline for this robot's belief, unless it already runs."""
        if self.first_ns is None and self.belief is not None:
            self.first_ns = now_ns
            self.born_ns = self.belief.evidence.born_ns

    def latency_ns(self, now_ns: int) -> int:
        """Return the age of the oldest pending evidence, proposal or epoch; 0 if there is none."""
        begun = [
            asked_ns for proposal in self.proposals.values() for _, asked_ns in proposal.waiting
        ]
        begun += self.opened.values()
        if self.first_ns is not None:
            begun.append(min(self.first_ns, self.born_ns))
        return max(0, now_ns - min(begun, default=now_ns))

    def on_epoch_ended(self, outcome: EpochOutcome, retry_ns: int, *, was_counted: bool) -> None:
        """Close the round if an epoch has an answer, or else record why it has none."""
        if was_counted and self.belief is not None:
            # Do not resubmit counted evidence immediately, even if it was outvoted.
            self.belief.tried = self.belief.evidence.number
            self.belief.retry_ns = retry_ns
        if outcome.status.answered:
            self.close_round()
        else:
            self.reason = outcome.reason

    def close_round(self) -> None:
        """Close the round; a new belief opens another."""
        self.first_ns = None
        self.has_reported_no_quorum = False
        self.reason = ''


def is_final(policy: Policy, outcome: EpochOutcome) -> bool:
    """Return whether evidence can no longer change the decision after an epoch."""
    return outcome.decided_status is Status.DECIDED and not policy.revise
