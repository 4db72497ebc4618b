"""
Base classes for the parts of the replicated state that features add.

A type is declared in a manifest (`Manifest.commands`). It appears in images only after its first
command.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, ClassVar, Self

from swarm_consensus.core.base.values import value


@value
class OperationCommand:
    """
    Base payload of a COMMAND log entry; each additional type adds its operation.

    :param request_id: as in core.decide.values.types.Command.
    """

    request_id: str
    acked: int
    base_index: int

    def operation_format(self) -> int:
        """Return the first format that has the operation, if that is newer than the command."""
        return 1


class OperationOutcome:
    """Result of an OperationCommand, cached to answer retries."""

    __slots__ = ()


class ReplicatedType:
    """
    State of one type. Equal logs give equal states, which give equal images.

    :cvar command: value class derived from OperationCommand.
    :cvar outcome: value class derived from OperationOutcome.
    :cvar image: value class that holds the entire state.
    """

    command: ClassVar[type[OperationCommand]]
    outcome: ClassVar[type[OperationOutcome]]
    image: ClassVar[type[Any]]

    def apply(self, index: int, time_ms: int, command: Any) -> tuple[OperationOutcome, bool]:
        """
        Apply a command.

        :param index: log index of the command.
        :param time_ms: committed time.
        :returns: the outcome, and whether the state changed.
        """
        raise NotImplementedError

    def apply_with_state(
        self, state: Any, command: Any, perform: Callable[[Any], Any]
    ) -> tuple[OperationOutcome, bool]:
        """
        Like `apply`, for a type that reads the whole `ReplicatedState`.

        :param perform: applies another feature's operation in this entry; returns its result.
        """
        return self.apply(state.index, state.keyvalue.leases.time_ms, command)

    def is_addition(self, command: Any) -> bool:
        """Return whether a command adds data or work, so that a full state must refuse it."""
        return True

    def expired_outcome(self, index: int) -> OperationOutcome:
        """Return the outcome for a command whose earlier result, if any, has expired."""
        raise NotImplementedError

    def elapse(self, index: int, time_ms: int) -> None:
        """Advance committed time."""

    def new_generation(self) -> None:
        """Take note of a restore or a recovery, after which the state may be out of date."""

    def to_image(self) -> Any:
        """Return the state image, or None if no command has changed the state."""
        raise NotImplementedError

    @classmethod
    def restored(cls, image: Any, index: int) -> Self:
        """
        Restore the state from an image taken after entry `index`.

        :raises ImageError: the image is inconsistent.
        """
        raise NotImplementedError
