"""Power faults: robots crash between or within steps, and restart."""

from __future__ import annotations

from random import Random

from swarm_consensus.simulation.fuse import CrashPoint, Fuse
from swarm_consensus.simulation.nemesis.trouble import Trouble
from swarm_consensus.simulation.world import World


class Crashes(Trouble):
    """A fault that crashes a robot immediately or at a point in one of its next steps."""

    def __init__(self, world: World, random: Random) -> None:
        super().__init__(world, random)
        # Maximum downtime; with the shortest, robots restart before their peers notice.
        self._down_ms_max = random.choice([5, 300, 1500])

    def strike(self) -> None:
        """Crash a robot."""
        robot = self.victim()
        if not self.world.up(robot):
            return
        if self.random.random() < 0.3:
            self.world.crash(robot)
        else:
            point = self.random.choice(list(CrashPoint))
            self.world.arm(robot, Fuse(point, self.random.choice([1, 1, 2, 5])))
            self.note(f'{robot} will crash {point.value}')
        self._come_back(robot)

    def _come_back(self, robot: str) -> None:
        self.later(self.milliseconds(1, self._down_ms_max), lambda: self._start(robot))

    def _start(self, robot: str) -> None:
        if not self.world.up(robot) and not self.world.start(robot):
            self.note(f'{robot} cannot boot: its disk is full')
            self._come_back(robot)

    def heal(self) -> None:
        """Disarm all pending crashes."""
        super().heal()
        for robot in self.world.robots:
            self.world.arm(robot, None)


class Blackouts(Crashes):
    """A fault that crashes all robots simultaneously and restarts them one by one."""

    def strike(self) -> None:
        """Crash all robots."""
        for robot in self.world.robots:
            if self.world.up(robot):
                self.world.crash(robot)
                self._come_back(robot)


class Flickers(Crashes):
    """A frequent fault that cuts power right after a write and restores it immediately."""

    def strike(self) -> None:
        """Crash a robot after its next write and restart it immediately."""
        robot = self.victim()
        if not self.world.up(robot):
            return
        point = self.random.choice([CrashPoint.AFTER_WRITE, CrashPoint.AFTER_SEND])
        self.world.arm(robot, Fuse(point))
        self.note(f'{robot} will flicker {point.value}')
        self._watch(robot, 200)

    def _watch(self, robot: str, tries: int) -> None:
        if not self.world.up(robot):
            self._start(robot)
        elif tries:
            self.later(self.milliseconds(1, 3), lambda: self._watch(robot, tries - 1))
        else:
            self.world.arm(robot, None)
