"""All client methods, combined on one connection to a robot."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Self

from rclpy.node import Node

from swarm_consensus.core.client.administration import AdministrationMethods
from swarm_consensus.core.client.attributes import with_feature_attributes
from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.decisions import DecisionMethods
from swarm_consensus.core.client.polling_future import PollingFuture
from swarm_consensus.features.access.client import KeyMethods
from swarm_consensus.features.event_log.client.methods import EventLog
from swarm_consensus.features.keyvalue.client.methods import KeyValueMethods
from swarm_consensus.features.missions.client.methods import MissionMethods
from swarm_consensus.features.models.client import ModelMethods
from swarm_consensus.features.objects.client import Objects
from swarm_consensus.features.recall.client import Memories
from swarm_consensus.features.shared_state.client.methods import SharedState
from swarm_consensus.features.stop.client import Fleet
from swarm_consensus.features.tasks.client.methods import Tasks
from swarm_consensus.srv import Propose, Read


@with_feature_attributes
class RobotClient(
    DecisionMethods, AdministrationMethods, KeyValueMethods, MissionMethods, ModelMethods
):
    """
    Implementation of `SwarmClient`, which `AsyncioSwarmClient` also runs in its thread.

    :ivar namespace: namespace of the robot currently in use.
    :ivar fleet: stops all robots.
    :ivar keys: reads and changes the keys of the members.
    :ivar shared: the shared state.
    :ivar tasks: the tasks of the swarm.
    :ivar objects: the object map; call it to read the map.
    :ivar log: the event log; call it to read a stream.
    :ivar memory: the robots' memories.
    """

    node: Node
    namespace: str
    # For editors and type checkers only; the manifests create these attributes.
    fleet: Fleet
    keys: KeyMethods
    shared: SharedState
    tasks: Tasks
    objects: Objects
    log: EventLog
    memory: Memories

    def __init__(
        self,
        node: Node,
        *,
        robot: str | Sequence[str] = '',
        namespace: str = '',
        discovery_timeout: float = DISCOVERY_TIMEOUT_S,
    ) -> None:
        connection = RobotConnection(
            node, robot=robot, namespace=namespace, discovery_timeout=discovery_timeout
        )
        super().__init__(connection)
        # Create these now, so that discovery starts before the first request.
        connection.clients(Propose, 'propose')
        connection.clients(Read, 'read')
        self.node = node
        self.namespace = connection.namespace
        connection.robots.on_move(self._moved)

    def _moved(self) -> None:
        self.namespace = self._connection.namespace

    def wait_until_found(self, timeout: float | None = None) -> PollingFuture[Self]:
        """
        Wait for the robot's services.

        :param timeout: timeout in seconds; None uses the client's discovery timeout.
        :returns: this client; `RobotNotFoundError` is raised if the robot is not found.
        """
        return self._connection.find(self, timeout)

    def close(self) -> None:
        """Abort pending calls and destroy the entities; idempotent."""
        self._connection.close()
