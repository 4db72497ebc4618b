"""
The cost of the camera check, and the share of good images that it calls blind.

The variable IMAGES names a directory of them; without it, only the cost is measured.
"""

from __future__ import annotations

from functools import partial
import os
from pathlib import Path
import timeit
from typing import Any

import numpy as np

from bench.rows import row
from swarm_consensus.inference.camera_check import CameraCheck
from swarm_consensus.inference.compressed import decode_file
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.spec import Color

RUNS = 1_000
PIXELS_MAX = 1 << 26


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    # A dim image takes the longest path.
    image = np.random.default_rng(1).integers(0, 60, (1080, 1920, 3), np.uint8)
    check = partial(CameraCheck().check, pixels_of(image, Color.RGB), 0.0)
    check_ms, copy_ms = (
        1e3 * timeit.timeit(each, number=RUNS) / RUNS for each in (check, image.copy)
    )
    found = [
        row('check of a 1080p image', check_ms, 'ms', goal=1, peer='a copy', peer_value=copy_ms)
    ]
    if directory := os.environ.get('IMAGES'):
        files = sorted(Path(directory).iterdir())
        blind = [
            x.name
            for x in files
            if CameraCheck().check(decode_file(x.read_bytes(), PIXELS_MAX), 0.0)
        ]
        print('called blind:', *blind)
        found.append(
            row(f'blind of {len(files)} images', 100 * len(blind) / len(files), '%', goal=0.5)
        )
    return found
