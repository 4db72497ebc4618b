"""
The messages of `/api/changes`: the collections once, and then only the items that changed.

A message is `{"time_s", "reset", "more", "changes": {COLLECTION: {"set": {ID: ITEM}, "remove":
[ID]}}}`. With `reset`, the page first drops all items. With `more`, the update continues in the
next message, so that no message takes long to parse. A message without changes is a keep-alive.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

import msgspec

from swarm_consensus.views.console.panel import Collections

# The JSON text of each item, by ID and by name of the collection.
EncodedState = Mapping[str, Mapping[str, bytes]]

# A message ends with the item that exceeds this size.
PIECE_BYTES = 65_536


def encoded(collections: Collections) -> EncodedState:
    """Encode each item. Unlike the items, their texts are immutable and equal if they hold NaN."""
    encode = msgspec.json.encode
    return {
        name: {key: encode(item) for key, item in items.items()}
        for name, items in collections.items()
    }


def _differences(old: EncodedState, new: EncodedState) -> Iterator[tuple[str, str, bytes | None]]:
    for name in {**old, **new}:
        before = old.get(name, {})
        after = new.get(name, {})
        if before != after:
            yield from ((name, key, None) for key in before if key not in after)
            yield from ((name, key, item) for key, item in after.items() if before.get(key) != item)


def change_messages(old: EncodedState | None, new: EncodedState, time_s: float) -> list[str]:
    """
    Return the messages that turn one state into another; at least one.

    :param old: the state that the page has; None if it has just connected.
    """
    pieces: list[dict[str, Any]] = [{}]
    size = 0
    for name, key, item in _differences(old or {}, new):
        if size > PIECE_BYTES:
            pieces.append({})
            size = 0
        change = pieces[-1].setdefault(name, {'set': {}, 'remove': []})
        if item is None:
            change['remove'].append(key)
        else:
            change['set'][key] = msgspec.Raw(item)
        size += len(key) + len(item or b'')
    return [
        msgspec.json.encode(
            {
                'time_s': round(time_s, 1),
                'reset': old is None and piece is pieces[0],
                'more': piece is not pieces[-1],
                'changes': piece,
            }
        ).decode()
        for piece in pieces
    ]
