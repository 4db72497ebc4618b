"""The answers that a team of robots gives for labelled things, by the robots' own fusion."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion import averages
from swarm_consensus.core.decide.fusion.contradiction import (
    BestLabel,
    unless_rejected,
    unless_rejected_by_sums,
)
from swarm_consensus.core.decide.fusion.rules import Floats, design_effect, normalise
from swarm_consensus.core.decide.fusion.table import BeliefTable, HeldBelief, best_label_of
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.protocol.robust import trimmed
from swarm_consensus.core.decide.values.rule_names import POOLS
from swarm_consensus.core.decide.values.types import Gossip, Level, RobotEvidence, Status
from swarm_consensus.features.agreed.protocol.ballots import Ballot
from swarm_consensus.features.agreed.protocol.fault_model import FaultModel
from swarm_consensus.features.agreed.protocol.rules import judge
from swarm_consensus.operations.calibration.examples import UNKNOWN, Examples, Mask
from swarm_consensus.operations.calibration.target import CalibrationTarget

# The confidence of an answer that no threshold makes DECIDED.
NEVER = -1.0


@value
class TeamAnswers:
    """One answer for each thing. An answer for an unknown thing is never right."""

    confidence: Floats
    is_right: Mask
    is_known: Mask

    def subset(self, mask: Mask) -> TeamAnswers:
        """Return the answers for some of the things."""
        return TeamAnswers(self.confidence[mask], self.is_right[mask], self.is_known[mask])

    def decided(self, threshold: float) -> TeamAnswers:
        """Return the answers that are DECIDED with this `confidence` in the policy."""
        return self.subset(self.confidence >= threshold)

    def __len__(self) -> int:
        return len(self.confidence)


def beliefs_of(target: CalibrationTarget, examples: Examples) -> Floats:
    """Return the log-likelihoods that the robots publish, shape (things, views, labels)."""
    beliefs = examples.logits[..., : len(target.policy.labels)].copy()
    for entry in target.classifiers:
        is_own = np.isin(examples.robots, entry.robots)
        beliefs[is_own] = entry.beliefs(examples.logits[is_own])
    return beliefs


def single_answers(examples: Examples, beliefs: Floats) -> TeamAnswers:
    """Return the answers of one robot without fusion."""
    probabilities = normalise(beliefs[:, 0])
    is_right = probabilities.argmax(axis=1) == examples.truth
    return TeamAnswers(probabilities.max(axis=1), is_right, examples.truth != UNKNOWN)


def team_answers(
    target: CalibrationTarget, examples: Examples, beliefs: Floats, size: int, correlation: float
) -> TeamAnswers:
    """Return the answers from the first `size` views of each thing."""
    policy = replace(target.policy, correlation=correlation, confidence=0.0, quorum=1)
    confidence = np.full(len(beliefs), NEVER)
    is_right = np.zeros(len(beliefs), bool)
    for thing, truth in enumerate(examples.truth):
        team = {
            target.robots[robot]: tuple(beliefs[thing, view].tolist())
            for view, robot in enumerate(examples.robots[thing, :size])
        }
        best = _best_label(policy, target.court, team)
        if best is not None and not best.disagreement:
            confidence[thing] = best.confidence
            is_right[thing] = best.index == truth
    return TeamAnswers(confidence, is_right, examples.truth != UNKNOWN)


# The log-likelihoods of each robot.
_Team = dict[str, tuple[float, ...]]


def _best_label(policy: Policy, court: FaultModel, team: _Team) -> BestLabel | None:
    if policy.gossip is Gossip.AVERAGING:
        return _by_sums(policy, court, team)
    if policy.gossip is Gossip.ROBUST:
        return _by_trimming(policy, team)
    if policy.level is Level.AGREED and policy.fusion not in POOLS:
        return _by_ballots(policy, court, team)
    return _by_table(policy, court, team)


def _by_table(policy: Policy, court: FaultModel, team: _Team) -> BestLabel | None:
    table = BeliefTable()
    for robot, belief in team.items():
        evidence = RobotEvidence(
            robot=robot,
            subject=policy.name,
            incarnation=1,
            sequence=1,
            labels_hash=policy.labels_hash,
            log_likelihood=belief,
            weight=court.weights[robot],
            age_us=0,
        )
        table.put(HeldBelief(evidence, born_ns=0))
    fused = table.fused(policy, now_ns=0)
    return None if fused is None else BestLabel(fused.best, fused.confidence, fused.disagreement)


def _by_ballots(policy: Policy, court: FaultModel, team: _Team) -> BestLabel | None:
    outcome = judge(
        policy,
        robots=list(court.weights),
        weights=list(court.weights.values()),
        faults=court.faults,
        lies=court.lies,
        ballots={
            robot: Ballot(policy.labels_hash, belief).with_current_rules()
            for robot, belief in team.items()
        },
        before=None,
        epoch=1,
    )
    if outcome.status is not Status.DECIDED or outcome.choice not in policy.labels:
        return None
    return BestLabel(policy.labels.index(outcome.choice), outcome.confidence)


def _by_sums(policy: Policy, court: FaultModel, team: _Team) -> BestLabel | None:
    vectors = [
        averages.components(policy.fusion, belief, court.weights[robot])
        for robot, belief in team.items()
    ]
    sums = np.sum(vectors, axis=0) / design_effect(len(team), policy.correlation)
    pooled = averages.pooled(policy.fusion, sums, len(policy.labels))
    if pooled is None:
        return None
    probabilities, _ = pooled
    means, mean_square = averages.mean_probabilities(sums, len(policy.labels))
    return unless_rejected_by_sums(best_label_of(probabilities), means, mean_square, policy.labels)


def _by_trimming(policy: Policy, team: _Team) -> BestLabel:
    """Approximate robust gossip by the mean of its first round; its limit depends on the links."""
    rows = np.array([averages.bounded(belief) for belief in team.values()])
    estimates = [
        trimmed(row, np.delete(rows, own, axis=0), policy.liars) for own, row in enumerate(rows)
    ]
    return unless_rejected(
        best_label_of(normalise(np.mean(estimates, axis=0))),
        normalise(rows),
        np.ones(len(rows)),
        robots=tuple(team),
        labels=policy.labels,
        is_robust=True,
    )
