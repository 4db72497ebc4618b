"""
A part of consensus_node: the services, topics and actions of one feature.

The node creates its parts from the table in consensus_parts.py and knows none of them by name. A
part exists from configure to cleanup. It converts ROS input, passes it to the runtime and publishes
the runtime's outputs.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, ClassVar

from rclpy.callback_groups import CallbackGroup
from rclpy.qos import QoSProfile
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.node.name_conflicts import NameConflicts
from swarm_consensus.core.node.runtime_requests import RuntimeRequests
from swarm_consensus.core.node.topic_taps import TopicTaps
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.runtime.config import RuntimeConfig
from swarm_consensus.core.runtime.driver import Driver
from swarm_consensus.features.recall.protocol.messages import Memory


@dataclass(frozen=True, slots=True)
class PartContext:
    """
    Dependencies passed to the constructor of a node part.

    :param config: settings of the runtime.
    :param values: parameters of the node, by name.
    :param requests: sends requests to the runtime and returns its responses.
    :param name_conflicts: detects another robot with the same names.
    :param group: callback group for callbacks that wait for the runtime and may overlap.
    :param failed: stops the node after an unexpected error; thread-safe.
    :param taps: taps on the node's own publishers; they apply to parts created later.
    :param remember: callbacks that store memories for parts created later; empty if recall is
        disabled.
    :param format_in_force: returns the format that the swarm currently uses; thread-safe.
    """

    node: ManagedNode
    config: RuntimeConfig
    values: Mapping[str, Any]
    requests: RuntimeRequests
    name_conflicts: NameConflicts
    group: CallbackGroup
    failed: Callable[[Exception], None]
    taps: TopicTaps = field(default_factory=TopicTaps)
    remember: list[Callable[[Memory], None]] = field(default_factory=list)
    format_in_force: Callable[[], int] = lambda: 1


class NodePart:
    """
    Base class of node parts; a feature overrides the methods it needs.

    :raises StartError: the feature's parameters are invalid. No entities are leaked.
    :cvar outputs: runtime output types that are routed to `deliver`.
    """

    outputs: ClassVar[tuple[type, ...]] = ()

    def __init__(self, context: PartContext) -> None:
        self._node = context.node
        self._group = context.group
        self._requests = context.requests
        self._ask = context.requests.ask
        # Set only while the node is active.
        self._driver: Driver | None = None
        self._destroyers: list[Callable[[], object]] = []

    # -- lifecycle --------------------------------------------------------------------------------

    def begin(self, driver: Driver) -> None:
        """Start on activation, just before the runtime; `driver` accepts inputs."""
        self._driver = driver

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """
        Return this feature's RobotRuntime arguments; called in the runtime thread.

        :param folder: data directory of this robot.
        :param incarnation: number of this boot.
        :raises OSError: the directory cannot be used.
        """
        return {}

    def recorded_settings(self) -> dict[str, Any]:
        """Return, as plain data, the settings a replay needs besides the parameters."""
        return {}

    def leave(self, *, heard: bool) -> Callable[[], bool]:
        """
        Start finishing outstanding work before shutdown.

        :param heard: whether callbacks still run in the meantime.
        :returns: a function to poll; it returns True once the work is done or has timed out.
        """
        return lambda: True

    def end(self) -> None:
        """Stop on deactivation, after the runtime, and finish pending requests."""
        self._driver = None

    def destroy(self) -> None:
        """Destroy the entities."""
        while self._destroyers:
            self._destroyers.pop()()

    # -- from the runtime, in its thread ----------------------------------------------------------

    def deliver(self, output: Any) -> None:
        """Handle a runtime output of a type listed in `outputs`."""

    # -- entities ---------------------------------------------------------------------------------

    def _serve(self, kind: Any, name: str, callback: Callable[[Any, Any], Any]) -> None:
        """Create a service."""
        service = self._node.create_service(kind, name, callback, callback_group=self._group)
        self._destroyers.append(lambda: self._node.destroy_service(service))

    def _advertise(self, kind: Any, topic: str, qos: QoSProfile, **options: Any) -> Any:
        """Create a publisher that is disabled while the node is inactive."""
        publisher = self._node.create_lifecycle_publisher(
            kind, topic, qos, **_overridable(topic), **options
        )
        self._destroyers.append(lambda: self._node.destroy_lifecycle_publisher(publisher))
        return publisher

    def _subscribe(
        self, kind: Any, topic: str, callback: Callable[[Any], object], qos: QoSProfile,
        **options: Any,
    ) -> None:  # fmt: skip
        """Subscribe to a topic."""
        options.setdefault('callback_group', self._group)
        subscription = self._node.create_subscription(
            kind, topic, callback, qos, **_overridable(topic), **options
        )
        self._destroyers.append(lambda: self._node.destroy_subscription(subscription))


def _overridable(topic: str) -> dict[str, Any]:
    """Let parameters override the QoS, except on shared topics such as /diagnostics."""
    if topic.startswith('/'):
        return {}
    return {'qos_overriding_options': QoSOverridingOptions.with_default_policies()}
