"""The QoS profiles that most topics and services use."""

from __future__ import annotations

from rclpy.event_handler import SubscriptionEventCallbacks
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy


def reliable_qos(depth: int) -> QoSProfile:
    """Return the QoS of a reliable topic that keeps nothing for late subscribers."""
    return QoSProfile(
        depth=depth, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.VOLATILE
    )


def latched_qos(depth: int) -> QoSProfile:
    """Return the QoS of a reliable topic whose last `depth` messages reach late subscribers."""
    return QoSProfile(
        depth=depth,
        reliability=ReliabilityPolicy.RELIABLE,
        durability=DurabilityPolicy.TRANSIENT_LOCAL,
    )


# Bursts can outpace a busy node, and the ROS default depth is 10. Our client retries a dropped
# request only after a second, and other clients never do.
REQUESTS_DEPTH = 1000
REQUESTS = reliable_qos(REQUESTS_DEPTH)

# For subscriptions destroyed while the node spins. In a MultiThreadedExecutor, another thread may
# be building its wait set; rclpy tolerates a destroyed subscription there, but a destroyed event
# handler makes spin() raise.
NO_EVENTS = SubscriptionEventCallbacks(use_default_callbacks=False)
