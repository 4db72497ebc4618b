"""Serves local requests to start, signal, cancel and query missions."""

from __future__ import annotations

from collections.abc import Callable
import dataclasses
from dataclasses import replace

from swarm_consensus.core.base.names import name_refusal
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.proposals import OperationKind, Proposals
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.log_members import LogMembers
from swarm_consensus.features.fleet.missions.engine.errors import MissionError
from swarm_consensus.features.fleet.missions.engine.interpreter import Interpreter
from swarm_consensus.features.fleet.missions.engine.registry import Registry
from swarm_consensus.features.fleet.missions.messages import (
    MissionQueryRequest,
    MissionQueryResponse,
    MissionRequest,
    MissionResponse,
    MissionsRequest,
    MissionsResponse,
    MissionView,
)
from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    ANY_ROBOT,
    ROBOT_ACTIVITY,
    TASK_ACTIVITY,
)
from swarm_consensus.features.fleet.missions.protocol.events import (
    MissionCancelled,
    MissionCompleted,
    MissionFailed,
    MissionStatus,
)
from swarm_consensus.features.fleet.missions.protocol.log_command import MissionCommand
from swarm_consensus.features.fleet.missions.protocol.operations import (
    BeginMission,
    MissionResult,
    MissionResultStatus,
    Operation,
    Signal,
)
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow
from swarm_consensus.features.fleet.missions.protocol.state import StateWithMissions
from swarm_consensus.features.fleet.tasks.protocol.control_values import MissionSignals

# Maximum number of items in one response.
MISSIONS_COUNT_MAX = 1_000
HISTORY_COUNT_MAX = 1_000

REASONS = {
    MissionResultStatus.EXISTS: 'a mission with this name already exists; forget it first',
    MissionResultStatus.NOT_FOUND: 'there is no mission of this name',
    MissionResultStatus.CLOSED: 'the mission has ended',
    MissionResultStatus.FENCED: 'another robot is its worker',
    MissionResultStatus.CONFLICT: 'the mission has not ended',
    MissionResultStatus.FULL: 'there is no room: too many missions, or too long a history',
    MissionResultStatus.INVALID: 'the name of a mission, or of its code, is empty',
    MissionResultStatus.SESSION_EXPIRED: EXPIRED,
}


def _command(request_id: str, operation: Operation, acked: int, base_index: int) -> MissionCommand:
    return MissionCommand(request_id, acked, base_index, operation)


MISSIONS = OperationKind(
    _command, MissionResponse, MissionResult, MissionResultStatus.DONE, REASONS
)

Request = MissionRequest | MissionsRequest | MissionQueryRequest


class MissionRequests:
    """
    Handler of one robot's mission requests.

    :param registry: the robot's mission code.
    :param running: returns a mission's interpreter if the mission runs on this robot.
    :param paused: returns the stop that pauses a mission, if any.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        state: StateWithMissions,
        proposals: Proposals,
        registry: Registry,
        log_members: LogMembers,
        running: Callable[[MissionRow], Interpreter | None],
        paused: Callable[[MissionRow], str],
    ) -> None:
        self._config = config
        self._state = state
        self._proposals = proposals
        self._registry = registry
        self._log_members = log_members
        self._running = running
        self._paused = paused
        # The warning for each signal that is under way, by the key of its request.
        self._warnings: dict[int, str] = {}
        self._signals = dataclasses.replace(MISSIONS, response=self._signal_response)

    def ask(self, request: Request, lease: int, now_ns: int, outputs: list[Output]) -> None:
        """
        Accept a request, or respond to it immediately.

        :param lease: this robot's lease; the robot runs a mission that it starts if it has the
            code.
        """
        if isinstance(request, MissionRequest):
            self._change(request, lease, now_ns, outputs)
        elif isinstance(request, MissionsRequest):
            outputs.append(self._look(request))
        else:
            outputs.append(self._query(request))

    def _change(
        self, request: MissionRequest, lease: int, now_ns: int, outputs: list[Output]
    ) -> None:
        operation = request.operation
        if isinstance(operation, BeginMission) and lease and self._registry.mission(operation.name):
            operation = replace(operation, robot=self._config.robot, lease=lease)
            request = replace(request, operation=operation)
        kind = MISSIONS
        if isinstance(operation, Signal):
            kind = self._signals
            # The original of a retry has ended the wait.
            if not (request.request_id and self._state.is_duplicate(request.request_id)):
                self._warnings[request.key] = self._warning(operation)
        self._proposals.request(kind, request, now_ns, outputs, _name_refusal(operation))

    def _warning(self, signal: Signal) -> str:
        """Return a warning if a mission is not known to wait for a signal, else ''."""
        row = self._state.missions.running.get(signal.mission)
        if row is None:
            return ''
        known = self._state.controls.signals(row.mission, row.begun)
        if signal.name in (*known.awaited, *known.handled):
            return ''
        text = 'the mission does not wait for this signal now, and keeps it until it does'
        return f'{text}; {_awaited_text(known)}' if known.awaited else text

    def _signal_response(
        self, key: int, status: Status, reason: str, result: MissionResult | None
    ) -> MissionResponse:
        warning = self._warnings.pop(key, '')
        return MissionResponse(key, status, reason or warning, result)

    # -- reads -------------------------------------------------------------------------------------

    def view_of(self, mission: str) -> MissionView | None:
        """Return a mission's state, or None if the mission is unknown."""
        row = self._state.missions.get(mission)
        return None if row is None else self._view(row)

    def _look(self, request: MissionsRequest) -> MissionsResponse:
        missions = self._state.missions
        index = self._state.index
        if reason := self._log_members.unavailable_reason:
            return MissionsResponse(request.key, index, (), reason=reason)
        if request.mission:
            row = missions.get(request.mission)
            if row is None:
                return MissionsResponse(request.key, index, ())
            first = request.history_from
            last = first + min(request.count_max, HISTORY_COUNT_MAX)
            history = tuple(row.history[first:last])
            more = last < len(row.history)
            return MissionsResponse(request.key, index, (self._view(row),), history, more)
        count_max = min(request.count_max, MISSIONS_COUNT_MAX)
        rows = [row for row in missions.rows() if row.mission.startswith(request.prefix)]
        last = request.history_from + count_max
        found = tuple([self._view(row) for row in rows[request.history_from : last]])
        return MissionsResponse(request.key, index, found, more=last < len(rows))

    def _view(self, row: MissionRow) -> MissionView:
        """Return a mission's state, with the reason if it may be blocked indefinitely."""
        seen = view(row)
        if row.status is not MissionStatus.RUNNING:
            return seen
        if paused := self._paused(row):
            return replace(seen, reason=paused)
        if not row.lease and self._registry.mission(row.name) is None:
            known = ', '.join(self._registry.missions) or 'none'
            reason = (
                f"the mission waits for a robot that has the code '{row.name}'; robot "
                f'{self._config.robot} has: {known}'
            )
            return replace(seen, reason=reason)
        for _, activity in sorted(row.activities.items()):
            robot = activity.scheduled.robot
            looks = activity.scheduled.name == ROBOT_ACTIVITY and activity.attempt == 1
            if looks and not activity.robot:
                duties = ', '.join(self._state.tasks.duties) or 'none'
                reason = f'the mission looks for a robot; those that take tasks: {duties}'
                if self._state.tasks.duties:
                    reason += '; one without `activities` is taken only if none has any'
                return replace(seen, reason=reason)
            if activity.scheduled.name == TASK_ACTIVITY:
                book = self._state.tasks
                task = activity.beat.decode(errors='replace')
                unheld = task in book.live and not book.live[task].holders
                if unheld and book.carried(task) and not book.itineraries[task].resumable:
                    return replace(seen, reason=f"'{task}' waits for `swarm tasks resolve`")
            if robot not in ('', ANY_ROBOT, *self._log_members.robots):
                name = activity.scheduled.name
                reason = f"activity '{name}' waits for '{robot}', which swarm.yaml does not name"
                return replace(seen, reason=reason)
        signals = self._state.controls.signals(row.mission, row.begun)
        return replace(seen, reason=_awaited_text(signals)) if signals.awaited else seen

    def _query(self, request: MissionQueryRequest) -> MissionQueryResponse:
        row = self._state.missions.get(request.mission)
        if row is None:
            reason = self._log_members.unavailable_reason or REASONS[MissionResultStatus.NOT_FOUND]
            return MissionQueryResponse(request.key, b'', reason)
        code = self._registry.mission(row.name)
        if code is None:
            reason = f"this robot has no code of the mission '{row.name}'; ask one that has"
            return MissionQueryResponse(request.key, b'', reason)
        interpreter = self._running(row)
        own = interpreter is None
        if interpreter is None:
            interpreter = code.interpreter(row.mission)
            interpreter.advance(row.history)
        try:
            if interpreter.problem is not None:
                return MissionQueryResponse(request.key, b'', str(interpreter.problem))
            return MissionQueryResponse(
                request.key, interpreter.query(request.name, request.argument), ''
            )
        except MissionError as error:
            return MissionQueryResponse(request.key, b'', str(error))
        finally:
            if own:
                interpreter.close()


def _name_refusal(operation: Operation) -> str:
    # The table refuses empty names with a result of its own.
    if not (isinstance(operation, BeginMission) and operation.mission and operation.name):
        return ''
    return name_refusal(operation.mission) or name_refusal(operation.name, 'the name of the code')


def _awaited_text(signals: MissionSignals) -> str:
    return f'it waits for the signal {" or ".join(signals.awaited)}'


def view(row: MissionRow) -> MissionView:
    """Return the state of a mission."""
    last = row.history[-1].event
    reason = row.reason
    kind = ''
    result = b''
    if isinstance(last, MissionCompleted):
        result = last.result
    elif isinstance(last, MissionFailed):
        kind = last.kind
        reason = last.message
    elif isinstance(last, MissionCancelled):
        reason = last.message
    return MissionView(
        row.mission,
        row.name,
        row.status,
        row.run,
        row.worker,
        row.epoch,
        row.parent,
        row.cancel_asked,
        reason,
        kind,
        result,
        tuple(
            [
                (activity.scheduled.name, activity.attempt, activity.robot)
                for _, activity in sorted(row.activities.items())
            ]
        ),
        len(row.history),
    )
