"""
Connects the tables of newest beliefs (core/decide/answers) to the epochs of `revise: on_change`.

A table decides nothing, because a liar can give each robot another one. But after a subject's first
round, evidence starts an epoch only while the table has a verdict that would change the answer.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from swarm_consensus.core.decide.answers.support import Support
from swarm_consensus.core.decide.coordinator import DecisionCoordinator
from swarm_consensus.core.decide.fusion.table import AgreedRule
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import is_entry_point
from swarm_consensus.core.decide.values.types import Decision, Level, Status, Verdict
from swarm_consensus.features.agreed.protocol.agreement import Agreement
from swarm_consensus.features.agreed.protocol.ballots import EpochOutcome, in_force
from swarm_consensus.features.agreed.runtime.beliefs import Beliefs, OwnBelief
from swarm_consensus.features.agreed.runtime.judge import BallotJudge
from swarm_consensus.features.agreed.runtime.subject import AgreedSubject


@dataclass(frozen=True, slots=True, kw_only=True)
class AgreedTables:
    """
    The coordinator's `AgreedHooks`.

    :param outcome: returns the newest outcome of a subject.
    :param open_subject: opens and returns a subject; None if too many are open.
    """

    coordinator: DecisionCoordinator
    agreement: Agreement
    judge: BallotJudge
    beliefs: Beliefs
    outcome: Callable[[str], EpochOutcome]
    open_subject: Callable[[str], AgreedSubject | None]

    def decision_in_force(self, subject: str) -> Decision | None:
        """Return the decision in force, whether or not it has expired."""
        return in_force(subject, self.outcome(subject))

    def weight(self, robot: str) -> float | None:
        """Return the weight of a robot's ballots; None for a guest or a proven liar."""
        return self.judge.weight(robot) if self.agreement.count_unmuted((robot,)) else None

    def policy_and_rule(self, policy: Policy) -> tuple[Policy, AgreedRule | None]:
        """Return the policy and rule by which a table gives the same result as ballots."""
        return (
            self.judge.policy_and_rule(policy) if policy.level is Level.AGREED else (policy, None)
        )

    def set_challenging_verdict(self, subject: str, verdict: Verdict | None, now_ns: int) -> None:
        """Keep a round open while the table has a verdict that would replace the decision."""
        belief = self.beliefs.get(subject)
        if belief is None:
            return
        belief.is_challenged = verdict is not None
        if verdict is None or not self.only_verdicts_start_epochs(subject, now_ns):
            return
        agreed = self.open_subject(subject)
        if agreed is None:
            return
        # An epoch may have left out the ballot that matters, so counted evidence is tried again.
        belief.tried = 0
        # The table has already waited for the deadline.
        is_late = verdict.status is Status.LOW_CONFIDENCE
        agreed.open_round(now_ns - agreed.policy.deadline_ns if is_late else now_ns)

    def only_verdicts_start_epochs(self, subject: str, now_ns: int) -> bool:
        """Return whether only the table opens rounds, and not each new belief."""
        belief = self.beliefs.get(subject)
        was_undecided = belief is not None and belief.was_undecided
        had_round = was_undecided or self.outcome(subject).revision > 0
        return had_round and self._predicts_epochs(subject, now_ns)

    def is_unchallenged(self, subject: str, belief: OwnBelief | None, now_ns: int) -> bool:
        """Return whether there is a decision, and the table gives no reason to replace it."""
        if belief is not None and belief.is_challenged:
            return False
        return self.outcome(subject).revision > 0 and self._predicts_epochs(subject, now_ns)

    def _predicts_epochs(self, subject: str, now_ns: int) -> bool:
        coordinator = self.coordinator
        policy = coordinator.policy(subject)
        # A user's rule may depend on more than the beliefs.
        if policy is None or not policy.exchanges_beliefs or is_entry_point(policy.fusion):
            return False
        if not coordinator.voters.policies_differ:
            return True
        voters = coordinator.voters.electorate(Level.AGREED, now_ns)
        if voters.own_policies_have_majority or policy.name not in coordinator.policies.tunings:
            return voters.own_policies_have_majority
        # The files may differ only in keys that the log overrides.
        tally = voters.count_by_policy(subject, policy)
        tuned = coordinator.policies.tuned
        return voters.is_enough_support(
            sum(n for other, n in tally if other and tuned(other) == policy)
        )

    def note_support(self, subject: str, agreed: AgreedSubject, outcome: EpochOutcome) -> None:
        """Without a table, take the age of a decision's evidence to be the largest allowed."""
        policy = agreed.policy
        mine = agreed.own_ballots.get(outcome.epoch)
        if mine is None or not policy.takes_evidence or policy.exchanges_beliefs:
            return
        if outcome.decided_epoch == outcome.epoch and policy.evidence_age_max_ns:
            is_firm = outcome.status is Status.DECIDED
            born_ns = mine.begun_ns - policy.evidence_age_max_ns
            support = Support(outcome.choice, is_firm, outcome.confidence, born_ns, outcome.reason)
            self.coordinator.support.record(subject, support)
