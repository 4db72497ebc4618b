"""
Disk faults.

Allowed faults: after a crash, an unfinished write may or may not survive (see the crash points of
nemesis/power.py), but never partially, since a torn tail is truncated. A completed write must
survive: Raft's safety depends on it, and even one disk that silently loses it can lose committed
entries. A robot therefore always detects its own damage, and restarts without its log, its vote
(`HardState.lost`) and its agreement statements. The undamaged robots must remain a quorum so that
the swarm can progress; with agreed subjects, damage also stays within what the `agreed` level
tolerates.
"""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.records import RECORDS_LOST_KEY
from swarm_consensus.simulation.nemesis.trouble import Trouble
from swarm_consensus.simulation.probe import Probe
from swarm_consensus.simulation.world import World


class FullDisks(Trouble):
    """A fault that makes a disk full for a while."""

    def strike(self) -> None:
        """Fill the disk of a robot."""
        robot = self.victim()
        self.world.disk(robot).full = True
        self.note(f'the disk of {robot} is full')
        self.later(self.milliseconds(20, 800), lambda: self._make_room(robot))

    def _make_room(self, robot: str) -> None:
        self.world.disk(robot).full = False
        self.note(f'the disk of {robot} has room')

    def heal(self) -> None:
        """Free the space on all disks."""
        super().heal()
        for robot in self.world.robots:
            self.world.disk(robot).full = False


class SlowDisks(Trouble):
    """A fault that slows a disk's writes for a while, like a flash card erasing blocks."""

    def strike(self) -> None:
        """Slow the disk of a robot down."""
        robot = self.victim()
        write_ns = self.milliseconds(5, 1000)
        self.world.slow_disk(robot, write_ns)
        self.note(f'the disk of {robot} takes {write_ns / 1e9:.3f} s for a write')
        self.later(self.milliseconds(50, 2000), lambda: self._speed_up(robot))

    def _speed_up(self, robot: str) -> None:
        self.world.slow_disk(robot, 0)
        self.note(f'the disk of {robot} is fast again')

    def heal(self) -> None:
        """Restore the speed of all disks."""
        super().heal()
        for robot in self.world.robots:
            self.world.slow_disk(robot, 0)


class Rots(Trouble):
    """A fault that corrupts a disk, which the robot detects at boot."""

    def __init__(self, world: World, random: Random) -> None:
        super().__init__(world, random)
        self._damaged: set[str] = set()

    def strike(self) -> None:
        """Crash a robot, corrupt its disk and restart it."""
        world, robot = self.world, self.victim()
        self._damaged = {other for other in self._damaged if not self._is_back(other)}
        if not self._is_spared(robot):
            return
        if world.up(robot):
            world.crash(robot)
        disk = world.disk(robot)
        first, last = disk.stored_range
        records = [key for key in disk.record_keys if key != RECORDS_LOST_KEY]
        if records and self.random.random() < 0.5:
            key = self.random.choice(records)
            self.note(f'record {key!r} on the disk of {robot} rots')
            disk.corrupt_record(key)
        elif last >= first and self.random.random() < 0.7:
            index = self.random.randint(first, last)
            self.note(f'entry {index} on the disk of {robot} rots')
            disk.corrupt_entry(index)
        else:
            self.note(f'term and vote on the disk of {robot} rot')
            disk.corrupt_state()
        self._damaged.add(robot)
        self.later(self.milliseconds(1, 500), lambda: self._start(robot))

    def _start(self, robot: str) -> None:
        if not self.world.up(robot) and not self.world.start(robot):
            self.later(self.milliseconds(50, 100), lambda: self._start(robot))

    def _is_back(self, robot: str) -> bool:
        """Return whether a damaged robot has fully recovered."""
        runtime = self.world.runtime(robot)
        if runtime is None:
            return False
        probe = Probe(runtime)
        return not probe.lost and not probe.forgot_what_it_said

    def _is_spared(self, victim: str) -> bool:
        """Return whether the intact robots remain a quorum without `victim`."""
        without = self._damaged | {victim}
        known = False
        for robot in self.world.robots:
            runtime = self.world.runtime(robot)
            if runtime is None:
                continue
            known = True
            if len(without) > Probe(runtime).faults_max:
                return False
        return known and self.keeps_quorum(without)
