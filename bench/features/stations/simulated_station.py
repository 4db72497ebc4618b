"""station_node without a link: it hears all robots of its file, which send a status each second."""

from __future__ import annotations

from collections.abc import Callable
import sys
import threading
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

from rclpy.serialization import serialize_message

from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.stations.endpoints import endpoints
from swarm_consensus.features.admin.stations.messages import (
    AbandonCall,
    ItemArrived,
    OpenCall,
    RobotHeard,
)
from swarm_consensus.features.admin.stations.node import station_node
from swarm_consensus.msg import SwarmStatus

STATUS = next(number for number, each in endpoints((), {}).items() if each.key == 'swarm_status')


class SimulatedDriver:
    """Stands in for the `Driver` of the station's runtime."""

    def __init__(
        self, _open: Any, _link: Any, deliver: Callable[[list[Any]], None], _: Any
    ) -> None:
        self._deliver = deliver
        self._robots = [robot.name for robot in load_swarm(sys.argv[1]).robots]
        self._status = serialize_message(SwarmStatus(voters=self._robots))
        self._streams: set[int] = set()
        self._stopped = threading.Event()

    def start(self) -> None:
        """Report all robots as heard."""
        self._deliver([RobotHeard(robot, 1) for robot in self._robots])
        threading.Thread(target=self._stream, daemon=True).start()

    def put(self, given: OpenCall | AbandonCall) -> None:
        """Begin or end a stream; only the status has items."""
        if isinstance(given, AbandonCall):
            self._streams.discard(given.call)
        elif given.endpoint == STATUS:
            self._streams.add(given.call)

    def _stream(self) -> None:
        while not self._stopped.wait(1.0):
            self._deliver([ItemArrived(call, self._status) for call in tuple(self._streams)])

    def stop(self) -> None:
        """End the streams."""
        self._stopped.set()


if __name__ == '__main__':
    link = SimpleNamespace(destroy=lambda: None, problems=tuple)
    with patch.multiple(station_node, Driver=SimulatedDriver, open_link=lambda *_: link):
        sys.exit(station_node.main(['--ros-args', '-p', f'swarm_file:={sys.argv[1]}']))
