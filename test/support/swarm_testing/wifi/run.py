"""Runs a workload on a channel: boots the swarm, starts the load, and collects the figures."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import math
from random import Random
from typing import Any

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.radio.pacing.marks import dscp_by_class
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.features.stop.messages import StopRequest
from swarm_consensus.simulation.access_point import ACCESS_POINT, SharedChannel
from swarm_testing.keyed_swarm import swarm_keys
from swarm_testing.wifi.channels import OpenChannel, fast_channel
from swarm_testing.wifi.dds_world import DdsWorld
from swarm_testing.wifi.figures import Figures, nearest_rank
from swarm_testing.wifi.witness import SCENE_NS, STOP, Witness, scene_label, scene_question
from swarm_testing.wifi.workload import LABELS, MANY_LABELS, SWARM, TIMED, Workload

# The swarm has formed once it has been complete for this long.
FORMED_S = 3
FORMING_S_MAX = 60
# The beliefs of one timed decision reach the robots within this time.
SPREAD_S = 0.002
# The video sends a burst for each image, and never backs off.
VIDEO_HZ = 30
VIDEO_PACKET_BYTES = 1_400


def measure(workload: Workload, open_channel: OpenChannel = fast_channel) -> Figures:
    """
    Run a workload, and return its figures.

    :raises RuntimeError: the swarm did not form.
    """
    return Run(workload, open_channel).measure()


def _settled_s(is_bad: list[bool]) -> float | None:
    """Return the end of the first second after the last bad one."""
    if not is_bad:
        return None
    last = max((second for second, bad in enumerate(is_bad, 1) if bad), default=0)
    return math.inf if is_bad[-1] else last + 1


class Run:
    """A swarm that has formed and has just moved to the channel; faults can be added to `world`."""

    def __init__(self, workload: Workload, open_channel: OpenChannel = fast_channel) -> None:
        self._workload = workload
        self._random = Random(workload.seed)
        self.asked_ns: dict[str, int] = {}
        self.witness = Witness()
        self.world = self._boot()
        self._wait_until_formed()
        self._channel = self._attach(open_channel)
        self.witness.counts_health = True

    def measure(self) -> Figures:
        """Start the load, and return the figures."""
        workload, world, witness = self._workload, self.world, self.witness
        self._spend(workload.warm / 2)
        self._start_load()
        self._spend(workload.warm / 2)

        began_ns, busy_ns, packets = world.now_ns, self._channel.busy_ns, world.packets.copy()
        sent, arrived = world.frames_sent, len(world.delays_ns)
        for number in range(round(workload.seconds * workload.decisions)):
            delay_s = (number + self._random.random()) / workload.decisions
            self._after(delay_s, partial(self._ask, f'{TIMED}/{number}'))
        self._spend(workload.seconds)
        ended_ns = world.now_ns
        airtime = (self._channel.busy_ns - busy_ns) / (ended_ns - began_ns)
        packets = world.packets - packets
        delays_ms = [delay_ns / MILLISECOND for delay_ns in world.delays_ns[arrived:]]
        lost = max(0, 1 - len(delays_ms) / max(1, world.frames_sent - sent))

        if workload.stop:
            self._request_stop()
        self._spend(workload.drain)
        waits_ms = [witness.waits_ms(*asked) for asked in self.asked_ns.items()]
        decisions_ms = [round(max(waits), 1) for waits in waits_ms]
        unanswered = sum(waits.count(math.inf) for waits in waits_ms)
        scenes_ms = self._scene_waits_ms(began_ns, ended_ns)
        stops_ms = witness.waits_ms(STOP, ended_ns, list(filter(world.up, world.robots)))
        recovery = self._disturb()
        return Figures(
            **recovery,
            p50_ms=nearest_rank(decisions_ms, 50),
            p95_ms=nearest_rank(decisions_ms, 95),
            unanswered_percent=round(100 * unanswered / max(1, len(waits_ms)) / workload.robots, 2),
            scene_p50_ms=nearest_rank(scenes_ms, 50),
            scene_p95_ms=nearest_rank(scenes_ms, 95),
            stop_ms=round(max(stops_ms), 1) if workload.stop else None,
            airtime_percent=round(100 * airtime, 1),
            packets_per_s=round(packets.total() / workload.seconds),
            packets_per_s_by_class={
                kind: round(total / workload.seconds) for kind, total in sorted(packets.items())
            },
            lost_percent=round(100 * lost, 1),
            one_way_p50_ms=nearest_rank(delays_ms, 50),
            one_way_p95_ms=nearest_rank(delays_ms, 95),
            quorum_losses=witness.quorum_losses,
            new_leaders=witness.new_leaders,
            suspected=witness.news['SUSPECTED'],
            dead=witness.news['DIED'],
            not_alive=witness.not_alive,
            findings={code: len(robots) for code, robots in witness.findings.items()},
            decisions_ms=decisions_ms,
        )

    def _disturb(self) -> dict[str, Any]:
        """Let the radio fail, and return the figures of the recovery."""
        workload, world, witness = self._workload, self.world, self.witness
        if workload.outage:
            robots = self._random.sample(world.robots, workload.robots)
            halves = [robots[::2], robots[1::2]]
            world.network.split(halves if workload.split else [[robot] for robot in robots])
            self._spend(workload.outage)
            world.network.mend()
        deaths = witness.news['DIED']
        incomplete, troubled, packets = [], [], [world.packets.total()]
        for _ in range(workload.recovery):
            before = witness.news['SUSPECTED'] + witness.news['DIED']
            self._spend(1)
            incomplete.append(
                any(len(x.alive) < workload.robots for x in witness.statuses.values())
            )
            troubled.append(witness.news['SUSPECTED'] + witness.news['DIED'] > before)
            packets.append(world.packets.total())
        return {
            'complete_s': _settled_s(incomplete),
            'calm_s': _settled_s(troubled),
            'late_deaths': witness.news['DIED'] - deaths,
            'final_packets_per_s': (packets[-1] - packets[-3]) // 2 if len(packets) > 2 else None,
        }

    def _request_stop(self) -> None:
        workload, world = self._workload, self.world
        if workload.stop_without_leader:
            world.crash(self.witness.statuses[world.robots[-1]].leader)
        request = StopRequest(0, True, round(workload.stop_timeout * SECOND))
        for robot in filter(world.up, world.robots[-workload.stop_origins :]):
            world.put(robot, request)

    def _boot(self) -> DdsWorld:
        configs = self._workload.configs()
        robots = [config.robot for config in configs]
        keys = swarm_keys(robots, {}, dealt_for=SWARM) if self._workload.keys else {}
        world = DdsWorld(self._workload.seed, self.witness, keys)
        for config in configs:
            world.add(config)
            # Robots that boot together would tick together, and their packets would collide.
            world.run(world.now_ns + self._random.randrange(SECOND // len(configs)))
        return world

    def _wait_until_formed(self) -> None:
        robots, complete_s = self._workload.robots, 0
        for _ in range(FORMING_S_MAX):
            self._spend(1)
            statuses = self.witness.statuses.values()
            ready = sum(status.has_quorum and len(status.alive) == robots for status in statuses)
            complete_s = complete_s + 1 if ready == robots else 0
            if complete_s >= FORMED_S and not (self._workload.settled and self._has_gossip()):
                return
        raise RuntimeError(f'the swarm did not form within {FORMING_S_MAX} s')

    def _has_gossip(self) -> bool:
        runtimes = map(self.world.runtime, self.world.robots)
        return any(runtime._parts.swim._swim.queued_updates for runtime in runtimes)

    def _attach(self, open_channel: OpenChannel) -> SharedChannel:
        workload = self._workload
        robots = self.world.robots
        marks = None
        if len(workload.marks) == 1:
            marks = dict.fromkeys(TrafficClass, workload.marks[0])
        elif workload.marks:
            marks = dict(zip(TrafficClass, workload.marks, strict=True))
        tables = [marks or dscp_by_class(robot, robots) for robot in robots]
        laptops = [workload.robots] if workload.video else []
        channel = open_channel(
            workload.robots + len(laptops),
            seed=workload.seed,
            now_ns=self.world.now_ns,
            priorities={0, *(dscp >> 3 for table in tables for dscp in table.values())},
            distant=laptops,
        )
        self.world.network.marks = marks
        self.world.attach(channel)
        return channel

    def _start_load(self) -> None:
        workload = self._workload
        for robot in self.world.robots:
            for subject in workload.scene_subjects:
                delay_s = self._random.random() / workload.hz
                self._after(delay_s, partial(self._capture, robot, subject))
        if workload.video:
            self._send_video()

    def _capture(self, robot: str, subject: str) -> None:
        """Give a robot the next belief of one camera, which obeys `flow`."""
        random = self._random
        if self._workload.dissenters:
            scores = [random.gauss(0, 1) for _ in range(MANY_LABELS)]
            is_dissenter = robot in self.world.robots[: self._workload.dissenters]
            scores[is_dissenter] = math.log(MANY_LABELS) + 5
            self.world.put(robot, BeliefSeen(subject, 0, tuple(scores), 0))
        elif self._workload.changing:
            self._believe(robot, subject, random.randrange(len(LABELS)), random.uniform(0.5, 0.99))
        else:
            label = scene_label(self.world.now_ns)
            self._believe(robot, subject, label, random.uniform(0.85, 0.95))
        hz = min(self._workload.hz, self.witness.rates_max_hz.get(robot) or math.inf)
        self._after(random.uniform(0.95, 1.05) / hz, partial(self._capture, robot, subject))

    def _ask(self, subject: str) -> None:
        self.asked_ns[subject] = self.world.now_ns
        for robot in self.world.robots:
            believe = partial(self._believe, robot, subject, 0, self._random.uniform(0.85, 0.95))
            self._after(self._random.uniform(0, SPREAD_S), believe)

    def _believe(self, robot: str, subject: str, label: int, probability: float) -> None:
        values = [math.log((1 - probability) / (len(LABELS) - 1))] * len(LABELS)
        values[label] = math.log(probability)
        self.world.put(robot, BeliefSeen(subject, 0, tuple(values), 0))

    def _send_video(self) -> None:
        laptop = self._workload.robots
        for _ in range(round(self._workload.video * 1e6 / 8 / VIDEO_PACKET_BYTES / VIDEO_HZ)):
            self._channel.send(self.world.now_ns, ACCESS_POINT, laptop, VIDEO_PACKET_BYTES, 0, None)
        self._after(1 / VIDEO_HZ, self._send_video)

    def _scene_waits_ms(self, began_ns: int, ended_ns: int) -> list[float]:
        """Return each robot's time to follow each change of a scene during the measurement."""
        if self._workload.changing or self._workload.dissenters:
            return []
        return [
            wait_ms
            for changed_ns in range(began_ns + -began_ns % SCENE_NS, ended_ns, SCENE_NS)
            for subject in self._workload.scene_subjects
            for wait_ms in self.witness.waits_ms(scene_question(subject, changed_ns), changed_ns)
        ]

    def _after(self, seconds: float, action: Callable[[], None]) -> None:
        self.world.at(self.world.now_ns + round(seconds * SECOND), action)

    def _spend(self, seconds: float) -> None:
        self.world.run(self.world.now_ns + round(seconds * SECOND))
