"""
The log commands and their codec.

Commands are persisted, so their numbers and fields never change (docs/wire.md). Those of decisions
and keys are defined here; the manifests declare all others.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Annotated, final

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Command
from swarm_consensus.core.log.state.replicated_type import OperationCommand, ReplicatedType
from swarm_consensus.core.log.state.storage_format import FORMAT_KEY, ApplyRules
from swarm_consensus.core.manifest import Manifest, check_unique, manifests, state_adapter
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.keyvalue.protocol.operations import ELAPSED_MS_MAX as ELAPSED_MS_MAX
from swarm_consensus.features.keyvalue.protocol.operations import (
    Delete,
    Grant,
    KeepAlive,
    Operation,
    Put,
    Revoke,
    Transaction,
)


@value
class KeyValueCommand:
    """
    Log command for one operation on the key-value store.

    :param request_id: as in Command.
    :raises ValueError: the command does not have exactly one operation.
    """

    request_id: str
    acked: int = 0
    base_index: int = 0
    put: Put | None = None
    delete: Delete | None = None
    grant: Grant | None = None
    keep_alive: KeepAlive | None = None
    revoke: Revoke | None = None

    def __post_init__(self) -> None:
        if (self.put, self.delete, self.grant, self.keep_alive, self.revoke).count(None) != 4:
            raise ValueError('a command of the key-value store has exactly one operation')

    @property
    def operation(self) -> Operation:
        """Return the operation that is set."""
        operation = self.put or self.delete or self.grant or self.keep_alive or self.revoke
        assert operation is not None
        return operation


@value
class TransactionCommand:
    """
    Log command for a transaction on the key-value store.

    :param request_id: as in Command.
    """

    request_id: str
    acked: int
    base_index: int
    operation: Transaction


@final
@value
class TimeCommand:
    """
    Log command that advances the time of the leases.

    If two commands have the same predecessor, only the first counts, so no session is needed.

    :param previous_index: log index of the preceding TimeCommand; 0 if there is none.
    :param elapsed_ms: time since the preceding TimeCommand, measured by the leader.
    """

    request_id: str
    previous_index: int
    elapsed_ms: Annotated[int, Bounds(maximum=ELAPSED_MS_MAX)]


class ForgetStep(IntEnum):
    """The steps of core/decide/runtime/forgetting.py; only the last changes the state."""

    NOTICE = 1
    OBJECTION = 2
    FORGET = 3


# subject, log index of its decision, and in an objection the age of the last evidence in ms
ForgetRow = tuple[str, int, int]


@final
@value
class ForgetCommand:
    """
    Log command that forgets decisions. It names them by index, so no session is needed.

    :param term: the proposer's term. In an entry of another term, the command has no effect.
    """

    request_id: str
    term: int
    step: ForgetStep
    rows: tuple[ForgetRow, ...]


AnyCommand = (
    Command | KeyValueCommand | TransactionCommand | TimeCommand | ForgetCommand | OperationCommand
)

_ADAPTER_OWNER, _ADAPTER = state_adapter()
_ADAPTER_COMMANDS = _ADAPTER_OWNER.load(_ADAPTER.commands)
COMMAND_KINDS: dict[int, type[AnyCommand]] = {
    1: Command,
    2: KeyValueCommand,
    3: TimeCommand,
    9: TransactionCommand,
    12: ForgetCommand,
    **{number: command for number, (command, _) in _ADAPTER_COMMANDS.items()},
}


def replicated_types(features: Iterable[Manifest]) -> dict[int, type[ReplicatedType]]:
    """
    Import the replicated types that the features declare, by number and in snapshot order.

    :raises ValueError: a number is declared twice.
    """
    released = [(number, cls.__name__) for number, cls in COMMAND_KINDS.items()]
    declared = [
        (kind.number, feature.load(kind.reference))
        for feature in features
        for kind in feature.commands
    ]
    check_unique('command', released + [(number, cls.__name__) for number, cls in declared])
    types = dict(declared)
    return {number: types[number] for number in _ADAPTER.first_types} | types


REPLICATED_TYPES = replicated_types(manifests())
COMMAND_TABLE = COMMAND_KINDS | {number: kind.command for number, kind in REPLICATED_TYPES.items()}
COMMANDS: Codec[AnyCommand] = Codec(COMMAND_TABLE)
_FORMATS: dict[type, int] = {
    TransactionCommand: 5,
    ForgetCommand: 29,
    **dict(_ADAPTER_COMMANDS.values()),
    **{
        REPLICATED_TYPES[kind.number].command: kind.format
        for manifest in manifests()
        for kind in manifest.commands
    },
}


def format_of(command: AnyCommand) -> int:
    """Return the format that introduced a command."""
    first_format = _FORMATS.get(type(command), 1)
    if isinstance(command, OperationCommand):
        return max(first_format, command.operation_format())
    return first_format


def is_skipped(command: AnyCommand, rules: ApplyRules) -> bool:
    """Return whether a command was logged before its format, so that no robot has applied it."""
    return rules.commands_up_to is not None and format_of(command) > rules.commands_up_to


def format_command(storage_format: int, last_index: int) -> KeyValueCommand:
    """
    Return the command that raises the format of a log; it never lowers it.

    It is an ordinary write of a key, so that every release can read it and refuse a newer log. It
    is the only command without a request id.

    :param last_index: index of the preceding entry.
    """
    return KeyValueCommand('', 0, last_index, Put(FORMAT_KEY, b'%d' % storage_format))


def keyvalue_command(
    request_id: str, operation: Operation, acked: int, base_index: int
) -> KeyValueCommand:
    """Wrap a key-value operation in a command."""
    # By far the most common case.
    if isinstance(operation, Put):
        return KeyValueCommand(request_id, acked, base_index, operation)
    field = _KEYVALUE_FIELDS[type(operation)]
    return KeyValueCommand(request_id, acked, base_index, **{field: operation})  # type: ignore[arg-type]


_KEYVALUE_FIELDS: dict[type, str] = {
    Put: 'put',
    Delete: 'delete',
    Grant: 'grant',
    KeepAlive: 'keep_alive',
    Revoke: 'revoke',
}
