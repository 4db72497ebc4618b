"""
Follows the tasks and missions of one robot: subscribes to their events, then reads all pages.

Everything is read again when events may be missing: after a gap, a reboot, an installed snapshot or
a change of the robot. Some losses leave no trace, such as a forgotten mission or the last event
before a pause. So the copy is also checked at a low rate, but only if the robot's log has grown.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
import math
import time
from typing import Any, Generic

from rclpy.node import Node

from swarm_consensus.client import (
    MissionList,
    MissionReport,
    SwarmClient,
    SwarmClientError,
    TaskState,
)
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.loop.values.events import RobotStatus
from swarm_consensus.core.ros.qos import NO_EVENTS, reliable_qos
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.features.fleet.missions.client.pages import MissionPages
from swarm_consensus.features.fleet.missions.client.values import report_from
from swarm_consensus.msg import MissionState
from swarm_consensus.msg import TaskState as TaskStateMessage
from swarm_consensus.views.live.fleet_follower import FleetFollower
from swarm_consensus.views.live.route_follower import RouteFollower
from swarm_consensus.views.live.work_explanations import WorkExplanations
from swarm_consensus.views.values import MissionLine, TaskLine, WorkView
from swarm_consensus.views.work import Line, MissionCopy, TaskCopy, WorkCopy, work_view

ANSWER_S = 5.0
EVENTS_DEPTH = 1000
# Minimum pause between reads.
RETRY_S = 1.0
# Delay of the first check. The robot, or a station, may match the subscription after the read.
SETTLE_S = 3.0
# Pause between later checks. A line has about 100 bytes, so checks cost at most 0.5 kB/s.
CHECK_S = 15.0
CHECK_PER_LINE_S = 0.2
NOT_HEARD = 'no robot is heard'

_Read = Callable[[SwarmClient], Awaitable[list[Line]]]


class _Feed(Generic[Line]):
    """The copy of the tasks or of the missions, and the schedule of its reads."""

    def __init__(
        self, copy: WorkCopy[Line], read: _Read[Line], convert: Callable[[Any], Line]
    ) -> None:
        self._copy: WorkCopy[Line] = copy
        self._read: _Read[Line] = read
        self._convert: Callable[[Any], Line] = convert
        self.problem = ''
        # The robot of the last read, even if that failed.
        self.robot = ''
        self._reading = False
        self._in_sync = False
        self._resyncs = 0
        self._index = 0
        self._read_s = -math.inf
        self._check_s = SETTLE_S

    def resync(self) -> None:
        self._in_sync = False
        self._resyncs += 1

    def on_event(self, message: Any, now_s: float | None) -> None:
        try:
            line = self._convert(message)
        except ValueError:
            # The read fails in the same way, and reports the cause.
            self.resync()
            return
        if self._copy.add_event(line, now_s):
            self.resync()

    def step(self, node: Node, client: SwarmClient, robot: str, applied_index: int) -> None:
        waited_s = time.monotonic() - self._read_s
        check = applied_index != self._index and waited_s >= self._check_s
        if not self._reading and waited_s >= RETRY_S and (check or not self._in_sync):
            self._reading = True
            assert node.executor is not None
            node.executor.create_task(self._refresh, client, robot, applied_index)

    async def _refresh(self, client: SwarmClient, robot: str, applied_index: int) -> None:
        resyncs = self._resyncs
        lines = None
        problem = ''
        self._copy.begin_read()
        try:
            lines = await self._read(client)
        except (SwarmClientError, ValueError) as error:
            problem = str(error)
        # After a resync during the read, its pages may be of another boot, robot or swarm.
        current = resyncs == self._resyncs
        self._copy.end_read(lines if current else None)
        if current:
            later_s = max(CHECK_S, CHECK_PER_LINE_S * len(self._copy))
            self._check_s = later_s if self._in_sync else SETTLE_S
            self.robot = robot
            self.problem = problem
            self._in_sync = lines is not None
            self._index = applied_index
        self._read_s = time.monotonic()
        self._reading = False


class WorkFollower:
    """
    Follows the tasks and missions of one swarm; call its methods in the callbacks of `node`.

    :param publish: called with each new snapshot.
    :ivar robot: the followed robot, which `client` asks; '' if there is none.
    :ivar routes: that robot's routes and closed areas.
    """

    def __init__(self, node: Node, publish: Callable[[WorkView], None]) -> None:
        self._node = node
        self._publish = publish
        self._task_copy = TaskCopy()
        self._mission_copy = MissionCopy()
        self._tasks = _Feed(
            self._task_copy, _read_tasks, lambda each: task_line(from_message(TaskState, each))
        )
        self._missions = _Feed(
            self._mission_copy, _read_missions, lambda each: mission_line(report_from(each))
        )
        self._subscriptions: list[Any] = []
        self.client: SwarmClient | None = None
        self.robot = ''
        self._status: RobotStatus | None = None
        # The boot in which each robot has caught up; before that, it publishes old changes again.
        self._caught_up: dict[str, int] = {}
        self._view = WorkView()
        self.routes = RouteFollower()
        self._fleet = FleetFollower()
        self._explanations = WorkExplanations()

    def follow(self, robot: str, client: SwarmClient, topics: Mapping[str, str]) -> None:
        """
        Switch to a robot. The old lines stay until it has answered.

        :param topics: types of the robot's topics by name, in case that they are renamed.
        """
        self.close()
        self.robot = robot
        self.client = client
        renamed = {kind.rpartition('/')[2]: topic for topic, kind in topics.items()}
        for kind, name, feed in (
            (TaskStateMessage, 'task_events', self._tasks),
            (MissionState, 'mission_events', self._missions),
        ):
            topic = renamed.get(kind.__name__, f'{client.namespace.rstrip("/")}/{name}')
            self._subscriptions.append(
                self._node.create_subscription(
                    kind,
                    topic,
                    self._receiver(feed),
                    reliable_qos(EVENTS_DEPTH),
                    event_callbacks=NO_EVENTS,
                )
            )

    def _receiver(self, feed: _Feed[Any]) -> Callable[[Any], None]:
        def receive(message: Any) -> None:
            feed.on_event(message, time.time() if self.robot in self._caught_up else None)

        return receive

    def close(self) -> None:
        """Stop following the robot; the lines stay and are marked as out of date."""
        while self._subscriptions:
            self._node.destroy_subscription(self._subscriptions.pop())
        self.robot = ''
        self.client = None
        self._status = None
        self._fleet.lose_robot('the robot that gave it is no longer asked')
        self._explanations = WorkExplanations()
        self._resync()

    def on_status(self, status: RobotStatus) -> None:
        """Check the status of any robot for a reboot or a snapshot, which have no events."""
        if status.has_quorum and status.applied_index >= status.commit_index > 0:
            self._caught_up[status.robot] = status.incarnation
        elif self._caught_up.get(status.robot) != status.incarnation:
            self._caught_up.pop(status.robot, None)
        if status.robot != self.robot:
            return
        before = self._status
        self._status = status
        if before is not None and (
            status.incarnation != before.incarnation
            or status.first_index > max(before.first_index, before.applied_index + 1)
        ):
            self._resync()

    def step(self) -> None:
        """Start the reads that are due, and publish the changes since the last step."""
        if self.client is not None:
            index = 0 if self._status is None else self._status.applied_index
            self._tasks.step(self._node, self.client, self.robot, index)
            self._missions.step(self._node, self.client, self.robot, index)
            assert self._node.executor is not None
            if self._fleet.start_read():
                self._node.executor.create_task(self._fleet.read, self.client)
            self._explanations.step(self._node, self.client, self._view)
            if self.routes.start_read(self._explanations.has_site):
                self._node.executor.create_task(self.routes.read, self.client, self.robot)
        # The view names a robot only when both lists were read, so that "no tasks" is true.
        robot = self._missions.robot and self._tasks.robot
        problems = dict.fromkeys(filter(None, (self._tasks.problem, self._missions.problem)))
        problem = NOT_HEARD if robot and self.client is None else '; '.join(problems)
        changed = (
            self._task_copy.changed or self._mission_copy.changed or self._explanations.changed
        )
        if changed or (robot, problem) != (self._view.robot, self._view.problem):
            plain = work_view(robot, self._task_copy, self._mission_copy, problem)
            self._view = self._explanations.added_to(plain)
        elif self._view.fleet is self._fleet.view:
            return
        self._view = replace(self._view, fleet=self._fleet.view)
        self._publish(self._view)

    def _resync(self) -> None:
        self._tasks.resync()
        self._missions.resync()
        self._explanations.restarted()


async def _read_tasks(client: SwarmClient) -> list[TaskLine]:
    lines: list[TaskLine] = []
    while True:
        after = lines[-1].task if lines else ''
        page = await client.tasks.list(after=after, ended=True, timeout=ANSWER_S)
        if not page.status.answered:
            raise SwarmClientError(page.reason)
        lines += map(task_line, page.tasks)
        if not (page.more and page.tasks):
            return lines


async def _read_missions(client: SwarmClient) -> list[MissionLine]:
    async def ask(first: int) -> MissionList:
        page = await client.missions(first=first, timeout=ANSWER_S)
        if not page.status.answered:
            raise SwarmClientError(page.reason)
        return page

    pages = MissionPages(ask)
    lines: list[MissionLine] = []
    more = True
    while more:
        reports, more = await pages.read(lines[-1].mission if lines else '') or ((), False)
        lines += map(mission_line, reports)
    return lines


def task_line(state: TaskState) -> TaskLine:
    """Convert the state of a task."""
    return TaskLine(
        state.task,
        state.status.name,
        state.holders or state.robots,
        state.reason,
        (state.x, state.y, state.z),
        state.revision,
        state.index,
        state.failures,
    )


def mission_line(report: MissionReport) -> MissionLine:
    """Convert the state of a mission."""
    return MissionLine(
        report.mission,
        report.name,
        report.status.name,
        report.worker,
        report.under_way,
        report.reason or report.error,
        report.run,
        report.history_length,
        report.parent,
        report.cancel_requested,
    )
