"""
The robust mode, which trims the values of Byzantine robots.

Applies W-MSR (LeBlanc, Zhang, Koutsoukos and Sundaram, 2013, section IV) per label. In each round a
robot drops the f largest values above its own and the f smallest below it, averages the rest with
its own, and mixes in a little of its own evidence, like the stubborn agents of Friedkin and Johnsen
(1990).

If at most f neighbours of an honest robot are Byzantine, its estimate of each label stays within
the range of recent honest inputs. If the graph is (2f + 1)-robust (robustness.py), honest robots
also converge: exactly with equal evidence, otherwise to within a multiple of ANCHOR that shrinks
with better connectivity. The mixing admits new evidence and removes that of departed robots, both
at a rate of ANCHOR per round.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from random import Random

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.protocol.effects import FusionSend
from swarm_consensus.core.decide.protocol.messages import Estimate
from swarm_consensus.core.decide.protocol.neighbours import Neighbours

Floats = NDArray[np.float64]

# Weight of a robot's own evidence in each round.
ANCHOR = 1 / 32


@value
class RobustConfig:
    """
    Settings of a robust estimate at one robot.

    :param topic: topic being estimated.
    :param incarnation: incarnation of this boot.
    :param labels: number of values in an estimate.
    :param liars: f, maximum number of Byzantine robots.
    :param round_ticks: interval between rounds.
    :param stale_ticks: age after which a neighbour's estimate is ignored.
    :raises ValueError: a setting is out of range.
    """

    topic: str
    incarnation: int
    labels: int
    liars: int
    round_ticks: int = 10
    stale_ticks: int = 100

    def __post_init__(self) -> None:
        if self.labels < 1 or self.liars < 0 or min(self.round_ticks, self.stale_ticks) < 1:
            raise ValueError(
                f'labels and times must be above 0, and liars must not be negative: {self}'
            )


@dataclass(slots=True)
class _PeerEstimate:
    version: tuple[int, int]
    values: Floats
    at: int


def trimmed(own: Floats, others: Floats, liars: int) -> Floats:
    """
    Return the mean of the robot's own values and the others' untrimmed values.

    :param own: shape (labels,).
    :param others: shape (robots, labels).
    :param liars: f, maximum number of Byzantine robots.
    """
    if not len(others):
        return own
    ranked = np.sort(others, axis=0)
    above = (others > own).sum(axis=0)
    below = (others < own).sum(axis=0)
    first = np.minimum(below, liars)
    last = len(others) - np.minimum(above, liars)
    places = np.arange(len(others))[:, np.newaxis]
    kept = (places >= first) & (places < last)
    total = np.where(kept, ranked, 0.0).sum(axis=0) + own
    return np.asarray(total / (kept.sum(axis=0) + 1), dtype=np.float64)


class RobustEstimator:
    """
    The robust estimate of one topic at one robot.

    :param neighbours: the robots in radio range.
    :ivar values: the estimate, one value per label; None if there is none yet.
    :ivar rounds: number of rounds completed with an estimate.
    :ivar dropped: number of invalid messages from peers, by reason.
    """

    def __init__(
        self, config: RobustConfig, neighbours: Neighbours, random: Random, now: int = 0
    ) -> None:
        self.config = config
        self._neighbours = neighbours
        self._input: Floats | None = None
        self.values: Floats | None = None
        self.rounds = 0
        self.dropped: Counter[str] = Counter()
        self._peer_estimates: dict[str, _PeerEstimate] = {}
        self._now = now
        self._round_due = now + random.randrange(config.round_ticks)
        self._sequence = 0

    def set_input(self, values: Sequence[float] | Floats | None) -> None:
        """Set this robot's evidence, one value per label, or None if it has none."""
        self._input = None if values is None else np.array(values, dtype=np.float64)
        if self.values is None:
            self.values = self._input

    def receive(self, sender: str, message: Estimate) -> None:
        """Process a neighbour's estimate."""
        if len(message.values) != self.config.labels:
            self.dropped['WRONG_WIDTH'] += 1
            return
        if not self._neighbours.is_in_range(sender):
            return
        version = (message.incarnation, message.sequence)
        before = self._peer_estimates.get(sender)
        if before is None or version > before.version:
            values = np.array(message.values, dtype=np.float64)
            self._peer_estimates[sender] = _PeerEstimate(version, values, self._now)

    def pass_time(self, ticks: int) -> None:
        """Advance time by `ticks`."""
        self._now += ticks

    def ticks_until_due(self) -> int:
        """Return the number of ticks (at least 1) until the next round."""
        return max(1, self._round_due - self._now)

    def take_effects(self) -> list[FusionSend]:
        """Return the messages to send now."""
        if self._now < self._round_due:
            return []
        self._round_due = self._now + self.config.round_ticks
        self._run_round()
        if self.values is None:
            return []
        self.rounds += 1
        self._sequence += 1
        message = Estimate(
            self.config.topic, self.config.incarnation, self._sequence, tuple(self.values.tolist())
        )
        return [FusionSend(message, f'estimate {self.config.topic}')]

    def _run_round(self) -> None:
        stale = self._now - self.config.stale_ticks
        for robot in [
            name
            for name, said in self._peer_estimates.items()
            if said.at < stale or not self._neighbours.is_in_range(name)
        ]:
            del self._peer_estimates[robot]
        heard = [said.values for said in self._peer_estimates.values()]
        others = np.array(heard, dtype=np.float64).reshape(-1, self.config.labels)
        if self.values is None:
            if len(heard) > 2 * self.config.liars:
                # The median of more than 2f values lies within the range of the honest ones.
                self.values = np.asarray(np.median(others, axis=0), dtype=np.float64)
            return
        mean = trimmed(self.values, others, self.config.liars)
        if self._input is not None:
            mean = ANCHOR * self._input + (1.0 - ANCHOR) * mean
        self.values = mean
