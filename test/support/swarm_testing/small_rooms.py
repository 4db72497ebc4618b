"""Bare rooms in which three robots work at locations a few metres apart."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

import numpy as np
from PIL import Image

CELL_M = 0.05
WALL_M = 0.5


class SmallRoom(NamedTuple):
    """The size of the floor, whose corner is at (0.5, 0.5), and its `site.locations`."""

    width_m: float
    depth_m: float
    locations: str

    def write(self, directory: Path, *, right_of_way: bool, seed: int = 1) -> Path:
        """Write the map and a swarm.yaml, and return the path of that."""
        wall = round(WALL_M / CELL_M)
        floor = np.full((round(self.depth_m / CELL_M), round(self.width_m / CELL_M)), 254, np.uint8)
        Image.fromarray(np.pad(floor, wall)).save(directory / 'map.pgm')
        (directory / 'map.yaml').write_text(
            f'{{image: map.pgm, resolution: {CELL_M}, origin: [0, 0, 0], negate: 0, '
            'occupied_thresh: 0.65, free_thresh: 0.196}'
        )
        file = directory / 'swarm.yaml'
        file.write_text(
            f'swarm: lab\nrobots: 3\nworker: nav2\nsimulation: {{seed: {seed}}}\n'
            f'site: {{map: map.yaml, right_of_way: {right_of_way}, locations: {self.locations}}}\n'
        )
        return file


ROOMS = {
    'two tables': SmallRoom(7.0, 3.5, '{a: [3, 2.25], b: [5, 2.25]}'),
    'three tables': SmallRoom(7.0, 3.5, '{a: [1.5, 1.4], b: [4.2, 3.1], c: [6.4, 1.6]}'),
    'square room': SmallRoom(5.0, 4.5, '{a: [1.7, 1.9], b: [3.9, 3.6]}'),
}
