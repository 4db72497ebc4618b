"""
Message authentication codes for direct frames (docs/wire.md, 'MACs').

A signature costs 0.2 ms for each frame, and a MAC about 0.005 ms. A MAC convinces only its
receiver, so broadcasts and frames that may serve as proof are still signed.

Every step is a function of libsodium: the Ed25519 keys are converted to X25519, `crypto_kx` gives
each pair of members one key for each direction, and the MAC is keyed BLAKE2b
(`crypto_generichash`; hashlib computes the same with less overhead).
"""

from __future__ import annotations

from collections.abc import Callable
from hashlib import blake2b
from hmac import compare_digest

from nacl import bindings
from nacl.exceptions import CryptoError

from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.keys.signing import signed_bytes
from swarm_consensus.core.radio.wire.frame import MAC_BYTES, FrameHeader


@value
class PairKeys:
    """The keys shared with the holder of one public key."""

    receive_key: bytes
    send_key: bytes


class Macs:
    """
    Creates and checks the MACs of one member's direct frames.

    :param seed: the member's private Ed25519 key, 32 bytes.
    :param key_of: returns the valid public key of a name, or None. It is called for every frame,
        so a revoked or replaced key stops counting at once.
    """

    def __init__(self, seed: bytes, key_of: Callable[[str], bytes | None]) -> None:
        public, secret = bindings.crypto_sign_seed_keypair(seed)
        self._public = bindings.crypto_sign_ed25519_pk_to_curve25519(public)
        self._secret = bindings.crypto_sign_ed25519_sk_to_curve25519(secret)
        self._key_of = key_of
        self._pairs: dict[bytes, PairKeys | None] = {}

    def create(self, header: FrameHeader, batch: bytes) -> bytes | None:
        """Return the MAC of a direct frame, or None if its receiver has no valid key."""
        pair = self.pair_keys(header.to[1:])
        return None if pair is None else _mac(pair.send_key, header, batch)

    def is_valid(self, header: FrameHeader, batch: bytes, mac: bytes) -> bool:
        """Return whether a direct frame has the MAC of its sender; never raises on its content."""
        pair = self.pair_keys(header.sender)
        try:
            return pair is not None and compare_digest(_mac(pair.receive_key, header, batch), mac)
        except ValueError:
            return False

    def pair_keys(self, name: str) -> PairKeys | None:
        """Return the keys that are shared with a member, or None if it has no valid key."""
        key = self._key_of(name)
        if key is None:
            return None
        if key not in self._pairs:
            self._pairs[key] = self._derive_keys(key)
        return self._pairs[key]

    def _derive_keys(self, key: bytes) -> PairKeys | None:
        """Derive the keys of a pair; return None if the public key is not a point of the group."""
        try:
            theirs = bindings.crypto_sign_ed25519_pk_to_curve25519(key)
            if self._public < theirs:
                keys = bindings.crypto_kx_client_session_keys(self._public, self._secret, theirs)
            else:
                keys = bindings.crypto_kx_server_session_keys(self._public, self._secret, theirs)
        except CryptoError:
            return None
        return PairKeys(*keys)


def _mac(key: bytes, header: FrameHeader, batch: bytes) -> bytes:
    return blake2b(signed_bytes(header, batch), key=key, digest_size=MAC_BYTES).digest()
