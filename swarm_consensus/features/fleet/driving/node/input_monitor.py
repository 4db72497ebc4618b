"""Runs the check of Nav2's inputs, in the node that sends Nav2 its goals."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
import time
from typing import Any

from diagnostic_msgs.msg import DiagnosticStatus, KeyValue
from nav_msgs.msg import Odometry
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from sensor_msgs.msg import LaserScan, PointCloud2, Range

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.silent_topics import findings_value
from swarm_consensus.features.fleet.driving.inputs import topics
from swarm_consensus.features.fleet.driving.inputs.check import InputCheck, ObservedNode
from swarm_consensus.features.fleet.driving.inputs.report import (
    CHECKING,
    INPUTS_SUBJECT,
    UNCHECKED_KEY,
    InputState,
)
from swarm_consensus.features.fleet.driving.inputs.sources import source_parameter_names
from swarm_consensus.features.fleet.driving.inputs.topics import NavigatorKind, NodeInput
from swarm_consensus.features.fleet.driving.node.goal_client import NEWEST
from swarm_consensus.features.fleet.driving.node.input_graph import InputGraph
from swarm_consensus.features.fleet.driving.node.localization import RobotLocator
from swarm_consensus.features.fleet.driving.node.parameter_reader import ParameterReader
from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal

# A query takes longer the more robots share the graph, so a settled graph is read at this period.
GRAPH_S = 2.0
_CLASSES = {
    topics.SCAN: LaserScan,
    topics.CLOUD: PointCloud2,
    topics.RANGE: Range,
    topics.ODOMETRY: Odometry,
}


class InputMonitor:
    """
    Subscribes to the sensors that Nav2 reads. Without a Nav2, it creates no ROS entity.

    :param values: the node's parameters `sensor_timeout` and `unchecked_inputs`.
    :param action: the action of Nav2 that the node calls.
    """

    def __init__(
        self,
        node: Node,
        group: CallbackGroup,
        values: Mapping[str, Any],
        *,
        action: str,
        now_ns: Callable[[], int],
        locator: RobotLocator,
    ) -> None:
        self._node = node
        self._group = group
        self._now_ns = now_ns
        self._locator = locator
        timeout_ns = round(values['sensor_timeout'] * SECOND)
        self._check = InputCheck(node.get_namespace(), timeout_ns, values['unchecked_inputs'])
        self._report = CHECKING
        self._graph = InputGraph(node, action)
        self._inputs: dict[str, list[NodeInput]] = {}
        self._graph_due_s = 0.0
        self._navigator = NavigatorKind.UNAVAILABLE
        self._readers: dict[str, ParameterReader] = {}
        # The last parameters of each node. They outlast a request that times out.
        self._parameters: dict[str, Mapping[str, object]] = {}
        self._subscriptions: dict[str, Any] = {}
        # The topics with a message since the last poll.
        self._received: set[str] = set()

    def destroy(self) -> None:
        """Destroy the ROS entities."""
        self._subscribe({})
        for reader in self._readers.values():
            reader.destroy()

    @property
    def refusal(self) -> TaskRefusal | None:
        """Why the robot must not drive."""
        return self._report.refusal(by_odometry=self._locator.by_odometry)

    def poll(self, *, navigator_available: bool) -> None:
        """Update the verdict; call this about twice a second."""
        now_s = time.monotonic()
        was_available = self._navigator is not NavigatorKind.UNAVAILABLE
        if not navigator_available:
            self._navigator = NavigatorKind.UNAVAILABLE
        elif not was_available or self._report.state is InputState.CHECKING:
            self._navigator = self._graph.navigator()
            self._graph_due_s = now_s
        if now_s >= self._graph_due_s:
            self._graph_due_s = now_s + GRAPH_S
            self._inputs = self._graph.read()
        self._read_parameters(now_s)
        nodes = {
            name: ObservedNode(inputs, self._parameters.get(name))
            for name, inputs in self._inputs.items()
        }
        self._subscribe(self._check.streams(nodes))
        known = self._report.findings
        self._report = self._check.poll(
            self._now_ns(),
            nodes,
            self._received,
            navigator=self._navigator,
            at_dock=self._locator.odometry.at_dock,
        )
        self._received.clear()
        for finding in self._report.findings:
            if finding not in known:
                self._node.get_logger().warning(str(finding))

    def status(self) -> DiagnosticStatus:
        """Return the status for /diagnostics."""
        report = self._report
        if report.state is InputState.DEAD:
            level = DiagnosticStatus.ERROR
        elif report.findings:
            level = DiagnosticStatus.WARN
        else:
            level = DiagnosticStatus.OK
        return DiagnosticStatus(
            level=level,
            name=f'{self._node.get_fully_qualified_name()}: {INPUTS_SUBJECT}',
            message=report.text,
            values=[
                findings_value(report.findings),
                KeyValue(key=UNCHECKED_KEY, value='\n'.join(report.unchecked)),
            ],
        )

    def _read_parameters(self, now_s: float) -> None:
        for name in self._inputs.keys() - self._readers.keys() - {topics.GATE}:
            self._readers[name] = ParameterReader(
                self._node, self._group, self._graph.full_name(name), select=source_parameter_names
            )
        for name, reader in self._readers.items():
            reader.step(now_s)
            if name not in self._inputs:
                self._parameters.pop(name, None)
            elif not isinstance(reader.reading, str):
                self._parameters[name] = reader.reading

    def _subscribe(self, streams: Mapping[str, str]) -> None:
        """Subscribe to exactly these topics. The messages stay serialized."""
        for topic in self._subscriptions.keys() - streams.keys():
            self._node.destroy_subscription(self._subscriptions.pop(topic))
        for topic in streams.keys() - self._subscriptions.keys():
            self._subscriptions[topic] = self._node.create_subscription(
                _CLASSES[streams[topic]],
                topic,
                partial(self._on_message, topic),
                NEWEST,
                callback_group=self._group,
                raw=True,
            )

    def _on_message(self, topic: str, serialized: bytes) -> None:
        self._received.add(topic)
