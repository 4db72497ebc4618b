"""Laser scans of a floor with discs on it, by the ray casting of the fast world."""

import numpy as np

from swarm_consensus.features.fleet.routes.driving.scan import FloorScan
from swarm_consensus.simulation.fleet.floor import cast_rays

RADIUS_M, RANGE_M = 0.2, 3.5
ANGLES = np.radians(np.arange(360))
DIRECTIONS = np.stack((np.cos(ANGLES), np.sin(ANGLES)), axis=1)


def scan_of(at, walls, discs=(), error=(0.0, 0.0)):
    """Return the scan from a true position, placed on the map with a localization error."""
    ranges_m = cast_rays(walls, at, DIRECTIONS, RANGE_M, discs=[(each, RADIUS_M) for each in discs])
    return FloorScan(tuple(np.add(at, error)), DIRECTIONS, ranges_m, RANGE_M)
