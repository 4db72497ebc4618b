"""
Hashes of swarm names and label lists, identical on every robot and in every language
(docs/wire.md).

BLAKE2b with a digest of 8 bytes, read as a big-endian number with the top bit cleared, so that it
also fits the signed integers of other languages and of databases.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
import hashlib

_MASK = 2**63 - 1
_SWARM = b'swarm_consensus/swarm/1'
_LABELS = b'swarm_consensus/labels/1'
_RECOVERY = b'swarm_consensus/recovery/1'
# The `swarm` of a frame between robots is the hash of the name XOR the sender's generation
# (core/storage/generation.py), or XOR FENCED_MARK if the sender belongs to none.
FENCED_MARK = 2**43 - 1
GENERATION_MAX = FENCED_MARK - 1


def swarm_hash(name: str) -> int:
    """
    Return the hash of the name of a swarm, 0..2**63-1.

    :raises ValueError: the name cannot be encoded as UTF-8.
    """
    return _hash(_SWARM + _sized(name))


def same_swarm(of_frame: int, of_name: int) -> bool:
    """Return whether the `swarm` of a frame belongs to any generation of a `swarm_hash`."""
    return of_frame ^ of_name <= FENCED_MARK


def recovery_hash(name: str) -> int:
    """Return the `swarm` of the frames that announce a generation to the other generations."""
    return _hash(_RECOVERY + _sized(name))


def labels_hash(labels: Iterable[str]) -> int:
    """
    Return the hash of an ordered label list, 1..2**63-1; 0 is reserved for 'none'.

    :raises ValueError: a label cannot be encoded as UTF-8.
    """
    return _hash(_LABELS + b''.join(_sized(label) for label in labels)) or 1


def numbers_hash(names: Iterable[str]) -> int:
    """Return the hash that evidence on a subject of numbers has in place of `labels_hash`."""
    # No label is empty, so no list of labels has this hash.
    return labels_hash(('', *names))


def zone_hash(labels: Sequence[str], zone: Sequence[float]) -> int:
    """Return the hash of a subject's labels, and of any zone, so that different ones never mix."""
    corners = [' '.join(repr(float(number)) for number in zone)] if zone else []
    return labels_hash([*labels, *corners])


def _hash(data: bytes) -> int:
    return int.from_bytes(hashlib.blake2b(data, digest_size=8).digest(), 'big') & _MASK


def _sized(text: str) -> bytes:
    # The length prefix distinguishes ['ab', 'c'] from ['a', 'bc'].
    data = text.encode()
    return len(data).to_bytes(4, 'big') + data
