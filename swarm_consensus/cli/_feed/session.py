"""The ROS node of `swarm feed`. Its callbacks run in the calling thread during `wait`."""

from __future__ import annotations

from collections.abc import Callable
import time
from typing import Self

from rclpy.node import Node

from swarm_consensus.cli._support.termination import deferred_interrupt
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node

NODE = 'swarm_feed'
POLL_S = 0.05


class Session:
    """
    Context manager for a node and its executor.

    :param check: called while waiting; may raise to abort the wait.
    """

    def __init__(self, check: Callable[[], None] = lambda: None) -> None:
        self._check = check

    def __enter__(self) -> Self:
        self._context = make_context()
        self.node = Node(
            NODE, context=self._context, enable_rosout=False, start_parameter_services=False
        )
        self._executor = make_executor(self._context)
        self._executor.add_node(self.node)
        return self

    def __exit__(self, *_: object) -> None:
        self._executor.shutdown()
        destroy_last_node(self.node)
        self._context.try_shutdown()

    def has_node(self, name: str) -> bool:
        """Return whether a node is in the graph; a killed one stays until its DDS lease expires."""
        namespace, _, short = name.rpartition('/')
        return (short, namespace or '/') in self.node.get_node_names_and_namespaces()

    def wait(self, timeout_s: float, until: Callable[[], object] = lambda: False) -> bool:
        """Run callbacks, at least once; return whether `until` became true before the timeout."""
        deadline_s = time.monotonic() + timeout_s
        left_s = 0.0
        while True:
            self._check()
            # rclpy turns a KeyboardInterrupt during the conversion of a message into RuntimeError.
            with deferred_interrupt():
                self._executor.spin_once(timeout_sec=max(min(left_s, POLL_S), 1e-4))
            if until():
                return True
            left_s = deadline_s - time.monotonic()
            if left_s <= 0.0:
                return False
