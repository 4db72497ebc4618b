"""The client without the types of the features, for use by the features themselves."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Self

from rclpy.node import Node

from swarm_consensus.core.client.api.administration import AdministrationMethods
from swarm_consensus.core.client.api.decisions import DecisionMethods
from swarm_consensus.core.client.attributes import with_feature_attributes
from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.srv import Propose, Read


@with_feature_attributes
class BaseClient(DecisionMethods, AdministrationMethods):
    """Base class of `SwarmClient`, which `AsyncioBaseClient` also runs in its thread."""

    node: Node
    namespace: str

    def __init__(
        self,
        node: Node,
        *,
        robot: str | Sequence[str] = '',
        namespace: str = '',
        discovery_timeout: float = DISCOVERY_TIMEOUT_S,
        requester: str = '',
    ) -> None:
        connection = RobotConnection(
            node,
            robot=robot,
            namespace=namespace,
            discovery_timeout=discovery_timeout,
            requester=requester,
        )
        super().__init__(connection)
        # Create these now, so that discovery starts before the first request.
        connection.service_clients(Propose, 'propose')
        connection.service_clients(Read, 'read')
        self.node = node
        self.namespace = connection.namespace
        connection.robots.add_failover_callback(self._on_failover)

    def _on_failover(self) -> None:
        self.namespace = self._connection.namespace

    def wait_until_found(self, timeout: float | None = None) -> PollingFuture[Self]:
        """
        Wait for the robot's services.

        :param timeout: timeout in seconds; None uses the client's discovery timeout.
        :returns: this client; `RobotNotFoundError` is raised if the robot is not found.
        """
        return self._connection.wait_for_robot(self, timeout)

    def close(self) -> None:
        """Abort pending calls and destroy the entities; idempotent."""
        self._connection.close()
