"""An rclpy node with default options and no code of this package; it logs `ready` and spins."""

from __future__ import annotations

from contextlib import suppress

import rclpy
from rclpy.executors import ExternalShutdownException
from rclpy.node import Node

if __name__ == '__main__':
    rclpy.init()
    node = Node('bare')
    node.get_logger().info('ready')
    with suppress(KeyboardInterrupt, ExternalShutdownException):
        rclpy.spin(node)
