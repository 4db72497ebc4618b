"""
Where the frames of robots are in that of the map.

Robots that have a map in common say their tracks in that. A robot that has only odometry has a
frame of its own, and says where that is in the common one as soon as it knows (landmark_frames.py).
So every robot that holds the same pages has the same map. The common frame is not that of any
robot: it lasts when the one that has founded it starts again.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

import numpy as np

from swarm_consensus.perception.object_map.alignment import Alignment
from swarm_consensus.perception.object_map.estimates import Estimates
from swarm_consensus.perception.object_map.pages import ANGLE_RAD, LENGTH_M, Page, Placement

# Name of a common frame: when it was founded, and by which robot. The older one counts.
FrameName = tuple[int, str]
# Numbers on a page have such bounds.
LIMIT = 2**31 - 1


@dataclass(frozen=True, slots=True)
class Told:
    """
    What all robots say, this one included.

    :param tracks: each in the frame of its robot; None: there are none.
    :param placements: where these frames are, as far as their robots know.
    :param frame: number of the frame in which this robot has said its tracks; 0: it has said none.
    :param first_pages: of all robots, with their poses.
    """

    tracks: Estimates | None
    placements: Mapping[str, Placement | None]
    frame: int
    first_pages: Mapping[str, Page] = field(default_factory=dict)


def frame_name(placed: Placement) -> FrameName:
    """Return the common frame that a robot means."""
    return placed.founded_us, placed.founder


def placement(frame: FrameName, since_us: int, way: Alignment) -> Placement:
    """Return what a robot says of the way from its frame to a common one."""
    x, y = (round(each / LENGTH_M) for each in way.shift.tolist())
    turn = float(np.arctan2(np.sin(way.heading), np.cos(way.heading)))
    return Placement(
        *frame,
        since_us,
        (x, y),
        _whole(turn, ANGLE_RAD),
        _whole(way.deviation, LENGTH_M),
        _whole(way.turn_deviation, ANGLE_RAD),
    )


def _whole(number: float, step: float) -> int:
    return round(min(max(number / step, -LIMIT), LIMIT))


def way_of(placed: Placement) -> Alignment:
    """Return the way from the frame of a robot to the common one."""
    return Alignment(
        placed.heading * ANGLE_RAD,
        np.array(placed.shift) * LENGTH_M,
        (),
        placed.deviation * LENGTH_M,
        placed.turn_deviation * ANGLE_RAD,
    )


def ways(placements: Mapping[str, Placement | None], robot: str) -> dict[str, Alignment]:
    """
    Return where the frames of robots are in that of the map, as far as that is known.

    :param robot: whose map it is for. Its frame counts; else the oldest one.
    """
    known = {name: each for name, each in placements.items() if each is not None}
    if not known:
        return {}
    common = frame_name(known[robot]) if robot in known else min(map(frame_name, known.values()))
    return {name: way_of(each) for name, each in known.items() if frame_name(each) == common}


def moved(tracks: Estimates, ways: Mapping[str, Alignment]) -> Estimates:
    """Return tracks in the common frame; those of robots whose frame is not known are left out."""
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
