"""
Fuses the robots' evidence on a zone, cell by cell (values/zones.py).

A miss counts only in the cells that its robot sees. The zone is as likely to be occupied as its
likeliest cell, so `absent` needs every cell to be seen, by any robots together.
"""

from __future__ import annotations

import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.decide.fusion.contradiction import BestLabel
from swarm_consensus.core.decide.values.zones import ZoneGrid

# Cameras share the blind spots of their detector. So each further one counts half as much as the
# one before, and all together at most twice as much as the best.
FURTHER_CAMERA_SHARE = 0.5
# For the same reason, no number of cameras is surer than 0.99.
LOG_ODDS_MAX = math.log(99.0)
# A cell counts as seen from this evidence on. Weaker misses cannot add up to odds of 9 to 1.
SEEN_LOG_ODDS_MIN = 1.0


def fuse_cells(log_odds: Floats) -> Floats:
    """Return the log-odds of each cell, given those of the cameras as [cameras, cells]."""
    shares = FURTHER_CAMERA_SHARE ** np.arange(len(log_odds))
    ascending = np.sort(log_odds, axis=0)
    misses = shares @ np.minimum(ascending, 0.0)
    sightings = shares @ np.maximum(ascending[::-1], 0.0)
    return np.asarray(misses + sightings)


def unseen_cells(log_odds: Floats) -> NDArray[np.bool_]:
    """Return which cells no camera sees, given the log-odds as [cameras, cells]."""
    return np.asarray(np.abs(log_odds).max(axis=0, initial=0.0) < SEEN_LOG_ODDS_MIN)


def fuse_zone(grid: ZoneGrid, log_odds: Floats, confidence: float) -> BestLabel:
    """
    Return `absent` (0) or `present` (1), given the robots' log-odds as [robots, cells].

    :param confidence: that of the policy. A sighting that reaches it needs no other cell.
    """
    best = float(np.clip(fuse_cells(log_odds).max(), -LOG_ODDS_MAX, LOG_ODDS_MAX))
    index = int(best > 0.0)
    probability = 1.0 / (1.0 + math.exp(-abs(best)))
    unseen = unseen_cells(log_odds)
    if not unseen.any() or (index and probability >= confidence):
        return BestLabel(index, probability)
    return BestLabel(index, probability, f'no robot sees {grid.describe(unseen)}')
