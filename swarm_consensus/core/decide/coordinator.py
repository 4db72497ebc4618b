"""
Turns evidence into answers; README.md has the whole way. The entry points, in order:

1. `add_evidence` puts a belief of any robot into the table of its subject.
2. `evaluate` judges tables, which gives *verdicts*. At the level FUSED a verdict becomes the
   answer, at COMMITTED a command that the caller proposes, and at AGREED it starts an epoch.
3. `on_committed` takes a decision from the log, and `on_decision` one from the agreement, on every
   robot. The caller publishes the answer that they return.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from typing import Protocol

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.agreed_hooks import AgreedHooks
from swarm_consensus.core.decide.answers.objections import assess
from swarm_consensus.core.decide.answers.reasons import (
    describe_table,
    low_confidence_reason,
    undecided_reason,
)
from swarm_consensus.core.decide.answers.support import DecisionSupport, Support
from swarm_consensus.core.decide.approval import VoterApproval
from swarm_consensus.core.decide.attempts import CommitAttempts
from swarm_consensus.core.decide.beliefs.belief_health import BeliefHealth
from swarm_consensus.core.decide.challenges import is_challenged, may_be_transient
from swarm_consensus.core.decide.fused_answers import FusedAnswers
from swarm_consensus.core.decide.fusion.open_subjects import Subjects
from swarm_consensus.core.decide.fusion.summary import BeliefBounds
from swarm_consensus.core.decide.fusion.table import AgreedRule, Fused
from swarm_consensus.core.decide.instance_use import InstanceUse
from swarm_consensus.core.decide.policy.electorate import Electorate, VoterPolicies
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.tuning import PoliciesInForce
from swarm_consensus.core.decide.values.types import (
    Command,
    Decision,
    EvidenceResult,
    Gossip,
    Level,
    RobotEvidence,
    Status,
    Verdict,
    Vote,
    is_proposed,
    no_answer,
)
from swarm_consensus.core.log.request_ids import RequestIds
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.core.loop.values.config import RuntimeConfig

UNCONFIRMED = 'no quorum of voters is heard whose policy this evidence meets'
PARTIAL_TABLE = 'this robot is a learner, and the leader may have more evidence'


class VoteListener(Protocol):
    """Takes the votes of a decision; see `EvidenceNotification` of the event log."""

    def __call__(
        self,
        decision: Decision,
        policy: Policy,
        votes: Iterable[Vote],
        exact: bool,
        *,
        is_return: bool = False,
    ) -> None: ...


@dataclass(slots=True)
class _Evaluation:
    """The arguments and results of one call of `evaluate`."""

    now_ns: int
    alive: Collection[str]
    is_leader: bool
    electorates: dict[Level, Electorate] = field(default_factory=dict)
    proposals: list[Command] = field(default_factory=list)
    answers: list[Decision | None] = field(default_factory=list)


class DecisionCoordinator:
    """
    Coordinator of one robot's subjects.

    :param request_ids: id generator for this robot's own proposals.
    :param policies: the policies in force; the log may change those of swarm.yaml.
    :param voters: the policies of the other robots.
    :ivar subjects: the open subjects and their evidence.
    :ivar fused: the answers of the level FUSED.
    :ivar attempts: the verdicts that wait to be committed.
    :ivar use: whether each instance is still observed or needed.
    :ivar support: when evidence last supported each decision.
    :ivar belief_health: tracks whether this robot's beliefs are accepted, and if not, why.
    :ivar vote_listeners: called if this robot has new votes for a decision: with the decision, its
        policy, the votes and whether it was made from exactly these.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        state: ReplicatedState,
        request_ids: RequestIds,
        *,
        policies: PoliciesInForce,
        voters: VoterPolicies,
        dropped: Counter[str],
    ) -> None:
        self._config = config
        self._state = state
        self.policies = policies
        self.voters = voters
        self.dropped = dropped
        self.attempts = CommitAttempts(config, state, request_ids)
        self.use = InstanceUse(policies)
        self.subjects = Subjects(
            policies,
            config.subjects_open_max,
            config.observers_by_subject(),
            is_guest=lambda robot: robot not in config.robots,
            policy_and_rule=self._policy_and_rule,
        )
        self.support = DecisionSupport(
            policies,
            grace_ns=2 * config.belief_resend_ns,
            decision=self.decision_in_force,
            describe=self._describe_evidence,
        )
        self._approval = VoterApproval(self.subjects, policies)
        self.fused = FusedAnswers(config.robot, self.subjects, self.support)
        self.belief_health = BeliefHealth(config, policies)
        self.vote_listeners: list[VoteListener] = []
        self.has_partial_evidence = False
        # The agreed level calls the coordinator, so it is created later, and attaches itself once.
        self._agreed: AgreedHooks | None = None

    def attach_agreed_level(self, agreed: AgreedHooks) -> None:
        """Connect the level AGREED."""
        assert self._agreed is None
        self._agreed = agreed

    def on_partial_evidence(self, *, is_partial: bool) -> None:
        """Record whether only the voters get all evidence on committed subjects, and propose."""
        self.has_partial_evidence = is_partial

    # -- evidence ----------------------------------------------------------------------------------

    def add_evidence(
        self, evidence: RobotEvidence, now_ns: int, bounds: BeliefBounds | None = None
    ) -> EvidenceResult:
        """Process evidence from any robot; see `Subjects.add_evidence` for `bounds`."""
        outcome = self._add_to_table(evidence, now_ns, bounds)
        if outcome is not EvidenceResult.ACCEPTED:
            self.dropped[outcome.name] += 1
        if evidence.robot != self._config.robot:
            self.use.record_seen(evidence.subject, now_ns)
            self.subjects.absences.on_evidence(evidence.robot)
            self.belief_health.on_peer_evidence(evidence.robot, evidence.subject, outcome, now_ns)
        return outcome

    def _add_to_table(
        self, evidence: RobotEvidence, now_ns: int, bounds: BeliefBounds | None
    ) -> EvidenceResult:
        policy = self.policies.find(evidence.subject)
        if policy is not None and policy.level is Level.AGREED:
            weight = self.agreed_weight(evidence.robot)
            if weight is None or not policy.exchanges_beliefs:
                return EvidenceResult.AGREED
            evidence = replace(evidence, weight=weight)
        elif self.is_final(evidence.subject):
            return EvidenceResult.DECIDED
        return self.subjects.add_evidence(evidence, now_ns, bounds)

    def set_swarm_fusion(self, subject: str, fused: Fused | None, now_ns: int) -> None:
        """Set the swarm-wide fused result of a subject; None if it is currently unknown."""
        if fused is not None:
            self.belief_health.on_subject_observed(subject, now_ns)
            self.use.record_seen(subject, now_ns)
        self.subjects.set_swarm_fusion(subject, fused, now_ns)

    def remove_robots(self, robots: Collection[str]) -> list[str]:
        """Drop the evidence of departed robots and return the affected open subjects."""
        self.belief_health.remove_robots(robots)
        return self.subjects.remove_robots(robots)

    # -- verdicts ----------------------------------------------------------------------------------

    def evaluate(
        self, subjects: Collection[str], now_ns: int, alive: Collection[str], is_leader: bool
    ) -> tuple[list[Command], list[Decision]]:
        """
        Evaluate open subjects against their policies.

        :param subjects: subjects to evaluate; those that are not open are skipped.
        :param alive: robots whose evidence is worth waiting for.
        :param is_leader: whether this robot is the leader.
        :returns: commands for the log, and decisions to publish.
        """
        evaluation = _Evaluation(now_ns, alive, is_leader)
        for subject in subjects:
            if subject in self.subjects.pending:
                self._evaluate_pending(subject, evaluation)
            elif subject in self.subjects.open:
                self._refresh_support(subject, now_ns)
                self.subjects.mark_idle(subject, now_ns)
        return evaluation.proposals, [answer for answer in evaluation.answers if answer is not None]

    def _evaluate_pending(self, subject: str, evaluation: _Evaluation) -> None:
        """Mark a subject as idle if its decision holds; otherwise pass its verdict to its level."""
        now_ns = evaluation.now_ns
        policy = self.policies.find(subject)
        assert policy is not None
        self._update_objection(subject, policy, now_ns)
        # A fused answer follows each verdict, so it need not be challenged first.
        current = None if policy.level is Level.FUSED else self.decision_in_force(subject)
        is_settled = self.subjects.has_settled_quorum(subject, now_ns, evaluation.alive)
        if is_settled or self.subjects.is_past_deadline(subject, policy, now_ns):
            support = self._record_support(subject, policy, now_ns)
            if current is not None and not is_challenged(
                self.subjects, current, support, policy, now_ns
            ):
                self._mark_idle(subject, now_ns)
                return
        elif current is not None and self.subjects.quorum_fusion(subject, now_ns) is None:
            # Fewer robots than a quorum cannot replace a decision.
            self._mark_idle(subject, now_ns)
            return
        # There is no decision yet, or the evidence may replace it.
        verdict = self.subjects.verdict(subject, now_ns, evaluation.alive)
        if current is not None and may_be_transient(
            self.subjects, current, verdict, policy, now_ns
        ):
            verdict = None
        level = policy.level
        if level is Level.AGREED:
            self._pass_to_agreement(subject, verdict, evaluation)
            return
        if verdict is not None and verdict.status.answered and not self._lacks_evidence(level):
            voters = evaluation.electorates.get(level) or self.voters.electorate(level, now_ns)
            evaluation.electorates[level] = voters
            verdict = self._approval.approved(
                subject, verdict, voters, current, evaluation.alive, now_ns
            )
        if verdict is None:
            return
        if verdict.status is Status.UNDECIDED:
            evaluation.answers.append(self._end_undecided(subject, verdict, now_ns))
        elif level is Level.FUSED:
            evaluation.answers.append(self._decide_fused(subject, verdict, policy, now_ns))
        else:
            self._propose_if_due(subject, verdict, evaluation)

    def _lacks_evidence(self, level: Level) -> bool:
        return level is Level.COMMITTED and self.has_partial_evidence

    def _update_objection(self, subject: str, policy: Policy, now_ns: int) -> None:
        """Hold the table against the DECIDED answer of a subject that follows its sensors."""
        current = self.decision_in_force(subject)
        if current is None or not policy.is_revisable or self._lacks_evidence(policy.level):
            return
        objections = self.support.objections
        # A fused answer that has fallen to LOW_CONFIDENCE keeps its objection, to delay its return.
        is_claimed = current.status is Status.DECIDED or objections.against(subject, current.choice)
        if not is_claimed or is_proposed(current):
            objections.remove(subject)
        elif table := assess(self.subjects, subject, current.choice, policy, now_ns):
            objections.update(subject, current.choice, table, policy, now_ns)

    def _record_support(self, subject: str, policy: Policy, now_ns: int) -> Support | None:
        """Record and return what the evidence of a quorum says; None without a quorum."""
        fused = self.subjects.quorum_fusion(subject, now_ns)
        if fused is None:
            return None
        support = Support(
            label=fused.choice(policy),
            is_firm=fused.is_sure(policy) and not fused.doubt,
            confidence=fused.confidence,
            born_ns=now_ns - fused.oldest_ns,
            disagreement=fused.disagreement,
            drifts=fused.drifts,
        )
        if not self._lacks_evidence(policy.level):
            self.support.record(subject, support)
        return support

    def _refresh_support(self, subject: str, now_ns: int) -> None:
        """Let the remaining beliefs support a decision, after the oldest has expired."""
        policy = self.policies.find(subject)
        if policy is not None and self.support.has_pending_expiry(subject):
            self._record_support(subject, policy, now_ns)

    def _mark_idle(self, subject: str, now_ns: int) -> None:
        self.attempts.remove(subject)
        self.subjects.mark_idle(subject, now_ns)
        if self._agreed is not None:
            self._agreed.set_challenging_verdict(subject, None, now_ns)

    def _pass_to_agreement(
        self, subject: str, verdict: Verdict | None, evaluation: _Evaluation
    ) -> None:
        assert self._agreed is not None
        now_ns = evaluation.now_ns
        if verdict is None or verdict.status is not Status.UNDECIDED:
            self._agreed.set_challenging_verdict(subject, verdict, now_ns)
            return
        self._agreed.set_challenging_verdict(subject, None, now_ns)
        answer = self._end_undecided(subject, verdict, now_ns)
        if self._agreed.only_verdicts_start_epochs(subject, now_ns):
            evaluation.answers.append(answer)

    def _end_undecided(self, subject: str, verdict: Verdict, now_ns: int) -> Decision | None:
        has_answered = self.attempts.remove(subject)
        elapsed_ns = self.subjects.elapsed_ns(subject, now_ns) or 0
        self.subjects.mark_idle(subject, now_ns)
        if has_answered or self.decision_in_force(subject) is not None:
            return None
        reason = undecided_reason(self.belief_health, subject, verdict)
        level = self.level(subject)
        misses_robots = verdict.robots < len(self._config.robots)
        if self._lacks_evidence(level) and misses_robots:
            reason += f'; {PARTIAL_TABLE}'
        answer = no_answer(subject, level, Status.UNDECIDED, reason)
        latency_s = elapsed_ns * 1e-9
        return replace(answer, voters=verdict.voters, latency_s=latency_s, robots=verdict.robots)

    def _decide_fused(
        self, subject: str, verdict: Verdict, policy: Policy, now_ns: int
    ) -> Decision | None:
        self.subjects.mark_evictable(subject)
        if self.fused.is_change_early(subject, verdict, policy, now_ns):
            return None
        if self.fused.is_unchanged(subject, verdict, policy):
            return None
        has_expired = policy.expires_after_ns > 0 and not self.support.has_pending_expiry(subject)
        has_same_basis = self.fused.has_same_basis(subject, verdict) and not has_expired
        reason = verdict.reason or low_confidence_reason(self.belief_health, subject, verdict)
        decision = self.fused.revise(subject, verdict, reason, now_ns)
        self.use.record_seen(subject, now_ns)
        if not has_same_basis:
            # With averaging, each robot holds only its own evidence.
            votes = self._evidence_of(subject, verdict.voters or (self._config.robot,), now_ns)
            self._report_evidence(decision, votes, exact=True)
        return self.support.prepare_publication(decision, now_ns)

    def _propose_if_due(self, subject: str, verdict: Verdict, evaluation: _Evaluation) -> None:
        now_ns = evaluation.now_ns
        is_due = self.attempts.record_and_check_due(subject, now_ns, is_leader=evaluation.is_leader)
        if verdict.status is Status.NO_QUORUM:
            evaluation.answers.append(self.attempts.fail_if_overdue(subject, UNCONFIRMED, now_ns))
        elif is_due and not self.has_partial_evidence:
            votes = self._evidence_of(subject, verdict.voters, now_ns)
            elapsed_ns = self.subjects.elapsed_ns(subject, now_ns) or 0
            evaluation.proposals.append(
                self.attempts.make_command(subject, verdict, votes, elapsed_ns)
            )

    # -- results from the log and the agreement ----------------------------------------------------

    def take_no_quorum_answers(self, reason: str, now_ns: int) -> list[Decision]:
        """Return NO_QUORUM, once, for each verdict that has waited too long for the voters."""
        answers = [
            self.attempts.fail_if_overdue(name, reason, now_ns) for name in self.subjects.pending
        ]
        return [answer for answer in answers if answer is not None]

    def on_committed(self, decision: Decision, now_ns: int) -> Decision | None:
        """Process a decision from the log, and return the answer to publish, if any."""
        subject = decision.subject
        if (votes := self.attempts.evidence_of_own_proposal(decision)) is not None:
            self._report_evidence(decision, votes, exact=True)
        elif votes := self._evidence_of(subject, decision.voters, now_ns):
            self._report_evidence(decision, votes, exact=False)
        self.attempts.remove(subject)
        reason = decision.reason or low_confidence_reason(self.belief_health, subject, decision)
        elapsed_ns = self.subjects.elapsed_ns(subject, now_ns)
        latency_s = elapsed_ns * 1e-9 if elapsed_ns else decision.latency_s
        return self.on_decision(replace(decision, reason=reason, latency_s=latency_s), now_ns)

    def on_decision(self, decision: Decision, now_ns: int) -> Decision | None:
        """Process a new agreed or committed decision, and return the answer to publish, if any."""
        subject = decision.subject
        policy = self.policies.find(subject)
        if policy is None or not policy.takes_evidence:
            return decision
        self.support.objections.remove(subject)
        if is_proposed(decision):
            # Only what the sensors see after a proposal may overrule it.
            self.subjects.close(subject, barred_ns=now_ns)
        else:
            self._record_support(subject, policy, now_ns)
            if self.is_final(subject):
                self.subjects.close(subject)
            else:
                self.subjects.on_decision(decision, now_ns)
        return self.support.prepare_publication(decision, now_ns)

    # -- subjects ----------------------------------------------------------------------------------

    def policy(self, subject: str) -> Policy | None:
        """Return the policy that applies to a subject."""
        return self.policies.find(subject)

    def level(self, subject: str) -> Level:
        """Return a subject's decision level; COMMITTED if it has no policy."""
        policy = self.policies.find(subject)
        return Level.COMMITTED if policy is None else policy.level

    def decision_in_force(self, subject: str) -> Decision | None:
        """Return the decision in force at the subject's level, whether or not it has expired."""
        level = self.level(subject)
        if level is Level.COMMITTED:
            return self._state.ledger.current(subject)
        if level is Level.FUSED:
            return self.fused.get(subject)
        return None if self._agreed is None else self._agreed.decision_in_force(subject)

    def answer(self, subject: str, now_ns: int) -> Decision | None:
        """Return the decision as users get it: with the age of its support, or expired."""
        self._refresh_support(subject, now_ns)
        current = self.decision_in_force(subject)
        return None if current is None else self.support.with_age_or_expired(current, now_ns)

    def is_final(self, subject: str) -> bool:
        """Return whether evidence can no longer change a subject's decision."""
        policy = self.policies.find(subject)
        if policy is None or policy.is_revisable:
            return False
        current = self.decision_in_force(subject)
        return current is not None and current.status is not Status.LOW_CONFIDENCE

    def accepts_evidence(self, subject: str) -> bool:
        """Return whether this robot accepts peers' evidence on a subject."""
        policy = self.policies.find(subject)
        if policy is None or not policy.takes_evidence or not policy.exchanges_beliefs:
            return False
        return policy.gossip is not Gossip.AVERAGING and not self.is_final(subject)

    def may_defer_evaluation(self, subject: str) -> bool:
        """
        Return whether a follower may defer new evidence on a subject to its next tick.

        Before the first decision it would only wait for the leader, which is usually done by then.
        """
        return self.level(subject) is Level.COMMITTED and not self._state.ledger.revision(subject)

    def agreed_weight(self, robot: str) -> float | None:
        """Return a robot's weight at the level AGREED, or None if its evidence does not count."""
        return None if self._agreed is None else self._agreed.weight(robot)

    def _policy_and_rule(self, policy: Policy) -> tuple[Policy, AgreedRule | None]:
        return (policy, None) if self._agreed is None else self._agreed.policy_and_rule(policy)

    def change_labels(self, policy: Policy, now_ns: int) -> None:
        """Use a policy with other labels. Its evidence is dropped, so no decision mixes both."""
        if policy == self.policies.untuned[policy.name]:
            return
        self.policies.put(policy)
        tuned = self.policy(policy.name)
        for subject in [name for name in self.subjects.open if self.policy(name) is tuned]:
            self.attempts.remove(subject)
            self.subjects.close(subject, barred_ns=now_ns)

    def forget(self, subject: str, now_ns: int, *, keeps_table: bool = False) -> None:
        """
        Drop the local state of a subject whose decision was forgotten.

        :param keeps_table: whether its evidence is new, and may give a new first decision.
        """
        self.attempts.remove(subject)
        self.fused.forget(subject)
        self.support.forget(subject, now_ns)
        if keeps_table:
            self.subjects.judge_again(subject, now_ns)
        else:
            self.subjects.close(subject)

    def forget_unused_instances(self, now_ns: int) -> None:
        """Forget the fused and the undecided instances whose `keep` has passed."""
        for subject in self.use.take_unused(now_ns):
            if self.level(subject) is Level.FUSED or self.decision_in_force(subject) is None:
                self.forget(subject, now_ns)

    # -- explanations ------------------------------------------------------------------------------

    def report_return(self, answer: Decision, now_ns: int) -> None:
        """Report the evidence by which an expired or withdrawn decision is in force again."""
        policy = self.policies.find(answer.subject)
        robots = tuple(sorted(self.subjects.beliefs(answer.subject, now_ns)))
        if policy is None or not robots:
            return
        if answer.voters:
            answer = replace(answer, voters=robots, robots=len(robots))
        for listener in self.vote_listeners:
            votes = self._evidence_of(answer.subject, robots, now_ns)
            listener(answer, policy, votes, True, is_return=True)

    def _evidence_of(self, subject: str, robots: Collection[str], now_ns: int) -> tuple[Vote, ...]:
        """Return the valid evidence of the given robots, if any listener wants it."""
        if not self.vote_listeners:
            return ()
        return tuple(
            Vote(robot, belief.evidence.log_likelihood, belief.evidence.weight)
            for robot, belief in self.subjects.beliefs(subject, now_ns).items()
            if robot in robots
        )

    def _report_evidence(self, decision: Decision, votes: tuple[Vote, ...], *, exact: bool) -> None:
        policy = self.policies.find(decision.subject)
        assert policy is not None
        for listener in self.vote_listeners:
            listener(decision, policy, votes, exact)

    def _describe_evidence(self, subject: str, now_ns: int) -> str:
        """Describe the present evidence on a subject."""
        if self._lacks_evidence(self.level(subject)):
            return 'no report of support from the leader'
        return describe_table(self.subjects, self.belief_health, subject, now_ns)
