"""
Taps that deliver a node's own published messages to it without DDS.

A tap can count as a subscriber, for topics that are published only while subscribed.
"""

from __future__ import annotations

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

from rclpy.event_handler import PublisherEventCallbacks


class TopicTaps:
    """Taps on one node's topics, by full name; add them before creating the publishers."""

    def __init__(self) -> None:
        self._callbacks: dict[str, list[Callable[[type, Any], object]]] = {}
        self._listeners: list[Callable[[Any], object]] = []
        self._listened: set[str] = set()

    def add(self, topic: str, take: Callable[[type, Any], object], *, listens: bool = True) -> None:
        """
        Register a callback for each message and its type; it runs in the publishing thread.

        :param listens: whether the tap counts as a subscriber; otherwise it receives only messages
            that are published anyway.
        """
        self._callbacks.setdefault(topic, []).append(take)
        if listens:
            self._listened.add(topic)

    @property
    def unpublished_topics(self) -> set[str]:
        """Return the tapped topics that the node does not publish."""
        return set(self._callbacks)

    def clear(self) -> None:
        """Remove all taps."""
        self._callbacks.clear()
        self._listeners.clear()
        self._listened.clear()

    def notify_publishers(self) -> None:
        """Notify the tapped publishers that they have a subscriber."""
        for matched in self._listeners:
            matched(SimpleNamespace(current_count=1))

    def publisher_options(self, topic: str, options: dict[str, Any]) -> dict[str, Any]:
        """Return publisher options adjusted to count a tap as a subscriber."""
        events = options.get('event_callbacks')
        matched = None if events is None else events.matched
        if topic not in self._listened or matched is None:
            return options
        self._listeners.append(matched)

        def count(info: Any) -> None:
            matched(SimpleNamespace(current_count=info.current_count + 1))

        return options | {'event_callbacks': PublisherEventCallbacks(matched=count)}

    def attach(self, kind: type, topic: str, publisher: Any) -> Any:
        """Attach a topic's taps to a new publisher; its `publish_untapped` bypasses them."""
        publisher.publish_untapped = publisher.publish
        takers = self._callbacks.pop(topic, None)
        if takers is None:
            return publisher
        publish = publisher.publish
        listeners = publisher.get_subscription_count

        def publish_and_tell(message: Any) -> None:
            # Taps come first: a subscriber may read the event log as soon as it has the message.
            for take in takers:
                take(kind, message)
            publish(message)

        publisher.publish = publish_and_tell
        if topic in self._listened:
            publisher.get_subscription_count = lambda: listeners() + 1
        return publisher
