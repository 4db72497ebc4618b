"""Floors for the benchmarks: generated ones, and the Nav2 and Moving AI maps of a directory."""

from __future__ import annotations

from pathlib import Path

import numpy as np

from swarm_consensus.features.fleet.site.graph.grid import FloorGrid, read_floor

RADIUS_M = 0.25
# A cell of a Moving AI map holds one robot with some room to spare.
CELL_M = 0.7


def read_moving_ai(path: Path) -> FloorGrid:
    """Return the floor of a .map file."""
    rows = path.read_text().split('map\n', 1)[1].split()
    return FloorGrid(np.array([[cell not in '.GS' for cell in row] for row in rows[::-1]]), CELL_M)


def given_floors(directory: Path) -> dict[str, FloorGrid]:
    """Return the maps in a directory or its `maps`; `NAME_keepout.yaml` is a mask for `NAME`."""
    directory = directory / 'maps' if (directory / 'maps').is_dir() else directory
    floors = {path.stem: read_moving_ai(path) for path in sorted(directory.glob('*.map'))}
    for path in sorted(directory.glob('*.yaml')):
        name = path.stem.removesuffix('_keepout')
        floors[path.stem] = read_floor(path.with_stem(name), None if name == path.stem else path)
    return floors


def diagonal_aisles() -> FloorGrid:
    """Return two halls, joined by aisles of 0.7, 0.9 and 1.5 m at 45, 27 and 18 degrees."""
    y, x = np.mgrid[:300, :320]
    free = (x < 80) | (x >= 240)
    for run, height, width in ((1, 120, 14), (2, 70, 18), (3, 25, 30)):
        free |= 4 * (run * (y - height) - (x - 80)) ** 2 <= width**2 * (run**2 + 1)
    return FloorGrid(~free, 0.05)


def large_warehouse() -> FloorGrid:
    """Return 100 x 100 m at 5 cm: racks with narrow and wide aisles, and a hall with pillars."""
    y, x = np.ogrid[:2000, :2000]
    racks = (y > 700) & (y % 260 > 60) & ((x % 94 < 22) | ((x % 94 >= 40) & (x % 94 < 62)))
    return FloorGrid(racks | ((y < 640) & (x % 160 > 150) & (y % 160 > 150)), 0.05)
