"""
Detection of landmarks that are actually other robots of the swarm.

A waiting or slow robot looks like a stationary object. It reports its pose in its own frame, which
may be aligned only minutes later. The paths of all robots are therefore stored, and compared with
earlier landmarks whenever the frames are refitted.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.mapping.objects.map.alignment import Alignment, deviations
from swarm_consensus.features.mapping.objects.map.pages import LENGTH_M, MapPage
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks

# Poses are kept at most once a second.
POSES_MAX, PERIOD_S = 600, 1.0
# A pose is valid for this long. After a longer silence the robot may have restarted elsewhere.
POSE_AGE_MAX_S, SILENT_S = 6.0, 30.0
# Robot radius plus pose error in m, and the number of landmark standard deviations added to it.
NEAR_M, DEVIATIONS = 0.6, 2.0
# A slow robot can be mistaken for a single landmark for this long.
VISIT_S = 20.0


@dataclass(slots=True)
class _Path:
    """
    The recorded path of one robot.

    :param frame: number of that robot's own frame.
    :param last: its newest pose in that frame.
    :param points: time in s, x and y in that frame.
    :param way: last known transform from that frame to this robot's frame.
    """

    frame: int
    last: Alignment
    points: deque[tuple[float, float, float]] = field(
        default_factory=lambda: deque(maxlen=POSES_MAX)
    )
    way: Alignment | None = None

    def restart(self, frame: int) -> None:
        """Convert the path to the robot's new frame, whose origin is its newest pose."""
        times, *places = np.array(self.points).T
        moved = self.last.inverse().apply(np.column_stack(places))
        self.points = deque(zip(times.tolist(), *moved.T.tolist(), strict=True), POSES_MAX)
        self.frame, self.way = frame, None if self.way is None else self.way.after(self.last)


class TeamPaths:
    """The recent paths of the other robots."""

    def __init__(self, robot: str) -> None:
        self._robot = robot
        self._paths: dict[str, _Path] = {}

    def restart(self) -> None:
        """Discard the transforms after this robot has started a new frame."""
        for path in self._paths.values():
            path.way = None

    def update(self, pages: Mapping[str, MapPage], ways: Mapping[str, Alignment]) -> None:
        """
        Add the newest poses.

        :param pages: the first page of each robot.
        :param ways: known transforms from other robots' frames to this robot's.
        """
        self._paths = {robot: path for robot, path in self._paths.items() if robot in pages}
        for robot, page in pages.items():
            if robot != self._robot and page.pose:
                path = self._add(robot, page)
                path.way = ways.get(robot, path.way)

    def _add(self, robot: str, page: MapPage) -> _Path:
        time_s = page.stamp_us / 1e6
        x, y, _, heading = (each * LENGTH_M for each in page.pose)
        pose = Alignment(heading, np.array([x, y]), (), 0.0, 0.0)
        path = self._paths.get(robot)
        if path is None or not 0.0 <= time_s - path.points[-1][0] <= SILENT_S:
            path = self._paths[robot] = _Path(page.frame, pose)
        elif page.frame != path.frame:
            path.restart(page.frame)
        path.last = pose
        if not path.points or time_s - path.points[-1][0] >= PERIOD_S:
            path.points.append((time_s, x, y))
        return path

    def among(self, landmarks: Tracks) -> NDArray[np.bool_]:
        """Return which landmarks coincided with a robot when first and last seen."""
        first_s, last_s = landmarks.first_seen_ns / 1e9, landmarks.last_seen_ns / 1e9
        # A moving robot's landmark lies in the middle of its observed path.
        inwards_s = np.minimum((last_s - first_s) / 2.0, VISIT_S / 2.0)
        seen_s = np.stack((first_s + inwards_s, last_s - inwards_s))
        reach = NEAR_M + DEVIATIONS * deviations(landmarks.covariances)
        near = np.zeros(seen_s.shape, np.bool_)
        for path in self._paths.values():
            if path.way is None:
                continue
            times, *axes = np.array(path.points).T
            places = np.stack([np.interp(seen_s, times, axis) for axis in axes], axis=-1)
            apart = np.linalg.norm(path.way.apply(places) - landmarks.states[:, :2], axis=-1)
            known = (seen_s >= times[0] - POSE_AGE_MAX_S) & (seen_s <= times[-1] + POSE_AGE_MAX_S)
            near |= known & (apart <= reach)
        return np.asarray(near.all(axis=0))
