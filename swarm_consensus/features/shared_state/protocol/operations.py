"""Value types for operations on the shared state and for read results."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED
from swarm_consensus.core.base.values import value
from swarm_consensus.features.shared_state.protocol.kinds import SharedKind


class Action(IntEnum):
    """Type of an operation on a key."""

    PUT = 1  # set the last-writer-wins register to `content`
    ASSIGN = 2  # set the multi-value register to `content`
    ADD = 3  # add `content` to the add-wins set
    DISCARD = 4  # remove `content` from the add-wins set
    GROW = 5  # add `content` to the grow-only set
    INCREMENT = 6  # add `amount` to the counter
    REMOVE = 7  # remove the key's content, or everything below it if it ends with '/'


@value
class SharedOperation:
    """
    One change to the shared state.

    :param content: value or element.
    :param amount: amount for INCREMENT; may be negative.
    """

    action: Action
    key: str
    content: bytes = b''
    amount: Annotated[int, SIGNED] = 0


@value
class SharedItem:
    """
    A key's content of one type.

    :param values: a register's value, a multi-value register's concurrent values, or a set's
        elements, sorted; () for a counter.
    :param count: value of a counter; otherwise 0.
    """

    key: str
    kind: SharedKind
    values: tuple[bytes, ...] = ()
    count: Annotated[int, SIGNED] = 0

    @property
    def size(self) -> int:
        """Return the size of the key and values in bytes."""
        return len(self.key) + sum(map(len, self.values))
