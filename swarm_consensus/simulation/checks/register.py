"""
The checker's model of one subject or key: a register with an increasing number.

The number is a subject's revision or a key's version; the content is a choice or a value.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from enum import Enum

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import ANY_REVISION
from swarm_consensus.simulation.checks.linearizability import TimedOperation

# Revision and choice; (0, '') while undecided.
Register = tuple[int, str]
UNDECIDED: Register = (0, '')


class RegisterCallKind(Enum):
    """The type of a client operation."""

    WRITE = 'write'
    PUT = 'put'
    READ = 'read'


@value
class RegisterCall:
    """
    A request and its response.

    :param kind: operation type. Unlike a refused write, a refused put returns only the number.
    :param choice: for a write, the new choice.
    :param expected: for a write, the required revision of the subject; ANY_REVISION accepts any.
    :param done: for a write, whether the response reports success.
    :param found: the register in the response: the new state after a successful write, the
        conflicting state after a refused one, or the state read.
    """

    kind: RegisterCallKind
    choice: str = ''
    expected: int = ANY_REVISION
    done: bool = False
    found: Register = UNDECIDED


class RegisterModel:
    """Model of a subject: a write increments its revision; compare-and-set requires a match."""

    def initial(self) -> Register:
        """Return the state before the first operation."""
        return UNDECIDED

    def apply(self, state: Register, call: RegisterCall, known: bool) -> Register | None:
        """Return the state after an operation, or None if its response does not match."""
        if call.kind is RegisterCallKind.READ:
            return state if not known or call.found == state else None
        fits = call.expected in (ANY_REVISION, state[0])
        after = (state[0] + 1, call.choice) if fits else state
        if call.kind is RegisterCallKind.PUT and known and not call.done:
            return None if fits or call.found[0] != state[0] else state
        if known and (call.done, call.found) != (fits, after):
            return None
        return after


UNSEEN = '?'


def blur(history: Iterable[TimedOperation[RegisterCall]]) -> list[TimedOperation[RegisterCall]]:
    """
    Return an equivalent history that is faster to check for linearizability.

    If no response shows the value of a write with an unknown outcome, that value is irrelevant. All
    such writes with the same expected revision are then interchangeable, and the checker need not
    try each one.
    """
    operations = list(history)
    seen = {operation.call.found[1] for operation in operations if operation.known}
    return [
        operation
        if operation.known or operation.call.choice in seen
        else replace(operation, call=replace(operation.call, choice=UNSEEN))
        for operation in operations
    ]
