"""
The table of one subject: the newest belief of each robot, and their fusion.

`Subjects` (open_subjects.py) keeps a table for each open subject. It stores local and peer evidence
with `put`, and checks the result of `fused` against the policy. rules.py has the arithmetic.

Times are in nanoseconds of the local monotonic clock. A peer's evidence carries its age, so clocks
are never compared.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.contradiction import BestLabel, unless_rejected
from swarm_consensus.core.decide.fusion.drift import Drift, TimedRow, Track, drift_of, with_newest
from swarm_consensus.core.decide.fusion.number_fusion import WeightedRow, fuse_numbers
from swarm_consensus.core.decide.fusion.rules import (
    LOG_RATIO_MIN,
    Floats,
    decay_factor,
    design_effect,
    fuse,
    normalise,
    spread,
)
from swarm_consensus.core.decide.fusion.shortlist import Shortlist, shortlist_of
from swarm_consensus.core.decide.fusion.summary import BeliefBounds, exact_bounds
from swarm_consensus.core.decide.fusion.zone_fusion import fuse_zone
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import ANY, POOLS
from swarm_consensus.core.decide.values.types import Level, RobotEvidence
from swarm_consensus.core.decide.values.zones import decode_cells, zone_grid

# Decaying evidence is fused again after at most this fraction of its half-life.
FADING_STEP = 1 / 256

# A rule that only the level AGREED has; None means that it decides nothing.
AgreedRule = Callable[[Sequence[RobotEvidence]], BestLabel | None]


@value
class Fused:
    """
    The evidence of several robots, fused.

    :param best: index of the most probable label.
    :param confidence: its probability.
    :param robots: number of contributing robots.
    :param voters: sorted names of the contributing robots; () if the names are unknown.
    :param oldest_ns: age of the oldest evidence.
    :param spread: disagreement between the robots, 0..1 (rules.py); -1 except at level fused.
    :param doubt: why the requested robustness against lying robots is not guaranteed, or ''.
    :param disagreement: the label of each robot, if `best` is only a guess (contradiction.py).
        For numbers, why an interval exceeds the tolerance; for a zone, which part is unseen.
    :param numbers: the answer of a subject of numbers, which has no label (values/estimates.py).
    :param drifts: how each of these numbers changes.
    """

    best: int
    confidence: float
    robots: int
    voters: tuple[str, ...]
    oldest_ns: int
    spread: float
    doubt: str = ''
    disagreement: str = ''
    numbers: str = ''
    drifts: tuple[Drift, ...] = ()

    def choice(self, policy: Policy) -> str:
        """Return the best label, or the text of the numbers."""
        return self.numbers or policy.labels[self.best]

    def is_sure(self, policy: Policy) -> bool:
        """Return whether the result is sure enough for the status DECIDED."""
        is_confident = bool(self.numbers) or self.confidence >= policy.confidence
        return is_confident and not self.disagreement


@dataclass(slots=True)
class HeldBelief:
    """
    One row of a table.

    :ivar born_ns: when the sensor took the data.
    :ivar known_bounds: set from the start for a summary, whose `evidence` is only an estimate.
    :ivar track: of a measurement in a table: the robot's last few, with this one (drift.py).
    """

    evidence: RobotEvidence
    born_ns: int
    known_bounds: BeliefBounds | None = None
    track: tuple[TimedRow, ...] = ()

    @property
    def bounds(self) -> BeliefBounds:
        """Return the bounds of each label's log-probability."""
        if self.known_bounds is None:
            self.known_bounds = exact_bounds(self.evidence.log_likelihood)
        return self.known_bounds

    @property
    def is_summary(self) -> bool:
        """Return whether only some labels are exact."""
        return self.known_bounds is not None and self.known_bounds.is_summary

    def weight(self, policy: Policy, now_ns: int) -> float:
        """Return the weight after decay."""
        return self.evidence.weight * decay_factor(
            max(0, now_ns - self.born_ns), policy.half_life_ns
        )


@dataclass(slots=True)
class _FusionCache:
    """The unexpired beliefs under one policy, and cached results that hold until `until_ns`."""

    beliefs: dict[str, HeldBelief]
    oldest_born_ns: int
    until_ns: int | None
    is_fused: bool = False
    leading: BestLabel | None = None
    spread: float = -1.0
    drifts: tuple[Drift, ...] = ()
    shortlist: Shortlist | None = None


class BeliefTable:
    """
    The beliefs on one subject. Queries take a policy, because voters may have different ones.

    :param rule: replaces the policy's fusion rule, if given.
    :param has_numbers: whether the beliefs are measurements, of which a few earlier ones are kept.
    """

    def __init__(self, rule: AgreedRule | None = None, *, has_numbers: bool = False) -> None:
        self._has_numbers = has_numbers
        self._rule = rule
        self._beliefs: dict[str, HeldBelief] = {}
        self._caches: dict[tuple[str, float, int, int], _FusionCache] = {}

    def put(self, belief: HeldBelief) -> bool:
        """Store a belief unless a newer one of its robot is held; return whether it was stored."""
        before = self._beliefs.get(belief.evidence.robot)
        if before is not None and _version(belief.evidence) <= _version(before.evidence):
            return False
        if self._has_numbers:
            newest = TimedRow(belief.born_ns, belief.evidence.log_likelihood)
            belief.track = with_newest(() if before is None else before.track, newest)
        self._beliefs[belief.evidence.robot] = belief
        self._caches.clear()
        return True

    def fused(self, policy: Policy, now_ns: int) -> Fused | None:
        """Return the fusion of the unexpired beliefs, or None if there is none."""
        cached = self._cached_unexpired_beliefs(policy, now_ns)
        if cached.beliefs and not cached.is_fused:
            self._fuse(cached, policy, now_ns)
        if cached.leading is None:
            return None
        voters = cached.beliefs
        born_ns = cached.oldest_born_ns
        if policy.zone:
            # A robot that has turned away neither supports the answer nor makes it older.
            voters = {robot: each for robot, each in voters.items() if any(each.evidence.cells)}
            born_ns = min((each.born_ns for each in voters.values()), default=now_ns)
        return Fused(
            best=cached.leading.index,
            confidence=cached.leading.confidence,
            robots=len(voters),
            voters=tuple(voters),
            oldest_ns=max(0, now_ns - born_ns),
            spread=cached.spread,
            disagreement=cached.leading.disagreement,
            numbers=cached.leading.numbers,
            drifts=cached.drifts,
        )

    def set_rule(self, rule: AgreedRule | None) -> None:
        """Replace the rule, and keep the beliefs."""
        self._rule = rule
        self._caches.clear()

    def remove(self, robots: Collection[str]) -> bool:
        """Drop the beliefs of these robots, and return whether there were any."""
        gone = [robot for robot in robots if robot in self._beliefs]
        for robot in gone:
            del self._beliefs[robot]
            self._caches.clear()
        return bool(gone)

    def unexpired_beliefs(self, policy: Policy, now_ns: int) -> dict[str, HeldBelief]:
        """Return the unexpired beliefs, sorted by robot; the caller must not change the result."""
        return self._cached_unexpired_beliefs(policy, now_ns).beliefs

    def next_expiry_ns(self, policy: Policy, now_ns: int) -> int | None:
        """Return when the next belief expires, or None if none will."""
        cached = self._cached_unexpired_beliefs(policy, now_ns)
        if not cached.beliefs or not policy.evidence_age_max_ns:
            return None
        return cached.oldest_born_ns + policy.evidence_age_max_ns + 1

    def shortlist(self, policy: Policy, now_ns: int) -> Shortlist | None:
        """Return the fusion of the leading labels; None without beliefs or a rule of POOLS."""
        cached = self._cached_unexpired_beliefs(policy, now_ns)
        if cached.shortlist is None and cached.beliefs and policy.labels and policy.fusion in POOLS:
            bounds = [belief.bounds for belief in cached.beliefs.values()]
            divisor = design_effect(len(bounds), policy.correlation)
            weights = _weights(cached, policy, now_ns) / divisor
            cached.shortlist = shortlist_of(policy.fusion, bounds, weights)
        return cached.shortlist

    def _cached_unexpired_beliefs(self, policy: Policy, now_ns: int) -> _FusionCache:
        limit_ns = policy.evidence_age_max_ns
        key = (policy.fusion, policy.correlation, limit_ns, policy.half_life_ns)
        cached = self._caches.get(key)
        if cached is not None and (cached.until_ns is None or now_ns <= cached.until_ns):
            return cached
        # Sorted, so that robots with the same evidence get bit-identical sums.
        fresh = {
            robot: belief
            for robot, belief in sorted(self._beliefs.items())
            if not limit_ns or now_ns - belief.born_ns <= limit_ns
        }
        oldest_born_ns = min([belief.born_ns for belief in fresh.values()], default=now_ns)
        ends_ns = [oldest_born_ns + limit_ns] if limit_ns else []
        if policy.half_life_ns:
            ends_ns.append(now_ns + int(policy.half_life_ns * FADING_STEP))
        cached = _FusionCache(fresh, oldest_born_ns, min(ends_ns, default=None))
        self._caches[key] = cached
        return cached

    def _fuse(self, cached: _FusionCache, policy: Policy, now_ns: int) -> None:
        weights = _weights(cached, policy, now_ns)
        if self._rule is not None:
            cached.leading = self._rule([belief.evidence for belief in cached.beliefs.values()])
        elif policy.numbers:
            evidence = {
                robot: WeightedRow(belief.evidence.log_likelihood, belief.weight(policy, now_ns))
                for robot, belief in cached.beliefs.items()
            }
            cached.leading = fuse_numbers(policy, evidence)
        elif policy.zone:
            cells = np.array([decode_cells(x.evidence.cells) for x in cached.beliefs.values()])
            grid = zone_grid(policy.zone)
            cached.leading = fuse_zone(grid, weights[:, None] * cells, policy.confidence)
        else:
            cached.leading = self._best_label(cached, weights, policy, now_ns)
        if self._has_numbers:
            beliefs = cached.beliefs.values()
            tracks = [Track(belief.track, belief.weight(policy, now_ns)) for belief in beliefs]
            cached.drifts = drift_of(policy, tracks, now_ns)
        # The other levels have no field for the spread, and it costs as much as the fusion.
        if policy.level is Level.FUSED and policy.labels:
            cached.spread = spread(_rows(cached), weights)
        cached.is_fused = True

    def _best_label(
        self, cached: _FusionCache, weights: Floats, policy: Policy, now_ns: int
    ) -> BestLabel:
        beliefs = cached.beliefs.values()
        has_summary = any(belief.is_summary for belief in beliefs)
        if has_summary and (shortlist := self.shortlist(policy, now_ns)) is not None:
            best = BestLabel(shortlist.contenders[0], shortlist.confidence(policy.fusion))
            if shortlist.guess is None:
                return best
            probabilities = np.exp([belief.bounds.lower for belief in beliefs])
        else:
            rows = _rows(cached)
            best = best_label_of(fuse(policy.fusion, rows, weights, policy.correlation))
            is_unanimous = not rows[:, best.index].any()
            # Robots that look at different places cannot contradict each other.
            if is_unanimous or policy.fusion == ANY:
                return best
            probabilities = normalise(rows)
        return unless_rejected(
            best,
            probabilities,
            weights,
            robots=tuple(cached.beliefs),
            labels=policy.labels,
            is_robust=policy.fusion not in POOLS,
        )


def best_label_of(probabilities: Floats) -> BestLabel:
    """Return the best label of a distribution and its probability."""
    best = int(probabilities.argmax())
    return BestLabel(best, float(probabilities[best]))


def _version(evidence: RobotEvidence) -> tuple[int, int]:
    return evidence.incarnation, evidence.sequence


def _weights(cached: _FusionCache, policy: Policy, now_ns: int) -> Floats:
    weights = [belief.weight(policy, now_ns) for belief in cached.beliefs.values()]
    return np.array(weights, dtype=np.float64)


def _rows(cached: _FusionCache) -> Floats:
    numbers = [belief.evidence.log_likelihood for belief in cached.beliefs.values()]
    rows = np.array(numbers, dtype=np.float64)
    rows -= rows.max(axis=1, keepdims=True)
    np.maximum(rows, LOG_RATIO_MIN, out=rows)
    return rows
