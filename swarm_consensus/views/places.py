"""Robot positions for drawing: as reported, or else on one circle per partition."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
import math
from types import MappingProxyType

from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.views.values import SwarmView


def circles(groups: Sequence[Collection[str]], spacing_m: float) -> dict[str, Point3]:
    """
    Return positions on one circle per group, side by side along x and centred at y = 0.

    :param spacing_m: distance between neighbours on a circle, and between circles.
    """
    found: dict[str, Point3] = {}
    x = 0.0
    for group in groups:
        radius = 0.0
        if len(group) > 1:
            # Choose the radius so that the chord between neighbours equals the spacing.
            radius = spacing_m / (2.0 * math.sin(math.pi / len(group)))
        x += radius
        for number, robot in enumerate(group):
            # Start at the top and continue clockwise.
            angle = math.pi / 2.0 - 2.0 * math.pi * number / len(group)
            found[robot] = (x + radius * math.cos(angle), radius * math.sin(angle), 0.0)
        x += radius + 2.0 * spacing_m
    return found


def places(
    snapshot: SwarmView,
    known: Mapping[str, Point3],
    spacing_m: float,
    moved: Mapping[str, Point3] = MappingProxyType({}),
) -> dict[str, Point3]:
    """
    Return the drawing position of each robot in a snapshot.

    :param known: known robot positions. Other robots are placed below them on circles, one per
        partition and one for unreachable robots.
    :param spacing_m: distance between neighbours on a circle.
    :param moved: displacement of each robot from its unknown start position, added to its position
        on the circle.
    """
    found = {row.robot: known[row.robot] for row in snapshot.robots if row.robot in known}
    missing = [
        [robot for robot in group if robot not in found]
        for group in (*snapshot.parts, snapshot.out_of_reach)
    ]
    on_circles = circles([group for group in missing if group], spacing_m)
    if not on_circles:
        return found
    left, top = 0.0, 0.0
    if found:
        left = min(x for x, _, _ in found.values())
        # Place the circles below the lowest known robot, with a gap.
        highest = max(y for _, y, _ in on_circles.values())
        top = min(y for _, y, _ in found.values()) - 2.0 * spacing_m - highest
    for robot, (x, y, z) in on_circles.items():
        along, across, up = moved.get(robot, (0.0, 0.0, 0.0))
        found[robot] = (x + left + along, y + top + across, z + up)
    return found
