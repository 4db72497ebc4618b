"""Findings about whether a robot's localization and map fit the site."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
import math
from typing import TYPE_CHECKING

from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.features.fleet.routes.finding_kinds import (
    LOCALIZATION_POOR,
    MAP_DIFFERS,
    ROBOT_OFF_MAP,
)

if TYPE_CHECKING:
    from swarm_consensus.core.base.geometry.types import Point
    from swarm_consensus.features.fleet.routes.messages import RoutePose
    from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
    from swarm_consensus.features.fleet.site.settings import SiteSettings

# Two maps differ if this many metres of wall edge are in only one of them.
WALL_M = 0.5
# This bounds the time of the comparison if one map is much finer than the other.
_REACH_MAX_CELLS = 8


def lost_text(settings: SiteSettings, pose: RoutePose) -> str:
    """Return why a pose is too uncertain to hold floor, or ''."""
    if pose.uncertainty <= settings.uncertainty_max:
        return ''
    return (
        f'the robot is lost: its pose is uncertain by {pose.uncertainty:.2f} m, '
        f'and site.uncertainty_max is {settings.uncertainty_max:g} m'
    )


def pose_findings(settings: SiteSettings, pose: RoutePose, robot: str) -> Iterator[Finding]:
    """Yield what is wrong with a pose."""
    if text := lost_text(settings, pose):
        fix = f'give it its true pose, or drive it by hand (`swarm routes manual {robot}`)'
        yield LOCALIZATION_POOR.finding(text, fix, Severity.ERROR)
    site = settings.site
    if site is None:
        return
    inside = site.floor.contains(pose.point)
    if not inside or site.floor.walls[site.floor.cell(pose.point)]:
        where = 'in a wall of' if inside else 'outside'
        text = 'the robot is {} site.map, at ({:.1f}, {:.1f})'.format(where, *pose.point)
        fix = 'localize the robot again, and check that it uses the map of the site'
        yield ROBOT_OFF_MAP.finding(text, fix, Severity.ERROR)
    elif site.floor.is_keepout(pose.point):
        text = 'the robot is in a keepout zone, at ({:.1f}, {:.1f})'.format(*pose.point)
        fix = f'localize it again, or drive it out by hand (`swarm routes manual {robot}`)'
        yield ROBOT_OFF_MAP.finding(text, fix, Severity.ERROR)


def map_finding(site: FloorGrid, own: FloorGrid) -> Finding | None:
    """Return a finding if two maps have different walls. Resolution and padding may differ."""
    length_m, (x, y) = max(_unmatched(site, own), _unmatched(own, site))
    if length_m < WALL_M:
        return None
    text = f"the walls of the robot's map differ from site.map, such as at ({x:.1f}, {y:.1f})"
    return MAP_DIFFERS.finding(text, "give Nav2's map_server the file of site.map")


def _unmatched(one: FloorGrid, other: FloorGrid) -> tuple[float, Point]:
    """Return the length of one map's wall edges that the other lacks, and a point of them."""
    import numpy as np

    # An edge is a wall cell with a free cell on one of its four sides.
    free = np.pad(~one.walls, 1)
    beside_free = free[2:, 1:-1] | free[:-2, 1:-1] | free[1:-1, 2:] | free[1:-1, :-2]
    unmatched = one.walls & beside_free
    rows, columns = np.nonzero(unmatched)
    # `point` and `local` are plain arithmetic, so they also take arrays.
    x, y = other.local(one.point(rows, columns))  # type: ignore[arg-type]
    # An edge is matched if the other map has a wall within one cell of the first map.
    reach = min(_REACH_MAX_CELLS, math.ceil(one.resolution / other.resolution))
    height, width = other.walls.shape
    for dx, dy in product(range(-reach, reach + 1), repeat=2):
        inside = (x + dx >= 0) & (x + dx < width) & (y + dy >= 0) & (y + dy < height)
        other_rows = np.clip(y + dy, 0, height - 1).astype(int)
        other_columns = np.clip(x + dx, 0, width - 1).astype(int)
        unmatched[rows, columns] &= ~(inside & other.walls[other_rows, other_columns])
    cells = np.argwhere(unmatched)
    if len(cells) == 0:
        return 0.0, (0.0, 0.0)
    return len(cells) * one.resolution, one.point(*cells[len(cells) // 2])
