"""The client for asyncio programs."""

from __future__ import annotations

from swarm_consensus.client.robot_client import AsyncioRobotClient


class AsyncioSwarmClient(AsyncioRobotClient):
    """
    Asyncio client that accesses the swarm through one robot's consensus_node.

    Use it with `async with`; entering waits for the robot. Cancelling the awaiting task cancels the
    request. Methods must be called in the loop that entered the client.

    :param robot: name of the robot to connect to, or several names; see `SwarmClient.connect`.
    :param namespace: the robot's namespace, if it differs from its name.
    :param discovery_timeout: how long to look for the robot, s.
    :param node_name: name of the client's node; empty for a random name.
    :param ros_arguments: ROS arguments of the node, such as `['-r', 'decision:=verdicts']`.
    :param requester: see `SwarmClient`; by default `node_name`, or else the name of the program.
    :raises ValueError: neither or both of robot and namespace are given, or the requester is
        invalid.
    """
