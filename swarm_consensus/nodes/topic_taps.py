"""
Taps on what a node publishes itself: DDS need not give a node its own messages.

A tap can count as a subscriber, for topics on which nothing is published while nobody listens.
"""

from __future__ import annotations

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

from rclpy.event_handler import PublisherEventCallbacks


class TopicTaps:
    """Taps on the topics of one node, by their full names; put there before the publishers are."""

    def __init__(self) -> None:
        self._takers: dict[str, list[Callable[[type, Any], object]]] = {}
        self._listeners: list[Callable[[Any], object]] = []
        self._listened: set[str] = set()

    def add(self, topic: str, take: Callable[[type, Any], object], *, listens: bool = True) -> None:
        """
        Have a function called with the type and each message; in the thread that publishes.

        :param listens: the tap counts as a subscriber. Else it gets what is published anyway.
        """
        self._takers.setdefault(topic, []).append(take)
        if listens:
            self._listened.add(topic)

    @property
    def left(self) -> set[str]:
        """Return the topics with a tap that the node does not publish."""
        return set(self._takers)

    def clear(self) -> None:
        """Take all taps away."""
        self._takers.clear()
        self._listeners.clear()
        self._listened.clear()

    def begin(self) -> None:
        """Say that somebody listens."""
        for matched in self._listeners:
            matched(SimpleNamespace(current_count=1))

    def options(self, topic: str, options: dict[str, Any]) -> dict[str, Any]:
        """Return the options of a publisher that is about to be made."""
        events = options.get('event_callbacks')
        matched = None if events is None else events.matched
        if topic not in self._listened or matched is None:
            return options
        self._listeners.append(matched)

        def count(info: Any) -> None:
            matched(SimpleNamespace(current_count=info.current_count + 1))

        return options | {'event_callbacks': PublisherEventCallbacks(matched=count)}

    def tap(self, kind: type, topic: str, publisher: Any) -> Any:
        """Return a publisher that was made, with the taps of its topic."""
        takers = self._takers.pop(topic, None)
        if takers is None:
            return publisher
        publish, listeners = publisher.publish, publisher.get_subscription_count

        def publish_and_tell(message: Any) -> None:
            publish(message)
            for take in takers:
                take(kind, message)

        publisher.publish = publish_and_tell
        if topic in self._listened:
            publisher.get_subscription_count = lambda: listeners() + 1
        return publisher
