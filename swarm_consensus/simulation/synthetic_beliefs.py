"""
Random beliefs that replace cameras for the robots of a swarm.yaml.

A new object appears periodically for every subject with labels, and each robot gets a belief about
it, as from an inference node: usually correct, but not always. The swarm's decision is compared
with those of single robots and with centralized fusion of all beliefs.
"""

from __future__ import annotations

import math
from random import Random
import time

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.simulation.in_process import Decisions, InProcessSwarm

# Logit offset of the true label, and the noise on all logits: about as weak as the classifiers that
# benefit from a swarm.
SIGNAL, NOISE = 1.6, 1.0
# Maximum delay between the robots' sightings of one object, in s.
LATE_S_MAX = 0.1
# Time allowed for pending decisions at the end.
LAST_S = 3.0


@value
class SyntheticObservation:
    """
    An object and the robots' observations of it.

    :param truth: the true label.
    :param alone: the label that each robot would choose alone.
    :param central: the label that centralized fusion would choose.
    :param at_ns: when it was first seen.
    """

    subject: str
    truth: str
    alone: tuple[str, ...]
    central: str
    at_ns: int


@value
class WitnessReport:
    """
    The result of a run.

    :param leader: the final leader; '' if there is none.
    :param objects: number of objects.
    :param decided: number of objects for which at least one robot reported a decision.
    :param right: number of correct decisions.
    :param alone: fraction of single-robot beliefs that are correct.
    :param central: fraction of objects that centralized fusion classifies correctly.
    :param contradictions: number of objects for which two robots reported different decisions.
    :param latencies_s: times from first sighting to first decision.
    :param virtual_s: elapsed virtual time.
    :param real_s: elapsed wall-clock time.
    """

    robots: int
    leader: str
    objects: int
    decided: int
    right: int
    alone: float
    central: float
    contradictions: int
    latencies_s: tuple[float, ...]
    virtual_s: float
    real_s: float

    @property
    def factor(self) -> float:
        """Return the ratio of virtual time to wall-clock time."""
        return self.virtual_s / self.real_s if self.real_s else math.inf


class SyntheticBeliefs:
    """
    Generator of synthetic observations for a swarm.

    :param policies: each policy with labels gets one object per period.
    :param period_s: time between two objects.
    :raises ValueError: no policy has labels.
    """

    def __init__(
        self, swarm: InProcessSwarm, policies: tuple[Policy, ...], seed: int, period_s: float = 1.0
    ) -> None:
        self._policies = tuple(policy for policy in policies if policy.labels)
        if not self._policies:
            raise ValueError('no subject has labels, so no beliefs can be simulated')
        self._swarm = swarm
        self._random = Random(f'{seed}/witnesses')
        self._period_ns = round(period_s * SECOND)
        self._until_ns = 0
        self._number = 0
        self.seen: dict[str, SyntheticObservation] = {}
        self.decisions = Decisions()
        swarm.listen(self.decisions)

    def show(self, seconds: float) -> None:
        """Generate objects for the given duration while the swarm runs."""
        self._until_ns = self._swarm.world.now_ns + round(seconds * SECOND)
        self._next()

    def report(self, virtual_s: float, real_s: float) -> WitnessReport:
        """Return the results so far."""
        first = self.decisions.first
        right = sum(first[each.subject][1].decision.choice == each.truth
                    for each in self.seen.values() if each.subject in first)  # fmt: skip
        beliefs = [name == each.truth for each in self.seen.values() for name in each.alone]
        central = [each.central == each.truth for each in self.seen.values()]
        return WitnessReport(
            robots=len(self._swarm.robots),
            leader=self._swarm.leader,
            objects=len(self.seen),
            decided=len(first),
            right=right,
            alone=sum(beliefs) / max(1, len(beliefs)),
            central=sum(central) / max(1, len(central)),
            contradictions=len(self.decisions.contradictions),
            latencies_s=tuple(
                (at_ns - self.seen[subject].at_ns) / SECOND
                for subject, (at_ns, _) in sorted(first.items())
            ),
            virtual_s=virtual_s,
            real_s=real_s,
        )

    def _next(self) -> None:
        world = self._swarm.world
        if world.now_ns >= self._until_ns:
            return
        self._number += 1
        for policy in self._policies:
            self._appear(policy)
        world.at(world.now_ns + self._period_ns, self._next)

    def _appear(self, policy: Policy) -> None:
        world, labels = self._swarm.world, policy.labels
        truth = self._random.randrange(len(labels))
        subject = f'{policy.name}/{self._number}'
        sums = [0.0] * len(labels)
        alone = []
        for robot in self._swarm.robots:
            if not world.up(robot):
                continue
            belief = self._belief(truth, len(labels))
            alone.append(labels[_best(belief)])
            sums = [one + other for one, other in zip(sums, belief, strict=True)]
            seen = BeliefSeen(subject, policy.labels_hash, belief, 0)
            late_ns = round(self._random.uniform(0.0, LATE_S_MAX) * SECOND)
            world.at(world.now_ns + late_ns, _Sight(self._swarm, robot, seen))
        self.seen[subject] = SyntheticObservation(
            subject, labels[truth], tuple(alone), labels[_best(sums)], world.now_ns
        )

    def _belief(self, truth: int, labels: int) -> tuple[float, ...]:
        logits = [
            self._random.gauss(0.0, NOISE) + (SIGNAL if label == truth else 0.0)
            for label in range(labels)
        ]
        total = math.log(sum(map(math.exp, logits)))
        return tuple(logit - total for logit in logits)


class _Sight:
    """Callback that delivers a belief to a robot."""

    __slots__ = ('_belief', '_robot', '_swarm')

    def __init__(self, swarm: InProcessSwarm, robot: str, belief: BeliefSeen) -> None:
        self._swarm = swarm
        self._robot = robot
        self._belief = belief

    def __call__(self) -> None:
        self._swarm.put(self._robot, self._belief)


def watch(
    swarm: InProcessSwarm,
    policies: tuple[Policy, ...],
    *,
    seed: int,
    seconds: float,
    split: bool = False,
) -> WitnessReport:
    """
    Run a swarm until it has a leader, show it objects, and let it settle.

    :param split: whether to partition the swarm during the middle third, by name order with the
        smaller half first.
    :raises TimeoutError: no leader is elected.
    :raises ValueError: no policy has labels.
    """
    witnesses = SyntheticBeliefs(swarm, policies, seed)
    began_s = time.perf_counter()
    swarm.run_until_led()
    witnesses.show(seconds)
    if split:
        swarm.run(seconds / 3)
        half = len(swarm.robots) // 2
        swarm.radio.split([swarm.robots[:half], swarm.robots[half:]])
        swarm.run(seconds / 3)
        swarm.radio.heal()
        swarm.run(seconds / 3)
    else:
        swarm.run(seconds)
    swarm.run(LAST_S)
    return witnesses.report(swarm.now_s, time.perf_counter() - began_s)


def _best(values: tuple[float, ...] | list[float]) -> int:
    return max(range(len(values)), key=lambda index: values[index])
