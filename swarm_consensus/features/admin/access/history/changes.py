"""Signature, digest and stored form of a change of keys."""

from __future__ import annotations

import hashlib

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.admin.access.history.messages import KeyringChange

CHANGES: Codec[KeyringChange] = Codec({1: KeyringChange})

# Domain separation tag, so that a signature of other data is never valid for a change.
_TAG = b'swarm_consensus/key_change/1'
_ATTESTATION_TAG = b'swarm_consensus/key_attestation/1'


def signed_bytes(swarm: str, change: KeyringChange) -> bytes:
    """Return the bytes that the signature covers: the swarm's name and all other fields."""
    parts = (
        swarm.encode(),
        change.number.to_bytes(8, 'big'),
        change.previous,
        change.name.encode(),
        change.key,
        change.role.encode(),
        change.revoked,
        change.author.encode(),
    )
    return _TAG + b''.join(len(part).to_bytes(4, 'big') + part for part in parts)


def signed(swarm: str, change: KeyringChange, signing_key: bytes) -> KeyringChange:
    """Return the change with the signature of a private key."""
    key = Ed25519PrivateKey.from_private_bytes(signing_key)
    return replace(change, signature=key.sign(signed_bytes(swarm, change)))


def is_signed_by(swarm: str, change: KeyringChange, key: bytes) -> bool:
    """Return whether the change has a valid signature of a public key."""
    return _verifies(key, change.signature, signed_bytes(swarm, change))


def attestation(swarm: str, head: bytes, signing_key: bytes) -> bytes:
    """Return a robot's signature that it has accepted the changes up to the digest `head`."""
    key = Ed25519PrivateKey.from_private_bytes(signing_key)
    return key.sign(_ATTESTATION_TAG + head + swarm.encode())


def is_attested_by(swarm: str, head: bytes, signature: bytes, key: bytes) -> bool:
    """Return whether a signature is the `attestation` of a public key."""
    return _verifies(key, signature, _ATTESTATION_TAG + head + swarm.encode())


def _verifies(key: bytes, signature: bytes, data: bytes) -> bool:
    try:
        Ed25519PublicKey.from_public_bytes(key).verify(signature, data)
    except InvalidSignature:
        return False
    return True


def digest(swarm: str, change: KeyringChange) -> bytes:
    """Return the 32 bytes that identify a change, and with it all changes before it."""
    return hashlib.blake2b(signed_bytes(swarm, change) + change.signature, digest_size=32).digest()


def describe(change: KeyringChange) -> str:
    """Return what a change does, for logs and for the command line."""
    if not change.key:
        return f'{change.author} revoked the key of {change.name}'
    if change.revoked:
        return f'{change.author} replaced the key of {change.name} ({change.role})'
    return f'{change.author} admitted {change.name} as {change.role}'
