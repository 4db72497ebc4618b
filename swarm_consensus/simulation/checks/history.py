"""Client requests and responses of a run, as one history per subject for the checker."""

from __future__ import annotations

from dataclasses import dataclass

from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.checks.linearizability import NEVER, TimedOperation, check
from swarm_consensus.simulation.checks.register import (
    UNDECIDED,
    Register,
    RegisterCall,
    RegisterCallKind,
    RegisterModel,
    blur,
)


@dataclass(slots=True)
class HistoryEvent:
    """
    A client operation, from its first attempt to its completion.

    :param invoked: position of the start among all starts and ends; `returned` is -1 while the
        operation is open.
    """

    name: str
    subject: str
    kind: RegisterCallKind
    choice: str
    expected: int
    invoked: int
    returned: int = -1
    done: bool = False
    found: Register = UNDECIDED


class History:
    """
    All operations of a run.

    Virtual time does not advance while a robot works, so a counter orders the events.
    """

    def __init__(self) -> None:
        self._count = 0
        self._events: list[HistoryEvent] = []

    @property
    def size(self) -> int:
        """Return the number of operations."""
        return len(self._events)

    def begin(
        self, name: str, subject: str, kind: RegisterCallKind, choice: str, expected: int
    ) -> HistoryEvent:
        """Record the start of an operation."""
        self._count += 1
        event = HistoryEvent(name, subject, kind, choice, expected, self._count)
        self._events.append(event)
        return event

    def end(self, event: HistoryEvent, done: bool, found: Register) -> None:
        """Record a response that reports the operation's result."""
        self._count += 1
        event.returned, event.done, event.found = self._count, done, found

    def drop(self, event: HistoryEvent) -> None:
        """Remove an operation that is read-only or can never take effect."""
        self._events.remove(event)

    def operations(self) -> dict[str, list[TimedOperation[RegisterCall]]]:
        """Return the operations by subject; unfinished ones have an unknown outcome."""
        found: dict[str, list[TimedOperation[RegisterCall]]] = {}
        for event in self._events:
            returned = event.returned if event.returned >= 0 else NEVER
            call = RegisterCall(event.kind, event.choice, event.expected, event.done, event.found)
            operation = TimedOperation(event.name, event.invoked, returned, call)
            found.setdefault(event.subject, []).append(operation)
        return found

    def check(self) -> None:
        """
        Check that the history is linearizable.

        :raises InvariantBroken: no order explains all responses.
        """
        for subject, operations in sorted(self.operations().items()):
            verdict = check(RegisterModel(), blur(operations))
            if not verdict.linearizable:
                named = {operation.name: operation for operation in operations}
                stuck = ', '.join(f'{name} {named[name].call}' for name in verdict.stuck)
                raise InvariantBroken(
                    'linearizability',
                    f'no order explains the history of {subject!r}: after '
                    f'{" ".join(verdict.order[-8:])} none of these fits: {stuck}',
                )
