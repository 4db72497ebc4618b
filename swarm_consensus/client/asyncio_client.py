"""The client for asyncio programs."""

from __future__ import annotations

from collections.abc import Sequence
import uuid

from swarm_consensus.client.administration import AsyncioAdministrationMethods
from swarm_consensus.client.asyncio_bridge import Bridge
from swarm_consensus.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.client.decisions import AsyncioDecisionMethods
from swarm_consensus.client.features import Features
from swarm_consensus.client.keyvalue import AsyncioKeyValueMethods
from swarm_consensus.client.missions import AsyncioMissionMethods
from swarm_consensus.client.models import AsyncioModelMethods
from swarm_consensus.client.robot_client import RobotClient


class AsyncioSwarmClient(
    AsyncioDecisionMethods,
    AsyncioAdministrationMethods,
    AsyncioKeyValueMethods,
    AsyncioMissionMethods,
    AsyncioModelMethods,
    Features,
):
    """
    The swarm, as one robot's consensus_node gives access to it, from an event loop.

    Use it by `async with`; entering looks for the robot. Cancelling what awaits a request ends
    the request. Methods must be called in the loop that entered it.

    :param robot: name of the robot to talk to, or of several; see `SwarmClient.connect`.
    :param namespace: its namespace where that is another.
    :param discovery_timeout: how long to look for the robot, s.
    :param node_name: of the client's own node; empty: a random one.
    :param ros_arguments: for that node, such as `['-r', 'decision:=verdicts']`.
    :raises ValueError: neither robot nor namespace is given, or both.
    """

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
        """Whether it takes calls: it was entered, is not closed, and its thread has not failed."""
        return self._bridge.is_open

    async def __aenter__(self) -> AsyncioSwarmClient:
        await self._bridge.open()
        try:
            await self._bridge.ask(lambda client: client.wait_until_found())
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """End what is under way, and the thread; harmless when repeated."""
        await self._bridge.close()
