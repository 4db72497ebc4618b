"""
The world thread: advances simulation time at the set pace and samples sensors when due.

Middleware callbacks only queue commands here. The graphics context must be released by the thread
that renders, so the thread releases it whenever it exits.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
import threading

from swarm_consensus.simulation.embedded.model import STEP_S
from swarm_consensus.simulation.embedded.physics import Physics
from swarm_consensus.simulation.node.pace import Pace


class Timer:
    """
    A periodic timer in simulation time.

    :param rate_hz: frequency; 0 disables the timer.
    """

    __slots__ = ('_periods', '_rate_hz')

    def __init__(self, rate_hz: float) -> None:
        self._rate_hz = rate_hz
        # The number of whole periods at the last time that the timer was due.
        self._periods = 0

    def due(self, world_s: float) -> bool:
        """Return whether the timer is due; several missed periods count as one."""
        # The margin keeps a rounding error from delaying a period.
        periods = int(world_s * self._rate_hz + 1e-6)
        if periods == self._periods:
            return False
        self._periods = periods
        return True


class WorldThread:
    """
    Thread that advances the simulation until stopped; it can be restarted.

    :param physics: the physics engine, used only by this thread while it runs.
    :param pace: the simulation speed; its factor may be changed.
    :param clock_rate_hz: frequency of `passed` calls, in simulation time.
    :param passed: called in the thread after every time step.
    :param failed: called in the thread with the exception that stopped it, if any.
    """

    def __init__(
        self,
        physics: Physics,
        pace: Pace,
        clock_rate_hz: float,
        passed: Callable[[], None],
        failed: Callable[[Exception], None],
    ) -> None:
        self._physics = physics
        self._pace = pace
        # The time between two calls of `passed`: a whole number of the engine's steps.
        self._period_s = max(1, round(1.0 / (clock_rate_hz * STEP_S))) * STEP_S
        self._passed = passed
        self._failed = failed
        self._commands: deque[tuple[str, float, float]] = deque()
        self._stop = threading.Event()
        self._thread: threading.Thread | None = None

    def drive(self, robot: str, speed_mps: float, turn_radps: float) -> None:
        """Set a robot's velocity from the next time step on; thread-safe."""
        self._commands.append((robot, speed_mps, turn_radps))

    def start(self) -> None:
        """Resume simulation time."""
        self._stop.clear()
        # Reset the pace so that it does not catch up on the pause.
        self._pace.factor = self._pace.factor
        self._thread = threading.Thread(target=self._run, name='world', daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """Pause simulation time and wait for the thread to exit."""
        self._stop.set()
        if self._thread is not None and self._thread is not threading.current_thread():
            self._thread.join()
        self._thread = None

    def _run(self) -> None:
        try:
            while not self._stop.wait(self._pace.wait_s(self._physics.time_s)):
                while self._commands:
                    self._physics.drive(*self._commands.popleft())
                self._physics.run(self._period_s)
                self._passed()
        except Exception as error:  # noqa: BLE001 -- handed to the node, which gives up
            self._failed(error)
        finally:
            self._physics.close()
