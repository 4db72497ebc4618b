"""Checks the robots of a shift by their true state, independently of what they report."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import dataclass
import math

from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.fleet.robot import FleetRobot

# A passage is at most this wide.
PASSAGE_M = 2.2
# A robot without a task may stand in a passage this long.
IDLE_S = 60.0
# The width of a passage is measured with this many samples.
SAMPLES_PER_M = 10


class EndedTasks:
    """Counts each task that ends once, although every robot reports it, and again on a replay."""

    def __init__(self) -> None:
        self.done = 0
        self.failed = 0
        # The index of the newest log entry that ended a task.
        self._index = 0
        # The tasks that this entry ended, and that are already counted.
        self._counted: set[str] = set()

    def record(self, record: TaskRecord) -> None:
        """Take a change of a task."""
        if not record.status.ended or record.changed_index < self._index:
            return
        if record.changed_index > self._index:
            self._index = record.changed_index
            self._counted = set()
        if record.name in self._counted:
            return
        self._counted.add(record.name)
        if record.status is TaskStatus.DONE:
            self.done += 1
        else:
            self.failed += 1


@dataclass
class _LastSample:
    """What the monitor remembers about one robot."""

    driven_m: float = 0.0
    charging: bool = False
    idle_since_s: float = 0.0


class BodyMonitor:
    """
    Samples the batteries and the movement of a fleet.

    :ivar task_m: the distance that robots have driven while they had a task.
    :ivar charges: how often a robot has begun to charge.
    :ivar lowest: the lowest battery level.
    :ivar empty: the robots whose battery was empty at some time.
    :ivar idle_in_passage: the robots that were in a passage after IDLE_S without anything to do.
    """

    def __init__(self, fleet: KinematicFleet) -> None:
        self.task_m = 0.0
        self.charges = 0
        self.lowest = 1.0
        self.empty: set[str] = set()
        self.idle_in_passage: set[str] = set()
        self._fleet = fleet
        self._last = {name: _LastSample() for name in fleet.robots}

    def sample(self, now_s: float, dead: Container[str], *, during_fault: bool) -> None:
        """Sample all robots. Dead ones are not checked, and during a fault, any may stand still."""
        for name, robot in self._fleet.robots.items():
            last = self._last[name]
            moved_m = robot.body.driven_m - last.driven_m
            last.driven_m = robot.body.driven_m
            if robot.has_task:
                self.task_m += moved_m
            if name in dead:
                continue
            self._check_battery(name, robot)
            if moved_m or robot.has_task or last.charging or during_fault:
                last.idle_since_s = now_s
            elif now_s - last.idle_since_s >= IDLE_S:
                last.idle_since_s = now_s
                if is_in_passage(robot.body):
                    self.idle_in_passage.add(name)

    def _check_battery(self, name: str, robot: FleetRobot) -> None:
        battery = robot.body.battery
        last = self._last[name]
        self.lowest = min(self.lowest, battery.level)
        if battery.empty:
            self.empty.add(name)
        if battery.charging and not last.charging:
            self.charges += 1
        last.charging = battery.charging


def is_in_passage(body: KinematicBody) -> bool:
    """Return whether a body is between two close walls, along either axis of the map."""
    return any(
        _room_m(body, yaw) + _room_m(body, yaw + math.pi) <= PASSAGE_M for yaw in (0.0, math.pi / 2)
    )


def _room_m(body: KinematicBody, yaw: float) -> float:
    """Return the distance to the next wall in a direction; infinity beyond PASSAGE_M."""
    x_m, y_m = body.position
    grid = body.floor.walls
    for sample in range(1, round(SAMPLES_PER_M * PASSAGE_M)):
        way_m = sample / SAMPLES_PER_M
        place = x_m + way_m * math.cos(yaw), y_m + way_m * math.sin(yaw)
        if not grid.contains(place) or grid.walls[grid.cell(place)]:
            return way_m
    return math.inf
