"""
Encrypts a frame after it is signed, and decrypts it before it is checked.

The cipher is libsodium's `crypto_secretbox`. It only hides the batch and the signature; the guard
still decides whether the frame is authentic.

A sender has one *frame key* for each set of readers. It derives that key from its private key and
from the readers' public keys, so a revocation changes it. An urgent frame for one member carries
the key, *wrapped* for that member. Other receivers must know it already (key_requests.py).

The nonce is a hash of the frame's signature or MAC, which covers the header and the batch. Two
different frames therefore never share a nonce, whatever happens to disks, clocks or random numbers.
"""

from __future__ import annotations

from collections.abc import Iterable
from hashlib import blake2b

from nacl.bindings import crypto_secretbox, crypto_secretbox_NONCEBYTES, crypto_secretbox_open
from nacl.exceptions import CryptoError

from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.keys.macs import Macs
from swarm_consensus.core.radio.keys.rights import BACK_UP, ROBOT, covers
from swarm_consensus.core.radio.wire.frame import (
    DIRECT_MARK,
    KEY_ID_BYTES,
    NONCE_BYTES,
    SEAL_BYTES,
    Frame,
    FrameHeader,
    TrafficClass,
)

_KEY_BYTES = 32
_ELECTION = TrafficClass.ELECTION
# Domain separation tags.
_READERS_TAG = b'swarm_consensus/readers/1'
_FRAME_KEY_TAG = b'swarm_consensus/frame_key/1'
_WRAPPING_TAG = b'swarm_consensus/wrapping/1'
_NONCE_PADDING = bytes(crypto_secretbox_NONCEBYTES - NONCE_BYTES)
# After a change of keys, frames with the previous frame keys may still be under way.
_KEYS_PER_SENDER_MAX = 4


@value
class _Outgoing:
    """
    The frame key for one receiver.

    :param wrapped: the key, wrapped for the receiver; empty for a broadcast.
    :param is_call: whether the frames are between a station and a robot, which alone have the key.
    """

    key_id: bytes
    key: bytes
    wrapped: bytes
    is_call: bool


def receiver_of(header: FrameHeader) -> str:
    """Return the only member for which a frame is meant, or '' for a broadcast or a name probe."""
    return '' if header.to == header.sender else header.to.removeprefix(DIRECT_MARK)


class Cipher:
    """
    The frame keys of one member, and those that it has received.

    :param name: the member.
    :param seed: its private Ed25519 key, 32 bytes.
    :param keyring: the valid keys; a change takes effect with the next frame.
    :param macs: has the keys that this member shares with each other one.
    """

    def __init__(self, name: str, seed: bytes, keyring: Keyring, macs: Macs) -> None:
        self.name = name
        self.keyring = keyring
        self._seed = seed
        self._macs = macs
        self._keyring_version = -1
        self._readers: frozenset[str] = frozenset()
        self._readers_id = b''
        # By receiver. Only members with a valid key have an entry, and '' for a broadcast.
        self._outgoing: dict[str, _Outgoing] = {}
        # By the sender's public key, then by id; the newest is last.
        self._incoming: dict[bytes, dict[bytes, bytes]] = {}

    def is_reader(self, name: str) -> bool:
        """Return whether a member may read the frames between robots."""
        self._follow_keyring()
        return name in self._readers

    def encrypt(self, frame: Frame) -> Frame:
        """Encrypt a signed frame. A receiver without a valid key cannot read it."""
        header, batch, signature = frame
        outgoing = self._outgoing_for(receiver_of(header))
        nonce = blake2b(signature, digest_size=NONCE_BYTES).digest()
        plain = b''.join((bytes((len(signature),)), signature, batch))
        box = crypto_secretbox(plain, nonce + _NONCE_PADDING, outgoing.key)
        seal = outgoing.key_id + nonce
        # Elections, stops and the calls of stations never wait for a key.
        if header.traffic_class == _ELECTION or outgoing.is_call:
            seal += outgoing.wrapped
        return Frame(header, box, seal)

    def shared_seal(self, reader: str) -> bytes:
        """Return a seal without a nonce, which gives a reader the key of our broadcasts."""
        key_id = self._outgoing_for('').key_id
        return key_id + bytes(NONCE_BYTES) + self._wrap(key_id, reader)

    def learn(self, sender: str, seal: bytes) -> bool:
        """Keep the frame key of a seal; return whether the sender has wrapped it for us."""
        public_key = self.keyring.key(sender)
        pair = self._macs.pair_keys(sender)
        if public_key is None or pair is None:
            return False
        key_id = seal[:KEY_ID_BYTES]
        try:
            key = crypto_secretbox_open(
                seal[SEAL_BYTES:], _wrapping_nonce(key_id), _wrapping_key(pair.receive_key)
            )
        except CryptoError:
            return False
        keys = self._incoming.setdefault(public_key, {})
        keys.pop(key_id, None)
        keys[key_id] = key
        if len(keys) > _KEYS_PER_SENDER_MAX:
            del keys[next(iter(keys))]
        return True

    def frame_key(self, sender: str, seal: bytes) -> bytes | None:
        """Return the key that a seal names, or None if it is unknown or its sender is revoked."""
        key_id = seal[:KEY_ID_BYTES]
        if sender == self.name:
            # Another process with this member's private key.
            return self._derive(key_id)
        keys = self._incoming.get(self.keyring.key(sender) or b'')
        return None if keys is None else keys.get(key_id)

    def decrypt_own(self, frame: Frame) -> Frame:
        """Return a frame of this member as it was before its encryption."""
        return decrypt(frame, self._derive(frame.signature[:KEY_ID_BYTES]))

    def _follow_keyring(self) -> None:
        keyring = self.keyring
        if keyring.version == self._keyring_version:
            return
        self._keyring_version = keyring.version
        readers = [
            holder
            for holder in keyring.holders.values()
            if holder.role == ROBOT or covers(keyring.roles.get(holder.role, ()), BACK_UP)
        ]
        self._readers = frozenset(holder.name for holder in readers)
        self._readers_id = _key_id(holder.key for holder in readers)
        self._outgoing.clear()

    def _outgoing_for(self, receiver: str) -> _Outgoing:
        self._follow_keyring()
        outgoing = self._outgoing.get(receiver)
        if outgoing is not None:
            return outgoing
        keyring = self.keyring
        public_key = keyring.key(receiver)
        if public_key is None and receiver:
            return self._outgoing_for('')
        is_between_robots = keyring.is_robot(receiver) and keyring.is_robot(self.name)
        is_call = bool(receiver) and not is_between_robots
        key_id = _key_id((public_key,)) if public_key and is_call else self._readers_id
        outgoing = _Outgoing(key_id, self._derive(key_id), self._wrap(key_id, receiver), is_call)
        self._outgoing[receiver] = outgoing
        return outgoing

    def _wrap(self, key_id: bytes, receiver: str) -> bytes:
        """Return a frame key that only a receiver can unwrap; empty if it has no valid key."""
        pair = self._macs.pair_keys(receiver)
        if pair is None:
            return b''
        # The id determines the key, so this nonce is never used for other data.
        nonce = _wrapping_nonce(key_id)
        return crypto_secretbox(self._derive(key_id), nonce, _wrapping_key(pair.send_key))

    def _derive(self, key_id: bytes) -> bytes:
        return blake2b(_FRAME_KEY_TAG + key_id, key=self._seed, digest_size=_KEY_BYTES).digest()


def decrypt(frame: Frame, key: bytes) -> Frame:
    """Return an encrypted frame with its batch and signature; a damaged one stays as it is."""
    header, box, seal = frame
    try:
        plain = crypto_secretbox_open(box, seal[KEY_ID_BYTES:SEAL_BYTES] + _NONCE_PADDING, key)
    except CryptoError:
        return frame
    if not plain:
        return frame
    start = 1 + plain[0]
    return Frame(header, plain[start:], plain[1:start])


def _key_id(public_keys: Iterable[bytes]) -> bytes:
    readers = b''.join(sorted(public_keys))
    return blake2b(_READERS_TAG + readers, digest_size=KEY_ID_BYTES).digest()


def _wrapping_key(pair_key: bytes) -> bytes:
    return blake2b(_WRAPPING_TAG, key=pair_key, digest_size=_KEY_BYTES).digest()


def _wrapping_nonce(key_id: bytes) -> bytes:
    return key_id.ljust(crypto_secretbox_NONCEBYTES, b'\0')
