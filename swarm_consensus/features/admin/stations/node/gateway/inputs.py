"""Publishers on the robot's own input topics, for messages from stations."""

from __future__ import annotations

from collections.abc import Hashable
import time
from typing import Any

from rclpy.node import Node

from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.features.admin.stations.endpoints import Endpoint
from swarm_consensus.features.admin.stations.inputs import MESSAGES_MAX
from swarm_consensus.features.admin.stations.node.gateway.permission import Need

# A message after such a pause begins a new series, which the audit stream records.
SERIES_PAUSE_S = 5.0
SERIES_MAX = 1000


class LocalInputs:
    """Publishes messages of stations; use it in the executor thread."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._publishers: dict[str, Any] = {}
        # The needs and the time of the last message of each series, oldest first.
        self._series: dict[Hashable, tuple[tuple[Need, ...], float]] = {}

    def publish(self, endpoint: Endpoint, message: Any) -> bool:
        """Publish a message; return False if the topic has no subscriber yet."""
        if endpoint.key not in self._publishers:
            self._publishers[endpoint.key] = self._node.create_publisher(
                type(message), endpoint.name, reliable_qos(MESSAGES_MAX)
            )
        publisher = self._publishers[endpoint.key]
        if not publisher.get_subscription_count():
            return False
        publisher.publish(message)
        return True

    def begins_series(
        self, station: str, endpoint: Endpoint, needs: tuple[Need, ...], message: Any
    ) -> bool:
        """Return whether a message follows a pause, or needs other rights than the one before."""
        by, now = endpoint.offer.coalescing_key, time.monotonic()
        key = station, endpoint.key, by(message) if by else ''
        needs_before, time_before = self._series.pop(key, ((), now))
        self._series[key] = needs, now
        if len(self._series) > SERIES_MAX:
            del self._series[next(iter(self._series))]
        return needs != needs_before or now - time_before >= SERIES_PAUSE_S

    def destroy(self) -> None:
        """Destroy the publishers."""
        while self._publishers:
            self._node.destroy_publisher(self._publishers.popitem()[1])


class LatchedInput:
    """Stands for a latched publisher at a station, until `destroy`."""

    def __init__(self, node: Node, endpoint: Endpoint, message: Any) -> None:
        self._node = node
        self._publisher = node.create_publisher(type(message), endpoint.name, latched_qos(1))
        self._publisher.publish(message)

    def destroy(self) -> None:
        """Destroy the publisher."""
        self._node.destroy_publisher(self._publisher)
