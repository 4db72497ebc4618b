"""Keeps simulated time in step with the wall clock."""

from __future__ import annotations

from collections.abc import Callable
import time

# A simulation that lags by more than this does not try to catch up.
BEHIND_S_MAX = 0.1


class Pace:
    """
    Computes how long to wait before simulated time may advance.

    :param factor: simulated seconds per wall clock second; 0 runs as fast as possible.
    :param now_s: returns the wall clock time.
    """

    def __init__(self, factor: float, now_s: Callable[[], float] = time.monotonic) -> None:
        self._now_s = now_s
        self._factor = factor
        self._origin: tuple[float, float] | None = None
        self._measured: tuple[float, float] | None = None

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
        now_s = self._now_s()
        if self._origin is None:
            self._origin = now_s, world_s
        ahead_s = (world_s - self._origin[1]) / self._factor - (now_s - self._origin[0])
        if ahead_s < -BEHIND_S_MAX:
            # Drop the lost time: catching up in a burst would not match the requested pace either.
            self._origin = now_s, world_s
        return max(0.0, ahead_s)

    def reached(self, world_s: float) -> float:
        """Return the measured factor since the last call; initially the requested one."""
        now_s = self._now_s()
        before, self._measured = self._measured, (now_s, world_s)
        if before is None or now_s <= before[0]:
            return self._factor
        return (world_s - before[1]) / (now_s - before[0])
