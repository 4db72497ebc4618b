"""Records Gazebo's overview camera as a GIF, with the swarm's map drawn into it."""

from __future__ import annotations

from collections.abc import Sequence
import math
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFont
from sensor_msgs.msg import Image as ImageMessage

from swarm_consensus.client import MapObject
from swarm_consensus.examples.demo.gif import save_gif
from swarm_consensus.simulation.gazebo import sdf
from swarm_consensus.simulation.gazebo.arena_sdf import OVERVIEW_FOV, OVERVIEW_POSE, OVERVIEW_SIZE

FRAMES_MAX = 200
_CAMERA = sdf.transform(*OVERVIEW_POSE).inverse()


class Animation:
    """The frames recorded so far."""

    def __init__(self) -> None:
        self._frames: list[Image.Image] = []
        self._font = ImageFont.load_default(14)

    def add(self, message: ImageMessage, objects: Sequence[MapObject], caption: str) -> None:
        """Append a camera image, with the objects marked."""
        frame = Image.frombytes('RGB', OVERVIEW_SIZE, bytes(message.data))
        pen = ImageDraw.Draw(frame)
        focal = frame.width / 2 / math.tan(OVERVIEW_FOV / 2)
        for each in objects:
            ahead, left, up = _CAMERA.apply(np.asarray(each.position))
            x = frame.width / 2 - focal * left / ahead
            y = frame.height / 2 - focal * up / ahead
            pen.ellipse([x - 20, y - 20, x + 20, y + 20], outline='#37d67a', width=2)
            pen.text((x, y + 29), each.label, 'white', self._font, 'mm')
        pen.text((10, 8), caption, 'white', self._font)
        self._frames.append(frame)

    def save(self, path: Path) -> None:
        """Write the GIF."""
        if not self._frames:
            raise ValueError(f'{path} is not written: no image of the overview camera arrived')
        save_gif(self._frames, path, FRAMES_MAX)
