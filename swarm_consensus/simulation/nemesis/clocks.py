"""Timing faults: stalled robots and clock drift."""

from __future__ import annotations

from swarm_consensus.simulation.nemesis.trouble import Trouble


class Stalls(Trouble):
    """A fault that stalls a robot for a while, then delivers its queued inputs in a burst."""

    def strike(self) -> None:
        """Stall a robot."""
        robot = self.victim()
        if not self.world.up(robot):
            return
        self.world.stall(robot)
        self.note(f'{robot} stalls')
        self.later(self.milliseconds(20, 1000), lambda: self._resume(robot))

    def _resume(self, robot: str) -> None:
        self.note(f'{robot} goes on')
        self.world.resume(robot)

    def heal(self) -> None:
        """Resume all robots."""
        super().heal()
        for robot in self.world.robots:
            self.world.resume(robot)


class Drifts(Trouble):
    """A fault that makes a robot's clock run fast or slow."""

    def strike(self) -> None:
        """Change the speed of a clock."""
        robot = self.victim()
        permille = self.random.choice([500, 900, 1000, 1100, 2000])
        self.world.skew(robot, permille)
        self.note(f'the clock of {robot} runs at {permille} thousandths')

    def heal(self) -> None:
        """Restore the normal rate of all clocks."""
        super().heal()
        for robot in self.world.robots:
            self.world.skew(robot, 1000)
