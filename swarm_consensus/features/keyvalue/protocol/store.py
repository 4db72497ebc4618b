"""The store: ordered, versioned keys, and leases that delete their keys on expiry."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections.abc import Sequence
from itertools import chain, islice
from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, Bounds
from swarm_consensus.core.base.images import ImageError, RowMaker, rows_now
from swarm_consensus.core.base.values import value
from swarm_consensus.features.keyvalue.protocol.leases import Leases
from swarm_consensus.features.keyvalue.protocol.operations import (
    KEY_CHANGES_PREFIX,
    KEY_CHARACTERS_MAX,
    RESERVED_PREFIX,
    TTL_MS_MAX,
    VALUE_BYTES_MAX,
    Check,
    Delete,
    Event,
    EventKind,
    Expected,
    Grant,
    Item,
    KeepAlive,
    KeyOperation,
    Operation,
    Put,
    Result,
    ResultStatus,
    Revoke,
    prefix_end,
)

# Limits of the whole store; part of the state machine, so equal on every robot.
KEYS_MAX = 100_000
STORE_BYTES_MAX = 32 << 20
# Changes of signing keys may exceed those limits by this much, so that a program that fills the
# store cannot prevent its own revocation.
RESERVE_KEYS = 8192
RESERVE_BYTES = 4 << 20
# Bytes charged per key in addition to its name and value.
ITEM_OVERHEAD_BYTES = 200

_MANY = Bounds(length_max=KEYS_MAX + RESERVE_KEYS)
# Cached because enum lookups are slow and most commands are puts.
_DONE = ResultStatus.DONE
_PUT = EventKind.PUT
_WHATEVER = Expected()

# key, value, version, created index, modified index, lease
ItemRow = tuple[Annotated[str, Bounds(length_max=KEY_CHARACTERS_MAX)], bytes, int, int, int, int]
Events = list[Event]


@value
class KeyValueImage:
    """
    State image of a store; equal stores have equal images.

    :param time_ms: committed time.
    :param time_index: log index of the command that last advanced the time.
    :param items: the items, sorted by key.
    :param leases: (ID, TTL in ms, deadline or -1), sorted by ID.
    """

    time_ms: int
    time_index: int
    items: Annotated[tuple[ItemRow, ...], _MANY]
    leases: tuple[tuple[int, int, Annotated[int, SIGNED]], ...]


@value
class KeyPage:
    """
    One page of a key range.

    :param more: whether the range has more keys, starting at `key_after` of the last one.
    """

    items: tuple[Item, ...]
    more: bool


class KeyValueStore:
    """
    The key-value store.

    :ivar leases: the leases and committed time.
    :ivar has_reserve: whether the log's format lets changes of signing keys use the reserve.
    :ivar _keys: all keys, sorted.
    """

    def __init__(self) -> None:
        self.leases = Leases()
        self.has_reserve = False
        self._keys: list[str] = []
        self._items: dict[str, Item] = {}
        self._bytes = 0

    def __len__(self) -> int:
        return len(self._items)

    # -- reading ----------------------------------------------------------------------------------

    def get(self, key: str) -> Item | None:
        """Return a key's current item, or None."""
        return self._items.get(key)

    def range(self, first: str, last: str, count_max: int, value_bytes_max: int) -> KeyPage:
        """
        Return the keys k with `first` <= k < `last`, in order.

        Reserved keys are omitted unless `first` has the reserved prefix.

        :param last: exclusive upper bound; '' for no bound.
        :param count_max: maximum number of keys returned.
        :param value_bytes_max: maximum bytes of values returned; the first key is always returned,
            so that paging makes progress.
        """
        keys = self._keys
        place = bisect_left(keys, first)
        end = bisect_left(keys, last) if last else len(keys)
        own_from = own_to = end
        if not first.startswith(RESERVED_PREFIX):
            own_from = min(max(place, bisect_left(keys, RESERVED_PREFIX)), end)
            own_to = min(max(place, bisect_left(keys, prefix_end(RESERVED_PREFIX))), end)
        places = chain(range(place, own_from), range(own_to, end))
        count = own_from - place + end - own_to
        chosen: list[Item] = []
        value_bytes = 0
        for at in islice(places, max(count_max, 0)):
            item = self._items[keys[at]]
            value_bytes += len(item.value)
            if chosen and value_bytes > value_bytes_max:
                break
            chosen.append(item)
        return KeyPage(tuple(chosen), len(chosen) < count)

    # -- changing ---------------------------------------------------------------------------------

    def apply(self, index: int, operation: Operation) -> tuple[Result, Sequence[Event]]:
        """
        Apply one operation.

        :param index: log index of the operation's entry.
        :returns: the result and the ordered key changes.
        """
        events: Events = []
        # Puts are by far the most common operation.
        if isinstance(operation, Put):
            result = self._put(index, operation, events)
        elif isinstance(operation, Delete):
            result = self._delete(index, operation, events)
        elif isinstance(operation, Grant):
            result = self._grant(index, operation)
        else:
            result = self._on_lease(index, operation, events)
        return result, events

    def transact(
        self, index: int, operations: Sequence[KeyOperation]
    ) -> tuple[Result, Sequence[Event]]:
        """
        Apply operations on several keys atomically; see `apply`.

        :returns: the result and changes; if a precondition fails, the result has that key's current
            state.
        """
        if len({operation.key for operation in operations}) < len(operations) or not operations:
            return Result(ResultStatus.INVALID, index), ()
        size, count = self._bytes, len(self._items)
        for operation in operations:
            before = self._items.get(operation.key)
            if not operation.expected.met_by(before):
                return _stands(ResultStatus.CONFLICT, index, before), ()
            if isinstance(operation, Check):
                continue
            if before is not None:
                size, count = size - _size(before), count - 1
            if isinstance(operation, Put):
                if not _fits(operation):
                    return _stands(ResultStatus.INVALID, index, before), ()
                if operation.lease and operation.lease not in self.leases:
                    return _stands(ResultStatus.LEASE_NOT_FOUND, index, before), ()
                size += len(operation.key) + len(operation.value) + ITEM_OVERHEAD_BYTES
                count += 1
        more = count > len(self._items) or size > self._bytes
        if more and (count > KEYS_MAX or size > STORE_BYTES_MAX):
            return Result(ResultStatus.FULL, index), ()
        events: Events = []
        # Apply deletions first, so that no limit is exceeded temporarily.
        for operation in sorted(operations, key=lambda each: isinstance(each, Put)):
            if isinstance(operation, Delete) and operation.key in self._items:
                self._delete(index, Delete(operation.key), events)
            elif isinstance(operation, Put):
                self._set(index, operation, self._items.get(operation.key), events)
        return Result(_DONE, index), events

    def elapse(self, index: int, previous: int, elapsed_ms: int) -> tuple[bool, Sequence[Event]]:
        """
        Advance committed time and expire the leases that are due.

        :param previous: log index of the previous time command, as known to the leader.
        :returns: whether time advanced, and the ordered events for the expired keys.
        """
        due = self.leases.elapse(index, previous, elapsed_ms)
        events: Events = []
        for lease in due or ():
            for key in self.leases.end(lease):
                self._remove(index, key, EventKind.EXPIRED, events)
        return due is not None, events

    def _put(self, index: int, put: Put, events: Events) -> Result:
        before = self._items.get(put.key)
        if not _fits(put):
            return _stands(ResultStatus.INVALID, index, before)
        if put.expected != _WHATEVER and not put.expected.met_by(before):
            return _stands(ResultStatus.CONFLICT, index, before)
        if put.lease and put.lease not in self.leases:
            return _stands(ResultStatus.LEASE_NOT_FOUND, index, before)
        if before is None:
            growth = len(put.key) + len(put.value) + ITEM_OVERHEAD_BYTES
            is_full = len(self._items) >= KEYS_MAX
        else:
            growth = len(put.value) - len(before.value)
            is_full = False
        is_full |= growth > 0 and self._bytes + growth > STORE_BYTES_MAX
        if is_full and not self._fits_reserve(put.key, growth):
            return _stands(ResultStatus.FULL, index, before)
        return self._set(index, put, before, events)

    def _fits_reserve(self, key: str, growth: int) -> bool:
        return (
            self.has_reserve
            and key.startswith(KEY_CHANGES_PREFIX)
            and len(self._items) < KEYS_MAX + RESERVE_KEYS
            and self._bytes + growth <= STORE_BYTES_MAX + RESERVE_BYTES
        )

    def _set(self, index: int, put: Put, before: Item | None, events: Events) -> Result:
        """Set a key after the limits have been checked."""
        key, value, lease = put.key, put.value, put.lease
        if before is None:
            self._bytes += len(key) + len(value) + ITEM_OVERHEAD_BYTES
            version = 1
            item = Item(key, value, version, index, index, lease)
            insort(self._keys, key)
        else:
            self._bytes += len(value) - len(before.value)
            version = before.version + 1
            item = Item(key, value, version, before.created_index, index, lease)
            if before.lease:
                self.leases.detach(key, before.lease)
        self._items[key] = item
        if lease:
            self.leases.attach(key, lease)
        events.append(Event(_PUT, key, value, version, index))
        return Result(_DONE, index, version, index)

    def _delete(self, index: int, delete: Delete, events: Events) -> Result:
        before = self._items.get(delete.key)
        if not delete.expected.met_by(before):
            return _stands(ResultStatus.CONFLICT, index, before)
        if before is None:
            return Result(ResultStatus.NOT_FOUND, index)
        self.leases.detach(delete.key, before.lease)
        self._remove(index, delete.key, EventKind.DELETE, events)
        return Result(ResultStatus.DONE, index)

    def _remove(self, index: int, key: str, kind: EventKind, events: Events) -> None:
        item = self._items.pop(key)
        self._bytes -= _size(item)
        del self._keys[bisect_left(self._keys, key)]
        events.append(Event(kind, key, b'', 0, index))

    def _grant(self, index: int, grant: Grant) -> Result:
        if not 0 < grant.ttl_ms <= TTL_MS_MAX:
            return Result(ResultStatus.INVALID, index)
        if grant.lease in self.leases:
            ttl_ms = self.leases.ttl_ms(grant.lease)
            return Result(ResultStatus.LEASE_EXISTS, index, lease=grant.lease, ttl_ms=ttl_ms)
        if self.leases.full:
            return Result(ResultStatus.FULL, index)
        lease = grant.lease or index
        while lease in self.leases:
            lease += 1
        self.leases.grant(lease, grant.ttl_ms)
        return Result(ResultStatus.DONE, index, lease=lease, ttl_ms=grant.ttl_ms)

    def _on_lease(self, index: int, asked: KeepAlive | Revoke, events: Events) -> Result:
        lease = asked.lease
        if lease not in self.leases:
            return Result(ResultStatus.LEASE_NOT_FOUND, index, lease=lease)
        ttl_ms = self.leases.ttl_ms(lease)
        if isinstance(asked, KeepAlive):
            self.leases.keep_alive(lease)
        else:
            for key in self.leases.end(lease):
                self._remove(index, key, EventKind.DELETE, events)
        return Result(ResultStatus.DONE, index, lease=lease, ttl_ms=ttl_ms)

    # -- images -----------------------------------------------------------------------------------

    def image(self, rows: RowMaker = rows_now) -> KeyValueImage:
        """Return the state image of the store."""
        items = self._items.copy()

        def row_of(key: str) -> ItemRow:
            x = items[key]
            return key, x.value, x.version, x.created_index, x.modified_index, x.lease

        leases = self.leases
        item_rows = rows(row_of, self._keys)
        return KeyValueImage(leases.time_ms, leases.time_index, item_rows, leases.rows())

    @classmethod
    def restored(cls, image: KeyValueImage, index: int) -> KeyValueStore:
        """
        Restore a store from an image.

        :param index: log index at which the image was taken.
        :raises ImageError: the image is inconsistent.
        """
        self = cls()
        self.leases = Leases.restored(image.time_ms, image.time_index, image.leases)
        before = ''
        for row in image.items:
            item = Item(*row)
            if item.key <= before:
                raise ImageError(f'key {item.key!r} is out of order after key {before!r}')
            if not 0 < item.created_index <= item.modified_index <= index or item.version < 1:
                raise ImageError(f'the versions of key {item.key!r} contradict each other')
            if item.lease and item.lease not in self.leases:
                raise ImageError(f'key {item.key!r} is attached to the unknown lease {item.lease}')
            before = item.key
            self._keys.append(item.key)
            self._items[item.key] = item
            self._bytes += _size(item)
            self.leases.attach(item.key, item.lease)
        if len(self._keys) > KEYS_MAX + RESERVE_KEYS or image.time_index > index:
            raise ImageError(f'too many keys, or time index {image.time_index} is after {index}')
        return self


def _fits(put: Put) -> bool:
    return 0 < len(put.key) <= KEY_CHARACTERS_MAX and len(put.value) <= VALUE_BYTES_MAX


def _size(item: Item) -> int:
    return len(item.key) + len(item.value) + ITEM_OVERHEAD_BYTES


def _stands(status: ResultStatus, index: int, item: Item | None) -> Result:
    if item is None:
        return Result(status, index)
    return Result(status, index, item.version, item.modified_index)
