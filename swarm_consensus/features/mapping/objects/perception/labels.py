"""Mapping of detector labels to array columns; column 0 collects all other labels."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats

# More labels than any detector has; further ones go into the first column.
LABELS_MAX = 2_000
# No detector is always right, whatever it claims.
SCORE_MAX = 0.98
# Substitute for scores that are not probabilities. Such an object enters the map, but needs several
# viewpoints to become DECIDED.
SCORE_UNKNOWN = 0.55


class LabelTable:
    """
    Converts the scores of detections to arrays: [detections, 1 + labels].

    :param error: probability that a detection has the wrong label.
    :ivar names: labels in order of first appearance.
    """

    def __init__(self, error: float) -> None:
        self._error = error
        self.names: list[str] = []
        self._columns: dict[str, int] = {}

    def scores(self, detections: Sequence[Mapping[str, float]]) -> Floats:
        """Return the probability that each detection is a real object with each label."""
        for name in {name: None for each in detections for name in each}:
            if name not in self._columns and len(self.names) < LABELS_MAX:
                self.names.append(name)
                self._columns[name] = len(self.names)
        result = np.zeros((len(detections), 1 + len(self.names)))
        for row, each in enumerate(detections):
            for name, score in _probabilities(each).items():
                result[row, self._columns.get(name, 0)] += score
        return np.asarray(result / np.maximum(result.sum(axis=1, keepdims=True) / SCORE_MAX, 1.0))

    def likelihoods_of(self, scores: Floats) -> Floats:
        """Return the likelihood of these scores under each label, for data association."""
        shares = scores / scores.sum(axis=1, keepdims=True)
        return np.asarray((1.0 - self._error) * shares + self._error / scores.shape[1])


def _probabilities(scores: Mapping[str, float]) -> Mapping[str, float]:
    """Return the scores, or a substitute if the driver leaves them 0 or uses another scale."""
    best = max(scores.values(), default=0.0)
    if 0.0 < best <= 1.0:
        return scores
    shares = {name: score / best if best else 1.0 for name, score in scores.items()} or {'': 1.0}
    total = sum(shares.values())
    return {name: SCORE_UNKNOWN * share / total for name, share in shares.items()}
