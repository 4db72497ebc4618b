"""Runs the schedules of a swarm.yaml with faults, and checks the robots by their true state."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum
from functools import partial
import math
from random import Random
import re
from typing import NamedTuple

from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.examples.demo.shift.monitor import BodyMonitor, EndedTasks, is_in_passage
from swarm_consensus.features.fleet.schedules.definition import next_after
from swarm_consensus.features.fleet.schedules.protocol.table import (
    ScheduleRow,
    ScheduleSpec,
    ScheduleTable,
)
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.tasks.messages import TaskChanged
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.shift import fleet_of
from swarm_consensus.simulation.fleet.time_use import TimeUse
from swarm_consensus.simulation.in_process import START_S, InProcessSwarm
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.robot_settings import settings_of

# The shift begins this long before 06:00, so that the schedules exist by then.
EARLY_S = 15.0
# An occurrence must have begun this long after its time, unless its overlap policy prevents that.
LATE_S = 30.0
# The duration of a kill or a split.
FAULT_S = 60.0
# Findings about a fault may remain this long after its end.
RECOVERY_S = 60.0
# The period at which findings are sampled.
FINDINGS_PERIOD_S = 5
# A robot dies only farther than this from any location, where it would block every task.
DEATH_APART_M = 2.5


class ShiftFault(Enum):
    """What can happen during a shift. A killed robot boots again after FAULT_S."""

    LEADER = 'the leader {} is killed'
    KILL = '{} is killed'
    SPLIT = 'the radio is split: {} cannot reach the others'
    DEATH = '{} dies in an aisle, and stays there'


class InjectedFault(NamedTuple):
    """The time of a fault, and its description."""

    at_s: float
    text: str


@value
class ShiftResult:
    """
    The figures of a shift; docs/shift.md defines them.

    :param calls: the text of the first finding of each code that no fault explains.
    :param events: the faults that were injected.
    :param times: the shares of the robots' time, by cause.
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
    events: tuple[InjectedFault, ...]
    times: dict[TimeUse, float]

    @property
    def faults(self) -> int:
        """The number of things that must not happen."""
        work = self.failed + self.due - self.begun
        return work + self.contacts + self.empty + self.idle_in_passage + len(self.calls)


class UnattendedShift:
    """
    A fleet whose only work comes from its schedules. It gets no help from an operator.

    :param faults: each with its time in s. A death waits until a robot drives through a passage.
    :raises ValueError: the file has no site, or its robots do not fit.
    :ivar events: the faults that have been injected.
    :ivar dead: the robots that stay off until the end.
    """

    def __init__(self, file: Swarm, faults: Sequence[tuple[float, ShiftFault]]) -> None:
        site = site_settings(file).load()
        seed = SimulationSettings.from_values(file.simulation).seed
        if site is None:
            raise ValueError('a shift needs a `site` with a map, as in worlds/shift/swarm.yaml')
        self.site = site
        self._random = Random(f'{seed}/shift')
        robots = settings_of(file)
        # With slots as long as a tick, a robot needs only one step for each.
        self.swarm = InProcessSwarm(robots, seed, slot_ns=robots[0].config.tick_ns)
        self.swarm.clock_errors_s = dict.fromkeys(self.swarm.robots, -EARLY_S)
        self.fleet = fleet_of(self.swarm, file, site, self._random)
        self.events: list[InjectedFault] = []
        self.dead: list[str] = []
        self._tasks = EndedTasks()
        self._bodies = BodyMonitor(self.fleet)
        # Until this time, the last fault explains any finding.
        self._recovered_s = 0.0
        # The first finding of each code that no fault explains.
        self._unexplained: dict[str, str] = {}
        for time_s, fault in faults:
            self.swarm.world.at(round(time_s * SECOND), partial(self._inject, fault))
        self.swarm.listen(self._on_output)
        self._check()

    @property
    def done(self) -> int:
        """The number of tasks that are done."""
        return self._tasks.done

    @property
    def failed(self) -> int:
        """The number of tasks that have ended otherwise."""
        return self._tasks.failed

    @property
    def task_m(self) -> float:
        """The distance that robots have driven while they had a task."""
        return self._bodies.task_m

    def result(self) -> ShiftResult:
        """Return the figures so far."""
        schedules = self._schedules()
        begun = sum(each.started for each in schedules)
        due = sum(self._due(each) for each in schedules)
        floor = self.fleet.floor
        return ShiftResult(
            seconds=self.swarm.now_s,
            done=self.done,
            failed=self.failed,
            begun=begun,
            due=max(begun, due),
            contacts=floor.robot_contacts + floor.wall_contacts,
            charges=self._bodies.charges,
            lowest=self._bodies.lowest,
            empty=len(self._bodies.empty),
            idle_in_passage=len(self._bodies.idle_in_passage),
            calls=dict(self._unexplained),
            events=tuple(self.events),
            times=self.fleet.times.shares(),
        )

    def _schedules(self) -> list[ScheduleRow]:
        """Return the schedules according to the robot that has applied most of the log."""
        runtimes = filter(None, map(self.swarm.world.runtime, self.swarm.robots))
        states = [runtime.state for runtime in runtimes]
        if not states:
            return []
        newest = max(states, key=lambda state: state.index)
        return list(newest.of(ScheduleTable).rows.values())

    def _due(self, schedule: ScheduleRow) -> int:
        """Return how many occurrences of a schedule must have begun by now."""
        # The schedule's own counts would not show that it has stopped.
        start_s = START_S - EARLY_S
        due = _occurrences(schedule.spec, start_s, start_s + self.swarm.now_s - LATE_S)
        waiting = 1 if schedule.buffered else 0
        return due - schedule.skipped - waiting

    # -- faults ------------------------------------------------------------------------------------

    def _inject(self, fault: ShiftFault) -> None:
        swarm = self.swarm
        world = swarm.world
        candidates = self._candidates(fault)
        if not candidates:
            world.at(world.now_ns + SECOND, partial(self._inject, fault))
            return
        end_ns = world.now_ns + round(FAULT_S * SECOND)
        if fault is ShiftFault.SPLIT:
            victims = sorted(candidates[: max(1, len(candidates) // 2)])
            swarm.radio.split([victims, [name for name in swarm.robots if name not in victims]])
            world.at(end_ns, swarm.radio.heal)
        else:
            victim = candidates[0]
            victims = [victim]
            self.fleet.power_off(victim)
            if fault is ShiftFault.DEATH:
                self.dead.append(victim)
            else:
                world.at(end_ns, partial(self.fleet.power_on, victim))
        self._recovered_s = swarm.now_s + FAULT_S + RECOVERY_S
        self.events.append(InjectedFault(swarm.now_s, fault.value.format(', '.join(victims))))

    def _candidates(self, fault: ShiftFault) -> list[str]:
        """Return the robots that a fault can hit now, in random order."""
        alive = [name for name in self.swarm.robots if self.swarm.world.up(name)]
        self._random.shuffle(alive)
        if fault is ShiftFault.LEADER:
            return [name for name in alive if name == self.swarm.leader]
        if fault is ShiftFault.DEATH:
            return [name for name in alive if self._may_die(self.fleet.robots[name].body)]
        return alive

    def _may_die(self, body: KinematicBody) -> bool:
        locations = self.site.locations
        is_apart = all(math.dist(body.position, each.point) > DEATH_APART_M for each in locations)
        return is_apart and body.speed_mps > 0.0 and is_in_passage(body)

    # -- checks ------------------------------------------------------------------------------------

    def _on_output(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, TaskChanged):
            self._tasks.record(output.record)

    def _check(self) -> None:
        """Sample the robots once a second."""
        now_s = self.swarm.now_s
        self._bodies.sample(now_s, self.dead, during_fault=now_s < self._recovered_s - RECOVERY_S)
        if now_s >= self._recovered_s and now_s % FINDINGS_PERIOD_S == 0:
            for each in self.fleet.findings():
                if not self._is_about_dead_robot(each.text):
                    self._unexplained.setdefault(each.code, f'after {now_s:.0f} s: {each.text}')
        self.swarm.world.at(self.swarm.world.now_ns + SECOND, self._check)

    def _is_about_dead_robot(self, text: str) -> bool:
        # A finding describes one case. It ends with "(and ...)" if others may have another cause.
        named = [word for word in re.findall(r'\w+', text) if word in self.fleet.robots]
        may_have_other_causes = re.search(r'\(and .*\)', text) is not None
        return bool(named) and named[0] in self.dead and not may_have_other_causes


def _occurrences(spec: ScheduleSpec, start_s: float, end_s: float) -> int:
    count = 0
    time_ms = round(start_s * MS_PER_S)
    while (time_ms := next_after(spec, time_ms)) <= end_s * MS_PER_S:
        count += 1
    return count
