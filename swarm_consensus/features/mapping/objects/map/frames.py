"""
Placement of the robots' frames in the map frame.

Robots that share a map report their tracks in it. An odometry-only robot uses its own frame, and
reports its placement in the common frame once it is known (landmarks/frames.py). Robots that hold
the same pages thus have the same map. The common frame belongs to no robot, so it survives a
restart of its founder.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

import numpy as np

from swarm_consensus.features.mapping.objects.map.alignment import Alignment
from swarm_consensus.features.mapping.objects.map.estimates import IN_MAP, Estimates
from swarm_consensus.features.mapping.objects.map.pages import (
    ANGLE_RAD,
    LENGTH_M,
    FramePlacement,
    MapPage,
)

# Name of a common frame: its creation time and founding robot. The older frame wins.
FrameName = tuple[int, str]
# Range limit of the numbers on a page.
LIMIT = 2**31 - 1


@dataclass(frozen=True, slots=True)
class Told:
    """
    The reports of all robots, including this one.

    :param tracks: tracks, each in its robot's frame; None if no robot has reported.
    :param placements: placements of these frames, where known.
    :param frame: number of the frame in which this robot reported its tracks; 0 if it has not
        reported.
    :param first_pages: first page of each robot, which includes its pose.
    """

    tracks: Estimates | None
    placements: Mapping[str, FramePlacement | None]
    frame: int
    first_pages: Mapping[str, MapPage] = field(default_factory=dict)


def frame_name(placed: FramePlacement) -> FrameName:
    """Return the name of the common frame that a placement refers to."""
    return placed.founded_us, placed.founder


def placement(frame: FrameName, since_us: int, way: Alignment) -> FramePlacement:
    """Encode the transform from a robot's frame to a common frame as a placement."""
    x, y = (round(each / LENGTH_M) for each in way.shift.tolist())
    turn = float(np.arctan2(np.sin(way.heading), np.cos(way.heading)))
    return FramePlacement(
        *frame,
        since_us,
        (x, y),
        _whole(turn, ANGLE_RAD),
        _whole(way.deviation, LENGTH_M),
        _whole(way.turn_deviation, ANGLE_RAD),
    )


def _whole(number: float, step: float) -> int:
    return round(min(max(number / step, -LIMIT), LIMIT))


def way_of(placed: FramePlacement) -> Alignment:
    """Return the transform from a robot's frame to the common frame."""
    return Alignment(
        placed.heading * ANGLE_RAD,
        np.array(placed.shift) * LENGTH_M,
        (),
        placed.deviation * LENGTH_M,
        placed.turn_deviation * ANGLE_RAD,
    )


def ways(placements: Mapping[str, FramePlacement | None], robot: str) -> dict[str, Alignment]:
    """
    Return the known transforms from robot frames to the map frame.

    :param robot: robot whose common frame is used; if it has none, the oldest frame is used.
    """
    known = {name: each for name, each in placements.items() if each is not None}
    if not known:
        return {}
    common = frame_name(known[robot]) if robot in known else min(map(frame_name, known.values()))
    return {name: way_of(each) for name, each in known.items() if frame_name(each) == common}


def moved(tracks: Estimates, ways: Mapping[str, Alignment]) -> Estimates:
    """Transform tracks to the common frame, omitting robots with unknown placement."""
    tracks = tracks.take(np.isin(tracks.owners, [
        owner for owner, name in enumerate(tracks.robots) if name in ways
    ]))  # fmt: skip
    turns = np.repeat(np.eye(3)[None], len(tracks), axis=0)
    shifts = np.zeros((len(tracks), 3))
    errors = np.zeros(len(tracks))
    for owner, name in enumerate(tracks.robots):
        if name in ways:
            mine = tracks.owners == owner
            turns[mine, :2, :2] = ways[name].rotation
            shifts[mine, :2] = ways[name].shift
            errors[mine] = ways[name].deviation
    covariances = turns @ tracks.covariances @ turns.swapaxes(1, 2)
    covariances[:, (0, 1), (0, 1)] += errors[:, None] ** 2
    return replace(
        tracks,
        positions=(turns @ tracks.positions[..., None])[..., 0] + shifts,
        velocities=(turns @ tracks.velocities[..., None])[..., 0],
        covariances=covariances,
    )


MAP_FRAME = frame_name(IN_MAP)
