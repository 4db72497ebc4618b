"""Rotation of images in clockwise quarter turns, and the turns that a camera's mount needs."""

from __future__ import annotations

import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.transforms import TransformBuffer
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.images.opencv import opencv

# Frames whose z points up (REP 105). A robot's name may precede them.
LEVEL_FRAMES = ('base_link', 'base_footprint', 'odom', 'map', 'world')
# A camera that looks further up or down than this has no upright direction.
PITCH_MAX_RAD = math.radians(60.0)
# A frame without "optical" in its name may have x forward and z up, which looks like a steep pitch.
UNNAMED_PITCH_MAX_RAD = math.radians(15.0)


def rotated(image: NDArray[Any], turns: int) -> NDArray[Any]:
    """Return an image of shape (rows, columns, channels) after 0 to 3 turns."""
    if not turns:
        return image
    cv2 = opencv()
    code = (cv2.ROTATE_90_CLOCKWISE, cv2.ROTATE_180, cv2.ROTATE_90_COUNTERCLOCKWISE)[turns - 1]
    turned: NDArray[Any] = np.atleast_3d(cv2.rotate(image, code))
    return turned


def turned_size(rows: int, columns: int, turns: int) -> tuple[int, int]:
    """Return the rows and columns of an image after the turns, or before them."""
    return (columns, rows) if turns % 2 else (rows, columns)


def boxes_before_turns(corners: NDArray[Any], rows: int, columns: int, turns: int) -> NDArray[Any]:
    """
    Return where boxes in a rotated image were before its turns.

    :param corners: left, top, right and bottom, [n, 4].
    :param rows: height of the rotated image; `columns` is its width.
    """
    for _ in range(turns):
        left, top, right, bottom = corners.T
        corners = np.stack([top, columns - right, bottom, columns - left], axis=1)
        rows, columns = columns, rows
    return corners


def upright_turns(static: TransformBuffer, frame: str, level_frame: str = '') -> int:
    """
    Return the turns that make a camera's images upright; 0 if the transforms do not tell.

    :param frame: the `frame_id` of the images.
    :param level_frame: a further frame whose z points up.
    """
    frame = frame.lstrip('/')
    levels = [
        name
        for name in static.path_to_root(frame)
        if name.endswith(LEVEL_FRAMES) or name == level_frame.lstrip('/')
    ]
    if not levels:
        return 0
    try:
        right, down, forward = static.lookup(levels[0], frame, 0).rotation[2]
    except PerceptionError:
        return 0  # conflicting transforms tell nothing
    pitch_max_rad = PITCH_MAX_RAD if 'optical' in frame else UNNAMED_PITCH_MAX_RAD
    if abs(forward) > math.sin(pitch_max_rad):
        return 0
    return round(math.atan2(-right, -down) / (math.pi / 2)) % 4
