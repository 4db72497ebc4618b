"""
Chooses which beliefs of this robot enter the tables, its own and those of its peers alike.

`EvidenceExchange` calls `on_belief` for each message on the topic `belief`, and `step` before it
sends. A chosen belief becomes *evidence*: it goes through `DecisionCoordinator.add_evidence` into
this robot's table (core/decide/fusion/table.py), and through the callback `send` to the peers.

A belief *matters* if it could change the fused label or confidence, which a `Shortlist` tells: the
fusion, reduced to the leading labels (core/decide/fusion/shortlist.py). It is sent at once. Any
other is withheld, and the newest is sent as a *renewal* well before the previous one expires. Each
message stands alone, and carries the age of its own image, so a loss or a restart needs no special
repair.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import Enum, auto

import numpy as np

from swarm_consensus.core.base.airtime import PAYLOAD_BYTES
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.exchange.evidence_items import table_row_of
from swarm_consensus.core.decide.fusion.rules import Floats, design_effect, normalise
from swarm_consensus.core.decide.fusion.shortlist import CONFIDENCE_TOLERANCE, NARROW, Shortlist
from swarm_consensus.core.decide.fusion.summary import (
    BEST_LABELS,
    WHOLE_LABELS_MAX,
    BeliefSummary,
    summarize,
)
from swarm_consensus.core.decide.fusion.table import HeldBelief
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import measured_pairs
from swarm_consensus.core.decide.values.rule_names import ANY, POOLS
from swarm_consensus.core.decide.values.timers import SubjectTimers
from swarm_consensus.core.decide.values.types import (
    SUBJECT_CHARACTERS_MAX,
    EvidenceResult,
    Gossip,
    Level,
    RobotEvidence,
)
from swarm_consensus.core.decide.values.zones import decode_cells
from swarm_consensus.core.loop.interface.core import Core

# The period of renewals grows with the swarm, from this minimum.
RENEWAL_NS_MIN = 500 * MILLISECOND
RENEWAL_NS_PER_ROBOT = 100 * MILLISECOND
# At least this many periods fit into the rest of a belief's life, so that a renewal may be lost.
RENEWALS_PER_LIFE = 3
# A probability that changes by this much is sent even if the other robots outweigh it now.
PROBABILITY_STEP = 0.2
# The summary of one image is sent again at most this often, to list new contenders.
REFINEMENTS_MAX = 4
# The most bytes of a signed item apart from its names and its labels, of a label of a whole belief,
# and of one that a summary lists.
ITEM_BYTES = 170
NUMBER_BYTES = 9
LISTED_BYTES = 7
# A measurement matters if a value has changed by this part of its tolerance, but by at least and at
# most so many of its deviations; or if a deviation has changed by this factor.
NOISE_DEVIATIONS_MIN = 3.0
NOISE_DEVIATIONS_MAX = 5.0
TOLERANCE_PART = 0.25
DEVIATION_FACTOR = 1.5
# The evidence on a zone matters if the log-odds of a cell have changed by this much.
CELL_LOG_ODDS_STEP = 0.5


class BeliefKind(Enum):
    """Why a belief is sent."""

    FIRST = auto()
    CHANGE = auto()
    # It keeps the best label of the last CHANGE, and its probabilities within PROBABILITY_STEP.
    DETAIL = auto()
    RENEWAL = auto()
    # It renews the belief of a fast camera, so that the next follows soon.
    ROUTINE_RENEWAL = auto()


@value
class OutgoingBelief:
    """
    A belief that this robot's table has accepted, and that its peers need.

    :param summary: to be sent instead of the log-likelihoods, if given.
    """

    evidence: RobotEvidence
    summary: BeliefSummary | None
    kind: BeliefKind
    time_ns: int


class _Form(Enum):
    """
    How beliefs are sent. Except with ALWAYS_WHOLE, only those that are due or matter are.

    A whole belief that exceeds a packet is sent as the longest summary that fits.
    """

    ALWAYS_WHOLE = auto()
    WHOLE = auto()
    SUMMARY = auto()


@dataclass(slots=True)
class _Stream:
    """
    This robot's beliefs on one open subject.

    :ivar newest: the whole newest belief.
    :ivar withheld: number of beliefs since the last one that was sent.
    :ivar refinements: how often `newest` was sent again.
    :ivar sees_zone: whether the last belief that was sent had a cell of a zone in view.
    :ivar changed_to: the last belief of the kind FIRST or CHANGE.
    """

    newest: HeldBelief
    withheld: int = 0
    refinements: int = 0
    renewal_ns: int = 0
    sees_zone: bool = False
    changed_to: HeldBelief | None = None


class OwnBeliefs:
    """
    The newest belief of this robot on each open subject.

    :param shortlist: returns the swarm's shortlist of a subject, given the time.
    :param send: passes a belief to the peers.
    """

    def __init__(
        self,
        core: Core,
        *,
        shortlist: Callable[[str, int], Shortlist | None],
        send: Callable[[OutgoingBelief], None],
    ) -> None:
        self._config = core.config
        self._incarnation = core.boot.incarnation
        self._coordinator = core.coordinator
        self._touched = core.touched
        self.weight = core.config.weight
        self._shortlist = shortlist
        self._send = send
        # A belief without a hash has the labels of swarm.yaml, also after a model was pushed.
        self._hashes = {policy.name: policy.labels_hash for policy in core.config.policies}
        self._streams: dict[str, _Stream] = {}
        self._renewals = SubjectTimers()
        self._sequence = 0

    def on_belief(self, belief: BeliefSeen, policy: Policy, now_ns: int) -> None:
        """Send a new belief, withhold it, or count it as invalid."""
        coordinator = self._coordinator
        if len(belief.subject) > SUBJECT_CHARACTERS_MAX:
            # Peers would reject a message with such a long subject (docs/wire.md).
            coordinator.dropped['SUBJECT_TOO_LONG'] += 1
            return
        is_agreed = policy.level is Level.AGREED
        agreed_weight = coordinator.agreed_weight(self._config.robot) if is_agreed else None
        evidence = RobotEvidence(
            robot=self._config.robot,
            incarnation=self._incarnation,
            sequence=0,
            subject=belief.subject,
            labels_hash=belief.labels_hash or self._hashes[policy.name],
            log_likelihood=belief.log_likelihood,
            weight=agreed_weight or self.weight,
            age_us=max(belief.age_ns, 0) // 1000,
            cells=belief.cells,
        )
        if coordinator.is_final(belief.subject):
            result = EvidenceResult.DECIDED
        else:
            result = coordinator.subjects.check_evidence(evidence, now_ns)
        if result is not EvidenceResult.ACCEPTED:
            coordinator.dropped[result.name] += 1
            return
        newest = HeldBelief(evidence, now_ns - evidence.age_us * 1000)
        stream = self._streams.setdefault(belief.subject, _Stream(newest))
        stream.newest = newest
        stream.withheld += 1
        stream.refinements = 0
        self._send_if_needed(belief.subject, stream, policy, now_ns)

    def step(self, changed: Iterable[str], now_ns: int) -> None:
        """Send the renewals that are due, and the beliefs that matter since a table has changed."""
        if not self._streams:
            return
        for subject in sorted({*changed, *self._renewals.take_due(now_ns)}):
            stream = self._streams.get(subject)
            policy = self._coordinator.policy(subject)
            if stream is None or policy is None:
                continue
            if stream.newest.evidence.labels_hash == policy.labels_hash:
                self._send_if_needed(subject, stream, policy, now_ns)

    def close(self, subject: str) -> None:
        """Drop the belief on a subject that is no longer open."""
        self._streams.pop(subject, None)
        self._renewals.cancel(subject)

    @property
    def due_ns(self) -> int | None:
        """Return the time of the next renewal."""
        return self._renewals.due_ns

    def _send_if_needed(self, subject: str, stream: _Stream, policy: Policy, now_ns: int) -> None:
        """Send the newest belief if that is due or matters."""
        if not stream.withheld and len(policy.labels) <= WHOLE_LABELS_MAX:
            return
        sent = self._coordinator.subjects.beliefs(subject, now_ns).get(self._config.robot)
        if not stream.withheld and not _may_refine(stream, sent):
            return
        room_bytes = PAYLOAD_BYTES - ITEM_BYTES - len(f'{subject}{self._config.robot}'.encode())
        is_too_large = len(policy.labels) > max(WHOLE_LABELS_MAX, room_bytes // NUMBER_BYTES)
        # Averaging sends sums in place of beliefs.
        is_too_large &= policy.gossip is not Gossip.AVERAGING
        form = self._choose_summary_or_whole(
            policy, now_ns, is_first=sent is None, is_too_large=is_too_large
        )
        listed_max = max(2 * BEST_LABELS, room_bytes // LISTED_BYTES)
        candidate = stream.newest
        summary = None
        if form is not _Form.SUMMARY and is_too_large:
            if not stream.withheld:
                return
            summary = summarize(candidate.bounds, best=listed_max, wanted=())
            # The robust estimate starts from this robot's row, which must therefore stay whole.
            if policy.gossip is not Gossip.ROBUST:
                candidate = _as_received(candidate, summary, policy)
        if form is _Form.ALWAYS_WHOLE:
            self._store_and_send(stream, candidate, summary, now_ns)
            return
        shortlist = self._shortlist(subject, now_ns) if _is_pooled(policy) else None
        lacks_detail = False
        if form is _Form.SUMMARY:
            detail = NARROW if shortlist is None else shortlist.required_summary_detail
            best = min(detail.own, len(policy.labels), listed_max // 2)
            wanted = [] if shortlist is None else list(shortlist.contenders[: listed_max - best])
            if sent is not None:
                is_exact = sent.bounds.is_exact
                lacks_detail = not sent.is_summary or int(is_exact.sum()) < best
                if not stream.withheld and not lacks_detail and is_exact[wanted].all():
                    return
            summary = summarize(candidate.bounds, best=best, wanted=wanted)
            candidate = _as_received(candidate, summary, policy)
        if sent is None or lacks_detail or _matters(candidate, sent, shortlist, policy, now_ns):
            self._store_and_send(stream, candidate, summary, now_ns)
        elif stream.withheld and now_ns >= stream.renewal_ns:
            kind = BeliefKind.ROUTINE_RENEWAL if stream.withheld > 1 else BeliefKind.RENEWAL
            self._store_and_send(stream, candidate, summary, now_ns, kind)
        elif stream.withheld:
            self._renewals.set(subject, stream.renewal_ns)

    def _choose_summary_or_whole(
        self, policy: Policy, now_ns: int, *, is_first: bool, is_too_large: bool
    ) -> _Form:
        coordinator = self._coordinator
        # Averaging sends sums at its own pace.
        if policy.gossip is Gossip.AVERAGING:
            return _Form.ALWAYS_WHOLE
        has_summary = len(policy.labels) > WHOLE_LABELS_MAX and _is_pooled(policy)
        if (
            has_summary
            and coordinator.voters.policies_differ
            and self._any_voter_needs_whole_beliefs(policy, now_ns)
        ):
            return _Form.ALWAYS_WHOLE
        # Most final decisions are made from the first beliefs, and then have the exact confidence.
        if has_summary and (policy.is_revisable or is_too_large or not is_first):
            return _Form.SUMMARY
        return _Form.ALWAYS_WHOLE if is_first else _Form.WHOLE

    def _any_voter_needs_whole_beliefs(self, own: Policy, now_ns: int) -> bool:
        """Return whether a voter fuses a subject by a rule that cannot use short summaries."""
        voters = self._coordinator.voters.electorate(own.level, now_ns)
        tally = voters.count_by_policy(own.name, own)
        return any(policy is not None and not _is_pooled(policy) for policy, _ in tally)

    def _store_and_send(
        self,
        stream: _Stream,
        belief: HeldBelief,
        summary: BeliefSummary | None,
        now_ns: int,
        kind: BeliefKind = BeliefKind.CHANGE,
    ) -> None:
        subject = belief.evidence.subject
        age_ns = now_ns - belief.born_ns
        self._sequence += 1
        evidence = replace(belief.evidence, sequence=self._sequence, age_us=-(-age_ns // 1000))
        result = self._coordinator.add_evidence(evidence, now_ns, belief.known_bounds)
        policy = self._coordinator.policy(subject)
        if result is not EvidenceResult.ACCEPTED or policy is None:
            self.close(subject)
            return
        if not stream.withheld:
            stream.refinements += 1
        if kind is BeliefKind.CHANGE and policy.labels and not policy.zone:
            before = stream.changed_to
            if before is not None and _is_detail(stream.newest.bounds.upper, before.bounds.upper):
                kind = BeliefKind.DETAIL
            else:
                kind = BeliefKind.FIRST if before is None else kind
                stream.changed_to = stream.newest
        stream.withheld = 0
        life_ns = policy.evidence_age_max_ns - age_ns if policy.evidence_age_max_ns else None
        stream.renewal_ns = now_ns + renewal_period_ns(len(self._config.robots), life_ns)
        self._renewals.cancel(subject)
        self._touched.add(subject)
        saw_zone = stream.sees_zone
        stream.sees_zone = any(evidence.cells)
        # A robot says once that it has lost a zone from view, and then nothing about it.
        if not policy.zone or saw_zone or stream.sees_zone:
            self._send(OutgoingBelief(evidence, summary, kind, now_ns))


def renewal_period_ns(robots: int, life_ns: int | None) -> int:
    """Return the time until the renewal of something that expires in `life_ns`, or never."""
    period_ns = max(RENEWAL_NS_MIN, robots * RENEWAL_NS_PER_ROBOT)
    return period_ns if life_ns is None else min(period_ns, life_ns // RENEWALS_PER_LIFE)


def _is_pooled(policy: Policy) -> bool:
    return bool(policy.labels) and policy.fusion in POOLS and policy.gossip is Gossip.EXACT


def _as_received(belief: HeldBelief, summary: BeliefSummary, policy: Policy) -> HeldBelief:
    """Return a belief as the peers' tables hold its summary."""
    row, bounds = table_row_of(summary, policy)
    return HeldBelief(replace(belief.evidence, log_likelihood=row), belief.born_ns, bounds)


def _is_detail(row: Floats, before: Floats) -> bool:
    """Return whether log-probabilities have changed little; a pushed model changes their number."""
    if len(row) != len(before) or row.argmax() != before.argmax():
        return False
    return bool(np.abs(np.exp(row) - np.exp(before)).max() <= PROBABILITY_STEP)


def _may_refine(stream: _Stream, sent: HeldBelief | None) -> bool:
    return sent is not None and sent.is_summary and stream.refinements < REFINEMENTS_MAX


def _matters(
    new: HeldBelief, sent: HeldBelief, shortlist: Shortlist | None, policy: Policy, now_ns: int
) -> bool:
    """Return whether the tables need a belief that would replace `sent`."""
    if new.evidence.weight != sent.evidence.weight:
        return True
    if policy.numbers:
        return _changes_numbers(new.evidence, sent.evidence, policy)
    if policy.zone:
        return _changes_cells(new.evidence, sent.evidence, policy)
    step = np.abs(np.exp(new.bounds.upper) - np.exp(sent.bounds.upper)).max()
    if step > PROBABILITY_STEP:
        return True
    if policy.fusion == ANY:
        return _changes_sighting(new, sent, policy, now_ns)
    if shortlist is not None:
        return _changes_fusion(new, sent, shortlist, policy, now_ns)
    if policy.level is Level.AGREED:
        # The confidence comes from ballots, which carry the whole newest belief.
        has_new_label = new.bounds.upper.argmax() != sent.bounds.upper.argmax()
        return bool(has_new_label or step > CONFIDENCE_TOLERANCE)
    # If no probability changes by more than a factor, neither does a median or a trimmed mean.
    factor = np.abs(new.bounds.upper - sent.bounds.upper).max()
    return bool(policy.half_life_ns or factor > CONFIDENCE_TOLERANCE)


def _changes_numbers(new: RobotEvidence, sent: RobotEvidence, policy: Policy) -> bool:
    """Return whether a measurement differs from the one that was sent by more than its noise."""
    pairs = measured_pairs(new.log_likelihood), measured_pairs(sent.log_likelihood)
    for quantity, (number, deviation), (before, before_deviation) in zip(
        policy.numbers, *pairs, strict=True
    ):
        noise = max(NOISE_DEVIATIONS_MIN * deviation, TOLERANCE_PART * quantity.tolerance)
        noise = min(noise, NOISE_DEVIATIONS_MAX * deviation)
        factor = max(deviation / before_deviation, before_deviation / deviation)
        if quantity.distance(number, before) > noise or factor > DEVIATION_FACTOR:
            return True
    return False


def _changes_cells(new: RobotEvidence, sent: RobotEvidence, policy: Policy) -> bool:
    """Return whether a cell has changed much, has left the view, or is no longer as sure."""
    after, before = (each.weight * decode_cells(each.cells) for each in (new, sent))
    is_sure, was_sure = (
        1.0 >= policy.confidence * (1.0 + np.exp(-np.abs(each))) for each in (after, before)
    )
    has_left_view = (after == 0) & (before != 0)
    is_far = np.abs(after - before) >= CELL_LOG_ODDS_STEP
    return bool((is_far | has_left_view | (is_sure != was_sure)).any())


def _changes_sighting(new: HeldBelief, sent: HeldBelief, policy: Policy, now_ns: int) -> bool:
    """Return whether a belief is less sure than the one that was sent, or has become sure."""
    after, before = (normalise(x.weight(policy, now_ns) * x.bounds.upper) for x in (new, sent))
    best = int(before.argmax())
    has_become_sure = before.max() < policy.confidence <= after.max()
    return bool(has_become_sure or before[best] - after[best] > CONFIDENCE_TOLERANCE)


def _changes_fusion(
    new: HeldBelief, sent: HeldBelief, shortlist: Shortlist, policy: Policy, now_ns: int
) -> bool:
    """
    Return whether the new belief must replace the one that was sent.

    It must if it noticeably lowers the confidence or the guessed label, may complete a decision, or
    may change whether the robots reject the leading label. `Shortlist` explains the method.
    """
    divisor = design_effect(shortlist.robots, policy.correlation)
    new_weight = new.weight(policy, now_ns) / divisor
    sent_weight = sent.weight(policy, now_ns) / divisor
    after = new_weight * shortlist.score_terms(policy.fusion, new.bounds)
    before = sent_weight * shortlist.score_terms(policy.fusion, sent.bounds)
    if not shortlist.is_negligible_change(policy.fusion, after - before, policy.confidence):
        return True
    if shortlist.guess is not None:
        fall = np.exp(sent.bounds.lower[shortlist.guess]) - np.exp(
            new.bounds.lower[shortlist.guess]
        )
        if fall > CONFIDENCE_TOLERANCE:
            return True
    # The end of a rejection can wait, unless it gives a decision.
    if shortlist.guess is None or shortlist.confidence(policy.fusion) >= policy.confidence:
        backing = shortlist.backing_term(new.bounds, new_weight)
        if shortlist.may_flip_rejection(backing - shortlist.backing_term(sent.bounds, sent_weight)):
            return True
    # The exact value of a contender replaces a bound, which may have held the confidence down.
    was_bound = np.flatnonzero(~sent.bounds.is_exact[list(shortlist.contenders)])
    gain = np.zeros_like(after)
    gain[was_bound] = (after - before)[was_bound]
    return bool(
        np.abs(shortlist.probability_shift(policy.fusion, gain)).max() > CONFIDENCE_TOLERANCE
    )
