"""
A whole swarm in one process: the same runtimes as on robots, on virtual time.

A `World` replaces each robot's DDS, thread and disk with an in-process radio, a virtual clock and
memory. Everything else is the production code: consensus, fusion, tasks and missions. The seed
determines the run, which goes as fast as the CPU allows.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Sequence
from functools import cache, lru_cache
from random import Random
from typing import Any, Protocol

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.decide.values.revisions import revision_choice
from swarm_consensus.core.log.state.commands import COMMAND_TABLE, AnyCommand
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Input, Output, StatusReport
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGE_KINDS
from swarm_consensus.core.radio.wire.codec import BatchItem, Buffer, Codec
from swarm_consensus.features.fleet.missions.engine.registry import Registry
from swarm_consensus.features.fleet.missions.messages import (
    ActivityJob,
    ActivityStop,
    StoppedNotification,
)
from swarm_consensus.features.fleet.schedules.messages import WallClockQuery, WallClockTime
from swarm_consensus.simulation.activities import VirtualActivities
from swarm_consensus.simulation.network import Faults, Network
from swarm_consensus.simulation.observer import Observer
from swarm_consensus.simulation.world import World

# Cache size; larger than the number of batches that can be in flight.
BATCHES_MAX = 1_000
# Cache size; larger than the number of log entries that a robot applies in one step.
COMMANDS_MAX = 5_000

# Typical queueing delay for the frames of 100 robots that share a radio.
SLOT_NS = 10 * MILLISECOND
# The wall clock at the start: Monday, 2026-01-05, 06:00 UTC.
START_S = 1_767_592_800
# Callback that receives (time in ns, robot, output).
Listener = Callable[[int, str, Output], None]


class CachingCodec(Codec[Any]):
    """
    The message codec, with a cache of recently decoded batches.

    Real robots each decode their own frames. In one process, 99 of 100 robots would repeat the same
    work; messages are immutable, so they can be shared.
    """

    def __init__(self) -> None:
        super().__init__(MESSAGE_KINDS)
        self._read: OrderedDict[bytes, tuple[BatchItem[Any], ...]] = OrderedDict()
        # Messages of the batches that contain only broadcasts.
        self._for_all: dict[bytes, tuple[Any, ...]] = {}

    def decode_batch(self, data: Buffer, receiver: str | None = None) -> tuple[Any, ...]:
        """Return the messages of a batch in their order, as `Codec` does."""
        if not isinstance(data, bytes):
            return super().decode_batch(data, receiver)
        messages = self._for_all.get(data)
        if messages is not None:
            return messages
        items = self._read.get(data)
        if items is None:
            items = self._read[data] = self.inspect_batch(data)
            if not any(item.to for item in items):
                self._for_all[data] = tuple(item.message for item in items)
            if len(self._read) > BATCHES_MAX:
                self._for_all.pop(self._read.popitem(last=False)[0], None)
        return tuple(
            [
                item.message
                for item in items
                if receiver is None or not item.to or receiver in item.to
            ]
        )


class CachingCommandCodec(Codec[AnyCommand]):
    """The codec of the log, with a cache for the same reason as `CachingCodec`."""

    def __init__(self) -> None:
        super().__init__(COMMAND_TABLE)
        self._cached = lru_cache(COMMANDS_MAX)(super().decode)

    def decode(self, data: Buffer) -> AnyCommand:
        """Decode one command, as `Codec` does."""
        return self._cached(bytes(data))


@cache
def shared_codecs() -> tuple[CachingCodec, CachingCommandCodec]:
    """Return the codecs for all swarms of this process; they are costly to build."""
    return CachingCodec(), CachingCommandCodec()


class BootSettings(Protocol):
    """Boot settings of one robot; `robot_settings.py` builds them from a file."""

    @property
    def config(self) -> RuntimeConfig:
        """Return the runtime configuration."""

    @property
    def keys(self) -> Keys | None:
        """Return the signing keys, or None if the swarm has no keys."""

    @property
    def missions(self) -> Registry:
        """Return the robot's mission and activity implementations."""


class SlottedRadio(Network):
    """
    A radio with slotted delivery and an optionally limited range.

    :param random: source of all randomness.
    :param loss: fraction of IP packets lost, 0..1; independent for each receiver.
    :param reach: whether a sender can currently reach a receiver, given their names.
    :raises ValueError: `loss` is outside 0..1.
    """

    def __init__(
        self, random: Random, loss: float = 0.0, reach: Callable[[str, str], bool] | None = None
    ) -> None:
        if not 0.0 <= loss <= 1.0:
            raise ValueError(f'loss is {loss}, must be from 0 to 1')
        super().__init__(random, Faults(loss=loss))
        self._reach = reach

    def passes(self, sender: str, receiver: str, packets: tuple[int, ...], now_ns: int) -> bool:
        """Decide at random whether a datagram arrives; out of range it never does."""
        in_range = self._reach is None or self._reach(sender, receiver)
        return in_range and super().passes(sender, receiver, packets, now_ns)

    def delays(self, sender: str, receiver: str, now_ns: int) -> list[int]:
        """Return one fixed delay: the slot determines when a frame arrives."""
        return [self.faults.delay_min_ns]


class InProcessSwarm:
    """
    The robots of a swarm in this process.

    :param robots: settings of each robot.
    :param seed: seed of all random choices.
    :param loss: fraction of IP packets that the radio loses.
    :param reach: see `SlottedRadio`; None puts all robots in range of each other.
    :param observer: receiver of all simulation events.
    :param slot_ns: frames arrive at the end of a slot of this length; longer ones save CPU time.
    :ivar world: the clock and the robots; use it to inject crashes, stalls and clock skew.
    :ivar radio: the network; use it to partition the swarm.
    :ivar clock_errors_s: how far the wall clock of each robot is ahead; only schedules read it.
    """

    def __init__(
        self,
        robots: Sequence[BootSettings],
        seed: int = 1,
        *,
        loss: float = 0.0,
        reach: Callable[[str, str], bool] | None = None,
        observer: Observer | None = None,
        slot_ns: int = SLOT_NS,
    ) -> None:
        self._listeners: list[Listener] = []
        self._statuses: dict[str, StatusReport] = {}
        self.clock_errors_s: dict[str, float] = {}
        registries = {each.config.robot: each.missions for each in robots}
        self.radio = SlottedRadio(Random(f'{seed}/radio'), loss, reach)
        codec, commands = shared_codecs()
        self.world = World(
            seed,
            [each.config for each in robots],
            listener=self._hear,
            observer=observer,
            overhear=False,
            keys={each.config.robot: each.keys for each in robots if each.keys is not None},
            missions=registries.__getitem__,
            slot_ns=slot_ns,
            codec=codec,
            commands=commands,
        )
        self.world.network = self.radio
        self._activities = {
            robot: VirtualActivities(self.world, robot, registry)
            for robot, registry in registries.items()
        }

    @property
    def robots(self) -> tuple[str, ...]:
        """Return the names of all robots."""
        return self.world.robots

    @property
    def now_s(self) -> float:
        """Return how much virtual time has passed, in s."""
        return self.world.now_ns / SECOND

    def listen(self, listener: Listener) -> None:
        """Register a listener for all future robot outputs, in order."""
        self._listeners.append(listener)

    def put(self, robot: str, item: Input) -> None:
        """Pass an input to a robot immediately, as its nodes would."""
        self.world.put(robot, item)

    def run(self, seconds: float) -> None:
        """Advance virtual time."""
        self.world.run(self.world.now_ns + round(seconds * SECOND))

    def crash(self, robot: str) -> None:
        """Crash a robot, along with its running activities."""
        self._activities[robot].lose()
        self._statuses.pop(robot, None)
        self.world.crash(robot)

    def status(self, robot: str) -> StatusReport | None:
        """Return a robot's latest status, or None if it has reported none since boot."""
        return self._statuses.get(robot)

    @property
    def leader(self) -> str:
        """Return the leader of the newest reported term, or '' if there is none."""
        told = [each.status for each in self._statuses.values()]
        return max(told, key=lambda status: status.term).leader if told else ''

    def run_until_led(self, seconds_max: float = 30.0) -> str:
        """
        Run until a majority follows one leader, and return its name.

        :raises TimeoutError: this does not happen within `seconds_max`.
        """
        until_s = self.now_s + seconds_max
        while self.now_s < until_s:
            self.run(0.1)
            leader = self.leader
            following = sum(each.status.leader == leader for each in self._statuses.values())
            if leader and 2 * following > len(self.robots):
                return leader
        raise TimeoutError(f'the robots follow no leader after {seconds_max:g} s')

    def _hear(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, StatusReport):
            self._statuses[robot] = output
        elif isinstance(output, ActivityJob | ActivityStop | StoppedNotification):
            self._activities[robot].hear(output)
        elif isinstance(output, WallClockQuery):
            time_s = START_S + now_ns / SECOND + self.clock_errors_s.get(robot, 0.0)
            self.world.at(now_ns, lambda: self.put(robot, WallClockTime(int(time_s * 1e3))))
        for listener in self._listeners:
            listener(now_ns, robot, output)


class Decisions:
    """
    A listener that records the decisions reported by robots.

    :ivar first: by subject, the time in ns and the first decision that any robot reported.
    :ivar told: by subject and robot, the latest decision.
    :ivar contradictions: subjects for which two robots reported different decisions at one
        revision.
    """

    def __init__(self) -> None:
        self.first: dict[str, tuple[int, DecisionMade]] = {}
        self.told: dict[str, dict[str, DecisionMade]] = {}
        self.contradictions: set[str] = set()
        self._choices: dict[tuple[str, int], str] = {}

    def __call__(self, now_ns: int, robot: str, output: Output) -> None:
        """Handle an output of a robot."""
        if not isinstance(output, DecisionMade) or not output.decision.status.answered:
            return
        decision = output.decision
        self.first.setdefault(decision.subject, (now_ns, output))
        self.told.setdefault(decision.subject, {})[robot] = output
        choice = revision_choice(decision)
        if self._choices.setdefault((decision.subject, decision.revision), choice) != choice:
            self.contradictions.add(decision.subject)
