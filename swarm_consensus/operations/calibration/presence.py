"""
Calibration of a detector for a subject with `detect`.

Its belief is a logistic function of the logit of its best score (Platt, 1999). `temperature` is the
inverse of the slope, and `prior` gives the offset. Both labels get the same weight in the fit, so
the belief is a likelihood, whichever share of the images shows an object.
"""

from __future__ import annotations

import numpy as np
from scipy.optimize import minimize
from scipy.special import expit

from swarm_consensus.core.decisions.fusion import Floats
from swarm_consensus.inference.calibration import TEMPERATURE_MAX, TEMPERATURE_MIN
from swarm_consensus.operations.calibration.examples import Indices
from swarm_consensus.operations.calibration.target import KeyValues

# Keeps both shares of the prior above 0 after rounding.
OFFSET_MAX = 6.0


def fit_presence(logits: Floats, truth: Indices) -> KeyValues:
    """
    Return `temperature` and `prior`, rounded.

    :param logits: shape (images, 2), from `presence_logits`.
    :param truth: shape (images,), 1 for `present`; both labels must occur.
    """
    odds = logits[:, 1] - logits[:, 0]
    counts = np.bincount(truth)
    weights = 1.0 / counts[truth]
    # Platt's targets stay short of 0 and 1, so that few images cannot justify certainty.
    targets = np.where(truth == 1, (counts[1] + 1) / (counts[1] + 2), 1 / (counts[0] + 2))

    def loss(line: Floats) -> float:
        fitted = line[0] * odds + line[1]
        return float(weights @ (np.logaddexp(0.0, fitted) - targets * fitted))

    bounds = ((1 / TEMPERATURE_MAX, 1 / TEMPERATURE_MIN), (-OFFSET_MAX, OFFSET_MAX))
    slope, offset = minimize(loss, np.array([1.0, 0.0]), bounds=bounds).x
    absent = round(float(expit(offset)), 3)
    return {'temperature': float(f'{1 / slope:.3g}'), 'prior': [absent, round(1.0 - absent, 3)]}
