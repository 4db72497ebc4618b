"""The end of an executor that a test made."""

from __future__ import annotations

from rclpy.executors import Executor, MultiThreadedExecutor


def shut_down(executor: Executor) -> None:
    """
    End an executor that no longer spins, after its callbacks.

    A MultiThreadedExecutor destroys its guard condition before it waits for its threads. Their
    tasks then fail, and say so on stderr whenever they are collected, which may be in another test.
    """
    if isinstance(executor, MultiThreadedExecutor):
        executor._executor.shutdown(wait=True)
    executor.shutdown()
