"""A marker for RViz and Foxglove as a plain value, without ROS."""

from __future__ import annotations

from enum import Enum

from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.base.values import value


class Shape(Enum):
    """The type of a marker; sizes and points are used as in visualization_msgs/Marker."""

    CUBE = 'cube'
    CYLINDER = 'cylinder'
    LINES = 'lines'  # each pair of points is a line
    STRIP = 'strip'  # each point is joined to the next one
    TEXT = 'text'  # faces the viewer; the z of its size is the height


@value
class MarkerColor:
    """An RGBA colour with components from 0 to 1."""

    red: float
    green: float
    blue: float
    alpha: float = 1.0

    def faded(self, alpha: float) -> MarkerColor:
        """Return the same colour with the given opacity."""
        return MarkerColor(self.red, self.green, self.blue, alpha)


@value
class Marker:
    """
    One marker to draw.

    :param layer: one of `markers.LAYERS`, which users can toggle.
    :param key: unique identifier within the layer.
    :param at: centre in m; for lines, the origin of their points.
    :param size_m: width, depth and height; for lines, the first value is the line width.
    :param points: points of a line, in m.
    """

    layer: str
    key: tuple[str, ...]
    shape: Shape
    at: Point3
    size_m: Point3
    color: MarkerColor
    points: tuple[Point3, ...] = ()
    text: str = ''
