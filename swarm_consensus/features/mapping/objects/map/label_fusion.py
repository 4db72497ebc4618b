"""
Fusion of the robots' labels of each object, by the rules of a subject (core/decide/fusion/).

Evidence is held as odds, as in perception/evidence.py. A detector gives most labels no score, so a
label's log-likelihood is log(1 + odds): the plain odds would let each robot veto all other labels.
"""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.decide.fusion.contradiction import is_rejected
from swarm_consensus.core.decide.fusion.rules import design_effect
from swarm_consensus.features.mapping.objects.map.association import totals
from swarm_consensus.features.mapping.objects.map.estimates import Integers
from swarm_consensus.features.mapping.objects.perception import evidence

LOG_LIKELIHOOD_MAX = 80.0


def fused_odds(odds: Floats, groups: Integers, count: int, correlation: float) -> Floats:
    """
    Return the odds of each object's labels, [count, labels].

    If the robots reject the likeliest label, the object gets the mean of their probabilities.

    :param odds: of each track, [tracks, labels].
    :param groups: object index of each track; each object has a track.
    :param correlation: of the robots' errors. With 0, robots count like the viewpoints of one.
    """
    if correlation:
        robots = np.bincount(groups, minlength=count).astype(np.float64)
        effects = design_effect(robots, correlation)
        log_likelihood = totals(np.log1p(odds), groups, count) / effects[:, None]
        fused: Floats = np.expm1(_bounded(log_likelihood))
    else:
        fused = evidence.combined(odds, groups, count)
    best = fused.argmax(axis=1)
    disputed = np.unique(groups[odds.argmax(axis=1) != best[groups]])
    for index in disputed.tolist():
        reported = odds[groups == index]
        absent = 1.0 / (1.0 + reported.sum(axis=1, keepdims=True))
        probabilities = reported * absent
        weights = np.ones(len(reported))
        if is_rejected(probabilities[:, best[index]], probabilities.max(axis=1), weights):
            fused[index] = probabilities.mean(axis=0) / absent.mean()
    return fused


def _bounded(log_likelihood: Floats) -> Floats:
    """Shift the rows whose odds would overflow, as with many robots and a low correlation."""
    excess = np.maximum(log_likelihood.max(axis=1, keepdims=True) - LOG_LIKELIHOOD_MAX, 0.0)
    return np.asarray(np.maximum(log_likelihood - excess, 0.0))
