"""A subscription matches a driver with any QoS, even if it restarts with another."""

from __future__ import annotations

from typing import Any

import rclpy
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rclpy.serialization import deserialize_message
from std_msgs.msg import Int32, String
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.ros.matched_subscription import MatchedSubscription

STRONG = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
WEAK = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)


def test_subscription_rematches_a_driver_restarted_with_another_qos(
    ros_environment: dict[str, str],
) -> None:
    heard: list[object] = []

    def take(kind: type, data: bytes) -> None:
        heard.append(deserialize_message(data, kind).data)

    with NodeProbe('/robot_1') as probe:
        group = MutuallyExclusiveCallbackGroup()
        matched = MatchedSubscription(
            probe.node, 'sensor', (String, Int32), take, Problems(), group
        )

        def drive(message: Any, qos: QoSProfile) -> None:
            """Publish from a separate participant until the message is received."""
            with NodeProbe('/robot_1', 'driver') as driver:
                publisher = driver.publisher(type(message), 'sensor', qos)
                # Wait for discovery: within one process, Fast DDS may never report earlier changes
                # to the driver.
                probe.wait_for(lambda: driver.node.count_subscribers('sensor') or not heard)

                def is_heard() -> bool:
                    matched.look_for_publisher()
                    publisher.publish(message)
                    return message.data in heard

                probe.wait_for(is_heard)

        drive(String(data='first'), STRONG)
        drive(String(data='weaker'), WEAK)
        drive(Int32(data=3), WEAK)
        drive(String(data='strong again'), STRONG)
        matched.destroy()


def test_new_message_type_is_subscribed_once_the_old_subscription_is_gone(
    ros_environment: dict[str, str],
) -> None:
    """A new type is subscribed once the old one is gone; EventsExecutor keeps it for a spin."""
    heard: list[type] = []
    problems = Problems()
    with NodeProbe('/robot_1') as probe, NodeProbe('/robot_1', 'driver') as driver:
        old = probe.node.create_subscription(String, 'sensor', lambda _: None, WEAK)
        publisher = driver.publisher(Int32, 'sensor', WEAK)
        probe.wait_for(lambda: probe.node.count_publishers('sensor'))
        group = MutuallyExclusiveCallbackGroup()
        matched = MatchedSubscription(
            probe.node, 'sensor', (Int32,), lambda kind, _: heard.append(kind), problems, group
        )
        if rclpy.get_rmw_implementation_identifier() == 'rmw_fastrtps_cpp':
            assert (
                'cannot be subscribed to as std_msgs/msg/Int32 yet' in problems.reasons['bad_topic']
            )
        probe.node.destroy_subscription(old)

        def is_heard() -> bool:
            matched.look_for_publisher()
            publisher.publish(Int32(data=3))
            return Int32 in heard

        probe.wait_for(is_heard)
        matched.destroy()
