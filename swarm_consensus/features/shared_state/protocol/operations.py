"""Value types for operations on the shared state and for read results."""

from __future__ import annotations

from enum import IntEnum

from swarm_consensus.core.base.values import value
from swarm_consensus.features.shared_state.protocol.kinds import (
    SharedKind,
    count_of,
    items_of,
    values_of,
    winner,
)
from swarm_consensus.features.shared_state.protocol.state import ReplicaState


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
    amount: int = 0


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
    count: int = 0

    @property
    def size(self) -> int:
        """Return the size of the key and values in bytes."""
        return len(self.key) + sum(map(len, self.values))


def items_at(state: ReplicaState, key: str) -> tuple[SharedItem, ...]:
    """Return a key's content as one item per type, or () if it is empty."""
    return tuple(_item(state, key, kind) for kind in state.kinds_of(key))


def _item(state: ReplicaState, key: str, kind: SharedKind) -> SharedItem:
    writes = state.writes_of(key, kind)
    if kind is SharedKind.COUNTER:
        return SharedItem(key, kind, (), count_of(writes))
    if kind is SharedKind.REGISTER:
        return SharedItem(key, kind, (winner(writes)[6],))
    return SharedItem(
        key, kind, values_of(writes) if kind is SharedKind.MULTI else items_of(writes)
    )


def page(
    state: ReplicaState, prefix: str, after: str, count_max: int, bytes_max: int
) -> tuple[tuple[SharedItem, ...], bool]:
    """
    Return a sorted page of items whose keys have a prefix, and whether more follow.

    :param after: return only keys after this one.
    :param count_max: maximum number of keys.
    :param bytes_max: maximum bytes of keys and values; the first key is returned regardless of
        size.
    """
    found: list[SharedItem] = []
    keys = size = 0
    for key in state.keys_from(max(prefix, after)):
        if not key.startswith(prefix):
            break
        if key <= after and after:
            continue
        items = items_at(state, key)
        size += sum(item.size for item in items)
        if keys == count_max or (keys and size > bytes_max):
            return tuple(found), True
        found += items
        keys += 1
    return tuple(found), False
