"""
Baseline for sensor-to-belief latency: replies to each image without processing it.

The argument is the reliability of the subscription. The program exits when its standard input
closes.
"""

from __future__ import annotations

import sys
import threading

import rclpy
from rclpy.node import Node
from rclpy.qos import QoSProfile, ReliabilityPolicy
from sensor_msgs.msg import Image

from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.participant import destroy_last_node
from swarm_consensus.msg import Belief


def main() -> None:
    """Reply to images until standard input closes."""
    rclpy.init()
    node = Node('echo', start_parameter_services=False, enable_rosout=False)
    publisher = node.create_publisher(Belief, '/echo/belief', 10)

    def answer(message: Image) -> None:
        publisher.publish(Belief(header=message.header))

    newest = QoSProfile(depth=1, reliability=ReliabilityPolicy[sys.argv[1].upper()])
    node.create_subscription(Image, '/echo/image', answer, newest)
    executor = make_executor()
    executor.add_node(node)
    stop = threading.Event()

    def wait() -> None:
        sys.stdin.read()
        stop.set()

    threading.Thread(target=wait, daemon=True).start()
    while not stop.is_set():
        executor.spin_once(timeout_sec=0.2)
    executor.shutdown()
    destroy_last_node(node)
    rclpy.try_shutdown()


if __name__ == '__main__':
    main()
