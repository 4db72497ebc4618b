"""Deterministic evaluation of an epoch's ballots at level AGREED."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import TypeVar

from swarm_consensus.core.decide.fusion.contradiction import BestLabel
from swarm_consensus.core.decide.fusion.table import AgreedRule
from swarm_consensus.core.decide.policy.electorate import Electorate
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import POOLS, is_entry_point
from swarm_consensus.core.decide.values.types import Level, RobotEvidence, Status, Vote
from swarm_consensus.features.agreed.protocol.ballots import (
    Ballot,
    EpochOutcome,
    RequestEnd,
    TunedBallot,
)
from swarm_consensus.features.agreed.protocol.fault_model import FaultModel
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.rules import has_evidence, judge
from swarm_consensus.features.agreed.runtime.outcomes import ballot_of
from swarm_consensus.features.agreed.runtime.tuning import EpochBallots, epoch_ballots

ResultT = TypeVar('ResultT')

SPLIT = 'the robots have different policies, and no majority of them gives the same result'


def majority_result(
    subject: str,
    own: Policy,
    voters: Electorate,
    result: Callable[[Policy], ResultT],
    split: ResultT,
) -> ResultT | None:
    """
    Return the result that the policies of a majority give. Majorities overlap, so it is unique.

    :param split: the result if no majority can have the same.
    :returns: None if that depends on policies that this robot does not know or cannot apply.
    """
    if voters.own_policies_have_majority:
        return result(own)
    results: Counter[ResultT] = Counter()
    foreign = 0
    for policy, count in voters.count_by_policy(subject, own):
        if policy is None or policy.level is not Level.AGREED:
            continue
        if is_entry_point(policy.fusion) and policy.fusion != own.fusion:
            # Never import code that a peer names.
            foreign += count
        else:
            results[result(policy)] += count
    best, support = max(results.items(), key=lambda entry: entry[1], default=(split, 0))
    if voters.is_enough_support(support):
        return best
    return None if voters.may_become_enough(support + foreign) else split


def split_outcome(
    ballots: Mapping[str, Ballot | None], before: EpochOutcome, epoch: int, reason: str = SPLIT
) -> EpochOutcome:
    """Return the outcome of an epoch on which the policies disagree; it depends on none of them."""
    requests = tuple(
        RequestEnd(robot, ballot.request_id, Status.UNDECIDED)
        for robot, ballot in ballots.items()
        if ballot is not None and ballot.request_id
    )
    return replace(before, epoch=epoch, status=Status.UNDECIDED, reason=reason, requests=requests)


class BallotJudge:
    """
    Evaluates ballots according to their subject's rule.

    :param robots: robot names, sorted in vector order.
    :param weights: evidence weight of each robot.
    :param value_bytes_max: maximum value size; a ballot with a larger value is invalid.
    """

    def __init__(
        self,
        robots: Sequence[str],
        weights: Sequence[float],
        thresholds: QuorumSizes,
        value_bytes_max: int,
    ) -> None:
        self._robots = tuple(robots)
        self._weights = tuple(weights)
        self._thresholds = thresholds
        by_robot = dict(zip(robots, weights, strict=True))
        self._fault_model = FaultModel(by_robot, thresholds.faults, thresholds.lies)
        self._value_bytes_max = value_bytes_max

    def decode_ballot(self, value: bytes) -> Ballot | None:
        """Decode the ballot in an input, or return None if it is invalid."""
        cast = ballot_of(value, self._value_bytes_max)
        return cast.ballot if isinstance(cast, TunedBallot) else cast

    def decode_ballots(self, vector: Sequence[bytes | None]) -> EpochBallots:
        """Decode the agreed inputs of an epoch."""
        inputs = {
            robot: None if value is None else ballot_of(value, self._value_bytes_max)
            for robot, value in zip(self._robots, vector, strict=True)
        }
        return epoch_ballots(inputs, self._thresholds.one_honest)

    def provisional_outcome(self, policy: Policy, ballots: Mapping[str, Ballot]) -> EpochOutcome:
        """Return the provisional outcome of some ballots, ignoring the quorum."""
        easy = replace(policy, quorum=1, confidence=0.0, support=1)
        return judge(
            policy=easy,
            robots=self._robots,
            weights=self._weights,
            faults=0,
            lies=False,
            ballots=dict(ballots),
            before=None,
            epoch=1,
        )

    def epoch_outcome(
        self, policy: Policy, ballots: dict[str, Ballot | None], before: EpochOutcome, epoch: int
    ) -> EpochOutcome:
        """Return the outcome of an epoch."""
        thresholds = self._thresholds
        return judge(
            policy,
            robots=self._robots,
            weights=self._weights,
            faults=thresholds.faults,
            lies=thresholds.lies,
            ballots=ballots,
            before=before,
            epoch=epoch,
        )

    def weight(self, robot: str) -> float | None:
        """Return the weight of a robot, or None if it has no vote."""
        return self._fault_model.weights.get(robot)

    def policy_and_rule(self, policy: Policy) -> tuple[Policy, AgreedRule | None]:
        """Return the policy and rule by which a table gives the same result as ballots."""
        rule = None if policy.fusion in POOLS else partial(self._fuse, policy)
        return replace(policy, quorum=self._fault_model.quorum(policy), half_life_ns=0), rule

    def _fuse(self, policy: Policy, beliefs: Sequence[RobotEvidence]) -> BestLabel | None:
        # Contradicting ballots give a guess only if they are late. A user's rule may act on `late`.
        is_built_in = not is_entry_point(policy.fusion)
        ballots: dict[str, Ballot | None] = {
            belief.robot: Ballot(
                belief.labels_hash, belief.log_likelihood, late=is_built_in
            ).with_current_rules()
            for belief in beliefs
        }
        easy = replace(policy, confidence=0.0, decide_at_deadline=True)
        outcome = self.epoch_outcome(easy, ballots, EpochOutcome(0), epoch=1)
        if policy.numbers and outcome.choice:
            return BestLabel(0, outcome.confidence, outcome.reason, numbers=outcome.choice)
        if outcome.choice not in policy.labels:
            return None
        return BestLabel(policy.labels.index(outcome.choice), outcome.confidence, outcome.reason)

    def votes(self, policy: Policy, ballots: Mapping[str, Ballot | None]) -> list[Vote]:
        """Return the evidence in the ballots of an epoch."""
        return [
            Vote(robot, ballot.log_likelihood, weight)
            for robot, weight in zip(self._robots, self._weights, strict=True)
            if (ballot := ballots[robot]) is not None and has_evidence(policy, ballot)
        ]
