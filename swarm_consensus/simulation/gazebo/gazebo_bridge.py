"""
gazebo_bridge: carries topics between Gazebo and ROS on machines without ros_gz_bridge.

It reads the same configuration, and supports the message types of `conversions.py`.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
import sys
import threading
from typing import Any

from rclpy.qos import QoSProfile, ReliabilityPolicy, qos_profile_sensor_data
import yaml

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.simulation.gazebo.bindings import Bindings
from swarm_consensus.simulation.gazebo.bridge_config import GZ_TO_ROS, Entry
from swarm_consensus.simulation.gazebo.conversions import CONVERSIONS
from swarm_consensus.simulation.manifest import GAZEBO_BRIDGE
from swarm_consensus.simulation.node.velocity_input import VELOCITY_TYPES, VelocityInput

PARAMETERS = (Parameter('config_file', '', 'The topics to carry, as YAML.', required=True),)
DEPTH = 10
LAZY_PERIOD_S = 0.2
_PROFILES = {
    'SENSOR_DATA': qos_profile_sensor_data,
    'CLOCK': QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT),
}
_KIND = ('direction', 'ros_type_name', 'gz_type_name')
_KEYS = {*_KIND, 'ros_topic_name', 'gz_topic_name', 'lazy', 'publisher_queue', 'subscriber_queue'}


class _Route:
    """One entry of the configuration."""

    def __init__(self, node: ManagedNode, gazebo: Bindings, entry: Entry) -> None:
        self._node, self._entry = node, entry
        self._topic = entry.get('ros_topic_name') or entry['service_name']
        direction, ros_name, gz_name = (entry.get(key, '') for key in _KIND)
        if (direction, ros_name, gz_name) not in CONVERSIONS:
            raise StartError(
                f'{self._topic}: {ros_name} {direction} needs ros_gz_bridge; use gazebo.launch.py'
            )
        self._ros_type, self._convert = CONVERSIONS[direction, ros_name, gz_name]
        self._gz_type = gazebo.message(gz_name)
        # Use one node per route, because `unsubscribe` removes all of a node's callbacks for a
        # topic.
        self._gz_node, self._options = gazebo.transport.Node(), gazebo.transport.SubscribeOptions()
        self._reported = self._subscribed = False
        # Gazebo's thread must not publish once the route is closed.
        self._lock = threading.Lock()
        qos = _PROFILES.get(entry.get('qos_profile', ''))
        for key in sorted(entry.keys() - _KEYS - ({'qos_profile'} if qos else set())):
            node.get_logger().warning(f'{self._topic}: {key} has no effect without ros_gz_bridge')
        self._subscription: Any = None
        if direction == GZ_TO_ROS:
            qos = qos or entry.get('publisher_queue', DEPTH)
            self._publisher = node.create_lifecycle_publisher(self._ros_type, self._topic, qos)
        else:
            self._publisher = self._gz_node.advertise(entry['gz_topic_name'], self._gz_type)
            qos = qos or entry.get('subscriber_queue', DEPTH)
            arguments = self._ros_type, self._topic, self._to_gazebo, qos
            if ros_name in VELOCITY_TYPES:
                self._subscription = VelocityInput(node, *arguments)
            else:
                self._subscription = node.create_subscription(*arguments)

    def follow_demand(self) -> None:
        """Subscribe to a lazy topic only while it has ROS subscribers, to avoid rendering."""
        if self._subscription is None:
            self._subscribe(not self._entry.get('lazy') or self._publisher.get_subscription_count())
        elif isinstance(self._subscription, VelocityInput):
            self._subscription.follow()

    def close(self) -> None:
        """Destroy the route's publisher or subscription."""
        if self._subscription is None:
            self._subscribe(False)
            self._node.destroy_publisher(self._publisher)
        elif isinstance(self._subscription, VelocityInput):
            self._subscription.destroy()
        else:
            self._node.destroy_subscription(self._subscription)

    def _subscribe(self, wanted: object) -> None:
        if bool(wanted) == self._subscribed:
            return
        with self._lock:
            self._subscribed = bool(wanted)
        topic, kind = self._entry['gz_topic_name'], self._entry['gz_type_name']
        if not wanted:
            self._gz_node.unsubscribe(topic)
        elif not self._gz_node.subscribe_raw(topic, self._from_gazebo, kind, self._options):
            self._node.get_logger().error(f'cannot subscribe to the Gazebo topic "{topic}"')

    def _to_gazebo(self, message: Any) -> None:
        self._forward(message, self._gz_type())

    def _from_gazebo(self, data: bytes, _info: object) -> None:
        with self._lock:
            if self._subscribed:
                self._forward(self._gz_type.FromString(data), self._ros_type())

    def _forward(self, source: Any, target: Any) -> None:
        try:
            self._convert(source, target)
        except ValueError as error:
            if not self._reported:
                self._reported = True
                self._node.get_logger().warning(f'{self._topic}: dropping messages: {error}')
            return
        self._publisher.publish(target)


class GazeboBridge(ManagedNode):
    """Node that bridges topics between Gazebo and ROS."""

    def __init__(self) -> None:
        super().__init__(GAZEBO_BRIDGE)
        self._settings = NodeParameters(self)
        self._entities = ExitStack()

    def configure(self) -> None:
        """Connect to Gazebo and create the routes."""
        path = Path(str(self._settings.declare(PARAMETERS)['config_file']))
        try:
            gazebo = Bindings()
        except (ValueError, ImportError) as error:
            raise StartError(f"cannot load Gazebo's Python bindings: {error}") from None
        routes = []
        for entry in yaml.safe_load(path.read_bytes()):
            routes.append(_Route(self, gazebo, entry))
            self._entities.callback(routes[-1].close)

        def follow_demand() -> None:
            for route in routes:
                route.follow_demand()

        self._entities.callback(self.destroy_timer, self.create_timer(LAZY_PERIOD_S, follow_demand))

    def release(self) -> None:
        """Destroy the routes."""
        self._entities.close()


def main(arguments: Sequence[str] | None = None) -> int:
    """Run gazebo_bridge and return the exit code."""
    return node_main(GazeboBridge, GAZEBO_BRIDGE, __doc__, PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
