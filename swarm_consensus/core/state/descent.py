"""
Best-effort check that one replicated state descends from another.

Everything that a command stores is tagged with its log index. If the newer state holds an item from
an entry that the older state has also applied, the older state must hold it too. Otherwise the two
states come from different logs.
"""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.state.image import (
    AnyImage,
    StateImage,
    StateImageWithMissions,
    StateImageWithTypes,
)


def descends(newer: AnyImage, older: AnyImage) -> bool:
    """Return whether the newer state is consistent with descending from the older one."""
    known = set(_traces(older))
    last = _state_of(older).index
    return all(each in known for each in _traces(newer) if each[0] <= last)


def _state_of(image: AnyImage) -> StateImage:
    if isinstance(image, StateImageWithTypes):
        image = image.state
    return image.state if isinstance(image, StateImageWithMissions) else image


def _traces(image: AnyImage) -> Iterator[tuple[int, object, object]]:
    """Yield the log index and an identifier for each item that entries left in the state."""
    state = _state_of(image)
    for name, _, _, used_index in state.sessions:
        yield used_index, 'session', name
    for row in (*state.ledger.older, *state.ledger.history):
        yield row[6], row[0], row[7]
    for key, content, _, _, modified_index, _ in state.keyvalue.items:
        yield modified_index, key, content
