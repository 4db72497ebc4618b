"""
A part of consensus_node: the services, topics and actions of one feature.

The node makes its parts from the table in consensus_parts.py and knows none of them by name. A part
is there from configure to cleanup. It converts what comes from ROS, hands it to the runtime, and
publishes what the runtime tells it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, ClassVar

from rclpy.callback_groups import CallbackGroup
from rclpy.qos import QoSProfile
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.nodes.managed import ManagedNode
from swarm_consensus.nodes.name_conflicts import NameConflicts
from swarm_consensus.nodes.runtime_requests import RuntimeRequests
from swarm_consensus.nodes.topic_taps import TopicTaps
from swarm_consensus.protocols.recall import Memory
from swarm_consensus.runtime.config import RuntimeConfig
from swarm_consensus.runtime.driver import Driver


@dataclass(frozen=True, slots=True)
class PartContext:
    """
    What a part is made from.

    :param config: settings of the runtime.
    :param values: parameters of the node, by name.
    :param requests: carries requests to the runtime, and its responses back.
    :param name_conflicts: knows whether another robot has the same names.
    :param group: of callbacks that wait for the runtime, and so may overlap.
    :param failed: ends the node, for an error that nobody expected; for any thread.
    :param taps: on what the node publishes itself, for the parts that are made after it.
    :param remember: what takes the memories of the parts that are made after it; empty: the robot
        has none.
    :param format_in_force: returns the format that the swarm uses now; for any thread.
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
    A part with nothing in it. A feature overrides what it needs.

    :raises StartError: parameters of the feature that cannot be used. Nothing is left behind then.
    :cvar outputs: types of what the runtime tells that come to `deliver`.
    """

    outputs: ClassVar[tuple[type, ...]] = ()

    def __init__(self, context: PartContext) -> None:
        self._node = context.node
        self._group = context.group
        self._requests = context.requests
        self._ask = context.requests.ask
        # While the node is active.
        self._driver: Driver | None = None
        self._destroyers: list[Callable[[], object]] = []

    # -- lifecycle --------------------------------------------------------------------------------

    def begin(self, driver: Driver) -> None:
        """Begin, at an activation, shortly before the runtime does; `driver` takes inputs."""
        self._driver = driver

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """
        Return the arguments of RobotRuntime that are about this feature; in the runtime's thread.

        :param folder: of this robot on the disk.
        :param incarnation: number of this boot.
        :raises OSError: the folder cannot be used.
        """
        return {}

    def recorded_settings(self) -> dict[str, Any]:
        """Return what a replay needs of this feature beside the parameters, as plain data."""
        return {}

    def leave(self, *, heard: bool) -> Callable[[], bool]:
        """
        Begin to finish what this robot owes to the others, before it ends.

        :param heard: whether callbacks still run meanwhile.
        :returns: whether that is done, or its time is over; to be asked again and again.
        """
        return lambda: True

    def end(self) -> None:
        """End, at a deactivation, when the runtime has ended; requests that wait end, too."""
        self._driver = None

    def destroy(self) -> None:
        """Destroy the entities."""
        while self._destroyers:
            self._destroyers.pop()()

    # -- from the runtime, in its thread ----------------------------------------------------------

    def deliver(self, output: Any) -> None:
        """Take one of `outputs`."""

    # -- entities ---------------------------------------------------------------------------------

    def _serve(self, kind: Any, name: str, callback: Callable[[Any, Any], Any]) -> None:
        """Offer a service."""
        service = self._node.create_service(kind, name, callback, callback_group=self._group)
        self._destroyers.append(lambda: self._node.destroy_service(service))

    def _advertise(self, kind: Any, topic: str, qos: QoSProfile, **options: Any) -> Any:
        """Return a publisher, which is silent while the node is inactive."""
        publisher = self._node.create_lifecycle_publisher(
            kind, topic, qos, **_overridable(topic), **options
        )
        self._destroyers.append(lambda: self._node.destroy_lifecycle_publisher(publisher))
        return publisher

    def _subscribe(
        self, kind: Any, topic: str, callback: Callable[[Any], object], qos: QoSProfile,
        **options: Any,
    ) -> None:  # fmt: skip
        """Listen to a topic."""
        options.setdefault('callback_group', self._group)
        subscription = self._node.create_subscription(
            kind, topic, callback, qos, **_overridable(topic), **options
        )
        self._destroyers.append(lambda: self._node.destroy_subscription(subscription))


def _overridable(topic: str) -> dict[str, Any]:
    """Let parameters override the QoS, except on topics that all nodes share, as /diagnostics."""
    if topic.startswith('/'):
        return {}
    return {'qos_overriding_options': QoSOverridingOptions.with_default_policies()}
