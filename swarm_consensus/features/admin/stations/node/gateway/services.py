"""Clients of the robot's own services, created on demand."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node

from swarm_consensus.core.base.reasons import SERVICE_BUSY
from swarm_consensus.core.ros.qos import REQUESTS, REQUESTS_DEPTH
from swarm_consensus.features.admin.stations.endpoints import Endpoint
from swarm_consensus.features.admin.stations.node.gateway.permission import CallRefusedError


class LocalServices:
    """Sends requests to the services of consensus_node; use it in the executor thread."""

    def __init__(self, node: Node, group: CallbackGroup) -> None:
        self._node = node
        self._group = group
        self._clients: dict[str, Any] = {}
        # By station and endpoint. The robot keeps working on the request of a cancelled call.
        self._unanswered: Counter[tuple[str, str]] = Counter()

    def is_ready(self, endpoint: Endpoint) -> bool:
        """
        Create the client of a service if needed, and return whether it is connected.

        :raises CallRefusedError: the parameters of the node do not enable the service.
        """
        if endpoint.key not in self._clients:
            served = (each.srv_name for each in self._node.services)
            if endpoint.part is None and endpoint.name not in served:
                raise CallRefusedError(
                    f'the robot does not offer `{endpoint.key}`: swarm.yaml does not enable it'
                )
            self._clients[endpoint.key] = self._node.create_client(
                endpoint.load_type(),
                endpoint.name,
                qos_profile=REQUESTS,
                callback_group=self._group,
            )
        return bool(self._clients[endpoint.key].service_is_ready())

    def check_room(self, station: str, endpoint: Endpoint) -> None:
        """Raise CallRefusedError if too many requests of a station wait at a service."""
        if self._unanswered[station, endpoint.key] >= REQUESTS_DEPTH:
            raise CallRefusedError(SERVICE_BUSY.format(count=REQUESTS_DEPTH, station=station))

    def send(
        self, station: str, endpoint: Endpoint, request: Any, answered: Callable[[Any], object]
    ) -> None:
        """Send a request to a service that `is_ready`, and pass its response to `answered`."""
        key = station, endpoint.key

        def done(future: Any) -> None:
            self._unanswered -= Counter([key])
            answered(future.result())

        self._unanswered[key] += 1
        self._clients[endpoint.key].call_async(request).add_done_callback(done)

    def destroy(self) -> None:
        """Destroy the clients."""
        while self._clients:
            self._node.destroy_client(self._clients.popitem()[1])
