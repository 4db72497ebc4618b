"""
A swarm on virtual time.

Each robot is a real `RobotRuntime` with its own memory disk and clock. It steps when an input
arrives or a tick is due. Steps are instantaneous: time passes only between them. A fuse can cut the
power within a step. With a slow disk, frames sent after a write are delayed until it completes, and
inputs are queued.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
import heapq
from random import Random
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.decide.runtime.waited_inputs import input_after_wait
from swarm_consensus.core.log.state.commands import COMMANDS, AnyCommand
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import FrameArrived, Input, Output, RestartRequired
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.pacing.budget import wire_bytes
from swarm_consensus.core.radio.pacing.marks import dscp_by_class
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.frame import (
    Frame,
    TrafficClass,
    carries_only_key,
    direct_receiver,
    is_encrypted,
)
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.core.storage.memory import DiskCopy, MemoryDisk, SimulatedCrash
from swarm_consensus.core.storage.recovery import open_recovering
from swarm_consensus.features.models.chunks import MemoryChunks
from swarm_consensus.simulation.access_point import SharedChannel
from swarm_consensus.simulation.fuse import Fuse
from swarm_consensus.simulation.host import Host
from swarm_consensus.simulation.network import Faults, Network
from swarm_consensus.simulation.observer import Observer

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.missions.engine.registry import Registry
    from swarm_consensus.features.models.runtime.setup import ModelSetup

# Minimum sleep, so that a robot whose tick is due now is not woken forever at the same instant.
SLEEP_NS_MIN = 1_000


class World:
    """
    Robots, network and time of one simulation.

    :param seed: seed of all random choices.
    :param configs: configuration of each robot.
    :param listener: called with (time in ns, robot, output) for every robot output.
    :param observer: receiver of all simulation events.
    :param overhear: whether a non-direct frame for one robot is also delivered to the others, which
        drop it unread. Disabling it speeds up a run; the radio carries the copies either way.
    :param keys: keys by robot name; unlisted robots have none.
    :param models: models shared by all robots.
    :param missions: called at boot with a robot's name; returns its missions and activities.
    :param slot_ns: slot length. Frames arrive at the end of a slot and are processed in one step,
        as when a real robot wakes up to several; 0 delivers each separately.
    :param codec: codec that robots use to decode frames.
    :param stations: whether robots accept the calls of stations.
    :param commands: codec that robots use for the commands in the log.
    """

    def __init__(
        self,
        seed: int,
        configs: Sequence[RuntimeConfig],
        faults: Faults = Faults(),  # noqa: B008
        listener: Callable[[int, str, Output], None] | None = None,
        observer: Observer | None = None,
        overhear: bool = True,
        keys: Mapping[str, Keys] | None = None,
        models: Sequence[ModelSetup] = (),
        missions: Callable[[str], Registry] | None = None,
        slot_ns: int = 0,
        codec: Codec[Any] = MESSAGES,
        stations: bool = False,
        commands: Codec[AnyCommand] = COMMANDS,
    ) -> None:
        self.now_ns = 0
        self.steps = 0
        self.observer = observer or Observer()
        self._random = Random(seed)
        self.network = Network(Random(self._random.getrandbits(64)), faults)
        self._listeners = [] if listener is None else [listener]
        self._overhear = overhear
        self._keys = dict(keys or {})
        self._models = tuple(models)
        self._missions = missions
        self._slot_ns = slot_ns
        self._codec = codec
        self._commands = commands
        self._stations = stations
        self._agenda: list[tuple[int, int, Callable[[], None]]] = []
        self._count = 0
        self._hosts: dict[str, Host] = {}
        # By robot name and place: two places may have robots of the same name.
        self._named: dict[str, dict[str, Host]] = {}
        for config in configs:
            self.add(config)

    @property
    def robots(self) -> tuple[str, ...]:
        """Return the names of all robots, up or down."""
        return tuple(self._hosts)

    def listen(self, listener: Callable[[int, str, Output], None]) -> None:
        """Add a listener; see the class's parameter."""
        self._listeners.append(listener)

    def add(self, config: RuntimeConfig, place: str = '') -> None:
        """
        Add a robot to the world and boot it.

        :param place: the robot's id in the world; '' uses its name. Distinct places allow two
            robots with the same name.
        """
        place = place or config.robot
        self._hosts[place] = Host(self, place, config, self._keys.get(config.robot))
        self._index_names()
        self.start(place)

    def configure(self, robot: str, change: Callable[[RuntimeConfig], RuntimeConfig]) -> None:
        """Change a robot's configuration, effective from its next boot."""
        host = self._hosts[robot]
        host.config = change(host.config)
        self._index_names()

    def _index_names(self) -> None:
        self._named = {}
        for place, host in self._hosts.items():
            self._named.setdefault(host.config.robot, {})[place] = host

    def config(self, robot: str) -> RuntimeConfig:
        """Return the settings of a robot."""
        return self._hosts[robot].config

    def disk(self, robot: str) -> MemoryDisk:
        """Return a robot's disk, for fault injection."""
        return self._hosts[robot].disk

    def replace_disk(self, robot: str, clock_ms: int | None = None) -> None:
        """
        Replace the disk of a stopped robot with an empty one.

        :param clock_ms: new value of the robot's wall clock, which counts boots; None leaves it
            unchanged.
        """
        host = self._hosts[robot]
        host.use(MemoryDisk())
        if clock_ms is not None:
            host.boots = clock_ms

    def put_back(self, robot: str, copy: DiskCopy) -> None:
        """Restore an older copy to the disk of a stopped robot."""
        self._hosts[robot].disk.restore(copy)
        self.observer.rolled_back(self.now_ns, robot)

    def runtime(self, robot: str) -> RobotRuntime | None:
        """Return a robot's runtime for inspection, or None while it is down."""
        return self._hosts[robot].runtime

    def up(self, robot: str) -> bool:
        """Return whether a robot is running."""
        return self._hosts[robot].runtime is not None

    def boots(self, robot: str) -> int:
        """Return how often a robot was started."""
        return self._hosts[robot].boots

    def stalled(self, robot: str) -> bool:
        """Return whether a robot is stalled."""
        return self._hosts[robot].stalled

    # -- robot lifecycle and faults ----------------------------------------------------------------

    def start(self, robot: str, again: RestartRequired = RestartRequired(0, '')) -> bool:  # noqa: B008
        """
        Boot a robot from its disk; return False if the disk is full.

        :param again: the restart request that ended its last boot, if any.
        """
        host = self._hosts[robot]
        host.boots += 1
        host.fuse = None
        try:
            now_ms = max(host.boots, again.above + 1)
            opened = open_recovering(host.disk, robot=robot, now_ms=now_ms, forgot=again.forgot)
        except StorageFull:
            return False
        try:
            runtime = RobotRuntime(
                host.config,
                clock=host.clock,
                transport=host,
                storage=opened.storage,
                incarnation=opened.incarnation,
                restored=opened.restored,
                random=Random(self._random.getrandbits(64)),
                records=opened.records,
                records_lost=opened.records_lost,
                before=opened.before,
                keys=host.keys,
                models=self._models,
                chunks=host.chunks,
                missions=None if self._missions is None else self._missions(robot),
                codec=self._codec,
                commands=self._commands,
                stations=self._stations,
            )
        except StorageFull:
            opened.storage.close()
            return False
        host.runtime = runtime
        self.observer.booted(self.now_ns, robot, runtime, opened.restored)
        self._sleep(host)
        return True

    def crash(self, robot: str, where: str = '') -> None:
        """Crash a robot; unsynced data is lost."""
        host = self._hosts[robot]
        host.runtime = None
        host.fuse = None
        host.stalled = False
        host.writes_until_ns = 0
        host.waiting.clear()
        host.planned_ns = -1
        host.disk.crash()
        self.observer.crashed(self.now_ns, robot, where)

    def leave(self, robot: str) -> None:
        """Shut a robot down cleanly, announcing its departure."""
        host = self._hosts[robot]
        if host.runtime is not None:
            host.runtime.announce_shutdown()
            host.runtime.close()
            self.crash(robot)

    def arm(self, robot: str, fuse: Fuse | None) -> None:
        """Schedule a power failure at a crash point; None cancels it."""
        self._hosts[robot].fuse = fuse

    def skew(self, robot: str, permille: int) -> None:
        """Set a robot's clock rate, in thousandths of the true rate."""
        self._hosts[robot].clock.run_at(permille)

    def slow_disk(self, robot: str, write_ns: int) -> None:
        """Set the duration of each write to a robot's disk."""
        self._hosts[robot].write_ns = write_ns

    def pause_disk(self, robot: str, until_ns: int) -> None:
        """Let no write to a robot's disk complete before a time."""
        self._hosts[robot].disk_paused_until_ns = until_ns

    def writes_until_ns(self, robot: str) -> int:
        """Return when a robot's last write completes; a real one publishes only after that."""
        return self._hosts[robot].writes_until_ns

    def stall(self, robot: str) -> None:
        """Stall a robot; its inputs are queued."""
        self._hosts[robot].stalled = True

    def resume(self, robot: str) -> None:
        """Resume a stalled robot and deliver its queued inputs in one step."""
        host = self._hosts[robot]
        if host.stalled:
            host.stalled = False
            self._step_with_waiting_inputs(host)

    def chunks(self, robot: str) -> MemoryChunks:
        """Return the model chunks that a robot holds."""
        return self._hosts[robot].chunks

    def put(self, robot: str, item: Input) -> None:
        """Pass an input to a robot now; it is dropped if the robot is down."""
        self._step(self._hosts[robot], [item])

    def put_in_slot(self, robot: str, item: Input) -> None:
        """Pass an input at the end of the slot, together with its frames; this saves a step."""
        self._deliver(self._hosts[robot], item, self.now_ns)

    # -- time -----------------------------------------------------------------------------------

    def at(self, time_ns: int, action: Callable[[], None]) -> None:
        """Schedule an action, after those already scheduled for the same time."""
        self._count += 1
        heapq.heappush(self._agenda, (time_ns, self._count, action))

    def run(self, until_ns: int) -> None:
        """Advance time to `until_ns`."""
        if self.network.access_point is not None:
            self._run_channel(self.network.access_point, until_ns)
        self._run_agenda(until_ns)

    def _run_channel(self, channel: SharedChannel, until_ns: int) -> None:
        """Advance the channel and the agenda in lockstep."""
        agenda = self._agenda
        while self.now_ns < until_ns:
            due_ns = min(agenda[0][0], until_ns) if agenda else until_ns
            self.now_ns, arrivals = channel.run(max(due_ns, self.now_ns))
            for on_arrival in arrivals:
                on_arrival()
            self._run_agenda(self.now_ns)

    def _run_agenda(self, until_ns: int) -> None:
        agenda = self._agenda
        while agenda and agenda[0][0] <= until_ns:
            time_ns, _, action = heapq.heappop(agenda)
            if time_ns > self.now_ns:
                self.now_ns = time_ns
            action()
        self.now_ns = until_ns

    def _readable(self, sender: str, frames: Sequence[Frame]) -> Sequence[Frame]:
        """Return the frames that have messages, as they were before their encryption."""
        cipher = self._hosts[sender].cipher if sender in self._hosts else None
        if cipher is None:
            return frames
        with_messages = (frame for frame in frames if not carries_only_key(frame))
        return [cipher.decrypt_own(x) if is_encrypted(x.signature) else x for x in with_messages]

    def broadcast(self, sender: str, frames: Sequence[Frame]) -> None:
        """Deliver each direct frame to its receiver, and any other frame to all other robots."""
        now_ns, network = self.now_ns, self.network
        self.observer.sent(now_ns, sender, self._readable(sender, frames))
        for header, batch, signature in frames:
            arrival = FrameArrived(header, batch, signature)
            size = wire_bytes(len(header.sender), len(header.to), len(batch), len(signature))
            packets = network.packets_of(sender, size)
            if network.access_point is not None:
                self._relay(sender, arrival, packets)
                continue
            direct = direct_receiver(header)
            for place, host in (self._named.get(direct, {}) if direct else self._hosts).items():
                if place == sender:
                    continue
                # No copy is transmitted for a robot that is down, but it may boot before the frame
                # arrives.
                copied = direct or host.runtime is not None
                wait_ns = network.transmit(sender, packets, now_ns) if copied else 0
                if wait_ns is None or not direct and self._is_spared(header.to, host.config.robot):
                    continue
                if network.passes(sender, place, packets, now_ns + wait_ns):
                    for delay_ns in network.delays(sender, place, now_ns + wait_ns):
                        self._deliver(host, arrival, now_ns + wait_ns + delay_ns)

    def _relay(self, sender: str, arrival: FrameArrived, packets: tuple[int, ...]) -> None:
        """Send a copy of a frame through the access point to each receiver that is running."""
        dscp = self._dscp(sender, TrafficClass(arrival.header.traffic_class))
        direct = direct_receiver(arrival.header)
        for place, host in (self._named.get(direct, {}) if direct else self._hosts).items():
            if place != sender and host.runtime is not None:
                spared = not direct and self._is_spared(arrival.header.to, host.config.robot)
                land = None if spared else partial(self._land, sender, host, arrival, packets)
                self.network.relay(
                    sender, place, packets, dscp=dscp, now_ns=self.now_ns, on_arrival=land
                )

    def _dscp(self, sender: str, traffic_class: TrafficClass) -> int:
        config = self._hosts[sender].config
        return (self.network.marks or dscp_by_class(config.robot, config.robots))[traffic_class]

    def _land(
        self, sender: str, host: Host, arrival: FrameArrived, packets: tuple[int, ...]
    ) -> None:
        """Apply the network's faults to a frame that the access point has delivered."""
        if self.network.passes(sender, host.place, packets, self.now_ns):
            for delay_ns in self.network.delays(sender, host.place, self.now_ns):
                self._deliver(host, arrival, self.now_ns + delay_ns)

    def _is_spared(self, to: str, robot: str) -> bool:
        """Return whether delivery can be skipped because the frame is for another robot."""
        return to not in ('', robot) and not self._overhear

    def _deliver(self, host: Host, arrival: Input, time_ns: int) -> None:
        """Schedule an arrival for a time, or for the end of that time's slot."""
        if not self._slot_ns:
            self.at(time_ns, partial(self._arrive, host, [arrival]))
            return
        ends_ns = -(-time_ns // self._slot_ns) * self._slot_ns
        waiting = host.arriving.get(ends_ns)
        if waiting is None:
            host.arriving[ends_ns] = [arrival]
            self.at(ends_ns, partial(self._end_slot, host, ends_ns))
        else:
            waiting.append(arrival)

    def _end_slot(self, host: Host, ends_ns: int) -> None:
        """Deliver the frames of a slot together."""
        self._arrive(host, host.arriving.pop(ends_ns))

    def _arrive(self, host: Host, inputs: list[Input]) -> None:
        """Step a robot; a roaming gap also loses the frames that were in flight when it began."""
        if self.network.roams(host.place, self.now_ns):
            inputs = [each for each in inputs if not isinstance(each, FrameArrived)]
        self._step(host, inputs)

    def _wake(self, host: Host, time_ns: int) -> None:
        """Run a robot's due timers, unless this wake-up was superseded."""
        if host.planned_ns != time_ns or host.runtime is None:
            return
        host.planned_ns = -1
        if host.due_ns > self.now_ns:
            self._plan(host)
        elif self._slot_ns < host.config.tick_ns or time_ns not in host.arriving:
            self._step(host, [])

    def _sleep(self, host: Host) -> None:
        runtime = host.runtime
        if runtime is None:
            return
        sleep_ns = host.clock.to_world_ns(runtime.sleep_ns())
        host.due_ns = self.now_ns + max(sleep_ns, SLEEP_NS_MIN)
        if host.planned_ns < 0 or host.due_ns < host.planned_ns:
            self._plan(host)

    def _plan(self, host: Host) -> None:
        host.planned_ns = host.due_ns
        self.at(host.due_ns, partial(self._wake, host, host.due_ns))

    def _step_with_waiting_inputs(self, host: Host) -> None:
        waiting = host.waiting
        host.waiting = []
        inputs = [input_after_wait(item, self.now_ns - since_ns) for item, since_ns in waiting]
        self._step(host, inputs)

    def _step(self, host: Host, inputs: list[Input]) -> None:
        runtime = host.runtime
        if runtime is None:
            return
        if host.stalled or self.now_ns < host.writes_until_ns:
            host.waiting += [(item, self.now_ns) for item in inputs]
            return
        self.steps += 1
        try:
            outputs = runtime.step(inputs)
            runtime.flush()
        except SimulatedCrash as crash:
            self.observer.stepped(self.now_ns, host.place, ())
            self.crash(host.place, str(crash))
            return
        self.observer.stepped(self.now_ns, host.place, outputs)
        if self._listeners:
            for output in outputs:
                for listener in self._listeners:
                    listener(self.now_ns, host.place, output)
                if isinstance(output, RestartRequired):
                    self.crash(host.place, 'begins again')
                    self.start(host.place, output)
        if host.runtime is runtime:
            if self.now_ns < host.writes_until_ns:
                self._write_on(host, runtime)
            else:
                self._sleep(host)

    def _write_on(self, host: Host, runtime: RobotRuntime) -> None:
        """Wait for a slow write while the robot sends a keepalive each heartbeat (driver.py)."""
        heartbeat_ns = host.config.heartbeat_ticks * host.config.tick_ns

        def go_on() -> None:
            if host.runtime is not runtime:
                return
            if self.now_ns < host.writes_until_ns:
                if not host.stalled:
                    host.stands_in = True
                    runtime.send_keepalive()
                    host.stands_in = False
                self._write_on(host, runtime)
            else:
                self._step_with_waiting_inputs(host)

        self.at(min(self.now_ns + heartbeat_ns, host.writes_until_ns), go_on)
