"""
The obstacles of a user's world, for start positions, navigator and radio.

Only primitive collision shapes in the file itself are known; meshes and included models are not.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
import itertools
import math
from xml.etree.ElementTree import Element

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Transform
from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.simulation.embedded.arena import Arena, Wall, checked_starts
from swarm_consensus.simulation.gazebo import sdf

SPACING_M, CLEARANCE_M = 0.8, 0.3
# Shapes entirely below or above these heights do not block a robot.
LOW_M, HIGH_M = 0.03, 0.4
# The navigator's map extends this far beyond the start positions.
MARGIN_M = 15.0
# Maximum width by which the rectangles that cover a diagonal wall may overhang it.
SLICE_M = 0.2


def arena_of(world: Element, robots: Sequence[str], starts: Sequence[Pose]) -> Arena:
    """
    Return the floor plan of a world.

    :param starts: start poses; if empty, free positions on rings around the origin are used.
    :raises ValueError: a start position is occupied, or a pose or size is invalid.
    """
    walls = tuple(_obstacles(world, sdf.transform()))
    starts = starts or _free_places(Arena(walls, (), {}), len(robots))
    xs, ys, _ = zip(*starts, strict=True)
    area = Wall(min(xs) - MARGIN_M, min(ys) - MARGIN_M, max(xs) + MARGIN_M, max(ys) + MARGIN_M)
    arena = Arena(walls, (), dict(zip(robots, starts, strict=True)), area)
    checked_starts(arena, tuple(robots), starts)
    return arena


def is_complete(world: Element) -> bool:
    """Return whether the floor plan includes all obstacles of a world."""
    shapes = {shape.tag for shape in world.iterfind('.//collision/geometry/*')}
    known = {'plane', 'box', 'cylinder', 'sphere', 'cone'}
    return world.find('.//include') is None and shapes <= known


def _free_places(arena: Arena, count: int) -> list[Pose]:
    """Return free positions: one at the origin, up to 6 around it, then 12, and so on."""
    found: list[Pose] = []
    ring = 0
    while len(found) < count:
        size = min(max(1, 6 * ring), count - len(found))
        for angle in (math.tau * number / size for number in range(size)):
            place = SPACING_M * ring * math.cos(angle), SPACING_M * ring * math.sin(angle)
            if arena.wall_distance(np.asarray([place]))[0] >= CLEARANCE_M:
                found.append((*place, angle))
        ring += 1
    return found


def _obstacles(scope: Element, origin: Transform) -> Iterator[Wall]:
    for model in scope.findall('model'):
        yield from _obstacles(model, origin.after(sdf.pose_in(scope, model)))
    for link in scope.findall('link'):
        for collision in link.findall('collision'):
            pose = origin.after(sdf.pose_in(scope, collision, link.get('name', '')))
            if box := collision.findtext('geometry/box/size'):
                yield from _footprints(pose, [float(side) for side in box.split()])
            elif radius := collision.findtext('geometry/*/radius'):
                width = 2 * float(radius)
                length = float(collision.findtext('geometry/*/length', width))
                yield from _footprints(pose, [width, width, length])


def _footprints(pose: Transform, size: Sequence[float]) -> Iterator[Wall]:
    """Cover a box with axis-aligned rectangles: one, or several if it is rotated."""
    if len(size) != 3:
        raise ValueError(f'a box of the world has the size "{sdf.numbers(*size)}": give 3 numbers')
    skew = np.abs(pose.rotation[:2] * size).min(axis=0)
    counts = np.clip(np.ceil(skew / SLICE_M), 1, 100).astype(int)
    half = np.abs(pose.rotation) @ (np.asarray(size) / counts / 2)
    for cell in itertools.product(*map(range, counts)):
        centre = pose.apply(((np.asarray(cell) + 0.5) / counts - 0.5) * size)
        (left, bottom, low), (right, top, high) = (centre - half).tolist(), (centre + half).tolist()
        if high > LOW_M and low < HIGH_M:
            yield Wall(left, bottom, right, top)
