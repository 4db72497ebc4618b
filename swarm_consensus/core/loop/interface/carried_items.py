"""
Feature broadcasts carried by the evidence relay (core/decide/protocol/relay.py).

Items are relayed by other robots if necessary, and signed by their origin if the swarm has keys.
The newest item of each topic wins.
"""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.decide.protocol.messages import RelayItem

# No subject name starts with this prefix, so evidence is never mistaken for a feature item.
MARK = '@'
# Callback that returns whether it accepted an item.
Taker = Callable[[RelayItem], bool]


class CarriedItems:
    """Outgoing and incoming feature items of one robot."""

    def __init__(self) -> None:
        self._listeners: dict[str, Taker] = {}
        self._waiting: dict[str, bytes] = {}

    @property
    def has_queued(self) -> bool:
        """Return whether items are waiting to be sent."""
        return bool(self._waiting)

    def listen(self, feature: str, taker: Taker) -> None:
        """Register a feature's callback for items from other robots."""
        self._listeners[feature] = taker

    def put(self, feature: str, topic: str, body: bytes) -> None:
        """Queue an item, superseding any earlier item on the same topic."""
        self._waiting[f'{MARK}{feature}/{topic}'] = body

    def take(self) -> dict[str, bytes]:
        """Remove and return the queued items, by topic."""
        waiting = self._waiting
        self._waiting = {}
        return waiting

    def listener_for(self, topic: str) -> Taker | None:
        """Return the callback for a topic, or None if no feature handles it."""
        if not topic.startswith(MARK):
            return None
        return self._listeners.get(topic.removeprefix(MARK).partition('/')[0])
