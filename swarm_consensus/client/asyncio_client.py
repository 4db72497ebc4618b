"""The client for asyncio programs."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
import threading
import uuid

from swarm_consensus.client.robot_client import RobotClient
from swarm_consensus.core.client.administration import AsyncioAdministrationMethods
from swarm_consensus.core.client.asyncio_bridge import Bridge
from swarm_consensus.core.client.attributes import with_feature_attributes
from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.client.decisions import AsyncioDecisionMethods
from swarm_consensus.core.client.polling_future import PollingFuture
from swarm_consensus.features.access.client import AsyncioKeyMethods
from swarm_consensus.features.event_log.client.methods import AsyncioEventLog
from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods
from swarm_consensus.features.missions.client.methods import AsyncioMissionMethods
from swarm_consensus.features.models.client import AsyncioModelMethods
from swarm_consensus.features.objects.client import AsyncioObjects
from swarm_consensus.features.recall.client import AsyncioMemories
from swarm_consensus.features.shared_state.client.methods import AsyncioSharedState
from swarm_consensus.features.stop.client import AsyncioFleet
from swarm_consensus.features.tasks.client.methods import AsyncioTasks


@with_feature_attributes
class AsyncioSwarmClient(
    AsyncioDecisionMethods,
    AsyncioAdministrationMethods,
    AsyncioKeyValueMethods,
    AsyncioMissionMethods,
    AsyncioModelMethods,
):
    """
    Asyncio client that accesses the swarm through one robot's consensus_node.

    Use it with `async with`; entering waits for the robot. Cancelling the awaiting task cancels the
    request. Methods must be called in the loop that entered the client.

    :param robot: name of the robot to connect to, or several names; see `SwarmClient.connect`.
    :param namespace: the robot's namespace, if it differs from its name.
    :param discovery_timeout: how long to look for the robot, s.
    :param node_name: name of the client's node; empty for a random name.
    :param ros_arguments: ROS arguments of the node, such as `['-r', 'decision:=verdicts']`.
    :raises ValueError: neither or both of robot and namespace are given.
    """

    # For editors and type checkers only; the manifests create these attributes.
    fleet: AsyncioFleet
    keys: AsyncioKeyMethods
    shared: AsyncioSharedState
    tasks: AsyncioTasks
    objects: AsyncioObjects
    log: AsyncioEventLog
    memory: AsyncioMemories

    def __init__(
        self,
        robot: str | Sequence[str] = '',
        *,
        namespace: str = '',
        discovery_timeout: float = DISCOVERY_TIMEOUT_S,
        node_name: str = '',
        ros_arguments: Sequence[str] = (),
    ) -> None:
        if bool(robot) == bool(namespace):
            raise ValueError('give either robot or namespace')
        bridge = Bridge(
            node_name or f'swarm_client_{uuid.uuid4().hex[:8]}',
            ros_arguments,
            lambda node: RobotClient(
                node, robot=robot, namespace=namespace, discovery_timeout=discovery_timeout
            ),
        )
        super().__init__(bridge, lambda client: client)

    @property
    def is_open(self) -> bool:
        """Whether calls are accepted: the client is entered, not closed, and has not failed."""
        return self._bridge.is_open

    async def __aenter__(self) -> AsyncioSwarmClient:
        await self._bridge.open()
        loop, thread = asyncio.get_running_loop(), threading.get_ident()

        def find(client: RobotClient) -> PollingFuture[RobotClient]:
            client._connection.channels.use_loop(loop, thread)
            return client.wait_until_found()

        try:
            await self._bridge.ask(find)
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Abort pending calls and stop the thread; idempotent."""
        await self._bridge.close()
