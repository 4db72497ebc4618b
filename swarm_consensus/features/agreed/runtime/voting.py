"""
When this robot casts a ballot on a subject, and when it gives up a round.

`AgreedSubjects.submit_ballots` calls it for each open subject; ballots go to `Agreement.propose`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.tuning import PoliciesInForce
from swarm_consensus.core.decide.values.rule_names import MIDDLES, is_entry_point
from swarm_consensus.core.decide.values.types import Level, Status, no_answer
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.agreed.protocol.agreement import Agreement
from swarm_consensus.features.agreed.protocol.ballots import EpochOutcome, TunedBallot
from swarm_consensus.features.agreed.runtime.limit import limit_reason
from swarm_consensus.features.agreed.runtime.outcomes import BALLOTS
from swarm_consensus.features.agreed.runtime.subject import AgreedSubject


class BallotCaster:
    """Casts the ballots of one robot."""

    def __init__(
        self, config: RuntimeConfig, agreement: Agreement, policies: PoliciesInForce
    ) -> None:
        self._config = config
        self._agreement = agreement
        self._policies = policies

    def cast_ballots(
        self,
        subject: str,
        agreed: AgreedSubject,
        outcome: EpochOutcome,
        now_ns: int,
        *,
        has_quorum: bool,
        room: int | None,
        admit: Callable[[int], bool] | None,
    ) -> None:
        """Join the epochs of peers, then start epochs for the input that remains."""
        self._join_epochs(subject, agreed, outcome, now_ns)
        while agreed.wants_epoch(now_ns, outcome, has_quorum):
            if room is not None and not agreed.may_begin_epoch(room, now_ns):
                break
            epoch = self._agreement.next_free_epoch(subject)
            if epoch is None or (admit is not None and not admit(now_ns)):
                break
            self._cast_ballot(subject, agreed, epoch, outcome, now_ns)

    def _join_epochs(
        self, subject: str, agreed: AgreedSubject, outcome: EpochOutcome, now_ns: int
    ) -> None:
        """Submit our input to the epochs that peers have started."""
        for epoch, at_ns in tuple(agreed.opened.items()):
            if not self._agreement.awaits_own_input(subject, epoch):
                del agreed.opened[epoch]
            elif (
                now_ns - at_ns >= self._settle_ns(agreed.policy)
                or agreed.next_proposal() is not None
                or agreed.valid_evidence(now_ns, outcome) is not None
            ):
                self._cast_ballot(subject, agreed, epoch, outcome, now_ns)

    def _settle_ns(self, policy: Policy) -> int:
        """Return how long to wait for local input after a peer has started an epoch."""
        thresholds = self._agreement.config.thresholds
        if policy.takes_evidence or policy.fusion in MIDDLES or is_entry_point(policy.fusion):
            return policy.settle_ns
        # A single proposal is enough to decide, so do not wait.
        return 0 if (policy.support or thresholds.one_honest) == 1 else policy.settle_ns

    def _cast_ballot(
        self, subject: str, agreed: AgreedSubject, epoch: int, outcome: EpochOutcome, now_ns: int
    ) -> None:
        ballot, own_ballot = agreed.next_ballot(now_ns, outcome)
        ballot = ballot.with_current_rules()
        tuning = self._policies.tunings.get(agreed.policy.name)
        cast = ballot if tuning is None else TunedBallot(ballot, tuning)
        self._agreement.propose(subject, epoch, BALLOTS.encode(cast))
        agreed.own_ballots[epoch] = replace(own_ballot, begun_ns=agreed.opened.pop(epoch, now_ns))
        agreed.put_ns = now_ns
        if own_ballot.request_id:
            agreed.proposals[own_ballot.request_id].epoch = epoch

    def check_deadline(
        self,
        subject: str,
        agreed: AgreedSubject,
        outcome: EpochOutcome,
        now_ns: int,
        *,
        no_quorum: str,
        outputs: list[Output],
    ) -> None:
        """Report a round that has missed its deadline; `no_quorum` is the reason, or ''."""
        if agreed.first_ns is None:
            return
        evidence = agreed.valid_evidence(now_ns, outcome)
        if any(own_ballot.evidence for own_ballot in agreed.own_ballots.values()) or (
            no_quorum and evidence
        ):
            waited_ns = now_ns - agreed.first_ns - agreed.policy.settle_ns
            if no_quorum and waited_ns >= self._config.proposal_timeout_ns:
                self._report_no_quorum(subject, agreed, no_quorum, outputs)
            return
        if not agreed.is_past_deadline(now_ns):
            return
        since_ns = now_ns - agreed.first_ns - agreed.policy.deadline_ns
        if evidence is None or since_ns >= self._grace_ns(agreed):
            # The final ballots at the deadline were undecided, or the evidence is stale.
            if no_quorum:
                self._report_no_quorum(subject, agreed, no_quorum, outputs)
            elif not self._agreement.has_room(subject):
                reason = limit_reason(self._agreement)
                outputs.append(
                    DecisionMade(no_answer(subject, Level.AGREED, Status.REFUSED, reason))
                )
            elif not outcome.revision and not agreed.has_reported_no_quorum:
                if agreed.belief is not None:
                    agreed.belief.was_undecided = True
                reason = agreed.reason or 'the deadline passed before enough robots had spoken'
                answer = no_answer(subject, Level.AGREED, Status.UNDECIDED, reason)
                outputs.append(DecisionMade(answer))
            agreed.close_round()

    def _report_no_quorum(
        self, subject: str, agreed: AgreedSubject, reason: str, outputs: list[Output]
    ) -> None:
        """Report NO_QUORUM for the round's evidence, once per round."""
        if not agreed.has_reported_no_quorum:
            agreed.has_reported_no_quorum = True
            answer = no_answer(subject, Level.AGREED, Status.NO_QUORUM, reason)
            outputs.append(DecisionMade(answer))

    def _grace_ns(self, agreed: AgreedSubject) -> int:
        """Return the grace period after our deadline for the peers to reach theirs."""
        return agreed.policy.settle_ns + 2 * self._config.belief_resend_ns
