"""The terms that the calls of stations and the calls on the local channel share."""

from __future__ import annotations

from enum import IntEnum
import hashlib

ITEM_BYTES_MAX = 16 << 20
HELD_BYTES_MAX = 40 << 20
TIMEOUT_S_MAX = 86_400.0
REASON_CHARACTERS_MAX = 1_000


class CallStatus(IntEnum):
    """How a call has ended."""

    OK = 0
    # Not executed: the caller lacks a right, exceeds a bound, or has sent an invalid call.
    REFUSED = 1
    # Not executed: the robot or the endpoint is not there.
    UNAVAILABLE = 2
    # The call may have been executed, and further items may be missing.
    INTERRUPTED = 3


def endpoint_number(key: str) -> int:
    """Return the 32-bit number by which a call names an endpoint."""
    return int.from_bytes(hashlib.blake2b(key.encode(), digest_size=4).digest(), 'big')


def duration_ns(seconds: float) -> int:
    """Convert a request timeout to ns, clamped to the valid range; NaN becomes 0."""
    if not seconds > 0.0:
        return 0
    return int(min(seconds, TIMEOUT_S_MAX) * 1e9)
