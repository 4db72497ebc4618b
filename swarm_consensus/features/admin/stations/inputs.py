"""
Payloads of the calls that carry messages from a station to an input topic of a robot.

The first byte is the kind of call. Each message follows with its length.
"""

from __future__ import annotations

from collections.abc import Iterable
import struct

# The robot publishes the messages in order, and ends the call.
MESSAGES = b'\0'
# The robot keeps the one message in a latched publisher for as long as the call is open.
STATE = b'\1'
MESSAGES_MAX = 100
_LENGTH = struct.Struct('<I')


def pack_input(kind: bytes, messages: Iterable[bytes]) -> bytes:
    """Return the payload for serialized messages."""
    return kind + b''.join(_LENGTH.pack(len(each)) + each for each in messages)


def unpack_input(payload: bytes) -> tuple[bytes, list[bytes]]:
    """
    Return the kind and the serialized messages of a payload.

    :raises ValueError: the payload is invalid.
    """
    kind, messages, at = payload[:1], list[bytes](), 1
    count_max = {MESSAGES: MESSAGES_MAX, STATE: 1}.get(kind, 0)
    while at + _LENGTH.size <= len(payload) and len(messages) < count_max:
        start = at + _LENGTH.size
        at = start + _LENGTH.unpack_from(payload, at)[0]
        messages.append(payload[start:at])
    if at != len(payload) or not messages:
        raise ValueError('the list of messages is malformed')
    return kind, messages
