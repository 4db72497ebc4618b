"""Keeps simulated time in step with the wall clock."""

from __future__ import annotations

from collections.abc import Callable
import time

from swarm_consensus.core.base.values import value

# A simulation that lags by more than this does not try to catch up.
BEHIND_S_MAX = 0.1


@value
class _Instant:
    """The readings of the wall clock and of simulated time at one moment."""

    wall_s: float
    world_s: float


class Pace:
    """
    Computes how long to wait before simulated time may advance.

    :param factor: simulated seconds per wall clock second; 0 runs as fast as possible.
    :param now_s: returns the wall clock time.
    """

    def __init__(self, factor: float, now_s: Callable[[], float] = time.monotonic) -> None:
        self._now_s = now_s
        self._factor = factor
        # The moment from which the pace is kept; None until the next `wait_s`.
        self._origin: _Instant | None = None
        # The moment of the last `reached`.
        self._measured: _Instant | None = None

    @property
    def factor(self) -> float:
        """Return the requested real-time factor."""
        return self._factor

    @factor.setter
    def factor(self, factor: float) -> None:
        self._factor = factor
        self._origin = None

    def wait_s(self, world_s: float) -> float:
        """Return the wall clock seconds to wait at simulated time `world_s`."""
        if self._factor == 0.0:
            return 0.0
        now = _Instant(self._now_s(), world_s)
        if self._origin is None:
            self._origin = now
        due_s = (world_s - self._origin.world_s) / self._factor
        ahead_s = due_s - (now.wall_s - self._origin.wall_s)
        if ahead_s < -BEHIND_S_MAX:
            # Drop the lost time: catching up in a burst would not match the requested pace either.
            self._origin = now
        return max(0.0, ahead_s)

    def reached(self, world_s: float) -> float:
        """Return the measured factor since the last call; initially the requested one."""
        now = _Instant(self._now_s(), world_s)
        before = self._measured
        self._measured = now
        if before is None or now.wall_s <= before.wall_s:
            return self._factor
        return (now.world_s - before.world_s) / (now.wall_s - before.wall_s)
