"""The graph of a site: what it covers, how long its paths are, and what it costs to get."""

from __future__ import annotations

from concurrent.futures import ProcessPoolExecutor
import math
import multiprocessing
import os
from pathlib import Path
import re
import tempfile
import time
from typing import Any

import numpy as np
from scipy import ndimage
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import dijkstra

from bench.features.site import fleet
from bench.features.site.driving import driving_rows
from bench.features.site.maps import RADIUS_M, diagonal_aisles, given_floors, large_warehouse
from bench.rows import row
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.settings import MARGIN_M

# Paths are compared for this many random goals, each from STARTS random places.
GOALS = 8
STARTS = 60
# The coverage of the floor is measured at this many random places.
SAMPLES = 1000


def quality(name: str, floor: FloorGrid) -> list[dict[str, Any]]:
    """Compare the graph with the 8-connected grid of the places where the robot fits."""
    roadmap = load_roadmap(floor, RADIUS_M, margin=MARGIN_M)
    split = max(1, round(floor.resolution / 0.05))
    step = floor.resolution / split
    free = np.pad(~floor.blocked.repeat(split, 0).repeat(split, 1), 1)
    corners = free[1:, 1:] & free[1:, :-1] & free[:-1, 1:] & free[:-1, :-1]
    fits = np.pad(ndimage.distance_transform_edt(corners) * step >= RADIUS_M - 1e-9, 1)
    regions = ndimage.label(fits, np.ones((3, 3)))[0].ravel()
    cells = np.flatnonzero(regions == np.bincount(regions[regions > 0]).argmax())
    width = fits.shape[1]
    inside = fits.ravel()
    moves = {1: step, width: step, width - 1: step * 2**0.5, width + 1: step * 2**0.5}
    starts = [cells[inside[cells + move]] for move in moves]
    counts = [len(each) for each in starts]
    first = np.concatenate(starts)
    ends = first + np.repeat(list(moves), counts)
    grid = csr_matrix((np.repeat(list(moves.values()), counts), (first, ends)), (fits.size,) * 2)

    def point(cell: int) -> tuple[float, float]:
        return floor.point((cell // width - 1) / split - 0.5, (cell % width - 1) / split - 0.5)

    random = np.random.default_rng(0)
    ratios = []
    covered = 0
    for goal in random.choice(cells, GOALS):
        shortest = dijkstra(grid, directed=False, indices=goal)
        for start in random.choice(cells[cells != goal], STARTS):
            ratios.append(roadmap.distance(point(start), point(goal)) / shortest[start])
    for at in map(point, random.choice(cells, SAMPLES)):
        if roadmap.distance(at, point(goal)) < math.inf:
            # One step is a diagonal of the lattice.
            nearest = roadmap.graph.points[roadmap.entries(at)[0]]
            if math.dist(at, nearest) <= roadmap.graph.spacing * 2**0.5:
                covered += 1
    return [
        row(f'{name}: floor within one step', 100 * covered / SAMPLES, '%', 'higher', 99),
        row(f'{name}: distance against the grid, mean', float(np.mean(ratios)), 'times', goal=1.1),
        row(f'{name}: distance against the grid, worst', float(max(ratios)), 'times', goal=1.3),
    ]


def load_large(cache: Path) -> tuple[float, float]:
    """Return the CPU seconds to get the large roadmap, and the peak memory of the process in MB."""
    floor = large_warehouse()
    begun = time.process_time()
    load_roadmap(floor, RADIUS_M, margin=MARGIN_M, cache=cache)
    seconds = time.process_time() - begun
    peak = re.findall(r'VmHWM:\s*(\d+)', Path('/proc/self/status').read_text())[0]
    return seconds, int(peak) * 1024 / 1e6


def rows() -> list[dict[str, Any]]:
    """Measure generated floors, and the maps in the directory that DATA names."""
    floors = {'diagonal aisles': diagonal_aisles()}
    if data := os.environ.get('DATA'):
        floors |= given_floors(Path(data))
    found = [each for name, floor in floors.items() for each in quality(name, floor)]
    spawn = multiprocessing.get_context('spawn')
    with tempfile.TemporaryDirectory() as cache, ProcessPoolExecutor(1, spawn) as process:
        (built_s, peak_mb), (cached_s, _) = process.map(load_large, [Path(cache)] * 2)
    return [
        *found,
        *driving_rows(floors),
        row('100 x 100 m at 5 cm: first build', built_s, 'CPU s', goal=20),
        row('100 x 100 m at 5 cm: peak memory', peak_mb, 'MB', goal=400),
        row('100 x 100 m at 5 cm: from the cache', cached_s, 'CPU s', goal=0.5),
        *fleet.rows(),
    ]
