"""The client for use inside an rclpy node."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from swarm_consensus.client.asyncio_client import AsyncioSwarmClient
from swarm_consensus.client.robot_client import RobotClient
from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S


class SwarmClient(RobotClient):
    """
    Client that accesses the swarm through one robot's consensus_node.

    Methods return rclpy futures of the documented result. Await them in coroutines run by the
    node's executor, which uses no CPU while waiting, or spin until they are done. Methods can be
    called from any thread.

    :param node: node that owns the client's entities; it must be spinning.
    :param robot: name of the robot to connect to, also used as its namespace. With several names,
        the client uses the first available robot and fails over to the next.
    :param namespace: the robot's namespace, if it differs from its name. If neither is given, the
        node's namespace is used.
    :param discovery_timeout: time that a call waits for the robot to be found, s.
    :param requester: the name under which the record of work lists this client's orders, controls
        and stops: up to 64 printable characters. By default it is the node's name.
    :raises ValueError: both robot and namespace are given, or the requester is invalid.
    :ivar namespace: namespace of the robot currently in use.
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
        Return a client for an asyncio program, for use with `async with`.

        :param robot: name of the robot to connect to, also used as its namespace. With several
            names, the client uses the first available robot and fails over to the next; iterators
            continue without missing anything in the log.
        :param namespace: the robot's namespace, if it differs from its name.
        :param timeout: how long to look for the robot, s.
        :param options: additional arguments for `AsyncioSwarmClient`, such as `requester`.
        """
        return AsyncioSwarmClient(robot, namespace=namespace, discovery_timeout=timeout, **options)
