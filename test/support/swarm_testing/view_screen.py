"""Starts view_node, and reads its markers as RViz would."""

from __future__ import annotations

import json
import sys
from typing import Any

from visualization_msgs.msg import Marker, MarkerArray

from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.swarm_probe import LATCHED, SwarmProbe

TOPIC = '/swarm_markers'


def start_view(processes: ProcessGroup, **parameters: Any) -> Process:
    """Start a view_node with these parameters, without waiting for it."""
    command = [sys.executable, '-m', 'swarm_consensus.views.live.view_node', '--ros-args']
    for name, value in parameters.items():
        command += ['-p', f'{name}:={json.dumps(value)}']
    return processes.start(command, 'view_node')


class Screen:
    """A viewer that shows only the newest marker array, since each is a full snapshot."""

    def __init__(self, probe: SwarmProbe) -> None:
        self._arrays = probe.collect(MarkerArray, TOPIC, LATCHED)
        self._probe = probe

    def __len__(self) -> int:
        return len(self._arrays)

    def layer(self, name: str) -> list[Marker]:
        if not self._arrays:
            return []
        wipe, *drawn = self._arrays[-1].markers
        assert wipe.action == Marker.DELETEALL
        assert {each.action for each in drawn} <= {Marker.ADD}
        assert {each.header.frame_id for each in drawn} <= {'map'}
        return [each for each in drawn if each.ns == name]

    def texts(self, layer: str) -> list[str]:
        return [each.text for each in self.layer(layer)]

    def places(self) -> dict[str, tuple[float, float]]:
        """Return the position of each robot, taken from its name label."""
        return {
            each.text.splitlines()[0]: (each.pose.position.x, each.pose.position.y)
            for each in self.layer('names')
        }

    def leader(self) -> str:
        """Return the robot at the leader marker, or '' if there is none."""
        for mark in self.layer('leader'):
            for robot, place in self.places().items():
                if place == (mark.pose.position.x, mark.pose.position.y):
                    return robot
        return ''

    def wait_for(self, condition: Any) -> None:
        self._probe.wait_for(condition)
