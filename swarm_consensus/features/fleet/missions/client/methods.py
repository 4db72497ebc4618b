"""The missions of the swarm, as methods of `SwarmClient`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import aclosing, suppress
from dataclasses import replace
from functools import partial
import math
from typing import Any
import uuid

from swarm_consensus.action import RunMission
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.calls import LastingGoalCall
from swarm_consensus.core.client.follow import follow_states
from swarm_consensus.core.client.given import checked_text, json_of
from swarm_consensus.core.client.limits import Measure, measure_request_id, measure_text
from swarm_consensus.core.client.loops import Loop, race
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, coroutine_twin, iterated
from swarm_consensus.core.client.watches import WatchIterator
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.settings.size_limits import SizeLimit
from swarm_consensus.features.fleet.missions.client.pages import MissionPages
from swarm_consensus.features.fleet.missions.client.values import (
    MissionAnswer,
    MissionChange,
    MissionList,
    MissionReport,
    MissionRun,
    answer_from,
    change_from,
    change_of,
    follows,
    list_from,
    list_of,
    report_from,
    run_from,
)
from swarm_consensus.features.fleet.missions.messages import (
    MissionQueryRequest,
    MissionRequest,
    MissionsRequest,
    UserOperation,
)
from swarm_consensus.features.fleet.missions.protocol import bounds
from swarm_consensus.features.fleet.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    ForgetMission,
    MissionResultStatus,
    Signal,
)
from swarm_consensus.msg import MissionState
from swarm_consensus.srv import ChangeMission, ListMissions, QueryMission

_PAYLOAD = SizeLimit(
    bounds.PAYLOAD_BYTES_MAX, 'bytes as JSON', 'keep large data elsewhere, and pass its name'
)


class MissionMethods(ClientMethods):
    """`SwarmClient` methods for missions."""

    def begin_mission(
        self,
        mission: str,
        name: str,
        input: object = None,
        *,
        timeout: float = 5.0,
        request_id: str = '',
    ) -> PollingFuture[MissionChange]:
        """
        Start a mission.

        :param mission: name of the mission, unique in the swarm.
        :param name: name of the mission's code, as listed under `missions` in swarm.yaml.
        :param input: any JSON-serializable value.
        :param timeout: seconds until the status becomes NO_QUORUM or UNKNOWN.
        :param request_id: the mission starts once per id, however often it is sent; empty generates
            a new id.
        :returns: the `MissionChange`.
        """
        begin = BeginMission(mission, name, json_of(input).encode())
        return self._change_mission(begin, timeout, request_id)

    def run_mission(
        self,
        mission: str,
        name: str,
        input: object = None,
        *,
        timeout: float = math.inf,
        begin_timeout: float = 5.0,
        on_progress: Callable[[MissionReport], object] | None = None,
    ) -> PollingFuture[MissionRun]:
        """
        Start a mission unless it has already started, and wait for it to end.

        Cancelling the call requests cancellation of the mission. So does `cancel_mission`, after
        which this call returns the final state. If the call times out, or this client or its robot
        stops, the mission continues; repeat the call to wait for it.

        :param mission: name of the mission, unique in the swarm; each name is started once.
        :param name: name of the mission's code, as listed under `missions` in swarm.yaml.
        :param input: any JSON-serializable value.
        :param timeout: seconds to wait for the end; the status is then UNKNOWN.
        :param begin_timeout: seconds to wait for the start; the status is then NO_QUORUM or
            UNKNOWN.
        :param on_progress: called with the state of the running mission, and then with each
            change.
        :returns: the `MissionRun`; `RobotNotFoundError` is raised if the robot stays unreachable.
        """
        if not timeout > 0:
            raise ValueError(f'timeout is {timeout} s, must be greater than 0')
        goal = RunMission.Goal(
            mission=mission, name=name, input=json_of(input), timeout=float(begin_timeout)
        )
        return self._run_coroutine(_run, goal, input, timeout, on_progress)

    def _follow_mission(
        self,
        goal: RunMission.Goal,
        timeout: float,
        *,
        on_progress: Callable[[MissionReport], object] | None,
    ) -> PollingFuture[MissionRun]:
        """Wait for a started mission to end."""
        feedback = None
        if on_progress is not None:
            last = None

            def feedback(message: RunMission.Feedback) -> None:
                nonlocal last
                # The robot repeats its feedback.
                if message.state != last:
                    last = message.state
                    on_progress(report_from(last))

        unseen = f"mission '{goal.mission}' was not seen to end within {timeout:g} s; it may go on"
        return self._connection.send_goal(
            RunMission,
            'run_mission',
            # Pass a function, so that the goal keeps its start timeout.
            lambda _: goal,
            convert=run_from,
            otherwise=lambda _: MissionRun(Status.UNKNOWN, unseen),
            rejected=lambda why: MissionRun(Status.REFUSED, why),
            feedback=feedback,
            timeout=timeout,
            call=LastingGoalCall,
        )

    def wait_mission(self, mission: str, *, timeout: float = math.inf) -> PollingFuture[MissionRun]:
        """
        Wait for an already started mission to end.

        Unlike with `run_mission`, cancelling the call does not cancel the mission.

        :param timeout: seconds until the status becomes UNKNOWN.
        :returns: the `MissionRun`; REFUSED if the robot knows no such mission.
        """
        if not timeout > 0:
            raise ValueError(f'timeout is {timeout} s, must be greater than 0')
        return self._run_coroutine(_wait, mission, timeout)

    def signal_mission(
        self,
        mission: str,
        name: str,
        payload: object = None,
        *,
        timeout: float = 5.0,
        request_id: str = '',
    ) -> PollingFuture[MissionChange]:
        """Send a signal once per request id; `reason` warns if the mission does not await it."""
        signal = Signal(mission, name, json_of(payload).encode())
        return self._change_mission(signal, timeout, request_id)

    def cancel_mission(
        self, mission: str, reason: str = '', *, timeout: float = 5.0, request_id: str = ''
    ) -> PollingFuture[MissionChange]:
        """Request cancellation of a mission; the request is applied once per request id."""
        return self._change_mission(CancelMission(mission, reason), timeout, request_id)

    def forget_mission(self, mission: str, *, timeout: float = 5.0) -> PollingFuture[MissionChange]:
        """Delete a mission that has ended."""
        return self._change_mission(ForgetMission(mission), timeout, '')

    def _change_mission(
        self, operation: UserOperation, timeout: float, request_id: str
    ) -> PollingFuture[MissionChange]:
        request_id = self._connection.request_id(request_id)
        return self._connection.ask(
            ChangeMission,
            'change_mission',
            partial(_change_to_message, operation, request_id),
            value=lambda timeout_ns: MissionRequest(0, operation, request_id, timeout_ns),
            result=change_of,
            measure=_measure_mission_change,
            convert=change_from,
            otherwise=lambda why: MissionChange(Status.UNKNOWN, f'{why}; it may yet be done'),
            timeout=timeout,
            retry=Resend.ANY_ROBOT,
        )

    def query_mission(
        self, mission: str, query: str, argument: object = None, *, timeout: float = 5.0
    ) -> PollingFuture[MissionAnswer]:
        """Send a query to the code of a mission; the robot must have that code."""
        text = json_of(argument)
        return self._connection.ask(
            QueryMission,
            'query_mission',
            lambda: QueryMission.Request(mission=mission, query=query, argument=text),
            value=lambda _: MissionQueryRequest(0, mission, query, text.encode()),
            convert=answer_from,
            otherwise=lambda why: MissionAnswer(None, why),
            timeout=timeout,
            retry=Resend.READ,
        )

    def missions(
        self, prefix: str = '', *, first: int = 1, count_max: int = 1000, timeout: float = 5.0
    ) -> PollingFuture[MissionList]:
        """
        Read a page of missions, sorted by name, from this robot's local state.

        :param prefix: prefix of the mission names.
        :param first: 1-based position of the first mission in the page.
        :param count_max: maximum number of missions per page, up to 1000.
        :returns: the `MissionList`.
        """
        return self._list_missions('', prefix, first, count_max, timeout)

    def mission(
        self, mission: str, *, history_from: int = 1, count_max: int = 1000, timeout: float = 5.0
    ) -> PollingFuture[MissionList]:
        """Read one mission and its history, starting at event `history_from`."""
        if not mission:
            raise ValueError('the name of the mission is empty; missions() returns all missions')
        return self._list_missions(mission, '', history_from, count_max, timeout)

    def mission_changes(
        self, prefix: str = '', *, past: bool = False
    ) -> WatchIterator[MissionReport]:
        """
        Iterate over the states of all missions that have not ended, and then over each change.

        If changes were missed because of a robot restart or a failover, you get the latest state of
        each mission.

        :param prefix: prefix of the mission names; '' for all missions.
        :param past: also include missions that have already ended.
        :raises OverrunError: during iteration, if the program is too slow; list the missions to
            catch up.
        """

        checked_text(prefix)
        pages = MissionPages(lambda first: self.missions(prefix, first=first))
        return follow_states(
            self._connection,
            MissionState,
            'mission_events',
            report_from,
            pages.read,
            lambda report: report.mission.startswith(prefix),
            name=lambda report: report.mission,
            ended=lambda report: report.status.closed,
            follows=follows,
            past=past,
        )

    def _list_missions(
        self, mission: str, prefix: str, first: int, count_max: int, timeout: float
    ) -> PollingFuture[MissionList]:
        return self._connection.ask(
            ListMissions,
            'list_missions',
            lambda: ListMissions.Request(
                mission=mission, prefix=prefix, history_from=first, count_max=count_max
            ),
            value=lambda _: MissionsRequest(0, mission, prefix, first - 1, count_max),
            result=partial(list_of, mission, first),
            convert=list_from,
            otherwise=lambda why: MissionList(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
        )


class AsyncioMissionMethods(Twin):
    """`MissionMethods` for asyncio programs."""

    begin_mission = awaited(MissionMethods.begin_mission)
    run_mission = coroutine_twin(MissionMethods.run_mission)
    _follow_mission = awaited(MissionMethods._follow_mission)
    wait_mission = coroutine_twin(MissionMethods.wait_mission)
    signal_mission = awaited(MissionMethods.signal_mission)
    cancel_mission = awaited(MissionMethods.cancel_mission)
    forget_mission = awaited(MissionMethods.forget_mission)
    query_mission = awaited(MissionMethods.query_mission)
    missions = awaited(MissionMethods.missions)
    mission = awaited(MissionMethods.mission)
    mission_changes = iterated(MissionMethods.mission_changes)


async def _run(
    calls: Any,
    loop: Loop,
    goal: RunMission.Goal,
    input: object,
    timeout: float,
    on_progress: Callable[[MissionReport], object] | None,
) -> MissionRun:
    request_id = uuid.uuid4().hex

    async def begin() -> MissionChange:
        change: MissionChange = await calls.begin_mission(
            goal.mission, goal.name, input, timeout=goal.timeout, request_id=request_id
        )
        return change

    async def cancel() -> None:
        await calls.cancel_mission(goal.mission, 'its run_mission was cancelled')

    try:
        begun = await begin()
    except asyncio.CancelledError:
        # The mission may still start; an idempotent retry shows whether it must be cancelled.
        with suppress(SwarmClientError):
            if (await begin()).status is not Status.REFUSED:
                await cancel()
        raise
    if not begun.done and begun.result is not MissionResultStatus.EXISTS:
        return MissionRun(begun.status, begun.reason, False, None, begun.result)
    try:
        run: MissionRun = await calls._follow_mission(goal, timeout, on_progress=on_progress)
    except asyncio.CancelledError:
        # Cancelling the goal has no effect before the robot's acceptance has arrived.
        with suppress(SwarmClientError):
            await cancel()
        raise
    if run.status in (Status.REFUSED, Status.NO_QUORUM) and run.result is None:
        # The mission has begun, and the robot has rejected only the request to follow it.
        run = MissionRun(Status.UNKNOWN, f'{run.reason}; the mission has begun, and may go on')
    has_begun = run.begun or run.status is Status.UNKNOWN
    return replace(run, begun=has_begun, result=run.result or begun.result)


async def _wait(calls: Any, loop: Loop, mission: str, timeout: float) -> MissionRun:
    found: MissionList = await calls.mission(mission)
    if found.status is Status.REFUSED:
        return MissionRun(found.status, found.reason)
    ends: list[MissionReport] = []

    async def follow() -> None:
        async with aclosing(calls.mission_changes(mission, past=True)) as changes:
            async for report in changes:
                if report.mission == mission and report.status.closed:
                    ends.append(report)
                    return

    limits = [_pass(loop, timeout)] if math.isfinite(timeout) else []
    await race(loop, follow(), *limits)
    if ends:
        return MissionRun(Status.DECIDED, ends[0].reason, True, ends[0])
    reason = f"mission '{mission}' has not ended within {timeout:g} s; it goes on"
    return MissionRun(Status.UNKNOWN, reason, True)


async def _pass(loop: Loop, seconds: float) -> None:
    await loop.sleep(seconds)


def _change_to_message(operation: UserOperation, request_id: str) -> ChangeMission.Request:
    request = ChangeMission.Request(mission=operation.mission, request_id=request_id)
    if isinstance(operation, BeginMission):
        request.operation = request.BEGIN
        request.name = operation.name
        request.payload = operation.input.decode()
    elif isinstance(operation, Signal):
        request.operation = request.SIGNAL
        request.name = operation.name
        request.payload = operation.payload.decode()
    elif isinstance(operation, CancelMission):
        request.operation = request.CANCEL
        request.payload = operation.reason
    else:
        request.operation = request.FORGET
    return request


def _measure_mission_change(request: ChangeMission.Request) -> Iterator[Measure]:
    yield measure_text('the name of the mission', request.mission, bounds.ID_CHARACTERS_MAX)
    if request.operation == request.CANCEL:
        yield measure_text('the reason', request.payload, bounds.MESSAGE_CHARACTERS_MAX)
    else:
        begins = request.operation == request.BEGIN
        named, carried = ('code', 'input') if begins else ('signal', 'payload')
        yield measure_text(f'the name of the {named}', request.name, bounds.NAME_CHARACTERS_MAX)
        yield f'the {carried}', len(request.payload.encode()), _PAYLOAD
    yield measure_request_id(request)
