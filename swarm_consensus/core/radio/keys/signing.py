"""
Signatures of frames: Ed25519 (RFC 8032) over every field of the header and the batch.

In a swarm with keys, every frame is signed or has a MAC (macs.py). A robot cannot be impersonated
without a key, and two contradictory signed frames prove that their sender is faulty.
Relayed evidence (core/decide/protocol) is also signed by its origin, separately from the carrying
frame. docs/wire.md lists the signed fields for implementations in other languages.
"""

from __future__ import annotations

import struct
from typing import Annotated

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey

from swarm_consensus.core.base.bounds import UNSIGNED_64, Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.protocol.messages import RelayItem
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.wire.frame import (
    AGREEMENT_BYTES_MAX,
    SIGNATURE_BYTES,
    Frame,
    FrameHeader,
)

PUBLIC_KEY_BYTES = 32
SEED_BYTES = 32

# Domain separation tag, so that a signature of other data is never valid for a frame.
_TAG = b'swarm_consensus/frame/1'
_ITEM_TAG = b'swarm_consensus/item/1'
# Version, class, swarm, length of the sender.
_HEAD = struct.Struct('>BBQI')
_LENGTH = struct.Struct('>I')
# Incarnation, nonce, sequence.
_NUMBERS = struct.Struct('>QQQ')
# Swarm, length of the origin.
_ITEM_HEAD = struct.Struct('>QI')
# Incarnation, sequence, length of the topic.
_ITEM_NUMBERS = struct.Struct('>QQI')

_Byte = Annotated[int, Bounds(maximum=255)]
_Number = Annotated[int, UNSIGNED_64]


@value
class SignedFrame:
    """
    An AGREEMENT frame embedded in a message as proof.

    The fields are those of the header, then the batch and its signature.
    """

    version: _Byte
    traffic_class: _Byte
    swarm: _Number
    sender: str
    to: str
    incarnation: _Number
    nonce: _Number
    sequence: _Number
    batch: Annotated[bytes, Bounds(length_max=AGREEMENT_BYTES_MAX)]
    signature: Annotated[bytes, Bounds(length_max=SIGNATURE_BYTES)]

    @classmethod
    def of(cls, frame: Frame) -> SignedFrame:
        """Convert a frame to its embedded form."""
        header = frame.header
        return cls(
            version=header.version,
            traffic_class=header.traffic_class,
            swarm=header.swarm,
            sender=header.sender,
            to=header.to,
            incarnation=header.incarnation,
            nonce=header.nonce,
            sequence=header.sequence,
            batch=frame.batch,
            signature=frame.signature,
        )

    @property
    def frame(self) -> Frame:
        """Return the frame as it was sent."""
        header = FrameHeader(
            version=self.version,
            traffic_class=self.traffic_class,
            swarm=self.swarm,
            sender=self.sender,
            to=self.to,
            incarnation=self.incarnation,
            nonce=self.nonce,
            sequence=self.sequence,
        )
        return Frame(header, self.batch, self.signature)


def signed_bytes(header: FrameHeader, batch: bytes) -> bytes:
    """
    Return the bytes that a frame's signature covers; they are unique per frame.

    :raises ValueError: the header does not fit the types of msg/Frame.msg.
    """
    sender = header.sender.encode()
    to = header.to.encode()
    try:
        return b''.join(
            (
                _TAG,
                _HEAD.pack(header.version, header.traffic_class, header.swarm, len(sender)),
                sender,
                _LENGTH.pack(len(to)),
                to,
                _NUMBERS.pack(header.incarnation, header.nonce, header.sequence),
                batch,
            )
        )
    except struct.error as error:
        raise ValueError(f'{header}: {error}') from error


def signed_item_bytes(swarm: int, item: RelayItem) -> bytes:
    """
    Return the bytes that an item's signature covers: everything but its travel time.

    :param swarm: hash of the name of the swarm.
    :raises ValueError: a number is out of range.
    """
    origin = item.origin.encode()
    topic = item.topic.encode()
    try:
        return b''.join(
            (
                _ITEM_TAG,
                _ITEM_HEAD.pack(swarm, len(origin)),
                origin,
                _ITEM_NUMBERS.pack(item.incarnation, item.sequence, len(topic)),
                topic,
                item.body,
            )
        )
    except struct.error as error:
        raise ValueError(f'{item}: {error}') from error


class Signer:
    """
    Signer of one robot's frames, and of the items that others relay for it.

    :param seed: private key of the robot (RFC 8032, 5.1.5), 32 bytes.
    :raises ValueError: the seed has the wrong length.
    """

    def __init__(self, seed: bytes) -> None:
        self._key = Ed25519PrivateKey.from_private_bytes(seed)

    @property
    def public_key(self) -> bytes:
        """Return the public key, 32 bytes."""
        return self._key.public_key().public_bytes_raw()

    def sign(self, header: FrameHeader, batch: bytes) -> bytes:
        """Return the signature of a frame, 64 bytes."""
        return self._key.sign(signed_bytes(header, batch))

    def sign_item(self, swarm: int, item: RelayItem) -> bytes:
        """Return the 64-byte signature of an item, ignoring its existing signature."""
        return self._key.sign(signed_item_bytes(swarm, item))


class Verifier:
    """
    Verifier of the signatures of frames and items.

    :ivar keyring: the valid keys; a change takes effect with the next check.
    """

    def __init__(self, keyring: Keyring) -> None:
        self.keyring = keyring
        self._parsed: dict[bytes, Ed25519PublicKey] = {}

    def has_key(self, name: str) -> bool:
        """Return whether a robot or station has a valid key."""
        return name in self.keyring.holders

    def verify_frame(self, header: FrameHeader, batch: bytes, signature: bytes) -> bool:
        """
        Return whether a frame has a valid signature from its named sender.

        This never raises on a peer's data. It returns False if the sender's key is unknown.
        """
        try:
            return self._verify(header.sender, signature, signed_bytes(header, batch))
        except ValueError:
            return False

    def verify_item(self, swarm: int, item: RelayItem) -> bool:
        """Return whether an item is signed by the robot that it names; never raises."""
        if not self.keyring.is_robot(item.origin):
            return False
        try:
            return self._verify(item.origin, item.signature, signed_item_bytes(swarm, item))
        except ValueError:
            return False

    def _verify(self, robot: str, signature: bytes, data: bytes) -> bool:
        key = self.keyring.key(robot)
        if key is None or len(signature) != SIGNATURE_BYTES:
            return False
        if key not in self._parsed:
            self._parsed[key] = Ed25519PublicKey.from_public_bytes(key)
        try:
            self._parsed[key].verify(signature, data)
        except InvalidSignature:
            return False
        return True

    def verify_proof(self, proof: SignedFrame) -> bool:
        """Return whether a frame presented as proof was signed by the robot that it names."""
        return self.keyring.is_robot(proof.sender) and self.verify_frame(*proof.frame)
