"""
Robust fusion: estimates that Byzantine robots cannot skew, with a warning if they might.

Beliefs are exchanged as in exact mode, so the voters, age and spread of the evidence are known. The
result is not pooled from them but agreed on with the neighbours (core/decide/protocol/robust.py).
Whether it tolerates the configured number of liars depends on the connectivity graph, so every
robot broadcasts its neighbours on a dedicated topic.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from dataclasses import dataclass, field
from random import Random
from typing import Annotated

import numpy as np

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.exchange.fused_subjects import HEARS_TOPIC, FusedSubjects
from swarm_consensus.core.decide.fusion.averages import bounded
from swarm_consensus.core.decide.fusion.contradiction import unless_rejected
from swarm_consensus.core.decide.fusion.rules import Floats, decay_factor, normalise
from swarm_consensus.core.decide.fusion.table import best_label_of
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.protocol.messages import ROBOTS_MAX, Estimate, RelayItem
from swarm_consensus.core.decide.protocol.neighbours import Neighbours
from swarm_consensus.core.decide.protocol.robust import RobustConfig, RobustEstimator
from swarm_consensus.core.decide.protocol.robustness import is_robust
from swarm_consensus.core.decide.values.types import Gossip
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError

# An estimate is stable if no probability changed by more than STEADY_STEP in STEADY_ROUNDS rounds.
STEADY_ROUNDS = 4
STEADY_STEP = 0.01


@value
class Hearing:
    """
    Body of an item that lists the robots its origin hears.

    :param roster: roster identifier, as in `Hello`.
    :param heard: bit mask of the robots heard, as in `Hello`.
    """

    roster: int
    heard: Annotated[bytes, Bounds(length_max=ROBOTS_MAX // 8)]


# Uses a different type number from evidence bodies.
HEARINGS: Codec[Hearing] = Codec({2: Hearing})


@dataclass(slots=True)
class _Estimate:
    policy: Policy
    protocol: RobustEstimator
    round: int = 0
    recent: deque[Floats] = field(default_factory=lambda: deque(maxlen=STEADY_ROUNDS))


class RobustFusion(FusedSubjects[_Estimate]):
    """One robot's robust estimates by subject; see `FusedSubjects` for the parameters."""

    def __init__(self, core: Core, neighbours: Neighbours, random: Random) -> None:
        super().__init__(core, neighbours, random)
        # Neighbour masks announced by peers, and the last mask announced by this robot.
        self._hears: dict[str, int] = {}
        self._announced = b''
        self._announced_at = -self.round_ticks
        self._sequence = 0
        self._present: frozenset[str] = frozenset()
        self._robust: dict[int, bool] = {}
        self._robust_of: tuple[object, ...] = ()

    # -- connectivity graph ------------------------------------------------------------------------

    def on_neighbour_list(self, item: RelayItem) -> bool:
        """Record a robot's neighbour announcement and return whether it is well-formed."""
        try:
            body = HEARINGS.decode(item.body)
        except MalformedError:
            return False
        same = body.roster == self._neighbours.roster
        self._hears[item.origin] = int.from_bytes(body.heard, 'little') if same else 0
        return True

    def take_neighbour_list(self) -> RelayItem | None:
        """Return this robot's neighbour announcement if its neighbours have changed."""
        mask = self._neighbours.mask()
        if mask == self._announced or self._now - self._announced_at < self.round_ticks:
            return None
        self._announced = mask
        self._announced_at = self._now
        self._sequence += 1
        body = HEARINGS.encode(Hearing(self._neighbours.roster, mask))
        return RelayItem(self._config.robot, self._incarnation, self._sequence, HEARS_TOPIC, body)

    def set_present(self, robots: Collection[str]) -> None:
        """Set the robots that are present."""
        self._present = frozenset(robots)
        for robot in [name for name in self._hears if name not in self._present]:
            del self._hears[robot]

    def _tolerates_liars(self, liars: int) -> bool:
        """Return whether the graph of present robots is known to tolerate `liars` liars."""
        robots = sorted(self._present.intersection(self._neighbours.robots))
        hears = dict(self._hears)
        hears[self._config.robot] = int.from_bytes(self._neighbours.mask(), 'little')
        masks = tuple(hears.get(robot, 0) for robot in robots)
        if self._robust_of != (robots, masks):
            self._robust_of = (robots, masks)
            self._robust.clear()
        if liars not in self._robust:
            places = [self._neighbours.indexes[robot] for robot in robots]
            local = [
                sum(1 << here for here, place in enumerate(places) if mask >> place & 1)
                for mask in masks
            ]
            self._robust[liars] = is_robust(local, 2 * liars + 1)
        return self._robust[liars]

    # -- estimates --------------------------------------------------------------------------------

    def receive(self, sender: str, message: Estimate) -> None:
        """Process a peer's estimate."""
        policy = self._coordinator.policy(message.topic)
        if policy is None or policy.gossip is not Gossip.ROBUST:
            self._coordinator.dropped['NOT_ROBUST'] += 1
            return
        estimate = self._subjects.get(message.topic)
        if estimate is not None:
            estimate.protocol.receive(sender, message)

    def step(self, now_ns: int) -> list[str]:
        """Contribute this robot's current beliefs and return the updated subjects."""
        for subject in [
            name for name in self._subjects if name not in self._coordinator.subjects.open
        ]:
            del self._subjects[subject]
        for subject in self._coordinator.subjects.open:
            policy = self._coordinator.policy(subject)
            if policy is not None and policy.gossip is Gossip.ROBUST:
                self._join_subject(subject, policy)
        news: list[str] = []
        for subject, estimate in self._subjects.items():
            # The log may have tuned the policy.
            estimate.policy = self._coordinator.policy(subject) or estimate.policy
            own = self._own_evidence(subject, now_ns)
            if own is None:
                estimate.protocol.set_input(None)
            else:
                evidence, age_ns = own
                # Fading evidence tends towards a uniform distribution over the labels.
                faded = decay_factor(age_ns, estimate.policy.half_life_ns)
                estimate.protocol.set_input(faded * bounded(evidence.log_likelihood))
            if estimate.protocol.rounds != estimate.round:
                estimate.round = estimate.protocol.rounds
                self._report_fusion(subject, estimate, now_ns)
                news.append(subject)
        return news

    def _join_subject(self, subject: str, policy: Policy) -> None:
        if subject in self._subjects:
            return
        config = RobustConfig(
            topic=subject,
            incarnation=self._incarnation,
            labels=len(policy.labels),
            liars=policy.liars,
            round_ticks=self.round_ticks,
            stale_ticks=max(1, self._config.peer_timeout_ns // self._config.tick_ns),
        )
        protocol = RobustEstimator(config, self._neighbours, self._random, self._now)
        self._subjects[subject] = _Estimate(policy, protocol)

    def _report_fusion(self, subject: str, estimate: _Estimate, now_ns: int) -> None:
        evidence = self._coordinator.subjects.local_fusion(subject, now_ns)
        if evidence is None:
            self._coordinator.subjects.close(subject)
            return
        if estimate.protocol.values is None:
            estimate.recent.clear()
            self._coordinator.set_swarm_fusion(subject, None, now_ns)
            return
        probabilities = normalise(estimate.protocol.values)
        estimate.recent.append(probabilities)
        moved = np.ptp(np.array(estimate.recent), axis=0).max()
        best = best_label_of(probabilities)
        liars = estimate.policy.liars
        is_steady = len(estimate.recent) >= STEADY_ROUNDS and moved <= STEADY_STEP
        if not is_steady or self._is_outdated(subject, best.index, liars, now_ns):
            self._coordinator.set_swarm_fusion(subject, None, now_ns)
            return
        doubt = ''
        if not self._tolerates_liars(liars):
            doubt = (
                f'the graph of who hears whom is not known to be {2 * liars + 1}-robust, so '
                f'{liars} that lie may not be outvoted'
            )
        beliefs = self._coordinator.subjects.beliefs(subject, now_ns)
        best = unless_rejected(
            best,
            np.exp([belief.bounds.lower for belief in beliefs.values()]),
            np.ones(len(beliefs)),
            robots=tuple(beliefs),
            labels=estimate.policy.labels,
            is_robust=True,
        )
        fused = replace(
            evidence,
            best=best.index,
            confidence=best.confidence,
            doubt=doubt,
            disagreement=best.disagreement,
        )
        self._coordinator.set_swarm_fusion(subject, fused, now_ns)

    def _is_outdated(self, subject: str, label: int, liars: int, now_ns: int) -> bool:
        """
        Return whether all robots, except possible liars, now prefer another label.

        An estimate follows slowly, and must not pass for the result of the newest beliefs.
        """
        beliefs = self._coordinator.subjects.beliefs(subject, now_ns).values()
        rows = np.array([belief.evidence.log_likelihood for belief in beliefs])
        against = int((rows > rows[:, [label]]).sum(axis=0).max())
        return against > liars and against >= len(rows) - liars
