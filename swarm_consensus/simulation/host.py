"""The simulated host of one robot: its clock, disk and radio transport."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Protocol

from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.wire.frame import Frame, TrafficClass
from swarm_consensus.core.storage.memory import DurabilityPoint, MemoryDisk, SimulatedCrash
from swarm_consensus.features.models.chunks import MemoryChunks
from swarm_consensus.simulation.fuse import CrashPoint, Fuse
from swarm_consensus.simulation.observer import Observer

PERMILLE = 1_000


class Surroundings(Protocol):
    """The interface that a host needs from its world."""

    @property
    def now_ns(self) -> int: ...  # noqa: D102
    @property
    def observer(self) -> Observer: ...  # noqa: D102

    def at(self, time_ns: int, action: Callable[[], None]) -> None:
        """Schedule an action at a given time."""

    def broadcast(self, sender: str, frames: Sequence[Frame]) -> None:
        """Deliver frames to the other robots."""


class DriftingClock:
    """A clock that may run fast or slow but never jumps."""

    __slots__ = ('_local_ns', '_since_ns', '_world', 'permille')

    def __init__(self, world: Surroundings) -> None:
        self._world = world
        self._since_ns = 0
        self._local_ns = 0
        self.permille = PERMILLE

    def now_ns(self) -> int:
        """Return the robot's local virtual time; implements the `DriftingClock` port."""
        return self._local_ns + (self._world.now_ns - self._since_ns) * self.permille // PERMILLE

    def run_at(self, permille: int) -> None:
        """Change the clock rate from now on."""
        self._local_ns, self._since_ns = self.now_ns(), self._world.now_ns
        self.permille = permille

    def to_world_ns(self, local_ns: int) -> int:
        """Convert a local duration to world time, rounding up."""
        return -(-local_ns * PERMILLE // self.permille)


class Host:
    """The simulated host of one robot: the transport, clock and disk of its runtime."""

    def __init__(
        self, world: Surroundings, place: str, config: RuntimeConfig, keys: Keys | None
    ) -> None:
        self.place = place
        self.config = config
        self.keys = keys
        # Decrypts this robot's frames for the observers.
        self.cipher = None if keys is None else keys.authentication(keys.keyring()).cipher
        # Model chunks survive a crash, like the disk.
        self.chunks = MemoryChunks()
        self.clock = DriftingClock(world)
        self.disk: MemoryDisk
        self.use(MemoryDisk())
        self.runtime: RobotRuntime | None = None
        self.boots = 0
        self.fuse: Fuse | None = None
        self.stalled = False
        # The inputs that wait for a stall or a write, each with its time of arrival in the world.
        self.waiting: list[tuple[Input, int]] = []
        # Write duration, end time of the current write, and whether a keepalive is being sent.
        self.write_ns = 0
        self.writes_until_ns = 0
        self.stands_in = False
        # No write completes before this time.
        self.disk_paused_until_ns = 0
        # Next due time and currently scheduled wake-up, in world time.
        self.due_ns = 0
        self.planned_ns = -1
        # In-flight inputs, by the end of their arrival slot.
        self.arriving: dict[int, list[Input]] = {}
        self._world = world

    def use(self, disk: MemoryDisk) -> None:
        """Attach a disk."""
        disk.crash_at = self._pass_disk
        self.disk = disk

    def send(self, frames: Sequence[Frame]) -> None:
        """Transmit frames; implements the `Transport` port."""
        if self.fuse is None or self.stands_in:
            self._put_on_air(frames)
            return
        self.pass_point(CrashPoint.BEFORE_SEND)
        half = len(frames) // 2
        if half:
            self._put_on_air(frames[:half])
            self.pass_point(CrashPoint.AMID_SEND)
        self._put_on_air(frames[half:])
        self.pass_point(CrashPoint.AFTER_SEND)

    def _put_on_air(self, frames: Sequence[Frame]) -> None:
        world, runtime = self._world, self.runtime
        if self.stands_in or world.now_ns >= self.writes_until_ns:
            world.broadcast(self.place, frames)
            return

        def leave(due: Sequence[Frame]) -> None:
            if self.runtime is runtime:
                world.broadcast(self.place, due)

        keepalive_ns = world.now_ns + self.config.heartbeat_ticks * self.config.tick_ns
        if keepalive_ns < self.disk_paused_until_ns:
            # A step queues its evidence before it writes, so the first keepalive sends it.
            evidence = [x for x in frames if x.header.traffic_class == TrafficClass.BELIEF]
            frames = [x for x in frames if x.header.traffic_class != TrafficClass.BELIEF]
            world.at(keepalive_ns, partial(leave, evidence))
        world.at(self.writes_until_ns, partial(leave, frames))

    def pass_point(self, point: CrashPoint) -> None:
        """
        Pass a crash point and crash if the fuse triggers there.

        :raises SimulatedCrash: the fuse triggers.
        """
        if self.fuse is not None and self.fuse.blows(point):
            raise SimulatedCrash(point.value)

    def _pass_disk(self, point: DurabilityPoint, persist: Persist | None) -> bool:
        booted = self.runtime is not None
        if booted and persist is not None and point is DurabilityPoint.AFTER_WRITE:
            self._world.observer.wrote(self._world.now_ns, self.place, persist)
        if booted and point is DurabilityPoint.AFTER_WRITE:
            begin_ns = max(self.writes_until_ns, self.disk_paused_until_ns, self._world.now_ns)
            self.writes_until_ns = begin_ns + self.write_ns
        return self.fuse is not None and self.fuse.blows(CrashPoint(point.value))
