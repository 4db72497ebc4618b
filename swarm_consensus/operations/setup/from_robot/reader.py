"""Reads a running robot with the terminal's ROS settings. It changes nothing on the robot."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
import os
import time
from typing import Any

from nav_msgs.msg import OccupancyGrid
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.qos import DurabilityPolicy, QoSProfile

from swarm_consensus.core.client.cli.own_node import create_own_node
from swarm_consensus.features.fleet.driving.node.parameter_reader import (
    ABSENT,
    SILENT,
    ParameterReader,
)
from swarm_consensus.features.fleet.routes.nav2_check.sections import NodeValues
from swarm_consensus.operations.setup.from_robot.announcements import AnnouncementListener
from swarm_consensus.operations.setup.from_robot.nav2_values import READ_NODES, read_names
from swarm_consensus.operations.setup.from_robot.robot_graph import RobotGraph
from swarm_consensus.operations.setup.from_robot.snapshot import (
    LatchedMap,
    RobotSnapshot,
    RobotUnreadableError,
    RosGraph,
    TopicEnd,
    choose_robot,
)

# Discovery is complete when the graph is unchanged for longer than Fast DDS's announcement period.
_SETTLED_S = 3.5
_STEP_S = 0.2
_GUID_PREFIX_BYTES = 12
_LATCHED = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)


def read_robot(
    domain_id: int, wanted: str | None, timeout_s: float, *, with_map: bool
) -> RobotSnapshot:
    """
    Return a snapshot of a robot.

    :param wanted: its namespace; None for the only robot.
    :param timeout_s: for each of the three steps: discovery, parameters and map.
    :raises RobotUnreadableError: there is no such robot, there are several, or ROS does not start.
    """
    if os.environ.get('ROS_DISCOVERY_SERVER'):
        # A discovery server may tell an ordinary client only about the topics that it uses.
        os.environ['ROS_SUPER_CLIENT'] = 'TRUE'
    with ExitStack() as stack:
        try:
            reader = _Reader(stack, domain_id, timeout_s)
        except (OSError, rclpy_implementation.RCLError) as error:
            raise RobotUnreadableError(f'cannot join the ROS domain {domain_id}: {error}') from None
        graph, is_settled = reader.discover(wanted)
        namespace = choose_robot(graph, wanted, domain_id)
        source = RobotGraph(graph, namespace).map_source() if with_map else None
        return RobotSnapshot(
            domain_id=domain_id,
            namespace=namespace,
            graph=graph,
            is_settled=is_settled,
            parameters=reader.parameters(graph, namespace),
            map=reader.map(source.topic) if source else 'no map is published',
            remote=reader.announcements.remote,
        )


class _Reader:
    def __init__(self, stack: ExitStack, domain_id: int, timeout_s: float) -> None:
        self.announcements = AnnouncementListener(stack, domain_id)
        # A client would stay on loopback, and miss a base that is a second computer.
        self._node, self._executor = create_own_node(stack, domain_id, is_node=True)
        self._timeout_s = timeout_s

    def discover(self, wanted: str | None) -> tuple[RosGraph, bool]:
        """Return the graph, and whether it stopped changing before the timeout."""
        graph = RosGraph()
        changed_s = time.monotonic()
        for now_s in self._steps():
            if (newest := self._graph()) != graph:
                graph = newest
                changed_s = now_s
            robots = graph.robots()
            is_found = bool(robots) if wanted is None else wanted in robots
            if is_found and now_s - changed_s >= _SETTLED_S:
                return graph, True
        return graph, False

    def parameters(self, graph: RosGraph, namespace: str) -> dict[str, NodeValues | str]:
        group = self._node.default_callback_group
        readers = {
            name: ParameterReader(self._node, group, f'{namespace}/{name}', read_names)
            for name in READ_NODES
            if f'{namespace}/{name}' in graph.nodes
        }
        for now_s in self._steps():
            waiting = [each for each in readers.values() if each.reading in (ABSENT, SILENT)]
            if not waiting:
                break
            for reader in waiting:
                reader.step(now_s)
        return {name: readers[name].reading if name in readers else ABSENT for name in READ_NODES}

    def map(self, topic: str) -> LatchedMap | str:
        grids: list[OccupancyGrid] = []
        self._node.create_subscription(OccupancyGrid, topic, lambda x: grids.append(x), _LATCHED)
        for _ in self._steps():
            if grids:
                return _latched_map(topic, grids[-1])
        return f'no latched message on {topic} within {self._timeout_s:g} s'

    def _steps(self) -> Iterator[float]:
        """Spin, and yield the steady time at intervals until the timeout."""
        end_s = time.monotonic() + self._timeout_s
        while time.monotonic() < end_s:
            self._executor.spin_once(timeout_sec=_STEP_S)
            self.announcements.read()
            yield time.monotonic()

    def _graph(self) -> RosGraph:
        node = self._node
        topics = [topic for topic, _ in node.get_topic_names_and_types()]
        names = node.get_node_names_and_namespaces()
        return RosGraph(
            nodes=tuple(sorted(_qualified(namespace, name) for name, namespace in names)),
            publishers=_ends(topics, node.get_publishers_info_by_topic),
            subscriptions=_ends(topics, node.get_subscriptions_info_by_topic),
        )


def _ends(topics: list[str], look_up: Callable[[str], Iterable[Any]]) -> tuple[TopicEnd, ...]:
    ends = (
        TopicEnd(
            topic=topic,
            type=info.topic_type,
            node=_qualified(info.node_namespace, info.node_name),
            participant=bytes(info.endpoint_gid[:_GUID_PREFIX_BYTES]).hex(),
        )
        for topic in topics
        for info in look_up(topic)
    )
    return tuple(sorted(ends))


def _qualified(namespace: str, name: str) -> str:
    return f'{namespace.rstrip("/")}/{name}'


def _latched_map(topic: str, grid: OccupancyGrid) -> LatchedMap | str:
    info = grid.info
    if not 0 < len(grid.data) == info.width * info.height:
        return f'the map on {topic} is empty or incomplete'
    return LatchedMap(
        topic=topic,
        frame=grid.header.frame_id,
        width=info.width,
        # The field has single precision, so 0.05 arrives as 0.0500000007.
        resolution_m=float(f'{info.resolution:.7g}'),
        origin=(info.origin.position.x, info.origin.position.y),
        cells=bytes(grid.data),
    )
