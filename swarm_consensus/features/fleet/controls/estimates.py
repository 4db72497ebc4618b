"""
When each task is expected to be done.

A held task takes its remaining path at the pace of the last deliveries, plus its work. Open tasks
are dealt out as the bids would: the robot that is free first takes the most urgent task that it
can finish soonest. Tasks that are added later, and charges that begin later, are not foreseen.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Mapping
from contextlib import suppress
import heapq
import math
import statistics
from typing import NamedTuple

from swarm_consensus.core.base.geometry.types import Point3, point_to_metres
from swarm_consensus.core.base.units import MS_PER_S, to_metres
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import (
    NO_PATH_M,
    DistancesPending,
    end_position,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.itinerary import APPROACH, DROPOFF, PICKUP
from swarm_consensus.features.fleet.tasks.protocol.priorities import priority_of
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.distances import fleet_distances
from swarm_consensus.features.fleet.tasks.runtime.explain import EXPLAIN_STEPS

# The pace is the time of a drive, divided by that of its shortest path at full speed.
FIRST_PACE = 1.35
DELIVERIES_KEPT = 30
DELIVERIES_MIN = 5
# A shorter delivery says little about the pace.
DRIVE_MIN_S = 5.0
# From the end of a task until the robot sets off for the next.
AWARD_S = 1.5
# A step that has taken this much longer than planned has no estimate.
OVERDUE_FACTOR = 3.0
OVERDUE_S = 30.0
# With more open tasks, those have no estimate: the cost grows with the square.
OPEN_MAX = 60
# A route leads to a task if its goal is this near to it.
SAME_GOAL_M = 1.0


class _Delivery(NamedTuple):
    """The drive of a robot from a pickup to a drop-off."""

    worker: Worker
    start: Point3
    end: Point3
    duration_s: float


class _FreeRobot(NamedTuple):
    """When and where a robot is expected to be free."""

    in_s: float
    robot: str
    worker: Worker


class TaskEstimates:
    """The estimates of one robot."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_tasks(core.state)
        self._distances = fleet_distances(core)
        self._deliveries: deque[_Delivery] = deque(maxlen=DELIVERIES_KEPT)
        # When each robot set off with its load, in committed time.
        self._set_off_ms: dict[str, int] = {}
        self._pace = FIRST_PACE

    def observe(self, record: TaskRecord) -> None:
        """Time the deliveries by the changes of their tasks."""
        trip = self._state.tasks.itineraries.get(record.name)
        if trip is None or trip.step != DROPOFF:
            return
        if record.award == trip.since:
            self._set_off_ms.setdefault(trip.carrier, record.changed_ms)
            return
        set_off_ms = self._set_off_ms.pop(trip.carrier, None)
        worker = self._worker(trip.carrier)
        if record.status is TaskStatus.DONE and set_off_ms is not None and worker is not None:
            drive_s = (record.changed_ms - set_off_ms) / MS_PER_S - record.task.work / worker.rate
            pickup, dropoff = trip.places
            self._deliveries.append(_Delivery(worker, pickup.position, dropoff.position, drive_s))

    def seconds(self, reachable: Collection[str]) -> dict[str, float]:
        """Return the time until each task is done; a task without an estimate is missing."""
        found: dict[str, float] = {}
        self._distances = fleet_distances(self._core)
        # The paths that are computed by then are cached, so the next call gets further.
        with self._distances.limited(EXPLAIN_STEPS), suppress(DistancesPending):
            self._update_pace()
            for record in self._state.tasks.held():
                times_s = [
                    self._held_s(record, x) if x in reachable else math.inf for x in record.holders
                ]
                found[record.name] = max(times_s)
            self._deal_out(self._free_robots(reachable, found), found)
        return {name: time_s for name, time_s in found.items() if math.isfinite(time_s)}

    def _worker(self, robot: str) -> Worker | None:
        row = self._state.roster.rows.get(robot)
        return None if row is None else row.description.worker

    def _update_pace(self) -> None:
        paces = []
        for each in self._deliveries:
            way_m = self._distances.of_robot(each.worker.robot).unblocked.between(
                each.start, each.end
            )
            ideal_s = way_m / each.worker.speed_mps
            if ideal_s >= DRIVE_MIN_S and way_m < NO_PATH_M and each.duration_s > 0:
                paces.append(each.duration_s / ideal_s)
        if len(paces) >= DELIVERIES_MIN:
            self._pace = statistics.median(paces)

    def _drive_s(self, worker: Worker, way_m: float) -> float:
        return self._pace * way_m / worker.speed_mps

    def _needs_person(self, record: TaskRecord) -> bool:
        """Return whether a confirmation lies ahead, which takes an unknown time."""
        row = self._state.controls.confirmations(record)
        is_picked_up = self._state.tasks.step_of(record.name) == DROPOFF
        return row is not None and (row.terms.confirm_dropoff or not is_picked_up)

    def _held_s(self, record: TaskRecord, robot: str) -> float:
        """Return the time that a holder still needs; inf if that is unknown."""
        book = self._state.tasks
        worker = self._worker(robot)
        if worker is None or record.status is TaskStatus.STOPPING or self._needs_person(record):
            return math.inf
        task = book.planned(record)
        step = book.step_of(record.name)
        if step in (PICKUP, DROPOFF):
            # The roster has the place at which any other step began.
            worker = _moved(worker, book.itineraries[record.name].places[0].position)
        if not self._distances.has_path(worker, task):
            return math.inf
        work_s = 0.0 if step == APPROACH else record.task.work / worker.rate
        planned_s = self._drive_s(worker, self._distances.way_m(worker, task)) + work_s
        elapsed_s = (self._state.keyvalue.leases.time_ms - record.changed_ms) / MS_PER_S
        if elapsed_s > OVERDUE_FACTOR * planned_s + OVERDUE_S:
            return math.inf
        step_s = max(0.0, planned_s - elapsed_s)
        if (route_m := self._route_m(robot, task)) is not None:
            step_s = self._drive_s(worker, route_m) + work_s if route_m else min(step_s, work_s)
        trip_s = self._drive_s(worker, self._distances.of_robot(robot).trip_m(task))
        return step_s + trip_s + task.work / worker.rate - work_s

    def _route_m(self, robot: str, task: Task) -> float | None:
        """Return what is left of a robot's route to a task; None if it has no such route."""
        route = self._state.of(RouteTable).view.routes.get(robot)
        ahead = [] if route is None else route.points[route.reached : route.goal + 1]
        if not ahead or math.dist(point_to_metres(ahead[-1]), (task.x_m, task.y_m)) > SAME_GOAL_M:
            return None
        return to_metres(sum(map(math.dist, ahead, ahead[1:])))

    def _free_robots(
        self, reachable: Collection[str], held_s: Mapping[str, float]
    ) -> list[_FreeRobot]:
        state = self._state
        book = state.tasks
        free = []
        for robot in book.robots_on_duty:
            worker = self._worker(robot)
            if worker is None or robot not in reachable or state.roster.suspended(robot):
                continue
            # A code on duty means that a mission or an operator has the robot.
            if state.roster.rows[robot].description.code:
                continue
            if tasks := book.tasks_of(robot):
                end = end_position(book.planned(book.live[tasks[-1]]))
                free.append(_FreeRobot(sum(held_s[x] for x in tasks), robot, _moved(worker, end)))
            elif robot not in book.loads:
                free.append(_FreeRobot(0.0, robot, worker))
        return sorted(free)

    def _deal_out(self, free: list[_FreeRobot], found: dict[str, float]) -> None:
        """Add the estimates of the open tasks; `free` is a heap."""
        book = self._state.tasks
        if len(book.live) - len(found) > OPEN_MAX:
            return
        waiting = {x.name: book.planned(x) for x in book.live.values() if self._is_offered(x)}
        while free and waiting:
            first = heapq.heappop(free)
            worker = first.worker
            choices = [
                (-priority_of(book, name), self._open_s(worker, task), name)
                for name, task in waiting.items()
                if worker.suits(task) and self._distances.in_range(worker, task)
            ]
            if not choices:
                continue
            _, duration_s, name = min(choices)
            task = waiting.pop(name)
            if not self._needs_person(book.live[name]):
                found[name] = first.in_s + duration_s
                heapq.heappush(
                    free, _FreeRobot(found[name], first.robot, _moved(worker, end_position(task)))
                )

    def _is_offered(self, record: TaskRecord) -> bool:
        book = self._state.tasks
        task = record.task
        is_due = task.opens_ms <= self._state.keyvalue.leases.time_ms and not book.blocked(task)
        return is_due and task.robots == 1 and not (record.holders or book.carried(record.name))

    def _open_s(self, worker: Worker, task: Task) -> float:
        drive_s = self._drive_s(worker, self._distances.total_m(worker, task))
        return AWARD_S + drive_s + task.work / worker.rate


def _moved(worker: Worker, to: Point3) -> Worker:
    x_m, y_m, z_m = to
    return replace(worker, x_m=x_m, y_m=y_m, z_m=z_m)
