"""Turns a received map into the two files that Nav2's map_saver would write."""

from __future__ import annotations

from itertools import count
import os
from pathlib import Path

from swarm_consensus.operations.setup.from_robot.snapshot import LatchedMap

_WHITE = 254
_GREY = 205
_BLACK = 0
# The shade of each cell value, with the thresholds of map_saver. Unknown cells are 255.
_SHADES = bytes(_WHITE if x <= 25 else _BLACK if 65 <= x <= 100 else _GREY for x in range(256))


def map_files(grid: LatchedMap, swarm_file: Path) -> dict[str, bytes]:
    """Return the YAML file and then its image, under names that are free beside `swarm_file`."""
    for number in count(1):
        stem = 'map' if number == 1 else f'map_{number}'
        paths = [swarm_file.with_name(stem + suffix) for suffix in ('.yaml', '.pgm')]
        if swarm_file not in paths and not any(map(os.path.lexists, paths)):
            break
    x_m, y_m = grid.origin
    # With map_saver's `free_thresh` of 0.25, unknown cells would be read as free.
    description = (
        f'image: {stem}.pgm\nmode: trinary\nresolution: {grid.resolution_m}\n'
        f'origin: [{x_m}, {y_m}, 0.0]\nnegate: 0\noccupied_thresh: 0.65\nfree_thresh: 0.196\n'
    )
    shades = grid.cells.translate(_SHADES)
    rows = [shades[start : start + grid.width] for start in range(0, len(shades), grid.width)]
    image = f'P5\n{grid.width} {len(rows)}\n255\n'.encode() + b''.join(reversed(rows))
    return {f'{stem}.yaml': description.encode(), f'{stem}.pgm': image}
