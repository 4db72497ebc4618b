"""Tests that a test executor shuts down without a failed task."""

from __future__ import annotations

import threading
import time

from rclpy.executors import MultiThreadedExecutor
from rclpy.node import Node
from swarm_testing.executors import shut_down

from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.patches.participant import destroy_last_node


def test_queued_callback_runs_before_executor_shutdown(ros_environment):
    context = make_context()
    node = Node('ending', context=context, enable_rosout=False, start_parameter_services=False)
    executor = MultiThreadedExecutor(2, context=context)
    executor.add_node(node)
    called = threading.Event()
    node.create_guard_condition(called.set).trigger()
    for _ in range(2):
        executor._executor.submit(time.sleep, 0.5)
    while not executor._futures:
        executor.spin_once(timeout_sec=0.05)
    shut_down(executor)
    assert [task.exception() for task in executor._futures] == [None]
    assert called.is_set()
    destroy_last_node(node)
    context.try_shutdown()
