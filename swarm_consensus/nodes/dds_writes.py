"""
Writes to DDS are tried again where the middleware gives up.

Fast DDS gives a write up when the history of its writer is full and the write has taken 100 ms, as
it may on a machine with too much to do. Nothing was sent then, and rclpy raises RCLError, which
would end the node. Most writes of services and actions are made inside rclpy, where no argument or
subclass reaches them, so the methods of its native classes are wrapped.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import Any

from rclpy.impl.implementation_singleton import rclpy_implementation

# What lasts a second does not pass by itself.
WRITE_TRIES = 10

_WRITES = {
    'Publisher': ('publish', 'publish_raw'),
    'Service': ('service_send_response',),
    'Client': ('send_request',),
    'ActionServer': (
        'send_goal_response',
        'send_result_response',
        'send_cancel_response',
        'publish_feedback',
        'publish_status',
    ),
    'ActionClient': ('send_goal_request', 'send_result_request', 'send_cancel_request'),
}


@cache
def retry_writes() -> None:
    """Have all publishers, services and actions of this process try again."""
    for name, methods in _WRITES.items():
        kind = getattr(rclpy_implementation, name)
        for method in methods:
            setattr(kind, method, retrying(getattr(kind, method)))


def retrying(write: Callable[..., Any]) -> Callable[..., Any]:
    """Return a function that calls `write` again where that raises RCLError."""

    def write_or_retry(*arguments: Any) -> Any:
        for _ in range(WRITE_TRIES - 1):
            try:
                return write(*arguments)
            except rclpy_implementation.RCLError:
                continue
        return write(*arguments)

    return write_or_retry
