"""
Subjects fused by averaging: this robot's contribution and the convergence check.

The sums are trusted once the estimated robot count is stable. The count starts as far from its true
value as the other sums and converges with them, but is unaffected by changes in evidence.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
import itertools
from random import Random

from swarm_consensus.core.decide.exchange.fused_subjects import FusedSubjects
from swarm_consensus.core.decide.fusion.averages import (
    components,
    mean_probabilities,
    pooled,
    width,
)
from swarm_consensus.core.decide.fusion.contradiction import unless_rejected_by_sums
from swarm_consensus.core.decide.fusion.rules import decay_factor, design_effect
from swarm_consensus.core.decide.fusion.table import Fused, best_label_of
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.protocol.averaging import Averaging, AveragingConfig
from swarm_consensus.core.decide.protocol.messages import Shares
from swarm_consensus.core.decide.protocol.neighbours import Neighbours
from swarm_consensus.core.decide.values.types import Gossip
from swarm_consensus.core.loop.interface.core import Core

# The count is stable if, over this many rounds, it varies by less than the absolute or relative
# limit.
STEADY_ROUNDS = 3
STEADY_ROBOTS = 0.05
STEADY_SHARE = 0.0005
# Number of rounds without any evidence after which this robot closes a subject.
EMPTY_ROUNDS = 50


@dataclass(slots=True)
class _Average:
    policy: Policy
    protocol: Averaging
    round: int = 0
    counts: deque[float] = field(default_factory=lambda: deque(maxlen=STEADY_ROUNDS + 1))
    empty_rounds: int = 0


class Averages(FusedSubjects[_Average]):
    """One robot's averages by subject; see `FusedSubjects` for the parameters."""

    def __init__(self, core: Core, neighbours: Neighbours, random: Random) -> None:
        super().__init__(core, neighbours, random)
        self._sessions = itertools.count(1)

    def join_subject(self, subject: str, policy: Policy) -> _Average | None:
        """Join the averaging of a subject; return None if too many subjects are open."""
        average = self._subjects.get(subject)
        if average is None:
            if len(self._subjects) >= self._config.subjects_open_max:
                self._coordinator.dropped['FULL'] += 1
                return None
            config = AveragingConfig(
                subject,
                self._incarnation,
                width(policy.fusion, len(policy.labels)),
                max(1, self._config.tick_ns // 1000),
                self.round_ticks,
            )
            protocol = Averaging(config, self._neighbours, self._random, self._sessions, self._now)
            average = _Average(policy, protocol)
            self._subjects[subject] = average
        return average

    def receive(self, sender: str, message: Shares) -> None:
        """Process the shares received from a peer."""
        policy = self._coordinator.policy(message.topic)
        if policy is None or policy.gossip is not Gossip.AVERAGING:
            self._coordinator.dropped['NOT_AVERAGED'] += 1
            return
        average = self._subjects.get(message.topic)
        if average is None and message.oldest_us >= 0:
            # Join only if some robot has a belief; otherwise peers that are still running would
            # restart a closed subject.
            average = self.join_subject(message.topic, policy)
        if average is not None:
            average.protocol.receive(sender, message)

    def step(self, now_ns: int) -> list[str]:
        """Contribute this robot's current beliefs and return the updated subjects."""
        news: list[str] = []
        for subject, average in list(self._subjects.items()):
            if average.protocol.ticks_until_due() > 1 and average.protocol.rounds == average.round:
                continue
            # The log may have tuned the policy.
            average.policy = self._coordinator.policy(subject) or average.policy
            self._set_own_input(subject, average, now_ns)
            if average.protocol.rounds != average.round:
                average.round = average.protocol.rounds
                self._report_fusion(subject, average, now_ns)
                news.append(subject)
        return news

    def _set_own_input(self, subject: str, average: _Average, now_ns: int) -> None:
        own = self._own_evidence(subject, now_ns)
        if own is None:
            average.protocol.set_input(None)
            return
        contribution, age_ns = own
        weight = contribution.weight * decay_factor(age_ns, average.policy.half_life_ns)
        vector = components(average.policy.fusion, contribution.log_likelihood, weight)
        average.protocol.set_input(vector, age_ns // 1000)

    def _report_fusion(self, subject: str, average: _Average, now_ns: int) -> None:
        sums = average.protocol.sums()
        if sums is None:
            average.counts.clear()
            self._coordinator.set_swarm_fusion(subject, None, now_ns)
            return
        count = float(sums[-1])
        average.counts.append(count)
        robots = round(count)
        variation = max(average.counts) - min(average.counts)
        variation_max = max(STEADY_ROBOTS, STEADY_SHARE * count)
        steady = len(average.counts) > STEADY_ROUNDS and variation < variation_max
        average.empty_rounds = average.empty_rounds + 1 if steady and not robots else 0
        if average.empty_rounds > EMPTY_ROUNDS:
            del self._subjects[subject]
            self._coordinator.subjects.close(subject)
            return
        labels = average.policy.labels
        discounted = sums[:-1] / design_effect(max(robots, 1), average.policy.correlation)
        fusion = pooled(average.policy.fusion, discounted, len(labels))
        if not steady or not robots or fusion is None:
            self._coordinator.set_swarm_fusion(subject, None, now_ns)
            return
        oldest_ns = max(0, average.protocol.oldest_input_age_us()) * 1000
        if average.policy.evidence_age_max_ns:
            # The protocol also remembers the age of beliefs that have left the sums.
            oldest_ns = min(oldest_ns, average.policy.evidence_age_max_ns)
        probabilities, spread = fusion
        means, mean_square = mean_probabilities(discounted, len(labels))
        best = unless_rejected_by_sums(best_label_of(probabilities), means, mean_square, labels)
        fused = Fused(
            best=best.index,
            confidence=best.confidence,
            robots=robots,
            voters=(),
            oldest_ns=oldest_ns,
            spread=spread,
            disagreement=best.disagreement,
        )
        self._coordinator.set_swarm_fusion(subject, fused, now_ns)
