"""
The local health multiplier (Lifeguard, IV.A).

A slow robot misses the responses to its probes and would declare healthy robots dead. It therefore
extends its timeouts when it detects that it is unhealthy.
"""

from __future__ import annotations


class Awareness:
    """
    The local health of a robot.

    :param multiplier_max: maximum timeout multiplier; 1 disables it.
    :ivar score: 0 if healthy, up to multiplier_max - 1.
    """

    def __init__(self, multiplier_max: int) -> None:
        self._score_max = multiplier_max - 1
        self.score = 0

    def apply_delta(self, change: int) -> None:
        """Adjust the score: negative for a success, positive for a failure."""
        self.score = min(max(self.score + change, 0), self._score_max)

    def scale_timeout(self, ticks: int) -> int:
        """Return a timeout scaled by the local health multiplier."""
        return ticks * (self.score + 1)
