"""
Pure, bit-reproducible evaluation of an epoch's ballots.

There are two ways to reach a decision. Votes can be pooled: over labels (evidence or proposed
labels), by the median or trimmed mean of proposed numbers, or by a user-defined rule. Then `quorum`
is the number of robots that must vote and `confidence` is the required combined confidence.
Alternatively, for a subject without labels, proposals are counted, and `support` robots must back
the same one. Measurements of a subject of numbers are fused as at the other levels.

Up to `faults` robots may lie. An invalid ballot (wrong labels, non-finite numbers, a value of the
wrong length) counts as an abstention. The order of the mapping never matters: robots are sorted by
name, sums are exactly rounded (arithmetic.py), and ties go to the first label or the smaller
proposal.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
import math
import struct
from typing import TypeVar

import numpy as np

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.core.base.reasons import OTHER_AGREED_REVISION
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.arithmetic import normalise
from swarm_consensus.core.decide.fusion.contradiction import BestLabel, unless_rejected
from swarm_consensus.core.decide.fusion.entry_point import RuleError, call_rule
from swarm_consensus.core.decide.fusion.number_fusion import WeightedRow, fuse_numbers
from swarm_consensus.core.decide.fusion.pooling import (
    Row,
    bounded,
    first_best,
    middle,
    one_hot,
    pool,
)
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import ANY, MIDDLES, POOLS, is_entry_point
from swarm_consensus.core.decide.values.types import ANY_REVISION, Status
from swarm_consensus.features.agreed.protocol.ballots import (
    REASON_CHARACTERS_MAX,
    Ballot,
    EpochOutcome,
    RequestEnd,
)
from swarm_consensus.features.agreed.protocol.fault_model import FaultModel

ItemT = TypeVar('ItemT', str, bytes)

_DOUBLE_BYTES = 8


@value
class _Vote:
    """The valid part of a ballot: an evidence row, a proposal or both."""

    robot: str
    weight: float
    row: Row
    choice: str
    value: bytes

    @property
    def has_proposal(self) -> bool:
        return bool(self.choice or self.value)


@value
class _Tally:
    """Result of evaluating the votes; without voters, it only explains the failure."""

    reason: str = ''
    status: Status = Status.UNDECIDED
    choice: str = ''
    value: bytes = b''
    confidence: float = 0.0
    proposer: str = ''
    voters: tuple[str, ...] = ()


def judge(
    policy: Policy,
    robots: Sequence[str],
    weights: Sequence[float],
    faults: int,
    lies: bool,
    ballots: Mapping[str, Ballot | None],
    before: EpochOutcome | None,
    epoch: int,
) -> EpochOutcome:
    """
    Return the outcome of an epoch, bit-identical on every robot for equal arguments.

    :param robots: all robots of the swarm.
    :param weights: evidence weight of each robot; () means all are 1.
    :param faults: number of robots that may fail.
    :param lies: whether faulty robots may lie.
    :param ballots: ballots by robot; None or missing if absent or undecodable. Ballots of unknown
        robots are ignored.
    :param before: previous outcome of the subject, or None in its first epoch.
    :param epoch: the epoch after `before`, starting at 1.
    :raises ValueError: the number of weights differs from the number of robots.
    """
    if len(weights) not in (0, len(robots)):
        raise ValueError(f'{len(weights)} weights for {len(robots)} robots; give one each, or none')
    fault_model = FaultModel(
        dict(zip(robots, weights or [1.0] * len(robots), strict=True)), faults, lies
    )
    before = before or EpochOutcome(epoch=0)
    given = {robot: ballots.get(robot) for robot in sorted(robots)}
    cast = {robot: ballot for robot, ballot in given.items() if ballot is not None}
    marks = sum(ballot.enables_contradiction_check for ballot in cast.values())
    # The agreed ballots include those of `one_honest` honest robots, so liars cannot cause this.
    if marks < fault_model.one_honest and not policy.is_correlated:
        fault_model = replace(fault_model, checks_contradictions=False)
    objections = {
        robot: _proposal_problem(policy, ballot, before) for robot, ballot in cast.items()
    }
    votes = [
        vote
        for robot, ballot in cast.items()
        if (
            vote := _valid_vote(
                policy,
                fault_model,
                robot,
                ballot=ballot,
                proposed=not objections[robot],
                before=before,
            )
        )
    ]
    late = sum(ballot.late for ballot in cast.values()) >= fault_model.one_honest
    has_evidence_votes = any(not vote.has_proposal for vote in votes)
    if before.revision and has_evidence_votes and not policy.revise:
        # Only a firm result of evidence replaces a guess.
        late = False
    if not policy.takes_evidence and policy.fusion in MIDDLES:
        votes = _of_commonest_length(votes)
    tally = _Poll(policy, fault_model, votes, late=late, before=before, epoch=epoch).tally()
    if not tally.voters and (refused := sum(map(bool, objections.values()))):
        plus = f'{tally.reason}; the proposals of {refused} more do not count'
        tally = replace(tally, reason=plus)
    tally = replace(tally, reason=tally.reason[:REASON_CHARACTERS_MAX])
    after = _outcome_of(policy, before, epoch, tally)
    ends = [
        RequestEnd(
            robot,
            ballot.request_id,
            *_request_result(
                policy, robot, ballot, objection=objections[robot], tally=tally, after=after
            ),
        )
        for robot, ballot in cast.items()
        if ballot.request_id
    ]
    return replace(after, requests=tuple(ends))


# -- from ballots to votes ------------------------------------------------------------------------


def _proposal_problem(policy: Policy, ballot: Ballot, before: EpochOutcome) -> str:
    """Return why a proposal does not count, or '' if it is valid or absent."""
    if not ballot.has_proposal:
        return 'the proposal is empty' if ballot.request_id else ''
    if ballot.expected_revision not in (ANY_REVISION, before.revision):
        return OTHER_AGREED_REVISION.format(
            revision=before.revision, expected=ballot.expected_revision
        )
    if policy.numbers:
        return 'a subject of numbers takes no proposals'
    if policy.labels:
        return '' if ballot.choice in policy.labels else 'what is proposed is no label'
    if policy.fusion in MIDDLES and not _numbers(ballot.value):
        return 'the value is no array of finite numbers (float64, little endian)'
    return ''


def _valid_vote(
    policy: Policy,
    fault_model: FaultModel,
    robot: str,
    ballot: Ballot,
    proposed: bool,
    before: EpochOutcome,
) -> _Vote | None:
    """Return the valid part of a ballot, or None for an abstention."""
    proposed = proposed and ballot.has_proposal
    choice, value = (ballot.choice, ballot.value) if proposed else ('', b'')
    row: Row = ()
    if proposed and policy.labels:
        row = one_hot(policy.labels.index(choice), len(policy.labels))
    elif _evidence_counts(policy, ballot, before):
        row = ballot.log_likelihood if policy.numbers else bounded(ballot.log_likelihood)
    if not row and not proposed:
        return None
    return _Vote(robot, fault_model.weights[robot], row, choice, value)


def _evidence_counts(policy: Policy, ballot: Ballot, before: EpochOutcome) -> bool:
    is_guess = before.decided_status is Status.LOW_CONFIDENCE
    may_become_firm = is_guess and (bool(policy.numbers) or ballot.has_current_rules)
    is_open = policy.revise or not before.revision or may_become_firm
    return is_open and has_evidence(policy, ballot)


def has_evidence(policy: Policy, ballot: Ballot) -> bool:
    """Return whether a ballot has well-formed evidence on the labels or numbers of a subject."""
    return ballot.labels_hash == policy.labels_hash and policy.is_valid_row(ballot.log_likelihood)


def _numbers(value: bytes) -> tuple[float, ...]:
    """Decode the numbers in a value; return () if it is empty, malformed or not finite."""
    count, rest = divmod(len(value), _DOUBLE_BYTES)
    if rest or not count:
        return ()
    numbers = struct.unpack(f'<{count}d', value)
    return numbers if all(map(math.isfinite, numbers)) else ()


# -- from votes to a tally ------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class _Poll:
    """
    The valid votes of an epoch, with all that the rules need to evaluate them.

    :param late: whether the deadline has passed.
    """

    policy: Policy
    fault_model: FaultModel
    votes: list[_Vote]
    late: bool
    before: EpochOutcome
    epoch: int

    def tally(self) -> _Tally:
        """Evaluate the votes with the policy's rule."""
        policy = self.policy
        if not (policy.takes_evidence or is_entry_point(policy.fusion) or policy.fusion in MIDDLES):
            return self._count_proposals()
        need = self.fault_model.quorum(policy)
        if len(self.votes) < need:
            return _Tally(self._too_few_reason(need))
        if is_entry_point(policy.fusion):
            return self._apply_user_rule()
        if policy.numbers:
            return self._fuse_measurements()
        return self._pool_votes() if policy.labels else self._middle_of_numbers()

    def _too_few_reason(self, need: int) -> str:
        count = len(self.votes)
        has_only_proposals = all(vote.has_proposal for vote in self.votes)
        is_final = self.before.revision and not self.policy.revise
        if self.policy.labels and is_final and has_only_proposals:
            # Explain that evidence was ignored, or users would suspect the network.
            return (
                f'it is decided and `revise: never`: only proposals count, '
                f'{_robots(count, "has", "have")} proposed and {need} must'
            )
        return f'{_robots(count, "has", "have")} spoken, {need} must'

    def _count_proposals(self) -> _Tally:
        """Count proposals of the same choice and value, by robots or by their weights."""
        behind: dict[tuple[str, bytes], list[_Vote]] = {}
        for vote in self.votes:
            behind.setdefault((vote.choice, vote.value), []).append(vote)
        if not behind:
            return _Tally('no robot has proposed anything')
        weighed = self.policy.fusion == 'weighted_plurality'

        def weight(group: Iterable[_Vote]) -> float:
            return math.fsum([vote.weight if weighed else 1.0 for vote in group])

        need = self.fault_model.required_support(self.policy)
        backed = {what: group for what, group in behind.items() if len(group) >= need}
        if not backed:
            most = max(map(len, behind.values()))
            return _Tally(
                f'{_robots(most, "stands", "stand")} behind the same proposal, {need} must'
            )
        choice, proposed_value = min(backed, key=lambda what: (-weight(backed[what]), what))
        group = backed[choice, proposed_value]
        return _Tally(
            status=Status.DECIDED,
            choice=choice,
            value=proposed_value,
            confidence=weight(group) / weight(self.votes),
            proposer=group[0].robot,
            voters=_names(group),
        )

    def _pool_votes(self) -> _Tally:
        """Pool votes over labels."""
        policy, fault_model, votes = self.policy, self.fault_model, self.votes
        rows = [vote.row for vote in votes]
        weights = [vote.weight for vote in votes]
        is_any = policy.fusion == ANY
        trim = fault_model.one_honest - 1 if is_any else fault_model.trim_count(len(votes))
        probabilities = pool(policy.fusion, rows, weights, trim, policy.correlation)
        index = first_best(probabilities)
        best = BestLabel(index, probabilities[index])
        is_unanimous = not any(row[index] for row in rows)
        # A proposal overrules the evidence, but liars alone must not switch the check off.
        is_proposed = (
            sum(vote.choice == policy.labels[index] for vote in votes) >= fault_model.one_honest
        )
        if fault_model.checks_contradictions and not (is_unanimous or is_proposed or is_any):
            is_weighted = policy.fusion in (*POOLS, 'weighted_plurality')
            best = unless_rejected(
                best,
                np.array([normalise(row) for row in rows]),
                weights if is_weighted else [1.0] * len(votes),
                robots=_names(votes),
                labels=policy.labels,
                is_robust=policy.fusion not in POOLS,
            )
        return self._check_confidence(policy.labels[best.index], best.confidence, best.disagreement)

    def _fuse_measurements(self) -> _Tally:
        evidence = {vote.robot: WeightedRow(vote.row, vote.weight) for vote in self.votes}
        best = fuse_numbers(self.policy, evidence, liars=self.fault_model.one_honest - 1)
        poll = replace(self, policy=replace(self.policy, confidence=0.0))
        return poll._check_confidence(best.numbers, best.confidence, best.disagreement)

    def _apply_user_rule(self) -> _Tally:
        """Evaluate the votes with a user-defined rule."""
        told = [
            {
                'robot': vote.robot,
                'weight': vote.weight,
                'log_likelihood': list(vote.row),
                'choice': vote.choice,
                'value': vote.value,
            }
            for vote in self.votes
        ]
        subject = {
            'labels': list(self.policy.labels),
            'faults': self.fault_model.faults,
            'lies': self.fault_model.lies,
            'late': self.late,
            'epoch': self.epoch,
            'revision': self.before.revision,
            'choice': self.before.choice,
            'value': self.before.value,
        }
        try:
            result = call_rule(self.policy.fusion, self.policy, told, subject)
        except RuleError as error:
            return _Tally(str(error))
        if result is None:
            return _Tally(f"the rule '{self.policy.fusion}' decided nothing")
        choice, confidence, value = result
        tally = self._check_confidence(choice, confidence)
        return replace(tally, value=value) if value and tally.voters else tally

    def _check_confidence(self, choice: str, confidence: float, disagreement: str = '') -> _Tally:
        """Check a choice against the required confidence."""
        policy, fault_model, votes = self.policy, self.fault_model, self.votes
        status = Status.DECIDED
        if disagreement:
            if not (self.late and policy.decide_at_deadline):
                return _Tally(disagreement)
            status = Status.LOW_CONFIDENCE
        elif confidence < policy.confidence:
            shown = (
                format_confidence(confidence)
                if fault_model.checks_contradictions
                else f'{confidence:.2f}'
            )
            text = f"'{choice}' is in front with {shown}, {policy.confidence:g} is asked"
            if not self.late:
                return _Tally(f'{text} before the deadline')
            if not policy.decide_at_deadline:
                return _Tally(f'{text}, and the deadline has passed')
            status = Status.LOW_CONFIDENCE
        proposers = [vote for vote in votes if vote.has_proposal and vote.choice == choice]
        need = fault_model.required_support(policy)
        if policy.expires_after_ns and len(proposers) < min(fault_model.one_honest, need):
            # A proposed value never expires, so liars alone must not make the decision one.
            proposers = []
        return _Tally(
            reason=disagreement,
            status=status,
            choice=choice,
            value=_most_supported([vote.value for vote in proposers], need, b''),
            confidence=confidence,
            proposer=proposers[0].robot if proposers else '',
            voters=_names(votes),
        )

    def _middle_of_numbers(self) -> _Tally:
        """Compute the per-coordinate median or trimmed mean of the proposed numbers."""
        policy, fault_model, votes = self.policy, self.fault_model, self.votes
        if len(votes) < (need := fault_model.required_support(policy)):
            return _Tally(f'{_robots(len(votes), "has", "have")} given numbers, {need} must')
        columns = list(zip(*[_numbers(vote.value) for vote in votes], strict=True))
        numbers = middle(columns, policy.fusion, fault_model.trim_count(len(votes)))
        # Normalize -0.0: the sign of a sum of zeros differs between Python versions.
        value = struct.pack(f'<{len(numbers)}d', *[number + 0.0 for number in numbers])
        return _Tally(
            status=Status.DECIDED,
            choice=_most_supported([vote.choice for vote in votes], need, ''),
            value=value,
            confidence=1.0,
            proposer=votes[0].robot,
            voters=_names(votes),
        )


def _robots(count: int, one: str, many: str) -> str:
    """Format a robot count with the matching singular or plural verb."""
    return f'1 robot {one}' if count == 1 else f'{count} robots {many}'


def _of_commonest_length(votes: list[_Vote]) -> list[_Vote]:
    """Return the votes with the most common value length; ties go to the shorter."""
    lengths = Counter(len(vote.value) for vote in votes)
    if not lengths:
        return []
    usual = min(lengths, key=lambda length: (-lengths[length], length))
    return [vote for vote in votes if len(vote.value) == usual]


def _most_supported(items: Iterable[ItemT], need: int, none: ItemT) -> ItemT:
    """Return the most common item with at least `need` votes; ties go to the smaller."""
    counts = Counter(item for item in items if item)
    backed = [item for item, count in counts.items() if count >= need]
    return min(backed, key=lambda item: (-counts[item], item), default=none)


def _names(votes: Iterable[_Vote]) -> tuple[str, ...]:
    return tuple([vote.robot for vote in votes])


# -- from a tally to an outcome -------------------------------------------------------------------


def _outcome_of(policy: Policy, before: EpochOutcome, epoch: int, tally: _Tally) -> EpochOutcome:
    """Return the outcome of an epoch, without its requests."""
    unchanged = replace(before, epoch=epoch, status=tally.status, reason=tally.reason, requests=())
    if not tally.voters:
        return unchanged
    # Evidence carries no value, so it does not clear a previously proposed value.
    confirms = (
        before.revision
        and policy.is_same_answer(before.choice, tally.choice)
        and (tally.value == before.value or not (tally.proposer or tally.value))
    )
    firmer = before.decided_status is not Status.DECIDED and tally.status is Status.DECIDED
    # A proposal turns a decision that could expire into a proposed value, which does not.
    is_as_firm = tally.status in (Status.DECIDED, before.decided_status)
    pins = policy.expires_after_ns and tally.proposer and not before.proposer and is_as_firm
    if confirms and not firmer and not pins:
        return unchanged
    return replace(
        unchanged,
        # Firmer numbers are other numbers.
        revision=before.revision if confirms and not policy.numbers else before.revision + 1,
        decided_epoch=epoch,
        decided_status=tally.status,
        choice=tally.choice,
        value=before.value if confirms else tally.value,
        confidence=tally.confidence,
        proposer=tally.proposer,
        voters=tally.voters,
    )


def _request_result(
    policy: Policy, robot: str, ballot: Ballot, objection: str, tally: _Tally, after: EpochOutcome
) -> tuple[Status, str]:
    """Return the status of a ballot's proposal and the reason for any refusal."""
    if objection:
        return Status.REFUSED, objection
    if not tally.voters:
        return Status.UNDECIDED, ''
    if not policy.takes_evidence and policy.fusion in MIDDLES:
        # A proposal is accepted if it contributed to the decided numbers.
        taken = robot in tally.voters
    elif policy.labels:
        taken = ballot.choice == after.choice and ballot.value in (b'', after.value)
    else:
        taken = (ballot.choice, ballot.value) == (after.choice, after.value)
    return (after.status, '') if taken else (Status.REFUSED, 'something else was decided')
