"""
Missions in consensus_node: services `change_mission`, `query_mission` and `list_missions`, the
action `run_mission`, the topic `mission_events`, and the threads in which activities run.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
import itertools
from pathlib import Path
import time
from typing import Any, ClassVar, get_args

from rclpy.action import CancelResponse
from rclpy.action.server import ServerGoalHandle
from rclpy.clock import Clock, ClockType
from rclpy.task import Future
from rclpy.timer import Timer

from swarm_consensus.action import RunMission
from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.managed import StartError
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.patches.parking import YieldingFuture
from swarm_consensus.features.fleet.missions.engine.registry import (
    Registry,
    RegistryError,
    named_entry,
    search_folder,
)
from swarm_consensus.features.fleet.missions.messages import (
    ActivityJob,
    ActivityStop,
    MissionNotification,
    MissionQueryRequest,
    MissionQueryResponse,
    MissionRequest,
    MissionResponse,
    MissionsRequest,
    MissionsResponse,
    MissionWatchCancelled,
    MissionWatchRequest,
    StoppedNotification,
)
from swarm_consensus.features.fleet.missions.node import EVENTS_KEY, GOALS_DIRECTORY, convert
from swarm_consensus.features.fleet.missions.node.actions import RosActions
from swarm_consensus.features.fleet.missions.node.activities import ActivityThreads
from swarm_consensus.features.fleet.missions.node.convert import operation_from_request, payload
from swarm_consensus.features.fleet.missions.node.recording import code_of
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission, CancelMission
from swarm_consensus.features.fleet.missions.protocol.operations import (
    MissionResultStatus as ResultStatus,
)
from swarm_consensus.features.fleet.missions.settings import MissionSettings
from swarm_consensus.features.fleet.missions.watches import WATCHES_MAX
from swarm_consensus.msg import MissionState
from swarm_consensus.srv import ChangeMission, ListMissions, QueryMission

# Timeout of each cancel request; the request is retried until it is committed.
CANCEL_S = 5.0
# How long a shutdown waits for action servers to confirm that their goals have ended.
LEAVE_S = 2.0

_Output = ActivityJob | ActivityStop | StoppedNotification | MissionNotification


class MissionServices(NodePart):
    """Node part for missions; `events` is the publisher of `mission_events`."""

    outputs: ClassVar[tuple[type, ...]] = get_args(_Output)

    def __init__(self, context: PartContext, events: Any) -> None:
        super().__init__(context)
        self._actions = RosActions(self._node, self._group, context.locations)
        self._registry = Registry()
        missions = context.values['missions']
        activities = context.values['activities']
        search_folder(context.values)
        try:
            self._register(missions, activities)
            self._registry.check_harmless(context.config.of(MissionSettings).harmless_activities)
        except RegistryError as error:
            self._actions.destroy()
            raise StartError(str(error)) from None
        if context.config.guest and (missions or activities):
            # Mission ownership and progress are in the log, which a guest does not have.
            self._node.get_logger().info('a guest of the swarm runs no missions and no activities')
        self._robot = context.config.robot
        self._threads: ActivityThreads | None = None
        self._keys = itertools.count(1)
        self._goals: dict[int, tuple[ServerGoalHandle, Future]] = {}
        self._ages_s: dict[int, int] = {}
        self._timer: Timer | None = None
        self._events = events

    def _register(self, missions: Sequence[str], activities: Sequence[str]) -> None:
        for entry in missions:
            name, found = named_entry(entry)
            self._registry.add_mission(found, name)
        for entry in activities:
            name, found = named_entry(entry)
            action = self._actions.activity(entry, name, found)
            self._registry.add_activity(action or found, name)

    def destroy(self) -> None:
        """Destroy the entities."""
        super().destroy()
        self._actions.destroy()

    def begin(self, driver: Driver) -> None:
        """Start running activities."""
        super().begin(driver)
        self._threads = ActivityThreads(self._registry, driver.put, self._robot)

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Return the registry of mission code."""
        assert self._driver is not None
        self._actions.open(folder / GOALS_DIRECTORY, self._driver.put)
        return {'missions': self._registry}

    def recorded_settings(self) -> dict[str, Any]:
        """Return a description of the registered mission code."""
        return code_of(self._registry)

    def leave(self, *, callbacks_run: bool) -> Callable[[], bool]:
        """Cancel all goals, which their servers would otherwise keep running."""
        self._end_activities()
        until = time.monotonic() + (LEAVE_S if callbacks_run else 0.0)
        return lambda: not self._actions.unconfirmed() or time.monotonic() >= until

    def _end_activities(self) -> None:
        threads = self._threads
        self._threads = None
        if threads is not None:
            threads.stop()
        self._actions.cancel_all()

    def end(self) -> None:
        """Stop the activities and leave the watched missions to other robots."""
        super().end()
        self._end_activities()
        for _, future in tuple(self._goals.values()):
            future.set_result(None)
        self._goals.clear()

    # -- from the runtime (runtime thread) --------------------------------------------------------

    def deliver(self, output: _Output) -> None:
        """Start or stop an activity, or publish a mission's state."""
        if not isinstance(output, MissionNotification):
            threads = self._threads
            if threads is not None:
                threads.deliver(output)
            return
        if output.key != EVENTS_KEY:
            self._requests.call_in_order(self._advance, output)
        elif output.view is not None:
            self._events.publish(convert.state_to_message(output.view))

    def _advance(self, notification: MissionNotification) -> None:
        """Publish feedback for a goal, or complete its future."""
        goal, future = self._goals.get(notification.key, (None, None))
        if goal is None or future is None:
            return
        view = notification.view
        if view is None or view.status.closed or view.name != goal.request.name:
            del self._goals[notification.key]
            future.set_result(notification)
        elif goal.is_active:
            state = convert.state_to_message(view)
            goal.publish_feedback(RunMission.Feedback(state=state))

    # -- services ---------------------------------------------------------------------------------

    async def on_change(
        self, request: ChangeMission.Request, response: ChangeMission.Response
    ) -> ChangeMission.Response:
        """Serve `change_mission`."""
        try:
            operation = operation_from_request(request)
        except ValueError as error:
            answer = MissionResponse(0, Status.REFUSED, str(error))
        else:
            timeout_ns = duration_ns(request.timeout)
            answer = await self._requests.change(
                lambda key: MissionRequest(key, operation, request.request_id, timeout_ns),
                partial(MissionResponse, 0),
            )
        convert.fill_change_response(response, answer)
        response.request_id = request.request_id
        return response

    async def on_query(
        self, request: QueryMission.Request, response: QueryMission.Response
    ) -> QueryMission.Response:
        """Serve `query_mission`."""
        try:
            argument = payload(request.argument, 'the argument')
        except ValueError as error:
            answer = MissionQueryResponse(0, b'', str(error))
        else:
            answer = await self._ask(
                lambda key: MissionQueryRequest(key, request.mission, request.query, argument)
            ) or MissionQueryResponse(0, b'', INACTIVE)
        response.answered = not answer.reason
        response.answer = answer.answer.decode(errors='replace')
        response.reason = answer.reason
        return response

    async def on_list(
        self, request: ListMissions.Request, response: ListMissions.Response
    ) -> ListMissions.Response:
        """Serve `list_missions`."""
        first = max(1, request.history_from)
        found: MissionsResponse | None = await self._ask(
            lambda key: MissionsRequest(
                key, request.mission, request.prefix, first - 1, request.count_max
            )
        )
        if found is None:
            return refuse(response, INACTIVE)
        status, response.reason = found.status_for(request.mission)
        response.status = int(status)
        convert.fill_list_response(response, found, first)
        return response

    # -- action -----------------------------------------------------------------------------------

    def on_cancel(self, goal: ServerGoalHandle) -> CancelResponse:
        """Cancel the mission of a goal."""
        if self._driver is not None and self._node.executor is not None:
            self._node.executor.create_task(self._cancel, goal)
        return CancelResponse.ACCEPT

    async def _cancel(self, goal: ServerGoalHandle) -> None:
        mission = goal.request.mission
        operation = CancelMission(mission, 'the goal of its run_mission was cancelled')
        while goal.is_active:
            answer: MissionResponse | None = await self._ask(
                lambda key: MissionRequest(key, operation, '', duration_ns(CANCEL_S))
            )
            if answer is None or answer.status is Status.DECIDED:
                return
            self._node.get_logger().warning(f"cannot cancel mission '{mission}': {answer.reason}")
            if answer.status is Status.REFUSED:
                return

    def _repeat(self) -> None:
        """Repeat feedback after 1, 2, 4, ... s; it is lost until DDS has matched the caller."""
        self._ages_s = {key: self._ages_s.get(key, 0) + 1 for key in self._goals}
        for key, (goal, _) in self._goals.items():
            if self._driver is not None and self._ages_s[key].bit_count() == 1:
                self._driver.put(MissionWatchRequest(key, goal.request.mission))

    async def _is_running(self, mission: str) -> bool:
        """Return whether a mission is known locally to be running, which saves a log write."""
        if not mission:
            return False
        found: MissionsResponse | None = await self._ask(
            lambda key: MissionsRequest(key, mission, '', 0, 1)
        )
        return found is not None and any(not each.status.closed for each in found.missions)

    async def on_run(self, goal: ServerGoalHandle) -> RunMission.Result:
        """Begin the mission of a goal, and watch it until it ends."""
        request = goal.request
        if reason := await self._node.goal_rejection_reason():
            return _not_begun(goal, Status.REFUSED, reason)
        try:
            data = payload(request.input, 'the input')
        except ValueError as error:
            return _not_begun(goal, Status.REFUSED, str(error))
        if not await self._is_running(request.mission):
            begin = BeginMission(request.mission, request.name, data)
            answer = await self._requests.change(
                lambda key: MissionRequest(key, begin, '', duration_ns(request.timeout)),
                partial(MissionResponse, 0),
            )
            refused = None if answer.result is None else answer.result.status
            if answer.status is not Status.DECIDED and refused is not ResultStatus.EXISTS:
                return _not_begun(goal, answer.status, answer.reason, refused)
        if goal.is_cancel_requested:
            # The cancel request may have arrived before the mission started.
            await self._cancel(goal)
        if len(self._goals) >= WATCHES_MAX:
            return _not_seen(goal, 'too many missions are watched at this robot; try again later')
        key = next(self._keys)
        future: YieldingFuture[Any] = YieldingFuture()
        driver = self._driver
        if driver is None:
            return _not_seen(goal, INACTIVE)
        self._goals[key] = (goal, future)
        if self._timer is None:
            clock = Clock(clock_type=ClockType.STEADY_TIME)
            self._timer = self._node.create_timer(1.0, self._repeat, self._group, clock)
            self._destroyers.append(partial(self._node.destroy_timer, self._timer))
        driver.put(MissionWatchRequest(key, request.mission))
        try:
            last: MissionNotification | None = await future
        finally:
            self._goals.pop(key, None)
            if self._driver is not None:
                self._driver.put(MissionWatchCancelled(key))
        if last is None or last.view is None:
            reason = INACTIVE if last is None else 'the mission was forgotten'
            return _not_seen(goal, reason)
        if last.view.name != request.name:
            reason = f"mission '{request.mission}' already exists with the code '{last.view.name}'"
            return _not_begun(goal, Status.REFUSED, reason, ResultStatus.EXISTS)
        if last.view.status is MissionStatus.COMPLETED:
            goal.succeed()
        elif goal.is_cancel_requested:
            goal.canceled()
        else:
            goal.abort()
        return RunMission.Result(
            status=int(Status.DECIDED), begun=True, state=convert.state_to_message(last.view)
        )


def _not_begun(
    goal: ServerGoalHandle, status: Status, reason: str, result: ResultStatus | None = None
) -> RunMission.Result:
    """Abort a goal that did not start; a result such as FULL becomes the state's `error`."""
    goal.abort()
    state = MissionState(reason=reason, error=result.name if result else '')
    return RunMission.Result(status=int(status), begun=False, state=state)


def _not_seen(goal: ServerGoalHandle, reason: str) -> RunMission.Result:
    """Abort a goal whose mission may continue but can no longer be watched here."""
    goal.abort()
    return RunMission.Result(
        status=int(Status.UNKNOWN), begun=True, state=MissionState(reason=reason)
    )
