"""
Proposes all features' commands to the log and returns the outcomes to the callers.

A feature validates a request and submits it with its command kind. This module assigns the request
id, encodes and proposes the command, and responds once it is committed or has failed. A duplicate
of an in-flight request joins the original; a duplicate of a committed one gets the stored outcome.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, KeysView, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any, Protocol

from swarm_consensus.core.base.reasons import TOO_MANY_WAIT
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.request_ids import RequestIds
from swarm_consensus.core.log.state.commands import AnyCommand
from swarm_consensus.core.log.state.replicated import Outcome, ReplicatedState
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import EncodeError

# Maximum number of pending requests of one kind; further requests are refused.
WAITING_MAX = 4096

ID_USED = 'the request id was used for another kind of request; give each request its own'
TIMEOUT_NEEDED = 'the timeout must be greater than 0 s'

# Called once with the outcome of an internal command; None if it failed or the outcome is unknown.
Ended = Callable[[Outcome | None], None]


class Request(Protocol):
    """A user's request for a command; the response carries its key."""

    @property
    def key(self) -> Any: ...  # noqa: D102
    @property
    def operation(self) -> Any: ...  # noqa: D102
    @property
    def request_id(self) -> str: ...  # noqa: D102
    @property
    def timeout_ns(self) -> int: ...  # noqa: D102


class CommandKind(Protocol):
    """
    Builds a feature's commands and the responses to them.

    A request's key, which need not be a number, routes the response to the caller.
    """

    @property
    def applied_as_made(self) -> bool:
        """
        Return whether the proposer applies the original command without decoding its entry.

        This is faster, but requires operations that survive encoding and decoding unchanged.
        """

    @property
    def command(self) -> Callable[[str, Any, int, int], AnyCommand]:
        """Create a command from request id, operation, lowest pending id and applied index."""

    def answer(self, key: Any, outcome: Outcome, now_ns: int) -> Output:
        """Return the response to a request whose command was applied."""

    def refuse(self, key: Any, status: Status, reason: str, now_ns: int) -> Output:
        """Return the response to a request whose command failed or has an unknown outcome."""


@dataclass(frozen=True, slots=True, eq=False)
class OperationKind:
    """
    Command kind for a feature whose responses have a status, a reason and an outcome.

    :param command: see `CommandKind`.
    :param response: creates a response from key, status, reason and outcome.
    :param outcome: outcome type of these commands.
    :param done: outcome status that means success.
    :param reasons: failure reason for each of the other statuses.
    :param applied_as_made: see `CommandKind`.
    """

    command: Callable[[str, Any, int, int], AnyCommand]
    response: Callable[[int, Status, str, Any], Output]
    outcome: type[Any]
    done: Enum
    reasons: Mapping[Any, str]
    applied_as_made: bool = False

    def answer(self, key: int, outcome: Outcome, now_ns: int) -> Output:
        """Return the response to a request whose command was applied."""
        if not isinstance(outcome, self.outcome):
            return self.response(key, Status.REFUSED, ID_USED, None)
        status = outcome.status
        if status is self.done:
            return self.response(key, Status.DECIDED, '', outcome)
        return self.response(key, Status.REFUSED, self.reasons[status], outcome)

    def refuse(self, key: int, status: Status, reason: str, now_ns: int) -> Output:
        """Return the response to a request whose command failed or has an unknown outcome."""
        return self.response(key, status, reason, None)


@value
class _Waiting:
    """
    An in-flight command.

    :ivar data: payload of the log entry.
    :ivar keys: keys of the requests that wait for the command.
    :ivar ended: completion callback, if the command is internal.
    """

    kind: CommandKind
    data: bytes
    keys: list[Any]
    ended: Ended | None


class Proposals:
    """
    The in-flight commands of one robot.

    :param request_ids: id generator for this robot's own proposals.
    :param refusal_reason: returns why this robot currently refuses commands, or '' if it accepts
        them.
    :param commands: codec for the commands in the log.
    :ivar proposed_count: number of commands proposed since boot.
    :ivar observers: called with each request that is proposed, its command, and the time.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        raft: Raft,
        state: ReplicatedState,
        request_ids: RequestIds,
        refusal_reason: Callable[[], str],
        commands: Codec[AnyCommand],
    ) -> None:
        self._config = config
        self._raft = raft
        self._state = state
        self._request_ids = request_ids
        self.refusal_reason = refusal_reason
        self._codec = commands
        self._waiting: dict[str, _Waiting] = {}
        # Number of pending user requests, by kind.
        self._user_counts: defaultdict[CommandKind, int] = defaultdict(int)
        self._commands: dict[bytes, AnyCommand] = {}
        self.proposed_count = 0
        self.observers: list[Callable[[Request, AnyCommand, int], None]] = []

    @property
    def has_pending(self) -> bool:
        """Return whether any command is in flight."""
        return bool(self._waiting)

    @property
    def pending_ids(self) -> KeysView[str]:
        """Return a live view of the request ids of the in-flight commands."""
        return self._waiting.keys()

    @property
    def commands(self) -> Mapping[bytes, AnyCommand]:
        """Return a live view of the commands that need no decoding, keyed by entry payload."""
        return self._commands

    def pending_user_commands(self, kind: CommandKind) -> int:
        """Return the number of pending user commands of a kind."""
        return self._user_counts[kind]

    # -- into the log -----------------------------------------------------------------------------

    def request(
        self,
        kind: CommandKind,
        request: Request,
        now_ns: int,
        outputs: list[Output],
        refusal_reason: str = '',
    ) -> None:
        """
        Propose a user's request, or respond to it immediately.

        :param refusal_reason: why the feature refuses the request; '' if it accepts it.
        """
        request_id = request.request_id
        if not refusal_reason:
            refusal_reason = self.refusal_reason()
            if not refusal_reason and request.timeout_ns <= 0:
                refusal_reason = TIMEOUT_NEEDED
            elif not refusal_reason and self._user_counts[kind] >= WAITING_MAX:
                refusal_reason = TOO_MANY_WAIT
            # A refusal would tell the caller that the original was not applied.
            if refusal_reason and self._is_repeated(request_id):
                refusal_reason = ''
        if refusal_reason:
            outputs.append(kind.refuse(request.key, Status.REFUSED, refusal_reason, now_ns))
            return
        if request_id:
            # The log would not apply a duplicate, so return the stored outcome.
            before = self._state.outcome(request_id)
            if before is not None:
                outputs.append(kind.answer(request.key, before, now_ns))
                return
            waiting = self._waiting.get(request_id)
            if waiting is not None:
                if waiting.kind is kind and waiting.ended is None:
                    waiting.keys.append(request.key)
                else:
                    outputs.append(kind.refuse(request.key, Status.REFUSED, ID_USED, now_ns))
                return
        try:
            command = self._propose(
                kind,
                request.operation,
                request_id=request_id,
                timeout_ns=request.timeout_ns,
                keys=[request.key],
                ended=None,
            )
        except EncodeError as error:
            outputs.append(kind.refuse(request.key, Status.REFUSED, str(error), now_ns))
            return
        self._user_counts[kind] += 1
        for observe in self.observers:
            observe(request, command, now_ns)

    def _is_repeated(self, request_id: str) -> bool:
        return bool(request_id) and (
            request_id in self._waiting or self._state.is_duplicate(request_id)
        )

    def propose(
        self, kind: CommandKind, operation: object, ended: Ended, timeout_ns: int = 0
    ) -> None:
        """
        Propose an internal operation.

        :param timeout_ns: timeout; 0 uses the configured `proposal_timeout`.
        :raises EncodeError: if the operation exceeds its limits.
        """
        timeout_ns = timeout_ns or self._config.proposal_timeout_ns
        self._propose(kind, operation, request_id='', timeout_ns=timeout_ns, keys=[], ended=ended)

    def _propose(
        self,
        kind: CommandKind,
        operation: object,
        request_id: str,
        timeout_ns: int,
        keys: list[Any],
        ended: Ended | None,
    ) -> AnyCommand:
        acked = 0
        if not request_id:
            request_id = self._request_ids.new_proposal()
            acked = self._request_ids.acked
        command = kind.command(request_id, operation, acked, self._state.index)
        try:
            data = self._codec.encode(command)
        except EncodeError:
            self._request_ids.release(request_id)
            raise
        self._waiting[request_id] = _Waiting(kind, data, keys, ended)
        if kind.applied_as_made:
            self._commands[data] = command
        self.proposed_count += 1
        self._raft.propose(request_id, data, timeout_ns // self._config.tick_ns or 1)
        return command

    # -- out of the log ---------------------------------------------------------------------------

    def on_applied(
        self, request_id: str, outcome: Outcome, now_ns: int, outputs: list[Output]
    ) -> None:
        """Respond to the callers waiting for an applied command."""
        waiting = self._remove_pending(request_id)
        if waiting is not None:
            for key in waiting.keys:
                outputs.append(waiting.kind.answer(key, outcome, now_ns))
            if waiting.ended is not None:
                waiting.ended(outcome)

    def on_failed(
        self, request_id: str, status: Status, reason: str, now_ns: int, outputs: list[Output]
    ) -> None:
        """Respond to the callers of a command that failed or has an unknown outcome."""
        waiting = self._remove_pending(request_id)
        if waiting is not None:
            for key in waiting.keys:
                outputs.append(waiting.kind.refuse(key, status, reason, now_ns))
            if waiting.ended is not None:
                waiting.ended(None)

    def withdraw(self, kind: CommandKind, is_settled: Callable[[Any], bool]) -> list[Any]:
        """Return the keys of the requests that the caller answers itself; they get no response."""
        settled = []
        for waiting in self._waiting.values():
            if waiting.kind is kind:
                settled += [key for key in waiting.keys if is_settled(key)]
                waiting.keys[:] = [key for key in waiting.keys if not is_settled(key)]
        return settled

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Respond to the pending requests whose outcomes are in an installed snapshot."""
        for request_id in tuple(self._waiting):
            outcome = self._state.outcome(request_id)
            if outcome is not None:
                self.on_applied(request_id, outcome, now_ns, outputs)

    def _remove_pending(self, request_id: str) -> _Waiting | None:
        waiting = self._waiting.pop(request_id, None)
        if waiting is not None:
            if waiting.ended is None:
                self._user_counts[waiting.kind] -= 1
            if waiting.kind.applied_as_made:
                del self._commands[waiting.data]
        return waiting
