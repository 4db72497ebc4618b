"""
The robots whose event logs are read, and their clocks.

Records carry the wall clock of their robot, also under simulated time. The history uses the clock
of the dashboard, and shifts each robot's records by the difference that is measured now.
"""

from __future__ import annotations

from collections import deque
import threading

from swarm_consensus.core.base.values import value

# A smaller difference may be only the delay of the network.
TOLERANCE_S = 2.0
SAMPLES = 10
# Any node may publish diagnostics. Dropped entries return within a second.
ROBOTS_MAX = 10_000


@value
class HistorySource:
    """
    A robot as it is now.

    :param ahead_s: by how much its clock is ahead of the dashboard's; None if it is not known.
    :param incarnation: number of its boot; 0 if it is not known.
    """

    robot: str
    ahead_s: float | None = None
    incarnation: int = 0

    def own_time(self, time_s: float) -> float:
        """Convert a time of the dashboard's clock to the robot's."""
        return time_s + (self.ahead_s or 0.0)

    def shown_time(self, time_s: float) -> float:
        """Convert a time of the robot's clock to the dashboard's."""
        return time_s - (self.ahead_s or 0.0)


@value
class HistoryNote:
    """
    Says what is missing or uncertain.

    :param about: a robot or a stream.
    :param time_s: a time on the dashboard's clock that completes the text.
    """

    about: str
    text: str
    time_s: float | None = None


class RobotClocks:
    """Measures the robots' wall clocks against the dashboard's; thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._samples: dict[tuple[str, str], deque[float]] = {}

    def tell(self, swarm: str, robot: str, ahead_s: float) -> None:
        """Add the time of a robot's report, less the time of its arrival."""
        with self._lock:
            if len(self._samples) >= ROBOTS_MAX:
                self._samples.clear()
            self._samples.setdefault((swarm, robot), deque(maxlen=SAMPLES)).append(ahead_s)

    def ahead_s(self, swarm: str, robot: str) -> float | None:
        """Return by how much a robot's clock is ahead, or None if it has not reported it."""
        with self._lock:
            # The report with the least delay is the most accurate.
            ahead_s = max(self._samples.get((swarm, robot), ()), default=None)
        if ahead_s is None:
            return None
        return round(ahead_s) if abs(ahead_s) > TOLERANCE_S else 0
