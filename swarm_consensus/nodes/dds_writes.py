"""
Writes to DDS are tried again where the middleware gives up.

A writer of Fast DDS has one buffer more than its history is deep. The thread that sends old
messages to a late reader holds one for a moment, and until that thread gets a core again a write
may find none. Nothing was sent then, and rclpy raises RCLError, which would end the node.

Most writes of services and actions are made inside rclpy, where no argument or subclass reaches
them, so the methods of its native classes are wrapped.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
import time
from typing import Any

from rclpy.impl.implementation_singleton import rclpy_implementation

# Between the tries, which lets that thread run. What lasts four seconds does not pass by itself.
PAUSES_S = tuple(0.001 * 2**n for n in range(12))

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
        for pause_s in PAUSES_S:
            try:
                return write(*arguments)
            except rclpy_implementation.RCLError:
                time.sleep(pause_s)
        return write(*arguments)

    return write_or_retry
