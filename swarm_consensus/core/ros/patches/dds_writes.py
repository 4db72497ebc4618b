"""
Retries for DDS writes that fail temporarily.

A Fast DDS writer has one more buffer than its history depth. The thread that resends old messages
to a late reader holds them briefly, so a write may find no free buffer until that thread is
scheduled again. Nothing is sent, and rclpy raises RCLError, which would stop the node. The setting
`extra_samples` would have to exceed the depth of every writer, and is allocated in advance.
With a delayed sending thread and a depth of 10, its values 1, 2, 4 and 11 let 61, 33, 16 and 0 % of
the writes fail. Our services have a depth of 1,000, and a user's profile would lack the setting.

Most service and action writes happen inside rclpy, out of reach of arguments or subclasses, so the
methods of its native classes are wrapped.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, wraps
import time
from typing import Any

from rclpy.impl.implementation_singleton import rclpy_implementation

from swarm_consensus.core.ros.patches.catalog import WRITE_RETRIES

# Backoff between retries, which lets that thread run. A failure that lasts four seconds is
# permanent.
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
    """Enable write retries for all publishers, services and actions of this process."""
    if not WRITE_RETRIES.is_enabled:
        return
    for name, methods in _WRITES.items():
        kind = getattr(rclpy_implementation, name)
        for method in methods:
            setattr(kind, method, retrying(getattr(kind, method)))


def retrying(write: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap `write` so that it is retried on RCLError."""

    @wraps(write, assigned=(), updated=())
    def write_or_retry(*arguments: Any) -> Any:
        for pause_s in PAUSES_S:
            try:
                return write(*arguments)
            except rclpy_implementation.RCLError:
                time.sleep(pause_s)
        return write(*arguments)

    return write_or_retry
