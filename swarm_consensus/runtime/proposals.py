"""
The one way of all features' commands into the log, and of their outcomes back to who waits.

A feature checks a request and hands it in with the kind of its command. Here it gets its request
id, is encoded and proposed, and is answered once the log has it, or is known not to take it. A
request that comes again while it is under way joins the first one; one that the log holds already
is answered from there.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, KeysView, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any, Protocol

from swarm_consensus.decision.replicated import Outcome, ReplicatedState
from swarm_consensus.decision.types import AnyCommand, Status
from swarm_consensus.protocols.raft import Raft
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.config import RuntimeConfig
from swarm_consensus.runtime.events import Output
from swarm_consensus.runtime.formats import NEWEST_FORMAT
from swarm_consensus.runtime.request_ids import RequestIds
from swarm_consensus.runtime.wire import format_of
from swarm_consensus.transport.codec import Codec
from swarm_consensus.transport.errors import EncodeError

# Requests of one kind that wait at this robot; one more is refused.
WAITING_MAX = 4096

ID_USED = 'the request id was used for another kind of request; give each request its own'
TIMEOUT_NEEDED = 'the timeout must be greater than 0 s'
NOT_ALL_KNOW = (
    'not all robots have said that they know this: some have only just started, or are of an older '
    'release'
)
TOO_MANY_WAIT = 'too many requests wait at this robot; try again later'

# Called once with what a command of this robot's own did; None: it is not known, or it was not
# done.
Ended = Callable[[Outcome | None], None]


class Request(Protocol):
    """What a user asks to be done by a command; the answer bears its key."""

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
    The commands of one feature, and how those who asked for them are answered.

    Requests have a key, by which an answer finds who waits; it may be more than a number.
    """

    @property
    def applied_as_made(self) -> bool:
        """
        Return whether this robot applies a command as it was made, not decoded from its entry.

        That is faster, and needs operations that decoding does not change.
        """

    @property
    def command(self) -> Callable[[str, Any, int, int], AnyCommand]:
        """Make a command of request id, operation, lowest id still open, and applied index."""

    def answer(self, key: Any, outcome: Outcome, now_ns: int) -> Output:
        """Return the answer to a request whose command was applied."""

    def refuse(self, key: Any, status: Status, reason: str, now_ns: int) -> Output:
        """Return the answer to a request whose command is not in the log, or may not be."""


@dataclass(frozen=True, slots=True, eq=False)
class OperationKind:
    """
    The commands of a feature that answers with a status, a reason and what came of the operation.

    :param command: see `CommandKind`.
    :param response: makes an answer of key, status, reason and outcome.
    :param outcome: type of what comes of these commands.
    :param done: status of an outcome by which the operation was done.
    :param reasons: why it was not, by the other statuses.
    :param applied_as_made: see `CommandKind`.
    """

    command: Callable[[str, Any, int, int], AnyCommand]
    response: Callable[[int, Status, str, Any], Output]
    outcome: type[Any]
    done: Enum
    reasons: Mapping[Any, str]
    applied_as_made: bool = False

    def answer(self, key: int, outcome: Outcome, now_ns: int) -> Output:
        """Return the answer to a request whose command was applied."""
        if not isinstance(outcome, self.outcome):
            return self.response(key, Status.REFUSED, ID_USED, None)
        status = outcome.status
        if status is self.done:
            return self.response(key, Status.DECIDED, '', outcome)
        return self.response(key, Status.REFUSED, self.reasons[status], outcome)

    def refuse(self, key: int, status: Status, reason: str, now_ns: int) -> Output:
        """Return the answer to a request whose command is not in the log, or may not be."""
        return self.response(key, status, reason, None)


@value
class _Waiting:
    """
    A command that is under way.

    :ivar data: of its entry in the log.
    :ivar keys: of the requests that it answers.
    :ivar ended: where it is of this robot's own.
    """

    kind: CommandKind
    data: bytes
    keys: list[Any]
    ended: Ended | None


class Proposals:
    """
    The commands of one robot that are under way.

    :param request_ids: of this robot's own proposals.
    :param refusal_reason: returns why this robot takes no commands now; '' if it does.
    :param commands: writes them as they stand in the log.
    :ivar made: how many were proposed since the boot.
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
        self._refusal_reason = refusal_reason
        self._codec = commands
        self._waiting: dict[str, _Waiting] = {}
        # Requests of users that wait, by their kind.
        self._users: defaultdict[CommandKind, int] = defaultdict(int)
        self._commands: dict[bytes, AnyCommand] = {}
        self.made = 0

    @property
    def any(self) -> bool:
        """Return whether anything is under way."""
        return bool(self._waiting)

    @property
    def under_way(self) -> KeysView[str]:
        """Return the request ids of what is under way, as they are at any time."""
        return self._waiting.keys()

    @property
    def commands(self) -> Mapping[bytes, AnyCommand]:
        """Return commands that need not be decoded, by the data of their entries, at any time."""
        return self._commands

    def users(self, kind: CommandKind) -> int:
        """Return how many commands of a kind users wait for."""
        return self._users[kind]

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
        Take in what a user asks for, or answer it at once.

        :param refusal_reason: why the feature does not take it; '' if it does.
        """
        refusal_reason = refusal_reason or self._refusal_reason()
        if not refusal_reason:
            if request.timeout_ns <= 0:
                refusal_reason = TIMEOUT_NEEDED
            elif self._users[kind] >= WAITING_MAX:
                refusal_reason = TOO_MANY_WAIT
        if refusal_reason:
            outputs.append(kind.refuse(request.key, Status.REFUSED, refusal_reason, now_ns))
            return
        request_id = request.request_id
        if request_id:
            # The log would not take again what it holds already.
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
            self._propose(
                kind, request.operation, request_id, request.timeout_ns, [request.key], None
            )
        except EncodeError as error:
            outputs.append(kind.refuse(request.key, Status.REFUSED, str(error), now_ns))
            return
        self._users[kind] += 1

    def propose(
        self, kind: CommandKind, operation: object, ended: Ended, timeout_ns: int = 0
    ) -> None:
        """
        Propose an operation of this robot's own.

        :param timeout_ns: 0: `proposal_timeout` of the settings.
        :raises EncodeError: it is out of its bounds.
        """
        timeout_ns = timeout_ns or self._config.proposal_timeout_ns
        self._propose(kind, operation, '', timeout_ns, [], ended)

    def _propose(
        self,
        kind: CommandKind,
        operation: object,
        request_id: str,
        timeout_ns: int,
        keys: list[Any],
        ended: Ended | None,
    ) -> None:
        acked = 0
        if not request_id:
            request_id = self._request_ids.new()
            acked = self._request_ids.acked
        command = kind.command(request_id, operation, acked, self._state.index)
        try:
            if self._state.format < NEWEST_FORMAT and self._state.format < format_of(command):
                raise EncodeError(NOT_ALL_KNOW)
            data = self._codec.encode(command)
        except EncodeError:
            self._request_ids.ended(request_id)
            raise
        self._waiting[request_id] = _Waiting(kind, data, keys, ended)
        if kind.applied_as_made:
            self._commands[data] = command
        self.made += 1
        self._raft.propose(request_id, data, timeout_ns // self._config.tick_ns or 1)

    # -- out of the log ---------------------------------------------------------------------------

    def applied(
        self, request_id: str, outcome: Outcome, now_ns: int, outputs: list[Output]
    ) -> None:
        """Answer those who wait for a command that was applied."""
        waiting = self._end(request_id)
        if waiting is not None:
            for key in waiting.keys:
                outputs.append(waiting.kind.answer(key, outcome, now_ns))
            if waiting.ended is not None:
                waiting.ended(outcome)

    def failed(
        self, request_id: str, status: Status, reason: str, now_ns: int, outputs: list[Output]
    ) -> None:
        """Answer those who wait for a command that did not get into the log, or may not."""
        waiting = self._end(request_id)
        if waiting is not None:
            for key in waiting.keys:
                outputs.append(waiting.kind.refuse(key, status, reason, now_ns))
            if waiting.ended is not None:
                waiting.ended(None)

    def installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Note that the state came by a snapshot: those who wait for what it holds are answered."""
        for request_id in tuple(self._waiting):
            outcome = self._state.outcome(request_id)
            if outcome is not None:
                self.applied(request_id, outcome, now_ns, outputs)

    def _end(self, request_id: str) -> _Waiting | None:
        waiting = self._waiting.pop(request_id, None)
        if waiting is not None:
            if waiting.ended is None:
                self._users[waiting.kind] -= 1
            if waiting.kind.applied_as_made:
                del self._commands[waiting.data]
        return waiting
