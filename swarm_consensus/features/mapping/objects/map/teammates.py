"""
Detection of tracks that are teammates, which report their poses and are not objects.

A passing robot is near an object only briefly, whereas a robot's own track is near it in every
observation. All observations are therefore counted, not only the last.
"""

from __future__ import annotations

from bisect import bisect
from collections import deque
from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.map.alignment import Alignment
from swarm_consensus.features.mapping.objects.map.pages import LENGTH_M, MapPage
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks

# Number of poses kept per robot, and the maximum age of a usable pose.
POSES_MAX = 100
POSE_AGE_MAX_US = 5_000_000
# Maximum distance between a robot and its track, in standard deviations.
DEVIATIONS = 3.0
# Decay factor applied to earlier observations at each new one.
FADE = 0.98


class TeamMates:
    """
    Identifies teammates among one robot's tracks.

    :param radius: robot radius, in m.
    """

    def __init__(self, radius: float) -> None:
        self._radius = radius
        self._poses: dict[str, deque[tuple[int, tuple[float, ...]]]] = {}
        # By track number: time of the newest observation, and observation counts at a teammate and
        # elsewhere.
        self._looks: dict[int, tuple[int, float, float]] = {}

    def put(self, robot: str, page: MapPage) -> None:
        """Record a teammate's pose."""
        if not page.pose:
            return
        poses = self._poses.setdefault(robot, deque(maxlen=POSES_MAX))
        if poses and poses[-1][0] > page.stamp_us + POSE_AGE_MAX_US:
            poses.clear()  # Its clock was set back.
        if not poses or poses[-1][0] < page.stamp_us:
            poses.append((page.stamp_us, tuple(each * LENGTH_M for each in page.pose[:3])))

    def forget(self, robot: str) -> None:
        """Drop the poses of a robot that is gone."""
        self._poses.pop(robot, None)

    def last_places(self) -> list[tuple[float, ...]]:
        """Return x and y of each teammate at its last report, in its own frame."""
        return [poses[-1][1][:2] for poses in self._poses.values()]

    def _places(self, stamp_us: int, ways: Mapping[str, Alignment] | None) -> Floats:
        """Return the known teammate positions at a given time, [robots, 2]."""
        found = []
        for robot, poses in self._poses.items():
            if ways is not None and robot not in ways:
                continue
            place = bisect(poses, stamp_us, key=lambda pose: pose[0])
            before, after = poses[max(place - 1, 0)], poses[min(place, len(poses) - 1)]
            if min(abs(before[0] - stamp_us), abs(after[0] - stamp_us)) > POSE_AGE_MAX_US:
                continue
            span = after[0] - before[0]
            share = min(max((stamp_us - before[0]) / span, 0.0), 1.0) if span > 0 else 0.0
            at = np.add(before[1], share * np.subtract(after[1], before[1]))[:2]
            found.append(at if ways is None else ways[robot].apply(at[None])[0])
        return np.array(found).reshape(-1, 2)

    def among(
        self, tracks: Tracks, ways: Mapping[str, Alignment] | None = None
    ) -> NDArray[np.bool_]:
        """
        Count the new observations and return which tracks are teammates.

        :param ways: transforms from the peers' frames to this robot's; None if all share one frame.
        """
        if not self._poses:
            return np.zeros(len(tracks.numbers), np.bool_)
        numbers = tracks.numbers.tolist()
        seen = (tracks.last_seen_ns // 1000).tolist()
        spread = np.sqrt(np.trace(tracks.covariances[:, :2, :2], axis1=1, axis2=2))
        looks = {}
        places: dict[int, Floats] = {}
        for row, (number, seen_us) in enumerate(zip(numbers, seen, strict=True)):
            newest, at_mate, elsewhere = self._looks.get(number, (-1, 0.0, 0.0))
            if seen_us > newest:
                if seen_us not in places:
                    places[seen_us] = self._places(seen_us, ways)
                apart = places[seen_us] - tracks.states[row, :2]
                near = np.hypot(*apart.T) <= self._radius + DEVIATIONS * spread[row]
                at_mate = FADE * at_mate + float(near.any())
                elsewhere = FADE * elsewhere + float(not near.any())
            looks[number] = (max(seen_us, newest), at_mate, elsewhere)
        self._looks = looks
        return np.array([looks[number][1] > looks[number][2] for number in numbers], np.bool_)
