"""
Disk rollbacks: a robot restarts from a backup, a cloned card or a VM snapshot.

Allowed faults: one robot at a time, while all others have been running since the copy was made and
form a quorum without it, since it restarts without a vote. Until its peers have told it how far it
had progressed, only `Weather` faults occur. If other robots had been down too, the rollback would
be undetectable: committed entries could be lost, and only the resulting fork could be found. Peers
do not track a robot's agreement statements, so with agreed subjects the copy is from an earlier
boot.
"""

from __future__ import annotations

from random import Random

from swarm_consensus.core.storage.memory import DiskCopy
from swarm_consensus.simulation.nemesis.trouble import Trouble
from swarm_consensus.simulation.probe import Probe
from swarm_consensus.simulation.world import World


class Rollbacks(Trouble):
    """A fault that copies a disk and restores the copy later."""

    def __init__(self, world: World, random: Random) -> None:
        super().__init__(world, random)
        # By robot: its disk copy, its boot count at that time, and those of the other robots.
        self._copies: dict[str, tuple[DiskCopy, int, dict[str, int]]] = {}

    def strike(self) -> None:
        """Copy a disk, or crash a robot and restore its copy."""
        world, robot = self.world, self.victim()
        if self.quiet or not self._all_well():
            return
        boot, beside = world.boots(robot), self._boots_beside(robot)
        copy, copied_in, then = self._copies.get(robot, (None, 0, {}))
        if copy is None or then != beside:
            self.note(f'the disk of {robot} is copied')
            self._copies[robot] = world.disk(robot).copy(), boot, beside
            return
        runtime = world.runtime(robot)
        if copied_in == boot and runtime is not None and Probe(runtime).agrees:
            return
        if not self.keeps_quorum((robot,)):
            return
        del self._copies[robot]
        self.quiet = True
        world.network.heal()
        for other in world.robots:
            world.arm(other, None)
        world.crash(robot)
        self.note(f'{robot} gets an older copy of its disk')
        world.put_back(robot, copy)
        self.later(self.milliseconds(1, 500), lambda: self._start(robot))

    def _boots_beside(self, robot: str) -> dict[str, int]:
        return {other: self.world.boots(other) for other in self.world.robots if other != robot}

    def _all_well(self) -> bool:
        """Return whether all robots are running and none has lost persisted state."""
        for robot in self.world.robots:
            runtime = self.world.runtime(robot)
            if runtime is None or self.world.stalled(robot):
                return False
            probe = Probe(runtime)
            if probe.lost or probe.forgot_what_it_said or probe.stands_still or probe.listens:
                return False
        return len(self.world.robots) > 1

    def _start(self, robot: str) -> None:
        if self.world.up(robot) or self.world.start(robot):
            self._watch(robot)
        else:
            # The disk is full, or the robot crashed immediately.
            self.later(self.milliseconds(100, 200), lambda: self._start(robot))

    def _watch(self, robot: str) -> None:
        """Let the other fault sources resume once the robot participates again."""
        runtime = self.world.runtime(robot)
        if runtime is None:
            self._start(robot)
        elif not Probe(runtime).listens:
            self.quiet = False
        else:
            self.later(self.milliseconds(10, 20), lambda: self._watch(robot))
