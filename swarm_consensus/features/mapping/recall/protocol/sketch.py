"""
Sketches: Bloom filters (Bloom, 1970) of the kinds, names, relations, places and words of memories.

A sketch has false positives but no false negatives, so querying only the robots that may match
never changes an answer.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from hashlib import blake2b
import math
import struct

from swarm_consensus.features.mapping.recall.protocol.messages import (
    SKETCH_BYTES_MAX,
    Circle,
    Memory,
    Query,
    Sketch,
)
from swarm_consensus.features.mapping.recall.protocol.words import required_words, word_shares

# Cell sizes of the three grids.
CELLS_M = (2, 16, 128)
BYTES_MIN = 8
# With four hashes this gives 1 false positive in 2,000; an area needs dozens of keys.
FILL_MAX = 0.15
# A filter with this share of its bits set has two false positives in three.
FILL_SATURATED = 0.9
_ANY, _PLACED = 'any', 'placed'


def memory_keys(memory: Memory) -> Iterator[str]:
    """Yield a memory's keys, except those for its words."""
    yield from (_ANY, f'kind/{memory.kind}', f'about/{memory.about}')
    for each in memory.relations:
        yield f'relation/{each.name}/{each.target}'
        yield f'relation/{each.name}/'
        yield f'relation//{each.target}'
    if memory.place:
        yield _PLACED
        x, y = memory.place
        for side in CELLS_M:
            yield f'cell/{side}/{math.floor(x / side)}/{math.floor(y / side)}'


def stem_key(stem: str) -> str:
    """Return the key for a word stem."""
    return f'word/{stem}'


def add_keys(bits: bytearray, keys: Iterable[str]) -> None:
    """Add keys to a filter."""
    for key in keys:
        for bit in _bits(key, len(bits)):
            bits[bit >> 3] |= 1 << (bit & 7)


def has_key(bits: bytes, key: str) -> bool:
    """Return whether a key may be in a filter."""
    return all(bits[bit >> 3] >> (bit & 7) & 1 for bit in _bits(key, len(bits)))


def _bits(key: str, size: int) -> list[int]:
    hashes = struct.unpack('<4H', blake2b(key.encode(), digest_size=8).digest())
    return [each % (8 * size) for each in hashes]


def is_saturated(bits: bytearray) -> bool:
    """Return whether a filter rules out too little to be worth sending."""
    return int.from_bytes(bits, 'little').bit_count() >= FILL_SATURATED * 8 * len(bits)


def folded(bits: bytearray) -> bytes:
    """Shrink a filter of SKETCH_BYTES_MAX by ORing its halves while it stays sparse."""
    size, number = SKETCH_BYTES_MAX, int.from_bytes(bits, 'little')
    while size > BYTES_MIN:
        half = 4 * size
        smaller = number >> half | number & (1 << half) - 1
        if smaller.bit_count() > FILL_MAX * half:
            break
        size, number = size // 2, smaller
    return number.to_bytes(size, 'little')


def may_know(sketch: Sketch, query: Query, stems: Mapping[str, Sequence[str]]) -> bool:
    """
    Return whether a robot may have a matching memory.

    :param stems: stems of the query's words; a word that is missing here matches any robot.
    """

    def has_word(word: str) -> bool:
        return all(has_key(sketch.bits, stem_key(stem)) for stem in stems.get(word, ()))

    if query.from_ns > sketch.until_ns or not all(map(has_word, required_words(query.text))):
        return False
    if query.text and sketch.by_words and not any(map(has_word, word_shares(query.text))):
        return False
    return all(any(has_key(sketch.bits, key) for key in keys) for keys in _conditions(query))


def _conditions(query: Query) -> Iterator[Iterable[str]]:
    """Yield groups of keys; a matching memory has a key from each group."""
    yield [f'kind/{kind}' for kind in query.kinds] or [_ANY]
    if query.about:
        yield [f'about/{name}' for name in query.about]
    if query.relation or query.targets:
        yield [f'relation/{query.relation}/{name}' for name in query.targets or ('',)]
    for area in query.areas:
        yield {key for circle in area for key in _cells(circle)}


def _cells(circle: Circle) -> list[str]:
    x, y, distance = circle
    side = next((side for side in CELLS_M if distance <= 3 * side), 0)
    if not side:
        return [_PLACED]
    # Add a margin, so that rounding does not exclude points on the boundary.
    reach = distance + 1e-6
    columns, rows = (
        range(math.floor((middle - reach) / side), math.floor((middle + reach) / side) + 1)
        for middle in (x, y)
    )
    return [f'cell/{side}/{column}/{row}' for column in columns for row in rows]
