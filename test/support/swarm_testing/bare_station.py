"""A station without a ROS graph, which makes any call, whatever the real station would allow."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
import itertools
from queue import Queue
from random import SystemRandom
from typing import Any

from rclpy.serialization import deserialize_message, serialize_message

from swarm_consensus.core.loop.driver import Driver, MonotonicClock
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.link.port import open_link
from swarm_consensus.core.settings.network_parameters import link_parameters
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.admin.stations.endpoints import LIVE_ONLY, mirrored_endpoints
from swarm_consensus.features.admin.stations.messages import (
    AbandonCall,
    CallEnded,
    CallStatus,
    ItemArrived,
    OpenCall,
    RobotHeard,
)
from swarm_consensus.features.admin.stations.runtime.station import StationConfig, StationRuntime
from swarm_testing.patience import WAIT_S


class CallFailedError(Exception):
    """A call has not ended with OK; the message is its status and reason."""


class BareStation:
    """Calls the first robot of a swarm, naming endpoints by their keys."""

    def __init__(self, swarm: Swarm, name: str, keys: Keys | None) -> None:
        robots = tuple(robot.name for robot in swarm.robots)
        self._robot = robots[0]
        self.endpoints = {x.key: x for x in mirrored_endpoints(swarm, swarm.robots[0]).values()}
        values = {'swarm': swarm.name, 'robot': name, 'robots': list(robots)}
        self._link = link = open_link(values | link_parameters(swarm.network), 'station')
        self._numbers = itertools.count(1)
        self._news: defaultdict[int | str, Queue[Any]] = defaultdict(Queue)
        self._heard = self._news[self._robot]
        config = StationConfig(name, swarm.name, robots)
        self._driver = Driver(
            lambda: StationRuntime(
                config, clock=MonotonicClock(), transport=link, random=SystemRandom(), keys=keys
            ),
            link,
            self._deliver,
            self._heard.put,
        )
        self._driver.start()

    def wait_for_robot(self) -> None:
        """Wait until the robot accepts calls."""
        assert isinstance(heard := self._heard.get(timeout=WAIT_S), RobotHeard), heard

    def close(self) -> None:
        """Leave the link."""
        self._driver.stop()
        self._link.destroy()

    def open(self, key: str | int, payload: bytes = LIVE_ONLY) -> int:
        """Open a call at an endpoint, or at any number."""
        call = next(self._numbers)
        self._news[call] = Queue()
        endpoint = self.endpoints[key] if isinstance(key, str) else None
        number = int(key) if endpoint is None else endpoint.number
        urgent = endpoint is not None and endpoint.offer.urgent
        self._driver.put(OpenCall(call, self._robot, number, payload, urgent))
        return call

    def cancel(self, call: int) -> None:
        """Cancel a call."""
        self._driver.put(AbandonCall(call))

    def items(self, call: int) -> Iterator[bytes]:
        """Yield the items of a call; raise CallFailedError unless it ends with OK."""
        while isinstance(news := self._news[call].get(timeout=WAIT_S), ItemArrived):
            yield news.data
        if news.status is not CallStatus.OK:
            raise CallFailedError(f'{news.status.name}: {news.reason}')

    def has_news(self, call: int) -> bool:
        """Return whether an item or the end of a call is waiting."""
        return not self._news[call].empty()

    def ask(self, key: str, /, **fields: Any) -> Any:
        """Call a service, and return its response."""
        kind = self.endpoints[key].load_type()
        (item,) = self.items(self.open(key, serialize_message(kind.Request(**fields))))
        return deserialize_message(item, kind.Response)

    def listen(self, key: str, payload: bytes = LIVE_ONLY) -> Iterator[Any]:
        """Subscribe to a topic now, and until the returned generator is closed."""
        call, kind = self.open(key, payload), self.endpoints[key].load_type()

        def messages() -> Iterator[Any]:
            try:
                yield from (deserialize_message(item, kind) for item in self.items(call))
            finally:
                self.cancel(call)

        return messages()

    def _deliver(self, outputs: list[Output]) -> None:
        for output in outputs:
            if isinstance(output, ItemArrived | CallEnded):
                self._news[output.call].put(output)
            elif isinstance(output, RobotHeard):
                self._news[output.robot].put(output)
