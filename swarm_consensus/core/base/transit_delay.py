"""
How long a message has waited on its way, without synchronized clocks.

The difference between the times of arrival and of sending is the offset of the two clocks plus the
delay. Its recent minimum stands for a message that did not wait (the base delay of RFC 6817).
"""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND

# The minimum covers one or two such windows, so that it follows clocks that drift apart.
WINDOW_NS = 30 * SECOND


class TransitDelay:
    """The delays of the messages from one boot of one sender."""

    def __init__(self, sent_ns: int, now_ns: int) -> None:
        self._offset_ns = now_ns - sent_ns
        self._earlier_offset_ns = self._offset_ns
        self._window_end_ns = now_ns + WINDOW_NS

    def measure_ns(self, sent_ns: int, now_ns: int) -> int:
        """Record a message, and return how much longer it took than the fastest recent one."""
        offset_ns = now_ns - sent_ns
        if now_ns >= self._window_end_ns:
            # A pause of any length ends only one window, so its backlog is still measured.
            self._earlier_offset_ns = self._offset_ns
            self._offset_ns = offset_ns
            self._window_end_ns = now_ns + WINDOW_NS
        elif offset_ns < self._offset_ns:
            self._offset_ns = offset_ns
        return offset_ns - min(self._offset_ns, self._earlier_offset_ns)
