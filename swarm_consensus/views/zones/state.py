"""The part of a snapshot that describes a zone."""

from __future__ import annotations

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.values import value


@value
class ZoneState:
    """
    A zone as the cameras see it now; lengths are in m.

    :param middle: a point inside it, for its name.
    :param unseen: left, bottom, right and top of each cell that no current view covers. A cell may
        reach beyond the corners.
    :param unseen_text: these cells in words; '' if there are none.
    """

    corners: tuple[Point, ...]
    middle: Point
    unseen: tuple[tuple[float, ...], ...]
    unseen_text: str
