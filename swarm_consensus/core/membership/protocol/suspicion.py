"""
Suspicion timeout, which shrinks as more robots confirm it (Lifeguard, IV.B).

A single accuser may itself be unhealthy. Each independent confirmation shortens the timeout, which
reaches its minimum after `wanted` of them.
"""

from __future__ import annotations

import math


def timeout_ticks(confirmations: int, wanted: int, shortest: int, longest: int) -> int:
    """
    Return the total suspicion timeout in ticks, rounded down.

    :param confirmations: number of accusers other than the first.
    :param wanted: confirmations needed to reach the minimum; 0 always gives the minimum.
    """
    if wanted < 1:
        return shortest
    share = math.log(confirmations + 1) / math.log(wanted + 1)
    return max(shortest, math.floor(longest - share * (longest - shortest)))


class Suspicion:
    """
    An active suspicion of one robot.

    :param accuser: the first accuser.
    :param began: tick at which the suspicion started.
    """

    def __init__(self, accuser: str, began: int, wanted: int, shortest: int, longest: int) -> None:
        self._accusers = {accuser}
        self._began = began
        self._wanted = wanted
        self._shortest = shortest
        self._longest = longest

    @property
    def confirmations(self) -> int:
        """Return the number of accusers other than the first."""
        return len(self._accusers) - 1

    def confirm(self, accuser: str) -> bool:
        """Add an accuser; return whether it is new and still needed."""
        if self.confirmations >= self._wanted or accuser in self._accusers:
            return False
        self._accusers.add(accuser)
        return True

    @property
    def due(self) -> int:
        """Return the tick at which the suspect is declared dead."""
        return self._began + timeout_ticks(
            self.confirmations, self._wanted, self._shortest, self._longest
        )
