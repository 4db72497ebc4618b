"""The outcome of a call, and the bounds that both sides know."""

from __future__ import annotations

from enum import IntEnum

# Maximum size of a payload or an item.
ITEM_BYTES_MAX = 16 << 20
URGENT_ITEM_BYTES_MAX = 64 << 10


class CallStatus(IntEnum):
    """How a call has ended."""

    OK = 0
    # Not executed: the station lacks a right, exceeds a bound, or has sent an invalid call.
    REFUSED = 1
    # Not executed: the robot or the endpoint is not there.
    UNAVAILABLE = 2
    # The call may have been executed, and further items may be missing.
    INTERRUPTED = 3
