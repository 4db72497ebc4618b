"""The client for use inside an rclpy node."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from swarm_consensus.client.asyncio_client import AsyncioSwarmClient
from swarm_consensus.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.client.robot_client import RobotClient


class SwarmClient(RobotClient):
    """
    The swarm, as one robot's consensus_node gives access to it.

    Methods return rclpy futures of what their docstring names: await them in coroutines that the
    node's executor runs, which take no core while they wait, or spin until they are done. They may
    be called from any thread.

    :param node: whose entities are used; it must be spinning for anything to happen.
    :param robot: name of the robot to talk to; its namespace is taken to be that name. Of several
        names the first robot that is there is asked, and when it is gone the next one.
    :param namespace: its namespace where that is another. Neither given: the node's own.
    :param discovery_timeout: how long a call looks for the robot before it is not there, s.
    :raises ValueError: both robot and namespace are given.
    """

    @staticmethod
    def connect(
        robot: str | Sequence[str] = '',
        *,
        namespace: str = '',
        timeout: float = DISCOVERY_TIMEOUT_S,
        **options: Any,
    ) -> AsyncioSwarmClient:
        """
        Return a client for an asyncio program, to be used by `async with`.

        :param robot: name of the robot to talk to; its namespace is taken to be that name. Of
            several names the first robot that is there is asked, and when it is gone the next one;
            iterators go on there and miss nothing that the log has.
        :param namespace: its namespace where that is another.
        :param timeout: how long to look for the robot, s.
        :param options: further ones of `AsyncioSwarmClient`.
        """
        return AsyncioSwarmClient(robot, namespace=namespace, discovery_timeout=timeout, **options)
