"""
Renders `models/images/`, the camera images of the README: a robot turns until it faces a barrel.

Run it from the root of the repository; it needs the extra `sim`.
"""

from __future__ import annotations

import math
from pathlib import Path

from PIL import Image

from swarm_consensus.core.base.values import replace
from swarm_consensus.simulation.embedded.arena import Thing, draw
from swarm_consensus.simulation.embedded.physics import Physics

DIRECTORY = Path('models/images')
SIZE = 320, 240
ROBOT = 'camera'
PLACE_M = 2.5, 2.0
# The camera sees a crate in the first three images, and a barrel in the others.
HEADINGS_DEG = -8, -2, 4, 70, 78, 86
THINGS = (
    Thing('crate', 4.0, 1.9, 0.5, (0.7, 0.5, 0.25)),
    Thing('barrel', 2.8, 3.3, 0.0, (0.15, 0.35, 0.8)),
)


def main() -> None:
    """Write the images."""
    DIRECTORY.mkdir(exist_ok=True)
    arena = replace(draw(1, [ROBOT], len(THINGS)), things=THINGS)
    with Physics(arena, SIZE, SIZE) as physics:
        for number, heading_deg in enumerate(HEADINGS_DEG, 1):
            physics.place(ROBOT, *PLACE_M, math.radians(heading_deg))
            Image.fromarray(physics.look(ROBOT)).save(DIRECTORY / f'{number}.jpg', quality=90)


if __name__ == '__main__':
    main()
