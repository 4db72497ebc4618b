"""QoS for service requests and responses."""

from __future__ import annotations

from rclpy.qos import DurabilityPolicy, HistoryPolicy, QoSProfile, ReliabilityPolicy

# Bursts can outpace a busy node, and the ROS default depth is 10. Our client retries a dropped
# request only after a second, and other clients never do.
REQUESTS_DEPTH = 1000

REQUESTS = QoSProfile(
    history=HistoryPolicy.KEEP_LAST,
    depth=REQUESTS_DEPTH,
    reliability=ReliabilityPolicy.RELIABLE,
    durability=DurabilityPolicy.VOLATILE,
)
