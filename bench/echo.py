"""Echo process for the ping-pong benchmark; runs until its standard input closes."""

from __future__ import annotations

import sys
import threading

import rclpy
from rclpy.node import Node

from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.msg import Frame


def main() -> None:
    """Echo messages until standard input closes."""
    rclpy.init()
    node = Node('echo', start_parameter_services=False, enable_rosout=False)
    publisher = node.create_publisher(Frame, '/pong', 10)
    node.create_subscription(Frame, '/ping', publisher.publish, 10)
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
