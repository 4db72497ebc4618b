"""
Frames and beliefs by the bytes of their ROS message, with no message object between.

A robot handles thousands of frames a second, and making a message object of one costs several
times what all else does. And the bytes come from anybody: the generated code of ROS has been seen
to crash the process on some that are no message, which no robot may do to another.

The form is CDR of msg/Frame.msg (docs/wire.md) and msg/Belief.msg; a test holds it against the
generated code.
"""

from __future__ import annotations

from functools import lru_cache
import struct

from swarm_consensus.nodes.cdr import (
    ENCAPSULATION,
    ORDERS,
    ORIGIN,
    TRAILING_MAX,
    CdrReader,
    read_text,
)
from swarm_consensus.runtime.events import FrameArrived, FrameUnreadable
from swarm_consensus.runtime.subject_events import BeliefSeen, BeliefUnreadable
from swarm_consensus.transport.frame import FrameHeader
from swarm_consensus.transport.hashes import labels_hash


class _Layout:
    """The fields that stand together, for one order of bytes."""

    def __init__(self, order: str) -> None:
        # Version, class, swarm, length of the sender with its closing zero.
        self.head = struct.Struct(f'{order}4xBB6xQI')
        self.length = struct.Struct(f'{order}I')
        # Incarnation, nonce, sequence, length of the batch.
        self.numbers = struct.Struct(f'{order}QQQI')


_LAYOUTS = {encapsulation: _Layout(order) for encapsulation, order in ORDERS.items()}
_LITTLE = _LAYOUTS[ENCAPSULATION[:2]]


def frame_to_serialized(header: FrameHeader, batch: bytes, signature: bytes = b'') -> bytes:
    """Return the serialized message that carries a frame."""
    size = len(batch)
    address = _address(header.version, header.traffic_class, header.swarm, header.sender, header.to)
    numbers = _LITTLE.numbers.pack(header.incarnation, header.nonce, header.sequence, size)
    length = _LITTLE.length.pack(len(signature))
    return b''.join((address, numbers, batch, bytes(-size % 4), length, signature))


@lru_cache(maxsize=1024)
def _address(version: int, traffic_class: int, swarm: int, sender: str, to: str) -> bytes:
    """Return what stands ahead of the numbers: the same in all frames of a class to a robot."""
    sender_name, to_name = sender.encode(), to.encode()
    data = bytearray(_LITTLE.head.pack(version, traffic_class, swarm, len(sender_name) + 1))
    data[:ORIGIN] = ENCAPSULATION
    data += sender_name
    data += bytes(1 + -(len(data) + 1) % 4)
    data += _LITTLE.length.pack(len(to_name) + 1)
    data += to_name
    data += bytes(1 + -(len(data) + 1 - ORIGIN) % 8)
    return bytes(data)


def frame_from_serialized(data: bytes) -> FrameArrived | FrameUnreadable:
    """Return the frame in a serialized message, unchecked, or that there is none to read."""
    layout = _LAYOUTS.get(data[:2])
    if layout is None:
        return FrameUnreadable(len(data))
    try:
        version, traffic_class, swarm, length = layout.head.unpack_from(data)
        start = layout.head.size
        sender, end = read_text(data, start, length), start + length
        at = end + -end % 4
        (length,) = layout.length.unpack_from(data, at)
        start = at + layout.length.size
        to, end = read_text(data, start, length), start + length
        at = end + -(end - ORIGIN) % 8
        incarnation, nonce, sequence, length = layout.numbers.unpack_from(data, at)
        start = at + layout.numbers.size
        end = start + length
        at = end + -end % 4
        (length,) = layout.length.unpack_from(data, at)
    except (struct.error, ValueError):
        return FrameUnreadable(len(data))
    at += layout.length.size
    if not at + length <= len(data) <= at + length + TRAILING_MAX:
        return FrameUnreadable(len(data))
    header = FrameHeader(version, traffic_class, swarm, sender, to, incarnation, nonce, sequence)
    return FrameArrived(header, data[start:end], data[at : at + length])


def belief_from_serialized(data: bytes, now_ns: int) -> BeliefSeen | BeliefUnreadable:
    """
    Return the evidence in a serialized belief, or that there is none to read.

    :param now_ns: ROS time now, on the clock of the stamp; a stamp in the future has age 0.
    """
    order = ORDERS.get(data[:2])
    if order is None:
        return BeliefUnreadable()
    reader = CdrReader(data, order)
    try:
        (seconds,), (nanoseconds,) = reader.numbers('i', 4), reader.numbers('I', 4)
        reader.text()  # frame
        reader.text()  # robot
        subject = reader.text()
        labels = reader.texts()
        (told_hash,) = reader.numbers('Q', 8)
        log_likelihood = reader.floats()
        reader.text()  # hash of the model
        reader.numbers('Q', 8)  # sequence
        reader.numbers('f', 4)  # latency
    except (struct.error, ValueError):
        return BeliefUnreadable()
    if not reader.at <= len(data) <= reader.at + TRAILING_MAX:
        return BeliefUnreadable()
    return BeliefSeen(
        subject=subject,
        # The labels themselves are the stronger statement where a sender gives both.
        labels_hash=labels_hash(labels) if labels else int(told_hash),
        log_likelihood=log_likelihood,
        age_ns=max(0, now_ns - int(seconds) * 1_000_000_000 - int(nanoseconds)),
    )
