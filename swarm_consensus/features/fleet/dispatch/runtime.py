"""Dispatch in a robot's loop: proposes new work, and serves linearizable reads."""

from __future__ import annotations

from dataclasses import dataclass
import re

import msgspec

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.names import name_refusal
from swarm_consensus.core.base.reasons import EXPIRED, TOO_MANY_WAIT
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.proposals import TIMEOUT_NEEDED, WAITING_MAX, OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.dispatch.inputs import (
    mission_operation,
    task_addition,
    task_dates,
    task_hash,
    task_input,
)
from swarm_consensus.features.fleet.dispatch.messages import (
    NAME_IN_USE,
    NO_ROOM,
    DispatchInput,
    DispatchRequest,
    DispatchResponse,
    PageKind,
    WorkReadRequest,
    WorkReadResponse,
)
from swarm_consensus.features.fleet.dispatch.pages import read_page
from swarm_consensus.features.fleet.dispatch.protocol.journal import EVENT_ID_PATTERN, JournalKind
from swarm_consensus.features.fleet.dispatch.protocol.table import (
    Dispatch,
    DispatchCommand,
    DispatchResult,
    DispatchTable,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import TaskResultStatus
from swarm_consensus.features.fleet.tasks.runtime.explain import unreachable_warning

_REASONS = {
    TaskResultStatus.EXISTS: NAME_IN_USE,
    TaskResultStatus.FULL: NO_ROOM,
    TaskResultStatus.SESSION_EXPIRED: EXPIRED,
}


@value
class _Proposal:
    """A request with its operation, as `Proposals.request` takes it."""

    key: int
    operation: Dispatch
    request_id: str
    timeout_ns: int


@dataclass(slots=True)
class _Pending:
    """A request that waits until this robot has applied `index`, which the leader gives."""

    request: DispatchInput
    deadline_ns: int
    index: int | None = None


def _command(request_id: str, operation: Dispatch | None, acked: int, base: int) -> DispatchCommand:
    return DispatchCommand(request_id, acked, base, operation)


class DispatchFeature(Feature):
    """Runtime feature for dispatch."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = core.state
        self._kind = OperationKind(
            _command, self._response, DispatchResult, TaskResultStatus.DONE, _REASONS
        )
        # By the id of their read of the log.
        self._pending: dict[str, _Pending] = {}
        self._starts_journal = False

    @property
    def _table(self) -> DispatchTable:
        return self._state.of(DispatchTable)

    def handle(self, request: DispatchInput, now_ns: int, outputs: list[Output]) -> None:
        """Handle a request to add or read work."""
        if reason := self._refusal(request):
            outputs.append(_failure(request, Status.REFUSED, reason))
        elif isinstance(request, DispatchRequest):
            self._dispatch(request, now_ns, outputs, is_current=False)
        elif request.linearizable:
            self._catch_up(request, now_ns)
        else:
            outputs.append(self._read(request, now_ns))

    def _refusal(self, request: DispatchInput) -> str:
        if reason := self._core.log_members.unavailable_reason:
            return reason
        if request.timeout_ns <= 0:
            return TIMEOUT_NEEDED
        if len(self._pending) >= WAITING_MAX:
            return TOO_MANY_WAIT
        if isinstance(request, DispatchRequest):
            code_refusal = request.code and name_refusal(request.code, 'the name of the code')
            return name_refusal(request.name) or code_refusal
        if request.kind is PageKind.EVENTS:
            # A robot that lags would take a new id for one that a restore has undone.
            if not request.linearizable:
                return 'a read of events must be linearizable'
            if request.after and not re.fullmatch(EVENT_ID_PATTERN, request.after):
                return 'the event id is invalid'
        return ''

    def _dispatch(
        self, request: DispatchRequest, now_ns: int, outputs: list[Output], *, is_current: bool
    ) -> None:
        try:
            operation = self._operation(request, is_current)
        except ValueError as error:
            if is_current:
                # The error may quote any part of the request.
                reason = str(error).replace('\0', '')[:TEXT_CHARACTERS_MAX]
                outputs.append(_failure(request, Status.REFUSED, reason))
            else:
                # This robot may not know a new location yet, or the original of a retry.
                self._catch_up(request, now_ns)
            return
        if isinstance(operation, DispatchResult):
            outputs.append(self._kind.answer(request.key, operation, now_ns))
        else:
            proposal = _Proposal(request.key, operation, request.request_id, request.timeout_ns)
            self._core.proposals.request(self._kind, proposal, now_ns, outputs)

    def _operation(self, request: DispatchRequest, is_current: bool) -> Dispatch | DispatchResult:
        """Return the operation of a request, or its result if that needs no log entry."""
        if request.code:
            return mission_operation(request.name, request.code, request.content)
        given = task_input(request.content)
        request_hash = task_hash(given)
        # A retry must succeed even if its location or object is gone.
        result = self._table.existing(self._state, JournalKind.TASK, request.name, request_hash)
        if is_current and result:
            return result
        addition = task_addition(self._core, request.name, given)
        return Dispatch(addition, request_hash, task_dates(given))

    def _response(
        self, key: int, status: Status, reason: str, result: DispatchResult | None
    ) -> DispatchResponse:
        if result is None or status is not Status.DECIDED:
            return DispatchResponse(key, status, reason)
        warning = unreachable_warning(self._core, result.index)
        return DispatchResponse(key, status, warning, result.index, result.repeated)

    def _read(self, request: WorkReadRequest, now_ns: int) -> WorkReadResponse:
        page = msgspec.json.encode(read_page(self._core, request, now_ns))
        return WorkReadResponse(request.key, Status.DECIDED, '', page.decode())

    # -- requests that need the current state ------------------------------------------------------

    def _catch_up(self, request: DispatchInput, now_ns: int) -> None:
        core = self._core
        read_id = core.request_ids.new_read()
        self._pending[read_id] = _Pending(request, now_ns + request.timeout_ns)
        core.raft.read(read_id, max(1, request.timeout_ns // core.config.tick_ns))
        # A page names the event that follows it, so the journal must have started.
        if not (
            self._table.journal.rows or self._starts_journal or core.log_writer.paused_by_full_disk
        ):
            self._starts_journal = True
            core.proposals.propose(self._kind, None, self._on_start_ended)

    def _on_start_ended(self, outcome: object) -> None:
        self._starts_journal = False

    def on_read_confirmed(self, request_id: str, index: int) -> None:
        """Record the index that a request waits for."""
        if request_id in self._pending:
            self._pending[request_id].index = index

    def on_read_failed(
        self, request_id: str, status: Status, reason: str, outputs: list[Output]
    ) -> None:
        """Fail a request for which the leader has given no index."""
        if pending := self._pending.pop(request_id, None):
            outputs.append(_failure(pending.request, status, reason))

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Serve the requests whose index is applied, and fail those past their deadline."""
        for read_id, pending in tuple(self._pending.items()):
            request = pending.request
            is_current = pending.index is not None and pending.index <= self._state.index
            if now_ns >= pending.deadline_ns:
                reason = 'this robot has not caught up with a leader in time'
                self.on_read_failed(read_id, Status.NO_QUORUM, reason, outputs)
            elif is_current and self._table.journal.rows:
                del self._pending[read_id]
                if isinstance(request, DispatchRequest):
                    request = replace(request, timeout_ns=pending.deadline_ns - now_ns)
                    self._dispatch(request, now_ns, outputs, is_current=True)
                else:
                    outputs.append(self._read(request, now_ns))

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while a request is pending."""
        return 1 if self._pending else NEVER


def _failure(request: DispatchInput, status: Status, reason: str) -> Output:
    kind = DispatchResponse if isinstance(request, DispatchRequest) else WorkReadResponse
    return kind(request.key, status, reason)
