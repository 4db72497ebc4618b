"""The bounds of calls, which both sides know."""

from __future__ import annotations

from swarm_consensus.core.base.calls import HELD_BYTES_MAX, ITEM_BYTES_MAX
from swarm_consensus.core.base.values import value


@value
class CallBounds:
    """
    The bounds of one station at one robot. Urgent calls have their own, so no image blocks a stop.

    :param calls_per_second: rate of new calls; twice as many may come at once.
    :param item_bytes_max: maximum size of a payload or an item.
    :param held_bytes_max: maximum size of all waiting items, and of all incomplete payloads.
    :param bytes_per_second: rate at which each side sends. For calls that are not urgent, all
        stations of a robot share it.
    """

    calls_max: int
    calls_per_second: int
    item_bytes_max: int
    held_bytes_max: int
    bytes_per_second: int


URGENT_ITEM_BYTES_MAX = 64 << 10
# By urgency.
CALL_BOUNDS = {
    False: CallBounds(256, 200, ITEM_BYTES_MAX, HELD_BYTES_MAX, 2_000_000),
    True: CallBounds(32, 20, URGENT_ITEM_BYTES_MAX, 256 << 10, 32_000),
}


def oversize(what: str, size: int, urgent: bool) -> str:
    """Return why a payload or an item is too large, or '' if it is not."""
    most = CALL_BOUNDS[urgent].item_bytes_max
    return f'the {what} has {size} bytes; a call carries at most {most}' if size > most else ''
