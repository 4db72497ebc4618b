"""
What `swarm check` and `swarm site` say about the zones of subjects.

swarm.yaml holds no pose of a camera. So the file shows only where a zone lies, and which robots
have a camera for it. Coverage is claimed only for views that running cameras have published.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.robot_cameras import CAMERA_MARK
from swarm_consensus.core.decide.fusion.zone_fusion import unseen_cells
from swarm_consensus.core.decide.policy.settings import SubjectSettings, serving
from swarm_consensus.core.decide.values.zones import ZoneGrid, decode_cells, zone_grid
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.inference.labels import abridged
from swarm_consensus.inference.zones.yaml_keys import parse_polygons

NOT_SURVEYED = 'swarm.yaml does not say which cameras are fixed; --running asks the robots'


@value
class FileZone:
    """
    A zone of swarm.yaml.

    :param corners: x and y of each corner in turn.
    :param cameras: the nodes that look at it, by their robot and the subject of their views.
    """

    subject: str
    corners: tuple[float, ...]
    cameras: Mapping[tuple[str, str], NodeSpec]

    @property
    def grid(self) -> ZoneGrid:
        """The cells of the zone."""
        return zone_grid(self.corners)


@value
class SurveyedView:
    """
    The newest view of a running camera.

    :param is_fixed: whether static transforms join its frame to the map; None if none of them
        names its frame.
    """

    corners: tuple[float, ...]
    cells: bytes
    is_fixed: bool | None


# The keys are those of `FileZone.cameras`.
CameraSurvey = Mapping[tuple[str, str], SurveyedView]


def file_zones(swarm: Swarm) -> list[FileZone]:
    """Return the zones of a swarm. An instance, such as `gate/north`, has cameras of its own."""
    corners = {name: SubjectSettings.from_values(x).zone for name, x in swarm.subjects.items()}
    cameras: dict[str, dict[tuple[str, str], NodeSpec]] = {}
    for spec in compose(swarm) if any(corners.values()) else []:
        entries = spec.parameters.get('zones')
        if isinstance(entries, (list, tuple)):
            for name in parse_polygons(map(str, entries), 'zones'):
                cameras.setdefault(name.partition(CAMERA_MARK)[0], {})[spec.robot, name] = spec
    return [FileZone(name, corners[serving(corners, name)], x) for name, x in cameras.items()]


def zone_summary(zone: FileZone, floor: FloorGrid | None) -> Iterator[str]:
    """Yield where a zone lies and who looks at it, and what is wrong with its place on a map."""
    polygon = zone.grid.polygon
    left, bottom = polygon.min(axis=0)
    right, top = polygon.max(axis=0)
    robots = sorted({robot for robot, _ in zone.cameras})
    yield (
        f'zone {zone.subject}: {len(polygon)} corners within x {left:g} to {right:g} and '
        f'y {bottom:g} to {top:g} m; cameras: {abridged(robots)}'
    )
    if floor is not None and (problem := _place_problem(zone.grid, floor)):
        yield f'warning: zone {zone.subject} {problem}'


def _place_problem(grid: ZoneGrid, floor: FloorGrid) -> str:
    inside = [(x, y) for x, y in grid.points.tolist() if floor.contains((x, y))]
    if not inside:
        return 'is outside the map; its corners are in m, in the frame of the map'
    if all(floor.walls[floor.cell(point)] for point in inside):
        return 'has no floor: it lies in walls or unexplored space'
    if len(inside) < len(grid.points):
        percent = math.ceil(100 * (1.0 - len(inside) / len(grid.points)))
        return f'is outside the map by {percent} %; no camera sees that part, so it is never absent'
    return ''


def unseen_by_fixed(zone: FileZone, survey: CameraSurvey) -> NDArray[np.bool_]:
    """Return the cells that no camera has seen which is known to be fixed."""
    fixed = [decode_cells(view.cells) for view in _views(zone, survey).values() if view.is_fixed]
    return unseen_cells(np.reshape(fixed, (len(fixed), zone.grid.cells)))


def coverage_summary(zone: FileZone, survey: CameraSurvey) -> Iterator[str]:
    """Yield what the fixed cameras see of a zone, and which cameras could not be judged."""
    views = _views(zone, survey)
    is_unseen = unseen_by_fixed(zone, survey)
    if not is_unseen.any():
        fixed = _names([key for key, view in views.items() if view.is_fixed and any(view.cells)])
        yield f'zone {zone.subject}: fixed cameras see all of it: {fixed}'
        return
    silent = [key for key in zone.cameras if key not in survey]
    different = [key for key in zone.cameras if key in survey and key not in views]
    unplaced = [key for key, view in views.items() if view.is_fixed is None and any(view.cells)]
    doubts = [
        text.format(_names(keys))
        for keys, text in (
            (silent, 'no view came from {}'),
            (different, 'other corners than in this file are in force on {}'),
            (unplaced, 'no static transform came for the camera of {}'),
        )
        if keys
    ]
    part = zone.grid.describe(is_unseen)
    if doubts:
        yield (
            f'warning: zone {zone.subject}: no fixed camera is known to see {part}; '
            f'{"; ".join(doubts)}'
        )
    else:
        yield (
            f'warning: zone {zone.subject}: no fixed camera sees {part}; it can be absent only '
            'while a robot looks there'
        )


def _views(zone: FileZone, survey: CameraSurvey) -> dict[tuple[str, str], SurveyedView]:
    """Return the views that have the corners and the cells of the file's zone."""
    found = {key: survey[key] for key in zone.cameras if key in survey}
    wanted = zone.corners, zone.grid.cells
    return {key: view for key, view in found.items() if (view.corners, len(view.cells)) == wanted}


def _names(cameras: Sequence[tuple[str, str]]) -> str:
    """Name cameras by their robot, and by their node if the robot has several."""
    names = (robot + ''.join(subject.partition(CAMERA_MARK)[1:]) for robot, subject in cameras)
    return abridged(sorted(set(names)))
