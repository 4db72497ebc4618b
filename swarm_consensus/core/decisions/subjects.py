"""
Open subjects: the collected evidence, its fusion and the policy check.

`Subjects` holds all open rounds of this robot. Times are in nanoseconds of the local monotonic
clock. A peer's evidence carries its age, so clocks are never compared.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from enum import Enum
import math

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.absences import AbsentRobots
from swarm_consensus.core.decisions.fusion import LOG_RATIO_MIN, Floats, fading, fuse, spread
from swarm_consensus.core.decisions.policy import Policies, Policy
from swarm_consensus.core.decisions.types import (
    Gossip,
    Level,
    RobotEvidence,
    RoundView,
    Status,
    Verdict,
)

WEIGHT_MAX = 1_000.0
# Decaying evidence is fused again after at most this fraction of its half-life.
FADING_STEP = 1 / 256


class EvidenceResult(Enum):
    """Result of submitting a piece of evidence."""

    ACCEPTED = 'accepted'
    OLD = 'older than what this robot already gave'
    STALE = 'older than evidence_age_max'
    CLOSED = 'from before the subject was closed'
    DECIDED = 'the subject is decided for good'
    AGREED = 'evidence on subjects of the level agreed travels otherwise'
    NO_POLICY = 'no subject of this name in swarm.yaml'
    WRONG_LABELS = 'labels differ from those of the subject'
    BAD_VALUES = 'log-likelihoods or weight out of range'
    FULL = 'too many open subjects'


@dataclass(slots=True)
class _Held:
    contribution: RobotEvidence
    born_ns: int


@dataclass(slots=True)
class _Round:
    policy: Policy
    first_ns: int
    quorum_ns: int | None = None
    # Whether `settle` has passed since `quorum_ns`.
    waited: bool = False
    held: dict[str, _Held] = field(default_factory=dict)
    changes: int = 0
    # Cached fusion result, its key (changes, number of fresh robots) and its time.
    fused: tuple[Floats, float] | None = None
    fused_of: tuple[int, int] = (0, 0)
    fused_ns: int = 0
    # The same round under the policies of other robots; all share `held`.
    under: dict[Policy, _Round] = field(default_factory=dict)


@value
class Fused:
    """
    The evidence of several robots, fused into one distribution.

    :param probabilities: probability of each label.
    :param robots: number of contributing robots.
    :param voters: sorted names of the contributing robots; () if the names are unknown.
    :param oldest_ns: age of the oldest evidence.
    :param spread: disagreement between the robots, 0..1 (fusion.spread); -1 at level committed.
    :param doubt: why the requested robustness against lying robots is not guaranteed, or ''.
    """

    probabilities: Floats
    robots: int
    voters: tuple[str, ...]
    oldest_ns: int
    spread: float
    doubt: str = ''


class Subjects:
    """
    The open rounds of one robot.

    :param open_max: maximum number of open rounds; evidence that would open another is refused.
    :ivar absences: the robots that rounds do not wait for.
    """

    def __init__(self, policies: Policies, open_max: int = 1024) -> None:
        self._policies = policies
        self._open_max = open_max
        self.absences = AbsentRobots()
        self._rounds: dict[str, _Round] = {}
        # Time each subject was last closed; older evidence must not reopen it.
        self._closed_ns: OrderedDict[str, int] = OrderedDict()

    @property
    def open(self) -> Collection[str]:
        """Return the names of the open subjects, oldest first."""
        return self._rounds.keys()

    def policy(self, subject: str) -> Policy | None:
        """Return the policy of a subject."""
        return self._policies.find(subject)

    def first_ns(self, subject: str) -> int | None:
        """Return the creation time of the open round's first evidence."""
        held = self._rounds.get(subject)
        return None if held is None else held.first_ns

    def offer(self, contribution: RobotEvidence, now_ns: int) -> EvidenceResult:
        """Accept local or peer evidence, opening the subject if necessary."""
        policy = self._policies.find(contribution.subject)
        if policy is None:
            return EvidenceResult.NO_POLICY
        if contribution.labels_hash != policy.labels_hash:
            return EvidenceResult.WRONG_LABELS
        if not _plausible(contribution, len(policy.labels)):
            return EvidenceResult.BAD_VALUES
        born_ns = now_ns - contribution.age_us * 1000
        if policy.evidence_age_max_ns and now_ns - born_ns > policy.evidence_age_max_ns:
            return EvidenceResult.STALE
        if born_ns <= self._closed_ns.get(contribution.subject, born_ns - 1):
            return EvidenceResult.CLOSED
        current = self._rounds.get(contribution.subject)
        if current is None:
            if len(self._rounds) >= self._open_max:
                return EvidenceResult.FULL
            current = self._rounds[contribution.subject] = _Round(policy, born_ns)
        before = current.held.get(contribution.robot)
        if before is not None and _version(contribution) <= _version(before.contribution):
            return EvidenceResult.OLD
        current.held[contribution.robot] = _Held(contribution, born_ns)
        current.changes += 1
        current.first_ns = min(current.first_ns, born_ns)
        return EvidenceResult.ACCEPTED

    def open_for(self, subject: str, first_ns: int) -> bool:
        """
        Open a subject whose evidence is held by other robots.

        :param first_ns: creation time of the first evidence.
        :returns: whether the subject is open.
        """
        policy = self._policies.find(subject)
        if policy is None:
            return False
        if subject not in self._rounds and len(self._rounds) < self._open_max:
            self._rounds[subject] = _Round(policy, first_ns)
        return subject in self._rounds

    def evidence(self, subject: str, robot: str, now_ns: int) -> tuple[RobotEvidence, int] | None:
        """Return a robot's unexpired evidence on an open subject, and its age in ns."""
        current = self._rounds.get(subject)
        held = None if current is None else current.held.get(robot)
        if current is None or held is None:
            return None
        age_ns = max(0, now_ns - held.born_ns)
        limit_ns = current.policy.evidence_age_max_ns
        return None if limit_ns and age_ns > limit_ns else (held.contribution, age_ns)

    def pooled(self, subject: str, now_ns: int) -> Fused | None:
        """Return the fusion of the locally held evidence, or None if there is none."""
        current = self._rounds.get(subject)
        return None if current is None else _fused(current, now_ns)

    def depart(self, robots: Collection[str]) -> list[str]:
        """Drop the evidence of departed robots and return the affected open subjects."""
        left: list[str] = []
        for subject, current in self._rounds.items():
            gone = [robot for robot in robots if robot in current.held]
            for robot in gone:
                del current.held[robot]
            if gone:
                current.changes += 1
                left.append(subject)
        return left

    def close(self, subject: str, now_ns: int) -> None:
        """Close the round of a subject; only evidence created later opens a new one."""
        self._rounds.pop(subject, None)
        self._closed_ns[subject] = now_ns
        self._closed_ns.move_to_end(subject)
        while len(self._closed_ns) > 4 * self._open_max:
            self._closed_ns.popitem(last=False)

    def view(self, subject: str, now_ns: int, given: Fused | None = None) -> RoundView:
        """
        Return a view of a subject's fresh evidence; it is empty without evidence.

        :param given: as for `verdict`.
        """
        current = self._rounds.get(subject)
        fused = given
        if current is not None and current.policy.gossip is Gossip.EXACT:
            fused = _fused(current, now_ns)
        if current is None or fused is None:
            return RoundView((), '', 0.0)
        best = int(fused.probabilities.argmax())
        confidence = float(fused.probabilities[best])
        return RoundView(fused.voters, current.policy.labels[best], confidence)

    def verdict(
        self,
        subject: str,
        now_ns: int,
        alive: Collection[str],
        given: Fused | None = None,
        under: Policy | None = None,
    ) -> Verdict | None:
        """
        Return the verdict on a subject, or None while the policy requires waiting.

        :param alive: robots whose evidence is worth waiting for.
        :param given: the swarm's fused evidence, if robots do not hold each other's evidence
            (`Policy.gossip`); None if not yet known.
        :param under: another robot's policy, to apply instead of the subject's.
        """
        current = self._rounds.get(subject)
        if current is None:
            return None
        if under is not None and under != current.policy:
            other = current.under.setdefault(under, _Round(under, 0, held=current.held))
            other.first_ns, other.changes = current.first_ns, current.changes
            current = other
        policy = current.policy
        exact = policy.gossip is Gossip.EXACT
        if not exact and given is None:
            return None
        fresh = _fresh(current, now_ns)
        robots = len(fresh) if given is None else given.robots
        enough = robots >= policy.quorum
        if not enough:
            current.quorum_ns, current.waited = None, False
        elif current.quorum_ns is None:
            current.quorum_ns = now_ns
        expired = now_ns - current.first_ns >= policy.deadline_ns
        missing = [robot for robot in alive if robot not in fresh] if exact and enough else None
        if not self._is_settled(current, missing, now_ns) and not expired:
            return None
        fused = given or (_fused(current, now_ns) if enough else None)
        if fused is None or not enough:
            voters = tuple(sorted(fresh)) if exact else ()
            return Verdict(Status.UNDECIDED, '', 0.0, voters, robots)
        best = int(fused.probabilities.argmax())
        confidence = float(fused.probabilities[best])
        status = Status.DECIDED
        if confidence < policy.confidence:
            if not expired:
                return None
            status = Status.LOW_CONFIDENCE if policy.decide_at_deadline else Status.UNDECIDED
        if fused.doubt and status.answered:
            status = Status.NOT_ROBUST
        return Verdict(
            status,
            policy.labels[best],
            confidence,
            fused.voters,
            robots,
            fused.oldest_ns,
            fused.spread,
            fused.doubt,
        )

    def _is_settled(self, current: _Round, missing: list[str] | None, now_ns: int) -> bool:
        """
        Return whether a round has a quorum and has waited long enough for the other robots.

        :param missing: live robots without evidence; None if they are unknown.
        """
        policy, absences = current.policy, self.absences
        if current.quorum_ns is None:
            return False
        if now_ns - current.quorum_ns < policy.settle_ns:
            return missing is not None and all(
                absences.is_absent(policy, robot, now_ns) for robot in missing
            )
        if missing and not current.waited:
            absences.missed(policy, missing, current.quorum_ns)
        current.waited = True
        return True


def _version(contribution: RobotEvidence) -> tuple[int, int]:
    return contribution.incarnation, contribution.sequence


def _plausible(contribution: RobotEvidence, labels: int) -> bool:
    return (
        len(contribution.log_likelihood) == labels
        and labels > 0
        and all(map(math.isfinite, contribution.log_likelihood))
        and 0.0 < contribution.weight <= WEIGHT_MAX
        and contribution.age_us >= 0
    )


def _fresh(current: _Round, now_ns: int) -> Mapping[str, _Held]:
    limit = current.policy.evidence_age_max_ns
    if not limit or now_ns - current.first_ns <= limit:
        return current.held
    return {robot: held for robot, held in current.held.items() if now_ns - held.born_ns <= limit}


def _fused(current: _Round, now_ns: int) -> Fused | None:
    """Fuse the fresh evidence of a round; return None if there is none."""
    fresh = _fresh(current, now_ns)
    if not fresh:
        return None
    policy = current.policy
    # Pending subjects are polled every tick, so recompute the fusion only if it can change.
    # Evidence leaves `fresh` only by expiring, so the count detects that.
    key = (current.changes, len(fresh))
    step_ns = policy.half_life_ns * FADING_STEP
    faded = bool(policy.half_life_ns) and now_ns - current.fused_ns > step_ns
    if current.fused is None or current.fused_of != key or faded:
        # Sorted, so that robots with the same evidence get bit-identical sums.
        held = [fresh[robot] for robot in sorted(fresh)]
        rows = np.array([h.contribution.log_likelihood for h in held], dtype=np.float64)
        rows -= rows.max(axis=1, keepdims=True)
        np.maximum(rows, LOG_RATIO_MIN, out=rows)
        weights = np.array(
            [
                h.contribution.weight * fading(max(0, now_ns - h.born_ns), policy.half_life_ns)
                for h in held
            ],
            dtype=np.float64,
        )
        # Skip the spread: the log has no field for it, and it costs as much as the fusion.
        apart = -1.0 if policy.level is Level.COMMITTED else spread(rows, weights)
        current.fused = (fuse(policy.fusion, rows, weights), apart)
        current.fused_of = key
        current.fused_ns = now_ns
    probabilities, apart = current.fused
    oldest_ns = max(0, now_ns - min(held.born_ns for held in fresh.values()))
    return Fused(probabilities, len(fresh), tuple(sorted(fresh)), oldest_ns, apart)
