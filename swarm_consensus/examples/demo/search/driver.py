"""The simulated worker of one robot: a model of Nav2 drives to each task, and then home."""

from __future__ import annotations

from collections.abc import Callable
import math

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.tasks.messages import TaskEnded, TaskStepRenewal, TaskStop
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.simulation.embedded.physics import Physics
from swarm_consensus.simulation.nav2.model import REST, GoalEnd, Nav2Model
from swarm_consensus.simulation.node.pilot import Map, Pilot
from swarm_consensus.simulation.node.trip import ArenaChassis

# A task fails if the robot has not arrived in this time, which releases it to other robots.
DRIVE_TIMEOUT_S = 45.0
# A robot drives home after this long without a task.
IDLE_S = 6.0
# A robot within this distance is at home.
HOME_M = 0.6


class SearchDriver:
    """
    Carries out the tasks of one robot.

    :param home: position where the robot waits when idle.
    :param put: callback that passes an input to the robot's runtime.
    :ivar tasks_done: the number of tasks that it has completed.
    """

    def __init__(self, robot: str, ways: Map, home: Point, put: Callable[[Input], None]) -> None:
        self.tasks_done = 0
        self._robot = robot
        self._home = home
        self._put = put
        self._chassis = ArenaChassis(ways, robot)
        self._nav2 = Nav2Model(self._chassis)
        self._home_pilot = Pilot(ways)
        self._position: Point = (0.0, 0.0)
        # The current task; None while the robot is idle.
        self._task: TaskRecord | None = None
        # The award of the newest task. It outlasts the task, so that a late renewal is ignored.
        self._award = 0
        # The timeout of the drive, and after the arrival the end of the stay.
        self._deadline_s = 0.0
        # The last time at which the robot had a task.
        self._idle_since_s = 0.0

    def start(self, renewal: TaskStepRenewal, now_s: float) -> None:
        """Begin to drive to a task, unless the award is known already."""
        if renewal.record.award <= self._award:
            return
        self._task = renewal.record
        self._award = renewal.record.award
        self._deadline_s = now_s + DRIVE_TIMEOUT_S
        place = renewal.itinerary.place
        self._nav2.send(self._award, (place.x, place.y, place.heading), now_s)

    def stop(self, stop: TaskStop) -> None:
        """Give up a task, and confirm that the robot has stopped."""
        if stop.award == self._award:
            self._task = None
        self._nav2.cancel(stop.award)
        self._put(TaskEnded(stop.task, stop.award, ReportKind.STOPPED))

    def route(self) -> list[Point]:
        """Return the remaining waypoints to the current task; [] if it is not driving to one."""
        trip = self._chassis.trip
        return trip.route(self._position) if trip and self._nav2.course else []

    def drive(self, physics: Physics, pose: Pose, now_s: float) -> None:
        """Set the robot's velocity for the next step."""
        x_m, y_m, _ = pose
        self._position = x_m, y_m
        self._chassis.bodies = physics
        if self._task is not None:
            velocity = self._work(self._task, now_s)
        elif self._should_go_home(now_s):
            velocity = self._home_pilot.drive(pose, self._home, physics.scan(self._robot), now_s)
        else:
            velocity = REST
        physics.drive(self._robot, *velocity)

    def _work(self, task: TaskRecord, now_s: float) -> tuple[float, float]:
        """Drive to the pose of a task, and stay there for its duration; return the velocity."""
        self._idle_since_s = now_s
        velocity = self._nav2.step(now_s)
        is_due = now_s >= self._deadline_s
        if is_due:
            # This has no effect if the goal has succeeded, and the deadline is that of the stay.
            self._nav2.end(GoalEnd.ABORTED, text='not reached in time')
        result = next((x for x in self._nav2.take_results() if x.goal == task.award), None)
        if result is None:
            if is_due:
                self._end_task(task, ReportKind.DONE)
                self.tasks_done += 1
        elif result.status is GoalEnd.SUCCEEDED:
            self._deadline_s = now_s + task.task.work
        else:
            self._end_task(task, ReportKind.FAILED, result.text)
        return velocity or REST

    def _end_task(self, task: TaskRecord, kind: ReportKind, reason: str = '') -> None:
        self._put(TaskEnded(task.name, task.award, kind, reason))
        self._task = None

    def _should_go_home(self, now_s: float) -> bool:
        """Return whether an idle robot should drive home; a distant room may have no radio link."""
        has_waited = now_s - self._idle_since_s >= IDLE_S
        return has_waited and math.dist(self._position, self._home) >= HOME_M
