"""The size of a robot, and its form as a node parameter. This module needs no numpy."""

from __future__ import annotations

import json
import math

import msgspec

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.values import value

RADIUS_MIN_M = 0.01
RADIUS_MAX_M = 10.0
CORNERS_MAX = 64
_FOOTPRINT_FORM = '[[x, y], [x, y], [x, y], ...], in metres from the base frame'


@value
class RobotShape:
    """
    A disc, or a polygon in the robot's base frame.

    :param radius_m: of the circle around the base frame that contains the robot.
    :param corners: x ahead and y to the left, in m; () for a disc.
    """

    radius_m: float
    corners: tuple[Point, ...] = ()

    @property
    def half_width_m(self) -> float:
        """How far the robot extends to its wider side."""
        return max((abs(y_m) for _, y_m in self.corners), default=self.radius_m)

    def text(self) -> str:
        """Return the radius, or the footprint as Nav2 writes it."""
        return json.dumps(self.corners) if self.corners else str(float(self.radius_m))

    def __str__(self) -> str:
        if not self.corners:
            return f'a radius of {self.radius_m:g} m'
        return f'a footprint of {2 * self.half_width_m:g} m in width'


def footprint_from(text: str) -> RobotShape:
    """Parse Nav2's `footprint`; raise ValueError if it is invalid."""
    try:
        corners = msgspec.yaml.decode(text, type=tuple[Point, ...])
    except (msgspec.DecodeError, RecursionError):
        raise ValueError(f'a footprint must be {_FOOTPRINT_FORM}') from None
    if not 3 <= len(corners) <= CORNERS_MAX:
        raise ValueError(f'a footprint has 3 to {CORNERS_MAX} corners, not {len(corners)}')
    distances_m = [math.hypot(x_m, y_m) for x_m, y_m in corners]
    if not all(each <= RADIUS_MAX_M for each in distances_m):
        raise ValueError(f'the corners of a footprint must be within {RADIUS_MAX_M:g} m')
    if not _surrounds_origin(corners):
        raise ValueError('a footprint must surround the base frame, at [0, 0]')
    # Whole millimetres keep the graph free of rounding differences between processors.
    return RobotShape(math.ceil(round(1000 * max(distances_m), 6)) / 1000, corners)


def shape_from(text: str) -> RobotShape:
    """Parse the result of `RobotShape.text`; raise ValueError if it is invalid."""
    if text.lstrip().startswith('['):
        return footprint_from(text)
    radius_m = float(text)
    if not RADIUS_MIN_M <= radius_m <= RADIUS_MAX_M:
        raise ValueError(f'a radius must be from {RADIUS_MIN_M:g} to {RADIUS_MAX_M:g} m')
    return RobotShape(radius_m)


def _surrounds_origin(corners: tuple[Point, ...]) -> bool:
    """Return whether the corners leave no half plane empty, as seen from the origin."""
    angles = sorted(math.atan2(y_m, x_m) for x_m, y_m in corners if x_m or y_m)
    if not angles:
        return False
    following = [*angles[1:], angles[0] + math.tau]
    return all(end - start < math.pi - 1e-6 for start, end in zip(angles, following, strict=True))
