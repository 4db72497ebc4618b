"""Clean shutdown of executors created by tests."""

from __future__ import annotations

from rclpy.executors import Executor, MultiThreadedExecutor


def shut_down(executor: Executor) -> None:
    """
    Shut down an executor that has stopped spinning, after its callbacks finish.

    A MultiThreadedExecutor destroys its guard condition before joining its threads. Their tasks
    then fail and print to stderr when garbage collected, possibly during another test.
    """
    if isinstance(executor, MultiThreadedExecutor):
        executor._executor.shutdown(wait=True)
    executor.shutdown()
