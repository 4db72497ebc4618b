"""The type of a topic, for a node that reads any."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from rclpy.node import Node
from rclpy.serialization import deserialize_message

from swarm_consensus.core.ros.definitions import message_type


def published_types(node: Node, topic: str) -> list[str]:
    """Return the names of the types that the publishers of a topic use; the name is remapped."""
    return sorted({each.topic_type for each in node.get_publishers_info_by_topic(topic)})


def sole_type(topic: str, types: Sequence[str]) -> type:
    """Return the class of a topic's messages; raise ValueError if it has several, or none here."""
    if len(types) > 1:
        raise ValueError(f'{topic} has several types: its publishers use {" and ".join(types)}')
    try:
        return message_type(types[0])
    except ValueError as error:
        raise ValueError(f'{topic} cannot be read: {error}') from None


def deserialized(topic: str, data: bytes, kind: type) -> Any:
    """Return a message; raise ValueError if the bytes are not of its type."""
    try:
        return deserialize_message(data, kind)
    except (RuntimeError, ValueError, SystemError) as error:
        raise ValueError(
            f'{topic} cannot be read: is its type of another release? {error}'
        ) from None
