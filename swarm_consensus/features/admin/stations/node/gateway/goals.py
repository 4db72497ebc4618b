"""
The goals that stations have sent to one action.

A goal has another ID on the robot's graph: a hash of the station's name and its own ID. So whatever
ID a station names, it cannot reach a goal of another station or of a program on the robot.
"""

from __future__ import annotations

from collections import defaultdict, deque
from dataclasses import dataclass
import hashlib
from typing import Any

import numpy as np

from swarm_consensus.features.admin.stations.node.gateway.permission import CallRefusedError, Need

# For each station: its running goals, and the ended ones that its status topic still shows.
GOALS_MAX = 256
ENDED_GOALS_MAX = 1024


@dataclass(frozen=True, slots=True)
class _Goal:
    station: str
    station_id: bytes
    cancel: tuple[Need, ...]


class StationGoals:
    """Translates goal IDs; each `goal_id` is a UUID message, which is changed in place."""

    def __init__(self) -> None:
        self._goals: dict[bytes, _Goal] = {}
        self._running: defaultdict[str, set[bytes]] = defaultdict(set)
        self._ended: deque[bytes] = deque()

    def add(self, station: str, goal_id: Any, cancel: tuple[Need, ...]) -> None:
        """
        Register a new goal, and give it its ID on the robot.

        :param cancel: what the station needs to cancel it.
        :raises CallRefusedError: the ID is in use, or the station has too many goals.
        """
        own = bytes(goal_id.uuid)
        local = self.to_robot(station, goal_id)
        if local in self._goals:
            raise CallRefusedError('a goal with this ID was sent before')
        if len(self._running[station]) >= GOALS_MAX:
            raise CallRefusedError(f'"{station}" already has {GOALS_MAX} goals at this action')
        self._goals[local] = _Goal(station, own, cancel)
        self._running[station].add(local)

    def ended(self, station: str, goal_id: Any) -> None:
        """Record that a goal has its result or was rejected; takes its ID on the robot."""
        local = bytes(goal_id.uuid)
        self._running[station].discard(local)
        if not self._running[station]:
            del self._running[station]
        self._ended.append(local)
        if len(self._ended) > ENDED_GOALS_MAX:
            del self._goals[self._ended.popleft()]

    def to_robot(self, station: str, goal_id: Any) -> bytes:
        """Replace a station's ID by that on the robot, and return the latter."""
        local = hashlib.blake2b(bytes(goal_id.uuid) + station.encode(), digest_size=16).digest()
        _assign(goal_id, local)
        return local

    def to_station(self, station: str, goal_id: Any) -> bool:
        """Replace an ID on the robot by the station's; return False if it is not its goal."""
        goal = self._goals.get(bytes(goal_id.uuid))
        if goal is None or goal.station != station:
            return False
        _assign(goal_id, goal.station_id)
        return True

    def cancel_needs(self, station: str, goal_info: Any) -> tuple[Need, ...]:
        """
        Translate the request to cancel a goal, and return what it needs.

        :raises CallRefusedError: it does not name exactly one goal of this station.
        """
        goal = self._goals.get(self.to_robot(station, goal_info.goal_id))
        # A cancel request with a timestamp selects all earlier goals.
        if goal is None or goal_info.stamp.sec or goal_info.stamp.nanosec:
            raise CallRefusedError('a station can cancel only its own goals, each by its ID')
        return goal.cancel


def _assign(goal_id: Any, uuid: bytes) -> None:
    goal_id.uuid = np.frombuffer(uuid, np.uint8).copy()
