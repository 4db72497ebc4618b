"""
The state of one replica (live writes and causal context) and its join operation.

One observed-remove map holds everything (kinds.py). In the causal framework of Almeida, Shoker and
Baquero (2018, section 7), it is a dot store with a single causal context. The join looks only at
dots, so it serves all types. A write survives a join if it is live on both sides, or live on one
and unseen by the other.

Deltas are minimal in the sense of Enes, Almeida, Baquero and Leitao: 'Efficient synchronization of
state-based CRDTs', ICDE 2019. The dots of a context decompose a state, and `missing` joins only
those that the receiver has not seen (their section 4), in pieces that are themselves deltas.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator
import hashlib
import itertools
import struct
import zlib

from swarm_consensus.features.shared_state.protocol.context import Context, Dot
from swarm_consensus.features.shared_state.protocol.counts import count_of
from swarm_consensus.features.shared_state.protocol.deltas import DeltaBuilder
from swarm_consensus.features.shared_state.protocol.kinds import (
    REQUEST,
    SharedKind,
    Write,
    items_of,
    values_of,
    winner,
)
from swarm_consensus.features.shared_state.protocol.messages import (
    BUCKETS,
    HASH_BYTES,
    Delta,
    HashRange,
)
from swarm_consensus.features.shared_state.protocol.operations import SharedItem

# Approximate memory used by a write, excluding its key, element and value.
WRITE_OVERHEAD_BYTES = 400

# Key, type and element: the slot in which a write replaces others.
SlotKey = tuple[str, int, bytes]
_Slot = tuple[int, bytes]
_HEAD = struct.Struct('>HBHQQI')
_SUMS = struct.Struct(f'>{BUCKETS}Q')
_ROW = struct.Struct('>HQ')
_RANGE = struct.Struct('>QQ')


class ReplicaState:
    """
    Live writes and the dots that were seen.

    :ivar context: the dots that were seen, which include those of all live writes.
    :ivar size: approximate memory used by the live writes, in bytes.
    """

    def __init__(self, context: Context | None = None, writes: Iterable[Write] = ()) -> None:
        self.context = context or Context()
        self.size = 0
        self._live: dict[str, dict[int, Write]] = {}
        self._keys: dict[str, dict[_Slot, list[Write]]] = {}
        self._news: dict[Dot, Write | None] = {}
        self._touched: dict[str, None] = {}
        # Cache of the sorted keys; None after keys are added or removed.
        self._sorted: list[str] | None = None
        # Slots with stale hashes, write hashes by slot, and each bucket's slots and hash sum.
        self._stale: set[SlotKey] = set()
        self._hashes: dict[SlotKey, tuple[int, ...]] = {}
        self._buckets: list[set[SlotKey]] = [set() for _ in range(BUCKETS)]
        self._sums = [0] * BUCKETS
        self._content = int.from_bytes(_hash(bytes(BUCKETS * HASH_BYTES)), 'big')
        for write in writes:
            self._insert(write)
        self._news.clear()
        self._touched.clear()

    # -- reading ----------------------------------------------------------------------------------

    def __len__(self) -> int:
        """Return the number of live writes."""
        return sum(map(len, self._live.values()))

    def keys(self) -> list[str]:
        """Return the sorted keys that have live writes."""
        return list(self.keys_from(''))

    def keys_from(self, first: str) -> Iterator[str]:
        """Yield the sorted keys from `first` on; the state must not change meanwhile."""
        if self._sorted is None:
            self._sorted = sorted(self._keys)
        return itertools.islice(self._sorted, bisect_left(self._sorted, first), None)

    def writes_of(self, key: str, kind: int) -> list[Write]:
        """Return a key's live writes of one type, in arbitrary order."""
        return [
            write
            for (each, _), writes in self._keys.get(key, {}).items()
            if each == kind
            for write in writes
        ]

    def writes_under(self, key: str) -> list[Write]:
        """Return all live writes of a key, in arbitrary order."""
        return [write for writes in self._keys.get(key, {}).values() for write in writes]

    def slot(self, key: str, kind: int, item: bytes = b'') -> list[Write]:
        """Return the live writes of a register, a counter or one element of a set."""
        return list(self._keys.get(key, {}).get((kind, item), ()))

    def kinds_of(self, key: str) -> list[SharedKind]:
        """Return the user-visible types stored under a key, sorted."""
        kinds = {kind for kind, _ in self._keys.get(key, {})} - {REQUEST}
        return [SharedKind(kind) for kind in sorted(kinds)]

    def write_at(self, writer: str, sequence: int) -> Write | None:
        """Return the live write of a dot, or None if there is none."""
        return self._live.get(writer, {}).get(sequence)

    def writes_by(self, writer: str) -> list[Write]:
        """Return a replica's live writes in creation order."""
        return [write for _, write in sorted(self._live.get(writer, {}).items())]

    def writers(self) -> list[str]:
        """Return the sorted replicas that have live writes."""
        return sorted(self._live)

    def writes(self) -> Iterator[Write]:
        """Yield all live writes, sorted by key, type, element and dot."""
        for key in sorted(self._keys):
            for _, writes in sorted(self._keys[key].items()):
                yield from sorted(writes, key=_dot)

    # -- changing ---------------------------------------------------------------------------------

    def write(
        self,
        writer: str,
        key: str,
        kind: int,
        item: bytes,
        time: int,
        value: bytes,
        replaced: Iterable[Write],
    ) -> Write:
        """Add a write with the writer's next dot, replacing the given live writes."""
        sequence = self.context.rows.get(writer, 0) + 1
        self.context.add(writer, sequence, sequence)
        write = (key, kind, item, writer, sequence, time, value)
        self._insert(write)
        for old in replaced:
            self._remove(old)
        return write

    def remove(self, writes: Iterable[Write]) -> None:
        """Remove live writes; their dots remain seen and no new dot is created."""
        for write in writes:
            self._remove(write)

    def join(self, delta: Delta) -> bool:
        """
        Join a validated delta and return whether it changed anything.

        The join is commutative, associative and idempotent, so a replica's state depends only on
        the set of deltas it has joined.
        """
        writers, context = delta.writers, self.context
        before = len(self._news)
        grown = self._join_writes(delta)
        if delta.spans:
            # Remove after inserting, so that a replacing write finds its slot still present.
            self._remove_seen(delta)
        for place, first, last in delta.spans:
            if not context.covers(writers[place], first, last):
                context.add(writers[place], first, last)
                grown = True
        return grown or len(self._news) != before

    def _join_writes(self, delta: Delta) -> bool:
        writers, context = delta.writers, self.context
        rows, gaps, contains = context.rows, context.gaps, context.contains
        grown = False
        for key, kind, item, place, sequence, time, value in delta.writes:
            writer = writers[place]
            row = rows.get(writer)
            if row is not None and sequence == row + 1 and writer not in gaps:
                rows[writer] = sequence
            elif contains(writer, sequence):
                continue
            else:
                context.add(writer, sequence, sequence)
            self._insert((key, kind, item, writer, sequence, time, value))
            grown = True
        return grown

    def _remove_seen(self, delta: Delta) -> None:
        """Remove the live writes that the delta has seen but does not contain."""
        live = self._live
        there: set[Dot] | None = None
        for place, first, last in delta.spans:
            writer = delta.writers[place]
            here = live.get(writer)
            if not here:
                continue
            if first == last:
                found = [here[first]] if first in here else []
            elif last - first < len(here):
                found = [here[n] for n in range(first, last + 1) if n in here]
            else:
                found = [write for n, write in here.items() if first <= n <= last]
            if not found:
                continue
            if there is None:
                there = {(delta.writers[write[3]], write[4]) for write in delta.writes}
            for write in found:
                if (writer, write[4]) not in there:
                    self._remove(write)

    def _insert(self, write: Write) -> None:
        key, kind, item, writer, sequence, _, value = write
        by_sequence = self._live.get(writer)
        if by_sequence is None:
            self._live[writer] = {sequence: write}
        else:
            by_sequence[sequence] = write
        slot = (kind, item)
        slots = self._keys.get(key)
        if slots is None:
            self._keys[key] = {slot: [write]}
            self._sorted = None
        else:
            writes = slots.get(slot)
            if writes is None:
                slots[slot] = [write]
            else:
                writes.append(write)
        self.size += len(key) + len(item) + len(value) + WRITE_OVERHEAD_BYTES
        self._news[writer, sequence] = write
        self._touched[key] = None
        self._stale.add((key, kind, item))

    def _remove(self, write: Write) -> None:
        key, kind, item, writer, sequence, _, value = write
        by_sequence = self._live[writer]
        del by_sequence[sequence]
        if not by_sequence:
            del self._live[writer]
        slots = self._keys[key]
        writes = slots[kind, item]
        if len(writes) > 1:
            writes.remove(write)
        elif len(slots) > 1:
            del slots[kind, item]
        else:
            del self._keys[key]
            self._sorted = None
        self.size -= len(key) + len(item) + len(value) + WRITE_OVERHEAD_BYTES
        self._news[writer, sequence] = None
        self._touched[key] = None
        self._stale.add((key, kind, item))

    # -- change tracking ---------------------------------------------------------------------------

    def take_news(self) -> dict[Dot, Write | None]:
        """Return the dots changed since the last call, each with its write or None if removed."""
        news, self._news = self._news, {}
        return news

    def take_touched(self) -> dict[str, None]:
        """Return the keys changed since the last call, in order."""
        touched, self._touched = self._touched, {}
        return touched

    # -- deltas -----------------------------------------------------------------------------------

    def missing(self, other: Context, bytes_max: int) -> Iterator[Delta]:
        """
        Yield exactly the data that a replica with the context `other` lacks, in pieces.

        Each piece is a self-contained delta. Together they hold every dot seen here but not in
        `other`; for settled writers, only the dots of live writes. Local removals of writes that
        are live at the peer are not included (see `hashes_in`).

        :param bytes_max: approximate maximum wire size of a piece; a single write may be larger.
        """
        writers = self.context.rows.keys() | self._live.keys()
        piece = DeltaBuilder(bytes_max)
        for writer in sorted(writers):
            if writer in self.context.rows:
                spans = self.context.missing(writer, other)
            else:
                # All dots of a settled writer count as seen here, including void ones. Send only
                # the live ones, or a peer at a lower level would treat the rest as removed.
                found = sorted(self._live[writer])
                spans = [(n, n) for n in found if not other.contains(writer, n)]
            if not spans:
                continue
            here = self._live.get(writer, {})
            ordered = sorted(n for n in here if n >= spans[0][0])
            place = 0
            for first, last in spans:
                if not piece.has_room_for_span:
                    yield piece.delta()
                    piece = DeltaBuilder(bytes_max)
                while place < len(ordered) and ordered[place] < first:
                    place += 1
                while place < len(ordered) and ordered[place] <= last:
                    write = here[ordered[place]]
                    if not piece.has_room(write):
                        # A piece must mark only its own dots as seen.
                        if first < write[4]:
                            piece.add_span(writer, first, write[4] - 1)
                            first = write[4]
                        yield piece.delta()
                        piece = DeltaBuilder(bytes_max)
                    piece.add(write)
                    place += 1
                piece.add_span(writer, first, last)
        if not piece.empty:
            yield piece.delta()

    # -- comparing --------------------------------------------------------------------------------

    def bucket_hashes(self) -> bytes:
        """Return the sums of the hashes of the live writes in each bucket, HASH_BYTES each."""
        self._refresh()
        return self._sums_bytes()

    def content_hash(self) -> int:
        """Return a hash of all live writes."""
        self._refresh()
        return self._content

    def context_hash(self) -> int:
        """Return a hash of the dots that were seen."""
        return int.from_bytes(_hash(_context_bytes(self.context)), 'big')

    def hashes_in(self, bucket: int) -> list[int]:
        """Return the hashes of the live writes in a bucket, sorted."""
        self._refresh()
        return sorted(each for place in self._buckets[bucket] for each in self._hashes[place])

    def not_in(self, told: HashRange) -> list[Write]:
        """Return the live writes in a bucket range whose hashes the peer did not list."""
        self._refresh()
        bucket, lowest, highest, hashes = told
        there = {
            int.from_bytes(hashes[at : at + HASH_BYTES], 'big')
            for at in range(0, len(hashes), HASH_BYTES)
        }
        return [
            write
            for place in sorted(self._buckets[bucket])
            for write, each in zip(self.slot(*place), self._hashes[place], strict=True)
            if lowest <= each <= highest and each not in there
        ]

    def _refresh(self) -> None:
        """Recompute the stale hashes, once per slot however often it was written."""
        if not self._stale:
            return
        mask = (1 << 8 * HASH_BYTES) - 1
        for place in self._stale:
            bucket = bucket_of(place)
            total = self._sums[bucket] - sum(self._hashes.pop(place, ()))
            writes = self.slot(*place)
            if writes:
                hashes = tuple(map(_write_hash, writes))
                self._hashes[place] = hashes
                self._buckets[bucket].add(place)
                total += sum(hashes)
            else:
                self._buckets[bucket].discard(place)
            self._sums[bucket] = total & mask
        self._stale.clear()
        self._content = int.from_bytes(_hash(self._sums_bytes()), 'big')

    def _sums_bytes(self) -> bytes:
        return _SUMS.pack(*self._sums)

    def encode(self) -> bytes:
        """Return the canonical encoding, which is equal exactly for equal states."""
        parts = [_context_bytes(self.context)]
        parts += [_write_bytes(write) for write in self.writes()]
        return b''.join(parts)


def size_of(writes: Iterable[Write]) -> int:
    """Return the approximate memory used by the writes."""
    return sum(len(w[0]) + len(w[2]) + len(w[6]) + WRITE_OVERHEAD_BYTES for w in writes)


def bucket_of(place: SlotKey) -> int:
    """Return the comparison bucket of a register, counter or set element."""
    key, kind, item = place
    return (zlib.crc32(item, zlib.crc32(key.encode())) + kind) % BUCKETS


def _dot(write: Write) -> tuple[str, int]:
    return write[3], write[4]


def _hash(data: bytes) -> bytes:
    return hashlib.blake2b(data, digest_size=HASH_BYTES).digest()


def _write_hash(write: Write) -> int:
    return int.from_bytes(_hash(_write_bytes(write)), 'big')


def _write_bytes(write: Write) -> bytes:
    key, kind, item, writer, sequence, time, value = write
    name, by = key.encode(), writer.encode()
    head = _HEAD.pack(len(name), kind, len(item), sequence, time, len(value))
    return b''.join((head, name, item, value, by, b'\0'))


def _context_bytes(context: Context) -> bytes:
    parts = [context.level.to_bytes(8, 'big')]
    for writer in sorted(context.rows):
        name = writer.encode()
        gaps = context.gaps.get(writer, ())
        parts += (_ROW.pack(len(name), context.rows[writer]), name, len(gaps).to_bytes(4, 'big'))
        parts += [_RANGE.pack(first, last) for first, last in gaps]
    parts.append(b'\xff\xff')
    return b''.join(parts)


def items_at(state: ReplicaState, key: str) -> tuple[SharedItem, ...]:
    """Return a key's content as one item per type, or () if it is empty."""
    return tuple(_item(state, key, kind) for kind in state.kinds_of(key))


def _item(state: ReplicaState, key: str, kind: SharedKind) -> SharedItem:
    writes = state.writes_of(key, kind)
    if kind is SharedKind.COUNTER:
        return SharedItem(key, kind, (), count_of(writes))
    if kind is SharedKind.REGISTER:
        return SharedItem(key, kind, (winner(writes)[6],))
    return SharedItem(
        key, kind, values_of(writes) if kind is SharedKind.MULTI else items_of(writes)
    )


def page(
    state: ReplicaState, prefix: str, after: str, count_max: int, bytes_max: int
) -> tuple[tuple[SharedItem, ...], bool]:
    """
    Return a sorted page of items whose keys have a prefix, and whether more follow.

    :param after: return only keys after this one.
    :param count_max: maximum number of keys.
    :param bytes_max: maximum bytes of keys and values; the first key is returned regardless of
        size.
    """
    found: list[SharedItem] = []
    keys = size = 0
    for key in state.keys_from(max(prefix, after)):
        if not key.startswith(prefix):
            break
        if key <= after and after:
            continue
        items = items_at(state, key)
        size += sum(item.size for item in items)
        if keys == count_max or (keys and size > bytes_max):
            return tuple(found), True
        found += items
        keys += 1
    return tuple(found), False
