"""
Replicas with persistent disks on a faulty network, in virtual ticks.

Messages are serialized with the real codec. Each `Keep` is persisted atomically.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from random import Random

from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.shared_state.manifest import MANIFEST
from swarm_consensus.features.shared_state.protocol.config import ReplicaConfig
from swarm_consensus.features.shared_state.protocol.context import Dot
from swarm_consensus.features.shared_state.protocol.effects import (
    Image,
    ReplicaEffects,
    ReplicaMetadata,
)
from swarm_consensus.features.shared_state.protocol.kinds import Write
from swarm_consensus.features.shared_state.protocol.messages import Message, StateDigest
from swarm_consensus.features.shared_state.protocol.replica import Replica
from swarm_consensus.features.shared_state.protocol.settlement import Settlement

CODEC: Codec[Message] = Codec(
    {kind.number: MANIFEST.load(kind.reference) for kind in MANIFEST.messages}
)
TICK_MS = 20


class Disk:
    """Persisted state of one robot."""

    def __init__(self) -> None:
        self.metadata: ReplicaMetadata | None = None
        self.writes: dict[Dot, Write] = {}

    def keep(self, effects: ReplicaEffects) -> None:
        """Make the batch durable."""
        if effects.keep is None:
            return
        self.metadata = effects.keep.metadata
        for dot, write in effects.keep.writes:
            if write is None:
                self.writes.pop(dot, None)
            else:
                self.writes[dot] = write

    def copy(self) -> Disk:
        """Return a copy of the disk, to serve as an old backup."""
        other = Disk()
        other.metadata, other.writes = self.metadata, dict(self.writes)
        return other

    @property
    def image(self) -> Image | None:
        """Return the state image that a replica starts from."""
        if self.metadata is None:
            return None
        return Image(self.metadata, tuple(self.writes[dot] for dot in sorted(self.writes)))


class Net:
    """
    Simulated robots and the messages in flight between them.

    :ivar loss: fraction of messages that are lost.
    :ivar again: fraction of messages that arrive twice.
    :ivar delay_max: maximum message delay in ticks.
    :ivar sides: network partitions; a robot in no partition receives nothing.
    """

    def __init__(self, seed: int, robots: int, **changes: int) -> None:
        self.random = Random(seed)
        self.loss = self.again = 0.0
        self.delay_max = 1
        self.ticks = 0
        self.messages = 0
        self.bytes = 0
        self.record: Settlement | None = None
        self.lost: list[Write] = []
        self.void: list[Write] = []
        self._changes = changes
        self._boots: dict[str, int] = {}
        self._mail: list[tuple[int, int, str, str, bytes]] = []
        self.replicas: dict[str, Replica] = {}
        self.disks: dict[str, Disk] = {}
        self.sides: list[set[str]] = [set()]
        for number in range(robots):
            self.join(f'r{number + 1}')

    def join(self, robot: str) -> Replica:
        """Start a robot, restoring from its disk if it has one."""
        disk = self.disks.setdefault(robot, Disk())
        self._boots[robot] = self._boots.get(robot, 0) + 1
        config = ReplicaConfig(robot, **self._changes)
        one = self.replicas[robot] = Replica(
            config, self._boots[robot], Random(self.random.getrandbits(64)), disk.image
        )
        self.sides[0].add(robot)
        if self.record is not None and self.random.random() < 0.5:
            one.settled(self.record)
        return one

    def crash(self, robot: str) -> None:
        """Crash a robot and keep its disk."""
        del self.replicas[robot]
        for side in self.sides:
            side.discard(robot)

    def visit(self, robot: str, act: Callable[[Replica], object]) -> None:
        """
        Let a temporary robot join, synchronize, run `act` and leave.

        The visit loses no messages and takes no time.
        """
        hosts = sorted(self.replicas)
        config = ReplicaConfig(robot, **self._changes)
        guest = Replica(config, 1, Random(self.random.getrandbits(64)))
        first = self.replicas[hosts[0]]
        mine = first.state
        guest.receive(
            hosts[0],
            StateDigest(first.level, mine.context_hash(), mine.content_hash()),
            self.now_ms,
        )
        while not guest.ready:
            guest.tick()
            first.tick()
            for message in _told(guest):
                first.receive(robot, message, self.now_ms)
            for message in _told(first, self.disks[hosts[0]]):
                guest.receive(hosts[0], message, self.now_ms)
        act(guest)
        for message in _told(guest):
            for host in hosts:
                self.do(host, lambda one, m=message: one.receive(robot, m, self.now_ms))

    def leave(self, robot: str) -> None:
        """Remove a robot and its disk permanently."""
        self.crash(robot)
        del self.disks[robot]

    def split(self, *sides: set[str]) -> None:
        """Partition the network into the given sides."""
        self.sides = [set(side) for side in sides]

    def heal(self) -> None:
        """Remove all partitions and network faults."""
        self.sides = [set(self.replicas)]
        self.loss = self.again = 0.0
        self.delay_max = 1
        self._tell_record(list(self.replicas))

    @property
    def now_ms(self) -> int:
        """Return the time on the robots' clocks."""
        return self.ticks * TICK_MS

    def do(self, robot: str, act: Callable[[Replica], object]) -> None:
        """Run `act` on a robot's replica and carry out the effects."""
        act(self.replicas[robot])
        self.carry_out(robot)

    def carry_out(self, robot: str) -> None:
        """Persist a robot's pending writes, then send its messages."""
        effects = self.replicas[robot].take_effects()
        if effects is None:
            return
        self.disks[robot].keep(effects)
        self.lost += effects.lost
        self.void += effects.void
        for send in effects.send:
            data = CODEC.encode(send.message)
            self.messages += 1
            self.bytes += len(data)
            for to in [send.to] if send.to else self.replicas:
                if to == robot or to not in self.replicas or not self._hears(robot, to):
                    continue
                for _ in range(2 if self.random.random() < self.again else 1):
                    if self.random.random() >= self.loss:
                        due = self.ticks + self.random.randint(1, self.delay_max)
                        self._mail.append((due, self.random.getrandbits(32), to, robot, data))

    def _hears(self, robot: str, to: str) -> bool:
        return any(robot in side and to in side for side in self.sides)

    def run(self, ticks: int) -> None:
        """Advance time by the given number of ticks."""
        for _ in range(ticks):
            self.ticks += 1
            due = sorted(mail for mail in self._mail if mail[0] <= self.ticks)
            self._mail = [mail for mail in self._mail if mail[0] > self.ticks]
            for _, _, to, sender, data in due:
                if to in self.replicas:
                    self.replicas[to].receive(sender, CODEC.decode(data), self.now_ms)
                    self.carry_out(to)
            for robot in list(self.replicas):
                self.replicas[robot].tick()
                self.carry_out(robot)

    def settle(self, proposer: str, gone: set[str]) -> bool:
        """Commit one settlement record and deliver it within the proposer's partition."""
        record = self.replicas[proposer].propose(gone.__contains__)
        level = 0 if self.record is None else self.record.level
        self.carry_out(proposer)
        if record is None or record.level != level + 1:
            return False
        self.record = CODEC_RECORD.decode(CODEC_RECORD.encode(record))
        self._tell_record(robot for robot in list(self.replicas) if self._hears(proposer, robot))
        return True

    def _tell_record(self, robots: Iterable[str]) -> None:
        record = self.record
        for robot in robots:
            if record is not None:
                self.do(robot, lambda one: one.settled(record))

    @property
    def states(self) -> set[bytes]:
        """Return the states of all robots that are up, as bytes."""
        return {one.state.encode() for one in self.replicas.values()}

    def run_until_equal(self, ticks_max: int) -> int:
        """Run until all states are equal and return the number of ticks taken."""
        for ticks in range(ticks_max):
            if len(self.states) == 1:
                return ticks
            self.run(1)
        assert len(self.states) == 1, f'not equal after {ticks_max} ticks'
        return ticks_max


def _told(one: Replica, disk: Disk | None = None) -> list[Message]:
    effects = one.take_effects()
    if effects is None:
        return []
    if disk is not None:
        disk.keep(effects)
    return [send.message for send in effects.send]


CODEC_RECORD: Codec[Settlement] = Codec({1: Settlement})
