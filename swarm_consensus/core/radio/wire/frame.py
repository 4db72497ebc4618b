"""The frame type and the frame counters (msg/Frame.msg, FrameCounters)."""

from __future__ import annotations

from dataclasses import dataclass, fields
from enum import IntEnum
from typing import NamedTuple

from swarm_consensus.core.base.values import value

# The wire version. A robot ignores the frames of any other (docs/wire.md).
VERSION = 2
SIGNATURE_BYTES = 64
# A direct frame may have a MAC in place of its signature (core/radio/keys/macs.py).
MAC_BYTES = 16
# An encrypted frame has a seal in place of its signature (core/radio/keys/cipher.py): the id of
# its key and a nonce. The wrapped key may follow.
KEY_ID_BYTES = 8
NONCE_BYTES = 16
SEAL_BYTES = KEY_ID_BYTES + NONCE_BYTES
WRAPPED_KEY_BYTES = 48
# The batches of the frames that only carry a wrapped key. An encrypted batch is longer.
KEY_GRANT = b'\x00'
KEY_REQUEST = b'\x01'
# Keys add this much to a signed broadcast, and at most to a direct frame with a MAC. It includes
# the cipher's tag of 16 bytes, and one byte for the length of the signature.
KEYED_BYTES = SEAL_BYTES + SIGNATURE_BYTES + 17
# Prefix of the receiver's name in a direct frame, which the carrier delivers to that robot only.
DIRECT_MARK = '>'
# The incarnation in a station's frames. A station has no storage, and so no boot numbers.
STATION_INCARNATION = 0
# Position of the traffic class in a serialized frame, in either byte order.
TRAFFIC_CLASS_AT = slice(5, 6)
# Maximum size of an AGREEMENT batch: two contradictory frames of one robot are forwarded as proof,
# which must fit in one frame of another class.
AGREEMENT_BYTES_MAX = 20_000


class TrafficClass(IntEnum):
    """Priority of a frame when the radio is congested; lower values are sent first."""

    ELECTION = 0
    LOG = 1
    AGREEMENT = 2
    BELIEF = 3
    BULK = 4


@value
class FrameHeader:
    """
    The sender, receiver and identity of a frame.

    :param version: VERSION of the sender.
    :param traffic_class: a TrafficClass; a faulty peer may send any number.
    :param swarm: hash of the name of the swarm (`hashes.swarm_hash`).
    :param sender: robot id.
    :param to: robot id, or empty for every robot; or DIRECT_MARK and a robot id.
    :param incarnation: boot number of the sender; later boots have larger numbers.
    :param nonce: random number chosen at boot; distinguishes two robots with the same name.
    :param sequence: frame number within the sender's boot, across all classes, starting at 1.
    """

    version: int
    traffic_class: int
    swarm: int
    sender: str
    to: str
    incarnation: int
    nonce: int
    sequence: int


class Frame(NamedTuple):
    """
    A header and its batch of encoded messages.

    :param signature: the sender's signature or MAC, or the seal of an encrypted frame; empty if the
        swarm has no keys.
    """

    header: FrameHeader
    batch: bytes
    signature: bytes = b''


def direct_receiver(header: FrameHeader) -> str:
    """Return the receiver of a direct frame, or '' if the frame is broadcast."""
    return header.to[1:] if header.to[:1] == DIRECT_MARK else ''


def is_encrypted(signature: bytes) -> bool:
    """Return whether the field `signature` of a frame holds a seal."""
    return len(signature) in (SEAL_BYTES, SEAL_BYTES + WRAPPED_KEY_BYTES)


def carries_only_key(frame: Frame) -> bool:
    """Return whether a frame is a request for a frame key, or its answer."""
    return frame.batch in (KEY_REQUEST, KEY_GRANT) and is_encrypted(frame.signature)


def batch_of(whole: bytes, signed: bool) -> bytes:
    """Return a batch that was reassembled from pieces, without its signature."""
    return whole[:-SIGNATURE_BYTES] if signed else whole


def batch_bytes_max(traffic_class: int, frame_bytes_max: int) -> int:
    """
    Return the maximum batch size of a traffic class.

    :param frame_bytes_max: the swarm's maximum batch size for any class.
    """
    if traffic_class == TrafficClass.AGREEMENT:
        return min(AGREEMENT_BYTES_MAX, frame_bytes_max // 3)
    return frame_bytes_max


@dataclass(slots=True)
class FrameCounters:
    """
    Frame statistics of this robot; the fields match msg/FrameCounters.msg.

    Invariant: received == accepted + not_for_us + foreign + stranger + oversize + malformed +
    replayed + impostor + forged. The robot's own looped-back frames are not counted. Frames blocked
    by a simulated radio count as `out_of_reach`, not as received.
    """

    sent: int = 0
    sent_bytes: int = 0
    received: int = 0
    received_bytes: int = 0
    accepted: int = 0
    not_for_us: int = 0
    foreign: int = 0
    stranger: int = 0
    oversize: int = 0
    malformed: int = 0
    replayed: int = 0
    impostor: int = 0
    forged: int = 0
    refused_to_send: int = 0
    out_of_reach: int = 0

    @property
    def dropped(self) -> int:
        """Return how many received frames were not accepted, for whatever reason."""
        return (
            self.not_for_us
            + self.foreign
            + self.stranger
            + self.oversize
            + self.malformed
            + self.replayed
            + self.impostor
            + self.forged
        )

    def copy(self) -> FrameCounters:
        """Return an independent copy of the counters."""
        return FrameCounters(*(getattr(self, field.name) for field in fields(self)))


@value
class ClassTraffic:
    """
    A point-in-time copy of one class's `ClassCounters` (msg/ClassTraffic.msg).

    :param waiting_bytes: size of the queued messages.
    :param pressure: see `Outbox.pressure`.
    """

    traffic_class: TrafficClass
    offered: int
    sent: int
    coalesced: int
    dropped: int
    waiting: int
    waiting_bytes: int
    frames: int
    plain_bytes: int
    bytes: int
    pressure: float


@value
class LimitedSender:
    """
    Frames under one name that were dropped unread, since the receiver started.

    :param excess: frames and reassembled batches beyond the sender's allowance.
    :param unchecked: signed frames dropped during a flood of forgeries under this name.
    :param problem: description for the operator if frames were dropped recently, else ''.
    """

    name: str
    excess: int
    unchecked: int
    problem: str
