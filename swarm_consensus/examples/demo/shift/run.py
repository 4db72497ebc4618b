"""Runs the schedules of a swarm.yaml with faults, and checks the robots by their true state."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum
from functools import partial
import math
from random import Random
import re

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.schedules.definition import next_after
from swarm_consensus.features.schedules.protocol.table import ScheduleSpec, ScheduleTable
from swarm_consensus.features.site.checks import site_settings
from swarm_consensus.features.tasks.messages import TaskChanged
from swarm_consensus.features.tasks.protocol.record import TaskStatus
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.shift import fleet_of
from swarm_consensus.simulation.in_process import START_S, InProcessSwarm
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.robot_settings import settings_of

# The shift begins this long before 06:00, so that the schedules exist by then.
EARLY_S = 15.0
# An occurrence must have begun this long after its time, unless its overlap policy prevents that.
LATE_S = 30.0
# How long a kill or a split lasts, and how long findings about it may remain.
FAULT_S, RECOVERY_S = 60.0, 60.0
# A passage is at most this wide. A robot without a task may stand in one this long.
PASSAGE_M, IDLE_S = 2.2, 60.0


class ShiftFault(Enum):
    """What can happen during a shift. A killed robot boots again after FAULT_S."""

    LEADER = 'the leader {} is killed'
    KILL = '{} is killed'
    SPLIT = 'the radio is split: {} cannot reach the others'
    DEATH = '{} dies in an aisle, and stays there'


@value
class ShiftResult:
    """
    The figures of a shift; docs/shift.md defines them.

    :param calls: the text of the first finding of each code that no fault explains.
    :param events: the faults that were injected, with their times in s.
    """

    seconds: float
    done: int
    failed: int
    begun: int
    due: int
    contacts: int
    charges: int
    lowest: float
    empty: int
    idle_in_passage: int
    calls: dict[str, str]
    events: tuple[tuple[float, str], ...]

    @property
    def faults(self) -> int:
        """The number of things that must not happen."""
        work = self.failed + self.due - self.begun
        return work + self.contacts + self.empty + self.idle_in_passage + len(self.calls)


class UnattendedShift:
    """
    A fleet whose only work comes from its schedules. Nobody helps it.

    :param faults: each with its time in s. A death waits until a robot drives through a passage.
    :raises ValueError: the file has no site, or its robots do not fit.
    :ivar task_m: the distance that robots have driven while they had a task.
    """

    def __init__(self, file: Swarm, faults: Sequence[tuple[float, ShiftFault]]) -> None:
        site, seed = (
            site_settings(file).load(),
            SimulationSettings.from_values(file.simulation).seed,
        )
        if site is None:
            raise ValueError('a shift needs a `site` with a map, as in worlds/shift/swarm.yaml')
        self.site, self._random = site, Random(f'{seed}/shift')
        robots = settings_of(file)
        # With slots as long as a tick, a robot needs only one step for each.
        self.swarm = swarm = InProcessSwarm(robots, seed, slot_ns=robots[0].config.tick_ns)
        swarm.clock_errors_s = dict.fromkeys(swarm.robots, -EARLY_S)
        self.fleet = fleet_of(swarm, file, site, self._random)
        self.events: list[tuple[float, str]] = []
        self.dead: list[str] = []
        self.done = self.failed = self._charges = self._ended_index = 0
        self.task_m, self._lowest, self._calm_s = 0.0, 1.0, 0.0
        self._calls: dict[str, str] = {}
        self._empty: set[str] = set()
        self._idle: set[str] = set()
        self._ended: set[str] = set()
        self._on_power: set[str] = set()
        self._driven_m = dict.fromkeys(swarm.robots, 0.0)
        self._active_s = dict.fromkeys(swarm.robots, 0.0)
        for time_s, fault in faults:
            swarm.world.at(round(time_s * SECOND), partial(self._inject, fault))
        swarm.listen(self._on_output)
        self._check()

    def result(self) -> ShiftResult:
        """Return the figures so far."""
        runtimes = filter(None, map(self.swarm.world.runtime, self.swarm.robots))
        states = sorted((each.state for each in runtimes), key=lambda each: each.index)
        rows = [row for each in states[-1:] for row in each.of(ScheduleTable).rows.values()]
        begun, floor = sum(each.started for each in rows), self.fleet.floor
        # The schedules' own counts would not show that they have stopped.
        start_s, now_s = START_S - EARLY_S, self.swarm.now_s
        due = sum(_occurrences(each.spec, start_s, start_s + now_s - LATE_S) for each in rows)
        due -= sum(each.skipped + bool(each.buffered) for each in rows)
        return ShiftResult(
            self.swarm.now_s,
            self.done,
            self.failed,
            begun,
            max(begun, due),
            floor.robot_contacts + floor.wall_contacts,
            self._charges,
            self._lowest,
            len(self._empty),
            len(self._idle),
            dict(self._calls),
            tuple(self.events),
        )

    def _on_output(self, now_ns: int, robot: str, output: Output) -> None:
        if not isinstance(output, TaskChanged) or not output.record.status.ended:
            return
        # Every robot reports each end, and again when it replays its log.
        record = output.record
        if record.changed_index > self._ended_index:
            self._ended_index, self._ended = record.changed_index, set()
        if record.changed_index == self._ended_index and record.name not in self._ended:
            self._ended.add(record.name)
            self.done += record.status is TaskStatus.DONE
            self.failed += record.status is not TaskStatus.DONE

    def _inject(self, fault: ShiftFault) -> None:
        swarm, fleet, world = self.swarm, self.fleet, self.swarm.world
        alive = [name for name in swarm.robots if world.up(name)]
        self._random.shuffle(alive)
        if fault is ShiftFault.LEADER:
            alive = [name for name in alive if name == swarm.leader]
        elif fault is ShiftFault.DEATH:
            alive = [name for name in alive if self._may_die(fleet.robots[name].body)]
        if not alive:
            world.at(world.now_ns + SECOND, partial(self._inject, fault))
            return
        chosen, end_ns = alive[:1], world.now_ns + round(FAULT_S * SECOND)
        if fault is ShiftFault.SPLIT:
            chosen = sorted(alive[: max(1, len(alive) // 2)])
            swarm.radio.split([chosen, [name for name in swarm.robots if name not in chosen]])
            world.at(end_ns, swarm.radio.heal)
        else:
            fleet.power_off(chosen[0])
            if fault is ShiftFault.DEATH:
                self.dead += chosen
            else:
                world.at(end_ns, partial(fleet.power_on, chosen[0]))
        self._calm_s = swarm.now_s + FAULT_S + RECOVERY_S
        self.events.append((swarm.now_s, fault.value.format(', '.join(chosen))))

    def _may_die(self, body: KinematicBody) -> bool:
        # On a location, it would also block every task there.
        apart = all(math.dist(body.at[:2], each.point) > 2.5 for each in self.site.locations)
        return apart and body.velocity[0] > 0.0 and self._in_passage(body)

    def _in_passage(self, body: KinematicBody) -> bool:
        (x_m, y_m, _), walls = body.at, self.fleet.floor.walls

        def room_m(yaw: float) -> float:
            for way_m in (step / 10 for step in range(1, round(10 * PASSAGE_M))):
                place = x_m + way_m * math.cos(yaw), y_m + way_m * math.sin(yaw)
                if not walls.contains(place) or walls.walls[walls.cell(place)]:
                    return way_m
            return math.inf

        return any(room_m(yaw) + room_m(yaw + math.pi) <= PASSAGE_M for yaw in (0.0, math.pi / 2))

    def _check(self) -> None:
        swarm, now_s, on_power = self.swarm, self.swarm.now_s, set()
        for name, robot in self.fleet.robots.items():
            body, level = robot.body, robot.body.battery.level
            moved_m, self._driven_m[name] = body.driven_m - self._driven_m[name], body.driven_m
            self.task_m += moved_m * robot.has_task
            if name in self.dead:
                continue
            self._lowest = min(self._lowest, level)
            if body.battery.empty:
                self._empty.add(name)
            if body.battery.charging:
                on_power.add(name)
            if moved_m or robot.has_task or name in on_power or now_s < self._calm_s - RECOVERY_S:
                self._active_s[name] = now_s
            elif now_s - self._active_s[name] >= IDLE_S:
                self._active_s[name] = now_s
                self._idle |= {name} if self._in_passage(body) else set()
        self._charges += len(on_power - self._on_power)
        self._on_power = on_power
        if now_s >= self._calm_s and not now_s % 5:
            for each in self.fleet.findings():
                if not self._is_about_dead_robot(each.text):
                    self._calls.setdefault(each.code, f'after {now_s:.0f} s: {each.text}')
        swarm.world.at(swarm.world.now_ns + SECOND, self._check)

    def _is_about_dead_robot(self, text: str) -> bool:
        # A finding names its subject first, and only hints at further ones.
        named = [word for word in re.findall(r'\w+', text) if word in self.fleet.robots]
        return bool(named) and named[0] in self.dead and not re.search(r'\(and .*\)', text)


def _occurrences(spec: ScheduleSpec, start_s: float, end_s: float) -> int:
    count, time_ms = 0, round(1000 * start_s)
    while (time_ms := next_after(spec, time_ms)) <= 1000 * end_s:
        count += 1
    return count
