"""
The census: an agreement on which subjects are kept. All others are forgotten without a tombstone.

The subjects below one root (`sign/...`) are hashed into shards, and each shard has a census, which
runs in epochs like a subject. A robot's ballot lists the subjects that it still needs. A subject
that any included ballot lists is kept, so a liar cannot remove one.

**No epoch is used twice.** The high bits of an epoch are the subject's *life*: the last epoch of
the census that did not list it. A reused name thus starts above all its earlier epochs. The newest
outcome gives the life of every name, so it also tells a robot that was off what to forget.

**No new decision is lost.** A ballot lists every subject with a running epoch, and its robot joins
no epoch of an unlisted subject until the census ends. An epoch and a census both need n - f robots,
so they share an honest one: either the subject is listed, or its epoch never ends.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from hashlib import blake2b
from struct import Struct

from swarm_consensus.core.base.values import value

SHARDS = 64
LIFE_SHIFT = 32
# No subject starts with this character, and it sorts last. A robot that pages through epochs
# therefore sees either a subject or the census that removed it.
_MARK = '~'
_NUMBER = Struct('>I')
_ENTRY = Struct('>II')
# The ballot of a robot whose list is too long.
_KEEP_ALL = b'*'


def subject_key(subject: str) -> int:
    """Return the hash by which a subject is listed. A collision only keeps a subject for longer."""
    return int.from_bytes(blake2b(subject.encode(), digest_size=_NUMBER.size).digest(), 'big')


def census_of(subject: str) -> str:
    """Return the name of the census that covers a subject; '' for a root or a census."""
    root, slash, _ = subject.partition('/')
    return f'{_MARK}{subject_key(subject) % SHARDS}:{root}' if slash else ''


def census_names(roots: Iterable[str]) -> frozenset[str]:
    """Return the names of all censuses below these roots."""
    return frozenset(f'{_MARK}{shard}:{root}' for root in roots for shard in range(SHARDS))


def is_census(name: str) -> bool:
    """Return whether a name is that of a census."""
    return name.startswith(_MARK)


def life_of(epoch: int) -> int:
    """Return the life to which an epoch of a subject belongs."""
    return epoch >> LIFE_SHIFT


def census_ballot(keys: Collection[int], bytes_max: int) -> bytes:
    """Return the ballot that keeps the subjects with these keys."""
    if len(keys) * _NUMBER.size > bytes_max:
        return _KEEP_ALL
    return b''.join(map(_NUMBER.pack, sorted(keys)))


@value
class CensusOutcome:
    """
    The lives of all names in a shard. The life of a name never decreases.

    :param unlisted: life of every name that is not in `listed`.
    :param listed: life of each kept subject, by its key.
    """

    unlisted: int
    listed: Mapping[int, int]

    @staticmethod
    def decode(data: bytes) -> CensusOutcome:
        """Parse the result of `encode`."""
        (unlisted,) = _NUMBER.unpack_from(data)
        return CensusOutcome(unlisted, dict(_ENTRY.iter_unpack(data[_NUMBER.size :])))

    def encode(self) -> bytes:
        """Return the canonical encoding."""
        entries = [_ENTRY.pack(key, life) for key, life in sorted(self.listed.items())]
        return _NUMBER.pack(self.unlisted) + b''.join(entries)

    def life(self, key: int) -> int:
        """Return the life of the subject with this key."""
        return self.listed.get(key, self.unlisted)

    def next_outcome(
        self, epoch: int, vector: Iterable[bytes | None], bytes_max: int
    ) -> CensusOutcome:
        """Return the outcome of the next epoch. If the lists do not fit, nothing is forgotten."""
        ballots = [ballot for ballot in vector if ballot is not None]
        if any(len(ballot) % _NUMBER.size for ballot in ballots):
            return self
        keys = {key for ballot in ballots for (key,) in _NUMBER.iter_unpack(ballot)}
        if _NUMBER.size + len(keys) * _ENTRY.size > bytes_max:
            return self
        return CensusOutcome(epoch, {key: self.life(key) for key in keys})


NO_CENSUS = CensusOutcome(0, {})
