"""
Hybrid logical clock for ordering concurrent writes.

Follows Kulkarni, Demirbas, Madappa, Avva, Leone: 'Logical physical clocks', OPODIS 2014, section 3,
packed into one number: milliseconds in the upper bits and a counter in the lower 16. A write always
replaces those it has seen; timestamps only order concurrent writes.

A peer can advance this clock at most `ahead_ms_max` beyond the robot's own. A clock that is a year
ahead, or a Byzantine robot, therefore cannot drag the swarm along. Its concurrent writes win until
a later write replaces them, and other clocks are unaffected.
"""

from __future__ import annotations

COUNTER_BITS = 16
TIME_MAX = 2**63 - 1


class HybridClock:
    """
    The clock of one replica.

    :param ahead_ms_max: maximum amount by which a peer may advance this clock beyond the robot's
        own.
    :ivar latest: the newest timestamp issued or observed.
    """

    def __init__(self, ahead_ms_max: int) -> None:
        self._ahead_max = ahead_ms_max << COUNTER_BITS
        self.latest = 0

    def now(self, physical_ms: int) -> int:
        """
        Return a timestamp later than all issued or observed so far.

        :param physical_ms: the robot's own clock; may run backward.
        """
        self.latest = min(max(physical_ms << COUNTER_BITS, self.latest + 1), TIME_MAX)
        return self.latest

    def observe(self, time: int, physical_ms: int) -> bool:
        """
        Advance to the timestamp of a peer's write, unless it is too far ahead.

        :returns: whether the timestamp is within bounds.
        """
        if time <= self.latest:
            return True
        if time > (physical_ms << COUNTER_BITS) + self._ahead_max:
            return False
        self.latest = time
        return True
