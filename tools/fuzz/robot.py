"""
A robot with most features and a station for the targets to send frames to, and real traffic.

Five robots run once in the simulation. Each input then gets a new boot of r1 from a copy of its
disk, so an input always has the same effect.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from itertools import count
from random import Random
from typing import Any

from fuzz.examples import examples
from fuzz.outputs import consume
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, ProposeRequest
from swarm_consensus.core.decide.values.types import ANY_REVISION
from swarm_consensus.core.log.raft import messages as raft
from swarm_consensus.core.loop.driver import Steppable
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import FrameArrived, Input, Output
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.keyring import KeyHolder
from swarm_consensus.core.radio.keys.signing import Signer
from swarm_consensus.core.radio.runtime.message_kinds import KINDS, MESSAGES
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.compression import Decompressor
from swarm_consensus.core.radio.wire.frame import (
    STATION_INCARNATION,
    VERSION,
    Frame,
    FrameHeader,
    carries_only_key,
    is_encrypted,
)
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.storage.memory import DiskCopy, MemoryDisk
from swarm_consensus.core.storage.recovery import open_recovering
from swarm_consensus.features.admin.stations.messages import (
    CallItem,
    CallOpened,
    EndCall,
    OpenCall,
    RobotHeard,
)
from swarm_consensus.features.admin.stations.runtime.station import StationConfig, StationRuntime
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.mapping.objects.map.pages import MapPage
from swarm_consensus.features.mapping.objects.messages import ObjectPagesUpdate
from swarm_consensus.features.mapping.objects.runtime.pages import PAGE_KIND
from swarm_consensus.features.shared_state.messages import SharedRequest
from swarm_consensus.features.shared_state.protocol.operations import Action, SharedOperation
from swarm_consensus.features.stop.messages import StopRequest
from swarm_consensus.simulation.observer import Observer
from swarm_consensus.simulation.world import World

SWARM, ROBOT, STATION = 'fuzz', 'r1', 'station'
ROBOTS = (ROBOT, 'r2', 'r3', 'r4', 'r5')
_OPERATOR = KeyHolder(STATION, Signer(bytes(32)).public_key, 'operator')
_DEALT = deal(SWARM, ROBOTS, 1, Random(1).randbytes)
KEYS = {name: replace(keys, members=(_OPERATOR,)) for name, keys in _DEALT.items()}
KEYS[STATION] = replace(KEYS[ROBOT], robot=STATION, signing_key=bytes(32), coin_share=None)
SIGNERS = {name: keys.signer() for name, keys in KEYS.items()}
# This key is not admitted at first.
SIGNERS['guest'] = Signer(b'g' * 32)
_SUBJECTS: dict[str, dict[str, str]] = {
    'committed': {},
    'agreed': {'level': 'agreed'},
    'relay': {'level': 'fused'},
    'averaging': {'level': 'fused', 'gossip': 'averaging'},
    'robust': {'level': 'fused', 'gossip': 'robust'},
}
_EXPANDER = Decompressor()


def settings(robot: str) -> dict[str, Any]:
    """Return the parameters of a robot's node."""
    given: dict[str, Any] = {'swarm': SWARM, 'robot': robot, 'robots': list(ROBOTS)}
    given |= {'subjects': list(_SUBJECTS), 'name_probe': 0.0, 'membership': 'open'}
    given |= {'memory': True, 'objects': True, 'streams': ['s'], 'stream.s.copies': 2}
    given['priority'] = 2 if robot == 'r2' else 1
    for name, own in _SUBJECTS.items():
        own_and_labels = {'labels': ['a', 'b'], **own}
        given |= {f'subject.{name}.{key}': each for key, each in own_and_labels.items()}
    return with_defaults(given)


@cache
def config(robot: str = ROBOT) -> RuntimeConfig:
    """Return the settings of a robot's runtime."""
    return robot_from(settings(robot))[0]


def local_inputs(robot: str) -> list[Input]:
    """Return what a robot's own nodes give it: a belief on each subject, and a worker."""
    beliefs = [BeliefSeen(subject, 0, (0.0, -3.0), 0) for subject in _SUBJECTS]
    return [*beliefs, WorkerUpdate(Worker(robot, 0.0, 0.0))]


def messages_of(frame: Frame) -> tuple[Any, ...]:
    """Return the messages of a frame."""
    return MESSAGES.decode_batch(_EXPANDER.decompress(frame.batch))


@value
class Scene:
    """
    The disk of r1 in a swarm that r2 leads, and the frames that r1 received after booting from it.

    :param last_index: the end of the log on the disk, whose last entry is of `term`.
    """

    disk: DiskCopy
    term: int
    last_index: int
    frames: tuple[Frame, ...]


class _Frames(Observer):
    def __init__(self) -> None:
        self.frames: list[Frame] = []

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        for frame in frames if robot != ROBOT else ():
            if frame.header.to.lstrip('>') not in ROBOTS[1:]:
                self.frames.append(frame)


@cache
def scene() -> Scene:
    """Run the swarm."""
    heard = _Frames()
    world = World(1, [config(robot) for robot in ROBOTS], observer=heard, keys=KEYS)
    world.run(3 * SECOND)
    world.crash(ROBOT)
    disk = world.disk(ROBOT).copy()
    last = open_recovering(_disk(disk), robot=ROBOT, now_ms=0).restored.entries[-1]
    heard.frames.clear()
    world.start(ROBOT)
    for robot in ROBOTS:
        for each in local_inputs(robot):
            world.put(robot, each)
    world.put(
        'r2', ProposeRequest(1, 'mode', 'go', Random(1).randbytes(3_000), ANY_REVISION, '', SECOND)
    )
    for number, page in enumerate(examples(Codec({PAGE_KIND: MapPage}), MapPage, 2)):
        world.put('r2', ObjectPagesUpdate(((number, page),)))
    world.put('r2', TaskRequest(2, AddTask(Task('task', 1.0, 1.0)), '', SECOND))
    for key, action in enumerate(Action, 10):
        world.put('r2', SharedRequest(key, SharedOperation(action, f'k{key}', b'', 0), SECOND))
    world.run(4 * SECOND)
    world.put('r3', StopRequest(3, True, SECOND))
    world.run(4 * SECOND + 300 * MILLISECOND)
    return Scene(disk, last.term, last.index, tuple(heard.frames))


def _disk(copy: DiskCopy) -> MemoryDisk:
    disk = MemoryDisk()
    disk.restore(copy)
    return disk


class Member:
    """
    The clock and transport around a runtime. Each frame that it sends must be readable.

    :param signed: whether the swarm has keys.
    :ivar sent: the messages that the runtime has sent.
    """

    runtime: Steppable

    def __init__(self, name: str, signed: bool) -> None:
        self._signed = signed
        self._cipher = KEYS[name].authentication(KEYS[name].keyring()).cipher
        self._now_ns = self._sequence = 0
        self.sent: list[Any] = []

    def now_ns(self) -> int:
        """Implement `Clock`."""
        return self._now_ns

    def send(self, frames: Sequence[Frame]) -> None:
        """Implement `Transport`."""
        for frame in frames:
            if not carries_only_key(frame):
                readable = (
                    self._cipher.decrypt_own(frame) if is_encrypted(frame.signature) else frame
                )
                self.sent += messages_of(readable)

    def step(self, inputs: Sequence[Input], wait_ms: int = 0) -> list[Output]:
        """Let time pass, and run the loop once."""
        self._now_ns += wait_ms * MILLISECOND
        outputs = self.runtime.step(inputs)
        self.runtime.flush()
        assert self.runtime.sleep_ns() >= 0
        return outputs

    def frame(self, sender: str, traffic_class: int, to: str, batch: bytes) -> FrameArrived:
        """Return the next frame of a peer, with a signature if the peer has a key."""
        self._sequence += 1
        boot = STATION_INCARNATION if sender == STATION else 1
        header = FrameHeader(
            VERSION, traffic_class, swarm_hash(SWARM), sender, to, boot, 1, self._sequence
        )
        signer = SIGNERS.get(sender) if self._signed else None
        return FrameArrived(header, batch, signer.sign(header, batch) if signer else b'')

    def finish(self) -> None:
        """Run the timers, and shut down."""
        for wait_ms in (100, 1_000, 10_000):
            self.step([], wait_ms)
        self.runtime.announce_shutdown()
        self.runtime.close()


class Station(Member):
    """A station that opens calls at each robot that it hears."""

    def __init__(self, signed: bool) -> None:
        super().__init__(STATION, signed)
        self._calls = count()
        self.runtime = StationRuntime(
            StationConfig(STATION, SWARM, (ROBOT,), guests_max=2),
            clock=self,
            transport=self,
            random=Random(2),
            keys=KEYS[STATION] if signed else None,
        )
        self.step([])

    def step(self, inputs: Sequence[Input], wait_ms: int = 0) -> list[Output]:
        """Run the loop, and open calls."""
        outputs = super().step(inputs, wait_ms)
        for each in outputs:
            if isinstance(each, RobotHeard):
                for urgent, size in ((True, 3), (False, 1_000)):
                    super().step([OpenCall(next(self._calls), each.robot, 1, bytes(size), urgent)])
        return outputs


class Robot(Member):
    """One boot of r1 as a follower of r2. It answers each call with its payload."""

    runtime: RobotRuntime

    def __init__(self, signed: bool, disk: MemoryDisk | None = None) -> None:
        super().__init__(ROBOT, signed)
        self._outputs: list[tuple[int, Output]] = []
        self._disk = disk or _disk(scene().disk)
        opened = open_recovering(self._disk, robot=ROBOT, now_ms=0)
        self.runtime = RobotRuntime(
            config(),
            clock=self,
            transport=self,
            storage=opened.storage,
            incarnation=opened.incarnation,
            restored=opened.restored,
            random=Random(1),
            records=opened.records,
            keys=KEYS[ROBOT] if signed else None,
            stations=True,
        )
        self.step([], config().tick_ns // MILLISECOND)
        if disk is None:
            self._receive(raft.Heartbeat(scene().term, 'r2', scene().last_index, 0))

    def step(self, inputs: Sequence[Input], wait_ms: int = 0) -> list[Output]:
        """Run the loop, and answer calls."""
        outputs = super().step(inputs, wait_ms)
        for each in outputs:
            self._outputs.append((self._now_ns, each))
            if isinstance(each, CallOpened):
                super().step([CallItem(each.call, each.payload), EndCall(each.call)])
        return outputs

    def _receive(self, *messages: Any) -> None:
        classes = [KINDS[type(each)].traffic_class for each in messages]
        self.step(
            [
                self.frame(each.sender, traffic_class, '', MESSAGES.encode_batch([each]))
                for each, traffic_class in zip(messages, classes, strict=True)
            ]
        )

    def lead(self) -> None:
        """Make the robot the leader."""
        term = scene().term
        self._receive(raft.TimeoutNow(term, 'r2'))
        self._receive(*(raft.VoteReply(term + 1, each, True, False) for each in ROBOTS[1:3]))
        self.acknowledge()

    def acknowledge(self) -> None:
        """Acknowledge the entries that the robot has sent as leader, so that it applies them."""
        appends = [each for each in self.sent if type(each) is raft.AppendEntries]
        self.sent.clear()
        if appends:
            term, index = appends[-1].term, appends[-1].prev_index + len(appends[-1].entries)
            self._receive(
                *(raft.AppendReply(term, each, False, index, 0, 0) for each in ROBOTS[1:3])
            )

    def finish(self) -> None:
        """Also boot again: a frame must not leave a disk that stops the robot."""
        super().finish()
        consume(ROBOT, self._outputs)
        Robot(self._signed, self._disk)
