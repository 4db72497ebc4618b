"""Virtual time for the stores, whose threads take turns with the world."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
import sys
import threading
import time

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.storage.turns import Turns
from swarm_consensus.simulation.in_process import START_S

DAY_S = 86_400
_PACKAGES = (
    'swarm_consensus.core.client.loops',
    'swarm_consensus.core.storage',
    'swarm_consensus.features.event_log',
    'swarm_consensus.features.keyvalue.client',
    'swarm_consensus.features.mapping.recall',
    'swarm_consensus.features.models',
    'swarm_consensus.features.rollout',
)


class RobotClocks:
    """
    Replaces the module `time` in stores and clients. The nights pass only on the wall clock.

    :ivar robot: the robot whose stores run now.
    :ivar errors_s: how far the wall clock of each robot is ahead.
    :ivar started: the turns of the threads that were started since it was last emptied.
    """

    def __init__(self, world) -> None:
        self.robot = ''
        self.nights_ns = 0
        self.errors_s: dict[str, int] = {}
        self.started: list[SteppedTurns] = []
        self._world = world
        for name, module in list(sys.modules.items()):
            if name.startswith(_PACKAGES):
                if getattr(module, 'time', None) is time:
                    module.time = self
                if getattr(module, 'Turns', None) is Turns:
                    module.Turns = self._new_turns

    def _new_turns(self, due_s: float) -> SteppedTurns:
        self.started.append(SteppedTurns(due_s))
        return self.started[-1]

    def begin_day(self, day: int) -> None:
        self.nights_ns = day * DAY_S * SECOND - self._world.now_ns

    def wall_ns(self, robot: str = '') -> int:
        """Return the Unix time of a robot, or the true one."""
        start_s = START_S + self.errors_s.get(robot, 0)
        return start_s * SECOND + self.nights_ns + self._world.now_ns

    def time_ns(self) -> int:
        return self.wall_ns(self.robot)

    def time(self) -> float:
        return self.time_ns() / SECOND

    def monotonic_ns(self) -> int:
        return self._world.now_ns

    def monotonic(self) -> float:
        return self._world.now_ns / SECOND

    def sleep(self, seconds: float) -> None:
        """Return at once: the stores only sleep to let other threads run."""


class SteppedTurns(Turns):
    """The turns of a thread that runs only while the world waits for it."""

    def __init__(self, due_s: float) -> None:
        super().__init__(due_s)
        self._resumed = threading.Semaphore(0)
        self.paused = threading.Semaphore(0)

    @contextmanager
    def wait_for_turn(self, due_s: float) -> Iterator[bool]:
        self.paused.release()
        self._resumed.acquire()
        self._due_s = due_s
        yield self.closing

    def close(self) -> None:
        super().close()
        self._resumed.release()

    def run_if_due(self, now_s: float) -> None:
        if self._due_s <= now_s:
            self._resumed.release()
            self.paused.acquire()
