"""Simple polygons in a plane. A polygon is an array [corners, 2], in either direction."""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats


def depth_inside(polygon: Floats, points: Floats) -> Floats:
    """Return the distance of points [n, 2] from the outline: positive inside, negative outside."""
    edges = np.roll(polygon, -1, axis=0) - polygon
    offsets = points[:, None] - polygon
    along = np.clip((offsets * edges).sum(axis=2) / (edges**2).sum(axis=1), 0.0, 1.0)
    distances = np.linalg.norm(offsets - along[..., None] * edges, axis=2).min(axis=1)
    # A point is inside if a ray from it along x crosses an odd number of edges.
    is_level = (offsets[..., 1] < 0) != (np.roll(offsets[..., 1], -1, axis=1) < 0)
    is_ahead = _cross(edges, offsets) * edges[:, 1] > 0
    is_inside = (is_level & is_ahead).sum(axis=1) % 2 == 1
    return np.asarray(np.where(is_inside, distances, -distances))


def polygon_problem(polygon: Floats) -> str:
    """Return why corners are no simple polygon, or ''. The text follows the polygon's name."""
    if len(polygon) < 3:
        return f'has {len(polygon)} corners, but needs at least 3'
    edges = np.roll(polygon, -1, axis=0) - polygon
    if not edges.any(axis=1).all():
        return 'has the same corner twice in a row; the first is not repeated at the end'
    # The side of edge i on which corner j lies.
    sides = _cross(edges[:, None], polygon - polygon[:, None])
    straddles = sides * np.roll(sides, -1, axis=1) < 0
    if (straddles & straddles.T).any():
        return 'crosses itself; give the corners in their order round the outline'
    if np.allclose(sides, 0.0):
        return 'has all its corners on one line'
    return ''


def _cross(first: Floats, second: Floats) -> Floats:
    return np.asarray(first[..., 0] * second[..., 1] - first[..., 1] * second[..., 0])
