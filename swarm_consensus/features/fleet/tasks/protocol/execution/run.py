"""Connects a `TaskExecution` to the robot: it observes the robot, and starts and cancels calls."""

from __future__ import annotations

from collections.abc import Callable
import functools
import math
from typing import TYPE_CHECKING, Protocol

from swarm_consensus.core.base.geometry.types import Point, Point3
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.driving.protocol.calls import EndCallback
from swarm_consensus.features.fleet.driving.protocol.motion import MotionHistory, RobotLocation
from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.fleet.tasks.protocol.execution.arrival import standing_place
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import (
    DRIVE,
    FIRST_WORK,
    ExecutionInput,
    ExecutionPlan,
    StartCall,
    TaskExecution,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import APPROACH, PICKUP

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# The place of a moving object is already this old when the worker receives it.
PLACE_LAG_NS = SECOND // 2
# The longest interval between two places of a moving object. After it, the object is at rest.
PLACE_PERIOD_NS = 5 * SECOND // 2


class RobotDriver(Protocol):
    """A way to drive the robot; `Nav2Driver` describes the attributes."""

    recovered_ns: int
    waited_ns: int
    taken_over: bool
    available: bool

    def refusal(self, now_ns: int, busy: bool) -> TaskRefusal | None:
        """Return why it cannot drive; `busy` says whether a drive is expected to be active."""

    def occupy(self, busy: bool, work_s: float) -> None:
        """Say whether a task or a stop keeps the robot from parking, and how long the work is."""

    def drive(
        self, now_ns: int, place: Point3, yaw: float, on_end: EndCallback, /, *, any_yaw: bool
    ) -> None:
        """
        Drive to a place. This replaces the previous drive, whose `on_end` is not called.

        :param any_yaw: whether the robot may keep the heading with which it arrives.
        """

    def cancel(self) -> None:
        """Request the end of the drive; safe to call repeatedly."""


# Starts the work with an index in the plan, and returns the function that cancels it.
StartWork = Callable[[int, EndCallback], Callable[[], object]]


class _Target:
    """The place of a task, which moves if the task is at a moving object."""

    def __init__(self, now_ns: int, place: Point3) -> None:
        self.place = place
        self.point = _on_floor(place)
        self._changed_ns = now_ns
        self._speed_mps = 0.0

    def move(self, now_ns: int, place: Point3) -> None:
        point = _on_floor(place)
        # Two places in quick succession must not suggest a huge speed.
        interval_ns = min(max(now_ns - self._changed_ns, PLACE_LAG_NS // 2), PLACE_PERIOD_NS)
        self._speed_mps = math.dist(point, self.point) * SECOND / interval_ns
        self.place = place
        self.point = point
        self._changed_ns = now_ns

    def drift_m(self, now_ns: int) -> float:
        """Return how far the object may be from `place` by now."""
        age_ns = now_ns - self._changed_ns
        if age_ns >= PLACE_PERIOD_NS:
            return 0.0
        return self._speed_mps * (age_ns + PLACE_LAG_NS) / SECOND


class ExecutionRun:
    """
    A task, or an errand for charging, that is in progress.

    :param roadmap: the site, if there is one; the robot has not arrived while a wall is in between.
    :ivar stop_ordered: whether `stop` was called, so that an unfinished end is no failure.
    """

    def __init__(
        self,
        now_ns: int,
        place: Point3,
        plan: ExecutionPlan,
        *,
        start_work: StartWork,
        driver: RobotDriver,
        roadmap: Roadmap | None,
    ) -> None:
        self.plan = plan
        self.execution = TaskExecution(plan, now_ns)
        self.stop_ordered = False
        self._start_work = start_work
        self._driver = driver
        self._roadmap = roadmap
        self._target = _Target(now_ns, place)
        # The point that the driver last received. It lags behind a target that moves.
        self._goal = self._target.point
        # The function that cancels each call that was started.
        self._cancels: dict[int, Callable[[], object]] = {}

    @property
    def has_goal(self) -> bool:
        """Whether the drive is under way."""
        return self.execution.under_way == DRIVE

    @property
    def is_last_step(self) -> bool:
        """Whether the task is complete once this run is done."""
        return self.plan.step not in (APPROACH, PICKUP)

    def stop(self, now_ns: int) -> None:
        """Order the end of the run; the execution has a result once the robot stands."""
        self.stop_ordered = True
        self.execution.stop(now_ns)

    def move(self, now_ns: int, place: Point3) -> None:
        """Update the place; the driver gets a new goal once the old one is too far from it."""
        if place == self._target.place:
            return
        self._target.move(now_ns, place)
        if math.dist(self._goal, self._target.point) > self.plan.near_m / 2:
            self.execution.follow()

    def step(self, now_ns: int, located: RobotLocation | str, motion: MotionHistory) -> None:
        """Advance the execution; `located` is the robot's pose, or why it is unknown."""
        for effect in self.execution.step(now_ns, self._observe(now_ns, located, motion)):
            if isinstance(effect, StartCall):
                self._start_call(now_ns, effect.call, located)
            else:
                self._cancels[effect.call]()

    def _observe(
        self, now_ns: int, located: RobotLocation | str, motion: MotionHistory
    ) -> ExecutionInput:
        way_m = None
        walled = False
        if not isinstance(located, str):
            position = located.x_m, located.y_m
            way_m = math.dist(position, self._target.point)
            walled = way_m <= self.plan.near_m and self._is_behind_wall(position)
        return ExecutionInput(
            way_m=way_m,
            resting=motion.resting(now_ns),
            moved_ns=motion.moved_ns,
            served=self._driver.available,
            turned_ns=motion.turned_ns,
            recovered_ns=self._driver.recovered_ns,
            taken_over=self._driver.taken_over,
            drift_m=self._target.drift_m(now_ns),
            walled=walled,
            waited_ns=self._driver.waited_ns,
        )

    def _is_behind_wall(self, position: Point) -> bool:
        # A plan with an infinite tolerance works wherever the robot stands.
        if self._roadmap is None or self.plan.near_m == math.inf:
            return False
        return not self._roadmap.floor.in_sight(position, self._target.point)

    def _start_call(self, now_ns: int, call: int, located: RobotLocation | str) -> None:
        on_end = functools.partial(self.execution.ended, call)
        if call == DRIVE:
            self._goal = self._target.point
            self._cancels[call] = self._driver.cancel
            yaw = self._goal_yaw(located)
            any_yaw = self.plan.heading is None
            self._driver.drive(now_ns, self._target.place, yaw, on_end, any_yaw=any_yaw)
        else:
            self._cancels[call] = self._start_work(call - FIRST_WORK, on_end)

    def _goal_yaw(self, located: RobotLocation | str) -> float:
        if self.plan.heading is not None:
            return self.plan.heading
        if isinstance(located, str):
            return 0.0
        # Face the direction of travel; a robot that is already there keeps its heading.
        x_m, y_m = self._target.point
        dx_m = x_m - located.x_m
        dy_m = y_m - located.y_m
        if math.hypot(dx_m, dy_m) < self.plan.near_m:
            return located.yaw
        return math.atan2(dy_m, dx_m)


def _on_floor(place: Point3) -> Point:
    x_m, y_m, _ = place
    return x_m, y_m


class RunFactory:
    """Creates the runs of one robot."""

    def __init__(self, driver: RobotDriver, roadmap: Roadmap | None) -> None:
        self._driver = driver
        self._roadmap = roadmap

    def new_run(
        self, now_ns: int, place: Point3, plan: ExecutionPlan, work: StartWork
    ) -> ExecutionRun:
        """Return a run that drives to a place and works there."""
        return ExecutionRun(
            now_ns, place, plan, start_work=work, driver=self._driver, roadmap=self._roadmap
        )

    def standing_place(self, place: Point3) -> Point3:
        """Return the place itself, or a point next to it if it is in an obstacle."""
        x_m, y_m, z_m = place
        beside = None if self._roadmap is None else standing_place(self._roadmap, (x_m, y_m))
        return place if beside is None else (*beside, z_m)
