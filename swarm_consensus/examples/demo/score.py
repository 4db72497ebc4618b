"""Accuracy of each robot, the swarm and a central fusion of the same evidence."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
import math

import numpy as np

from swarm_consensus.core.base.values import value


@value
class Sign:
    """
    One sign and the results for it.

    :param guesses: individual guess of each robot that saw the sign.
    :param central: result of fusing all beliefs centrally; '' if there are none.
    :param decided: the swarm's decision; '' if there is none.
    :param latency: seconds from showing the sign until all live robots know the decision; NaN if
        undecided.
    :param confidence: confidence of the decision; None unless its status is DECIDED.
    """

    number: int
    truth: str
    guesses: Mapping[str, str]
    central: str
    decided: str
    latency: float
    confidence: float | None = None


@dataclass(slots=True)
class SignScore:
    """The signs shown so far."""

    robots: Sequence[str]
    signs: list[Sign] = field(default_factory=list)

    def robot(self, name: str) -> tuple[int, int]:
        """Return (correct, seen) for a single robot."""
        seen = [sign for sign in self.signs if name in sign.guesses]
        return sum(sign.guesses[name] == sign.truth for sign in seen), len(seen)

    @property
    def swarm(self) -> tuple[int, int]:
        """Return (correct, shown) for the swarm; an undecided sign counts as wrong."""
        return sum(sign.decided == sign.truth for sign in self.signs), len(self.signs)

    @property
    def confident(self) -> tuple[int, int]:
        """Return (correct, count) for the signs with the status DECIDED."""
        signs = [sign for sign in self.signs if sign.confidence is not None]
        return sum(sign.decided == sign.truth for sign in signs), len(signs)

    @property
    def confidences(self) -> list[float]:
        """Return the confidences of the signs with the status DECIDED."""
        return [sign.confidence for sign in self.signs if sign.confidence is not None]

    @property
    def central(self) -> tuple[int, int]:
        """Return (correct, shown) for the central fusion."""
        return sum(sign.central == sign.truth for sign in self.signs), len(self.signs)

    @property
    def latencies(self) -> list[float]:
        """Return the latencies of the decided signs, in seconds."""
        return [sign.latency for sign in self.signs if sign.decided]


def share(counts: tuple[int, int]) -> float:
    """Return correct / shown, or 0 if nothing was shown."""
    right, shown = counts
    return right / shown if shown else 0.0


def wilson(counts: tuple[int, int], z: float = 1.96) -> tuple[float, float]:
    """Return the 95 % confidence interval of a proportion (Wilson, 1927)."""
    right, shown = counts
    if not shown:
        return 0.0, 1.0
    p = right / shown
    centre = p + z * z / (2 * shown)
    spread = z * math.sqrt(p * (1 - p) / shown + z * z / (4 * shown * shown))
    scale = 1 + z * z / shown
    return (centre - spread) / scale, (centre + spread) / scale


def fuse_centrally(beliefs: Mapping[str, Sequence[float]], labels: Sequence[str]) -> str:
    """
    Return the label with the largest product of likelihoods, as a central baseline.

    Implemented independently of the robots' fusion, which it is compared with.

    :param beliefs: natural-log likelihoods of the labels, by robot.
    """
    if not beliefs:
        return ''
    total = np.zeros(len(labels))
    for values in beliefs.values():
        total += np.asarray(values, dtype=np.float64)
    return labels[int(total.argmax())]


def guess(log_likelihood: Sequence[float], labels: Sequence[str]) -> str:
    """Return a single robot's most likely label."""
    return labels[int(np.argmax(np.asarray(log_likelihood)))]
