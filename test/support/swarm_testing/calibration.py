"""Synthetic data for `swarm calibrate`, whose right temperature and correlation are known."""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.calibration.examples import Examples, random_split
from swarm_consensus.operations.calibration.target import CalibrationTarget, target_of

LABELS = ('red', 'green', 'blue')
SWARM = """\
swarm: test
robots: 3
inference:
  - model: model.onnx  # the model
    subject: thing
subjects:
  thing:
    labels: [red, green, blue]
    confidence: 0.9  # the threshold
"""


def target_in(text: str = SWARM) -> CalibrationTarget:
    return target_of(parse_swarm(text, 'swarm.yaml', robots=()), None)


def gaussian_examples(
    things: int, *, signal: float = 2.0, temperature: float = 2.0, correlation: float = 0.6
) -> Examples:
    """Return three views with Gaussian noise, for which these settings give the true posterior."""
    random = np.random.default_rng(1)
    truth = random.integers(3, size=things)
    shared = random.normal(size=(things, 1, 3)) * correlation**0.5
    own = random.normal(size=(things, 3, 3)) * (1 - correlation) ** 0.5
    logits = temperature * signal * (signal * np.eye(3)[truth, None] + shared + own)
    return Examples(logits, np.tile(np.arange(3), (things, 1)), truth, random_split(things, random))
