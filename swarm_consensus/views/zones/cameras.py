"""
The newest view of each camera on one zone, and what all of them leave unseen.

A view counts only while it is as young as the robots demand by default, and its robot is heard.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.zone_fusion import fuse_cells, unseen_cells
from swarm_consensus.core.decide.policy.settings import EVIDENCE_AGE_MAX_S
from swarm_consensus.core.decide.values.zones import (
    PRESENCE_LABELS,
    ZoneGrid,
    decode_cells,
    zone_grid,
)
from swarm_consensus.views.values import BeliefRow
from swarm_consensus.views.zones.state import ZoneState

# The cameras that reported last are kept.
CAMERAS_MAX = 512
NOT_IN_VIEW = 'not in view'
OTHER_ZONE = 'has other corners'


@value
class ReportedView:
    """
    The content of a ZoneView.

    :param subject: with the name of the camera, if the robot has several.
    :param stamp_ns: time of the image on the robot's clock.
    """

    subject: str
    zone: tuple[float, ...]
    cells: bytes
    stamp_ns: int

    def is_valid(self) -> bool:
        """Return whether the corners are a zone, and each of its cells has a value."""
        try:
            return len(self.cells) == zone_grid(self.zone).cells
        except ValueError:
            return False


@value
class _Held:
    view: ReportedView
    born_ns: int


class ZoneCameras:
    """The views on one subject. Times are on the observer's clock."""

    def __init__(self) -> None:
        self._held: dict[tuple[str, str], _Held] = {}

    def add(self, robot: str, view: ReportedView, born_ns: int) -> None:
        """Add a valid view, whose image was taken at `born_ns`."""
        key = robot, view.subject
        self._held.pop(key, None)
        self._held[key] = _Held(view, born_ns)
        if len(self._held) > CAMERAS_MAX:
            del self._held[next(iter(self._held))]

    def times_ns(self) -> list[int]:
        """Return the times of the views that have a cell in sight."""
        return [each.born_ns for each in self._held.values() if any(each.view.cells)]

    def look(self, heard: Collection[str], now_ns: int) -> tuple[ZoneState, tuple[BeliefRow, ...]]:
        """Return the zone, and a row for each robot with a camera. There must be a view."""
        oldest_ns = now_ns - round(EVIDENCE_AGE_MAX_S * SECOND)
        by_robot: dict[str, list[_Held]] = {}
        for (robot, _), held in self._held.items():
            by_robot.setdefault(robot, []).append(held)
        current = {
            robot: [each for each in views if each.born_ns >= oldest_ns and robot in heard]
            for robot, views in by_robot.items()
        }
        # While a change of swarm.yaml is rolled out, the robots have different corners.
        counted = [each for views in current.values() for each in views]
        candidates = counted or [next(reversed(self._held.values()))]
        robots = Counter(each.view.zone for each in candidates)
        zone = max(sorted(robots), key=robots.__getitem__)
        grid = zone_grid(zone)
        rows = []
        evidence = [np.zeros(grid.cells)]
        for robot in sorted(by_robot):
            views = current[robot] or by_robot[robot][-1:]
            log_odds = _robot_cells(views, zone)
            is_fresh = bool(current[robot])
            if is_fresh and log_odds is not None:
                evidence.append(log_odds)
            age_s = (now_ns - max(each.born_ns for each in views)) / SECOND
            choice, probabilities = _sighting(grid, log_odds)
            if all(each.view.zone != zone for each in views):
                choice = OTHER_ZONE
            confidence = max(probabilities, default=0.0)
            rows.append(BeliefRow(robot, probabilities, choice, confidence, age_s, is_fresh))
        return _state(grid, np.array(evidence)), tuple(rows)


def _robot_cells(views: Sequence[_Held], zone: tuple[float, ...]) -> Floats | None:
    """Return the log-odds of a robot's cameras together; None if none sees this zone."""
    cells = [x.view.cells for x in views if x.view.zone == zone and any(x.view.cells)]
    return fuse_cells(np.array([decode_cells(each) for each in cells])) if cells else None


def _sighting(grid: ZoneGrid, log_odds: Floats | None) -> tuple[str, tuple[float, ...]]:
    """Return what a robot sees in words, and the probabilities of the labels in that part."""
    if log_odds is None:
        return NOT_IN_VIEW, ()
    is_seen = ~unseen_cells(log_odds[None])
    counted = log_odds[is_seen | (log_odds > 0.0)]
    if not len(counted):
        return NOT_IN_VIEW, ()
    absent, present = PRESENCE_LABELS
    probability = 1.0 / (1.0 + math.exp(-counted.max()))
    probabilities = 1.0 - probability, probability
    if probability > 0.5:
        return present, probabilities
    if is_seen.all():
        return absent, probabilities
    percent = max(1, math.floor(100 * is_seen[grid.cell_of_point].mean()))
    return f'{absent} in {percent} % of it', probabilities


def _state(grid: ZoneGrid, log_odds: Floats) -> ZoneState:
    is_unseen = unseen_cells(log_odds)
    return ZoneState(
        corners=tuple((x, y) for x, y in grid.polygon.tolist()),
        middle=_middle(grid),
        unseen=tuple(map(tuple, grid.rectangles[is_unseen].round(3).tolist())),
        unseen_text=f'no robot sees {grid.describe(is_unseen)}' if is_unseen.any() else '',
    )


def _middle(grid: ZoneGrid) -> tuple[float, float]:
    """Return a point for the label; the centroid of an L may be outside it."""
    distances_m = np.linalg.norm(grid.points - grid.points.mean(axis=0), axis=1)
    x, y = grid.points[distances_m.argmin()].round(3).tolist()
    return x, y
