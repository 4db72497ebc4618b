"""
Direct serialization of frames, beliefs and measurements, without ROS message objects.

A robot handles thousands of frames per second, and creating a message object costs several times as
much as all other processing. The bytes are also untrusted: malformed data can crash the generated
ROS code, and one robot must not be able to crash another.

The format is the CDR encoding of msg/Frame.msg (docs/wire.md), msg/Belief.msg and
msg/Measurement.msg; a test compares it with the generated code.
"""

from __future__ import annotations

from functools import lru_cache
import struct

from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, BeliefUnreadable
from swarm_consensus.core.decide.beliefs.zone_beliefs import zone_belief
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.values.estimates import measurement_row
from swarm_consensus.core.loop.values.events import FrameArrived, FrameUnreadable
from swarm_consensus.core.radio.wire.frame import FrameHeader
from swarm_consensus.core.radio.wire.hashes import labels_hash, numbers_hash
from swarm_consensus.core.ros.cdr import (
    ENCAPSULATION,
    ORDERS,
    ORIGIN,
    TRAILING_MAX,
    CdrReader,
    read_text,
)


class _Layout:
    """Structs for runs of adjacent fields, in one byte order."""

    def __init__(self, order: str) -> None:
        # Version, class, swarm, length of the sender including its terminating NUL.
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
    """Return the frame prefix, which is constant per traffic class and receiver."""
    sender_name = sender.encode()
    to_name = to.encode()
    data = bytearray(_LITTLE.head.pack(version, traffic_class, swarm, len(sender_name) + 1))
    data[:ORIGIN] = ENCAPSULATION
    data += sender_name
    data += bytes(1 + -(len(data) + 1) % 4)
    data += _LITTLE.length.pack(len(to_name) + 1)
    data += to_name
    data += bytes(1 + -(len(data) + 1 - ORIGIN) % 8)
    return bytes(data)


def frame_from_serialized(data: bytes) -> FrameArrived | FrameUnreadable:
    """Parse a serialized frame without validating it, or return FrameUnreadable."""
    layout = _LAYOUTS.get(data[:2])
    if layout is None:
        return FrameUnreadable(len(data))
    try:
        version, traffic_class, swarm, length = layout.head.unpack_from(data)
        start = layout.head.size
        sender = read_text(data, start, length)
        end = start + length
        at = end + -end % 4
        (length,) = layout.length.unpack_from(data, at)
        start = at + layout.length.size
        to = read_text(data, start, length)
        end = start + length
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
    header = FrameHeader(
        version,
        traffic_class,
        swarm,
        sender=sender,
        to=to,
        incarnation=incarnation,
        nonce=nonce,
        sequence=sequence,
    )
    return FrameArrived(header, data[start:end], data[at : at + length])


def belief_from_serialized(data: bytes, now_ns: int) -> BeliefSeen | BeliefUnreadable:
    """
    Parse a serialized belief, or return BeliefUnreadable.

    :param now_ns: current ROS time, on the clock of the stamp; a future stamp has a negative age.
    """
    try:
        reader, stamp_ns, subject = _open_evidence(data)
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
        # If a sender gives both labels and their hash, the labels take precedence.
        labels_hash=labels_hash(labels) if labels else int(told_hash),
        log_likelihood=log_likelihood,
        age_ns=now_ns - stamp_ns,
    )


def measurement_from_serialized(
    data: bytes, now_ns: int, policies: Policies
) -> BeliefSeen | BeliefUnreadable:
    """
    Parse a serialized measurement, or return BeliefUnreadable; see `belief_from_serialized`.

    :param policies: give the order of each subject's numbers. The runtime refuses other names.
    """
    try:
        reader, stamp_ns, subject = _open_evidence(data)
        names = reader.texts()
        values = _read_doubles(reader)
        deviations = _read_doubles(reader)
        # The end is not checked, since Fast DDS appends the padding that an empty array lacks.
        reader.text()  # hash of the model
    except (struct.error, ValueError):
        return BeliefUnreadable()
    policy = policies.find(subject)
    expected = [] if policy is None else [quantity.name for quantity in policy.numbers]
    if not names or sorted(names) == sorted(expected):
        if names and len(names) == len(values) == len(deviations):
            places = [names.index(name) for name in expected]
            values = tuple(values[place] for place in places)
            deviations = tuple(deviations[place] for place in places)
        names = expected
    return BeliefSeen(
        subject=subject,
        labels_hash=numbers_hash(names),
        log_likelihood=measurement_row(values, deviations),
        age_ns=now_ns - stamp_ns,
    )


def zone_view_from_serialized(data: bytes, now_ns: int) -> BeliefSeen | BeliefUnreadable:
    """Parse a serialized ZoneView, or return BeliefUnreadable; see `belief_from_serialized`."""
    try:
        reader, stamp_ns, subject = _open_evidence(data)
        zone = _read_doubles(reader)
        cells = bytes(reader.octets())
    except (struct.error, ValueError):
        return BeliefUnreadable()
    if not zone or not cells:
        return BeliefUnreadable()
    return zone_belief(subject, zone, cells, now_ns - stamp_ns)


def _open_evidence(data: bytes) -> tuple[CdrReader, int, str]:
    """Read the stamp and the subject, with which all messages of evidence begin."""
    order = ORDERS.get(data[:2])
    if order is None:
        raise ValueError('the encoding is unknown')
    reader = CdrReader(data, order)
    stamp_ns = reader.stamp_ns()
    reader.text()  # frame
    reader.text()  # robot
    return reader, stamp_ns, reader.text()


def _read_doubles(reader: CdrReader) -> tuple[float, ...]:
    count = reader.length()
    # An empty sequence has no padding.
    return reader.numbers('d', 8, count) if count else ()
