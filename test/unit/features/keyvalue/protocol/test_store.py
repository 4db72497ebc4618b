"""Tests of the store: versions, compare-and-set, leases on committed time, state images."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from keyvalue_twin import KEYS, TwinStore, random_operation
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.features.keyvalue.protocol import leases as leases_module
from swarm_consensus.features.keyvalue.protocol import store as store_module
from swarm_consensus.features.keyvalue.protocol.operations import (
    ELAPSED_MS_MAX,
    KEY_CHARACTERS_MAX,
    TTL_MS_MAX,
    Check,
    Delete,
    Event,
    EventKind,
    Expected,
    Grant,
    KeepAlive,
    Operation,
    Put,
    Result,
    ResultStatus,
    Revoke,
    key_after,
    prefix_end,
)
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore


class Log:
    """A store driven by a simulated log that starts at index 1."""

    def __init__(self) -> None:
        self.store = KeyValueStore()
        self.index = 0
        self.events: list[Event] = []

    def do(self, operation: Operation) -> Result:
        """Apply an operation as the next log entry."""
        self.index += 1
        result, events = self.store.apply(self.index, operation)
        self.events += events
        return result

    def elapse(self, elapsed_ms: int, previous: int | None = None) -> bool:
        """Advance the time as the next log entry."""
        self.index += 1
        if previous is None:
            previous = self.store.leases.time_index
        counted, events = self.store.elapse(self.index, previous, elapsed_ms)
        self.events += events
        return counted


@seeds(40)
def test_store_matches_reference_model(seed: int) -> None:
    """The store matches the model on random operations, also after restoring a state image."""
    draw = Random(seed)
    store, twin = KeyValueStore(), TwinStore()
    half_way = draw.randint(1, 300)
    for index in range(1, 301):
        if draw.random() < 0.15:
            previous = draw.choice([twin.time_index, twin.time_index, index - 1])
            elapsed = draw.choice([0, 1, 29, 30, 100])
            done = store.elapse(index, previous, elapsed)
            assert done == twin.elapse(index, previous, elapsed), f'seed {seed}, index {index}'
        else:
            operation = random_operation(draw, index)
            done_one = store.apply(index, operation)
            assert done_one == twin.apply(index, operation), f'seed {seed}, index {index}'
        if index == half_way:
            image = store.image()
            store = KeyValueStore.restored(image, index)
            assert store.image() == image, f'seed {seed}'
        first, last = draw.choice(('', *KEYS)), draw.choice(('', *KEYS))
        page = store.range(first, last, 3, 10**6)
        every = twin.range(first, last)
        assert list(page.items) == every[:3] and page.more == (len(every) > 3), f'seed {seed}'
        assert len(store) == len(twin.items)


def test_recreated_key_resets_version_and_gets_new_modified_index() -> None:
    """A recreated key restarts at version 1, so only its modified index identifies it."""
    log = Log()
    log.do(Put('k', b'1'))
    old = log.do(Put('k', b'2'))
    assert (old.version, old.modified_index) == (2, 2)
    assert log.do(Delete('k')).status is ResultStatus.DONE
    assert log.do(Delete('k')).status is ResultStatus.NOT_FOUND
    log.do(Put('k', b'1'))
    log.do(Put('k', b'2'))
    item = log.store.get('k')
    assert item is not None
    assert (item.version, item.created_index, item.modified_index) == (2, 5, 6)
    lost = log.do(Put('k', b'3', expected=Expected(modified_index=old.modified_index)))
    assert (lost.status, lost.version, lost.modified_index) == (ResultStatus.CONFLICT, 2, 6)
    won = log.do(Put('k', b'3', expected=Expected(version=2, modified_index=6, value=b'2')))
    assert won.status is ResultStatus.DONE


def test_put_can_require_absent_key() -> None:
    """If two writes expect a key to be absent, only the first succeeds."""
    log = Log()
    assert log.do(Put('k', b'a', expected=Expected(version=0))).status is ResultStatus.DONE
    assert log.do(Put('k', b'b', expected=Expected(version=0))).status is ResultStatus.CONFLICT
    assert log.do(Delete('x', Expected(value=b''))).status is ResultStatus.CONFLICT


def test_a_range_is_read_in_pages_without_gap_or_repetition() -> None:
    """Pages are limited in count and bytes, but always contain at least one key."""
    log = Log()
    names = [f'{n:03}' for n in range(100)]
    for name in sorted(names, key=lambda name: name[::-1]):
        log.do(Put(name, b'v' * 10))
    for count_max, bytes_max in ((7, 10**6), (50, 25), (50, 1)):
        read: list[str] = []
        first, more = '', True
        while more:
            page = log.store.range(first, '', count_max, bytes_max)
            read += [item.key for item in page.items]
            first, more = key_after(read[-1]), page.more
        assert read == names


@pytest.mark.parametrize(
    ('prefix', 'end'),
    [
        ('', ''),
        ('a', 'b'),
        ('a/', 'a0'),
        ('\U0010ffff', ''),
        ('a\U0010ffff', 'b'),
        ('\ud7ff', '\ue000'),
    ],
)
def test_prefix_end_bounds_exactly_the_keys_with_the_prefix(prefix: str, end: str) -> None:
    """The end of a prefix range is correct and is valid UTF-8, so that it can be sent."""
    assert prefix_end(prefix) == end
    end.encode()
    assert not end or prefix + '\U0010ffff' * 3 < end


def test_lease_expires_no_earlier_than_ttl_and_deletes_its_keys() -> None:
    """The time interval in which a lease was granted does not count against its TTL."""
    log = Log()
    log.elapse(500)
    assert log.do(Grant(1000, lease=7)).lease == 7
    log.do(Put('b', b'', lease=7))
    log.do(Put('a', b'', lease=7))
    log.do(Put('free', b'', lease=7))
    log.do(Put('free', b''))
    log.elapse(999)
    log.elapse(999)
    assert 7 in log.store.leases and log.store.leases.remaining_ms(7) == 1
    del log.events[:]
    log.elapse(1)
    assert 7 not in log.store.leases
    assert [(e.kind, e.key) for e in log.events] == [
        (EventKind.EXPIRED, 'a'),
        (EventKind.EXPIRED, 'b'),
    ]
    assert log.store.get('free') is not None
    assert log.do(KeepAlive(7)).status is ResultStatus.LEASE_NOT_FOUND


def test_keep_alive_extends_lease_and_revoke_ends_it_immediately() -> None:
    """Keep-alive and revoke take effect at their position in the log."""
    log = Log()
    log.do(Grant(100, lease=1))
    log.do(Put('k', b'', lease=1))
    for _ in range(10):
        log.elapse(60)
        assert log.do(KeepAlive(1)) == Result(ResultStatus.DONE, log.index, lease=1, ttl_ms=100)
    assert log.do(Revoke(1)).status is ResultStatus.DONE
    assert log.events[-1] == Event(EventKind.DELETE, 'k', b'', 0, log.index)
    assert log.store.get('k') is None


def test_elapsed_time_from_two_leaders_is_counted_once() -> None:
    """Of two time commands with the same predecessor, only the first in the log counts."""
    log = Log()
    log.do(Grant(1000, lease=1))
    assert log.elapse(400, previous=0)
    first = log.store.leases.time_index
    assert not log.elapse(400, previous=0)
    assert log.elapse(500, previous=first)
    assert not log.elapse(500, previous=first)
    assert not log.elapse(500, previous=log.index)
    assert log.store.leases.time_ms == 900


def test_time_advance_per_command_is_bounded() -> None:
    """A command advances the time by at most `ELAPSED_MS_MAX`, and never moves it back."""
    log = Log()
    log.elapse(10**9)
    log.elapse(-5)
    assert log.store.leases.time_ms == ELAPSED_MS_MAX


def test_leases_expire_in_order_of_deadline_and_id() -> None:
    """Leases expire in order of deadline and ID, not in order of creation."""
    log = Log()
    for lease, ttl in ((5, 20), (3, 10), (4, 20), (9, 10)):
        log.do(Grant(ttl, lease))
        log.do(Put(f'key of {lease}', b'', lease))
    log.elapse(0)
    del log.events[:]
    log.elapse(20)
    assert [e.key[-1] for e in log.events] == ['3', '9', '4', '5']


def test_out_of_bounds_operation_is_refused_without_effect(monkeypatch: pytest.MonkeyPatch) -> None:
    """The state machine enforces the limits itself, identically on every robot."""
    monkeypatch.setattr(store_module, 'KEYS_MAX', 2)
    monkeypatch.setattr(store_module, 'VALUE_BYTES_MAX', 400)
    monkeypatch.setattr(store_module, 'STORE_BYTES_MAX', 700)
    monkeypatch.setattr(leases_module, 'LEASES_MAX', 1)
    log = Log()
    for wrong in (
        Put('', b''),
        Put('k' * (KEY_CHARACTERS_MAX + 1), b''),
        Put('k', b'v' * 401),
        Grant(0),
        Grant(TTL_MS_MAX + 1),
    ):
        assert log.do(wrong).status is ResultStatus.INVALID
    assert log.do(Put('k', b'', lease=1)).status is ResultStatus.LEASE_NOT_FOUND
    assert log.do(Grant(1, lease=1)).status is ResultStatus.DONE
    assert log.do(Grant(1, lease=1)).status is ResultStatus.LEASE_EXISTS
    assert log.do(Grant(1, lease=2)).status is ResultStatus.FULL
    log.do(Put('a', b'v' * 200))
    assert log.do(Put('b', b'v' * 200)).status is ResultStatus.FULL
    assert log.do(Put('b', b'')).status is ResultStatus.DONE
    assert log.do(Put('c', b'')).status is ResultStatus.FULL
    # A full store can still be emptied, and its values made smaller.
    monkeypatch.setattr(store_module, 'STORE_BYTES_MAX', 300)
    assert log.do(Put('a', b'v' * 150)).status is ResultStatus.DONE
    assert log.do(Put('a', b'v' * 151)).status is ResultStatus.FULL
    assert log.do(Delete('a')).status is ResultStatus.DONE
    assert [item.key for item in log.store.range('', '', 10, 10).items] == ['b']


def test_automatic_lease_id_skips_ids_in_use() -> None:
    """An automatic lease ID skips IDs that are already taken."""
    log = Log()
    log.do(Grant(10, lease=2))
    assert log.do(Grant(10)).lease == 3
    assert log.do(Grant(10)).lease == 4


def test_inconsistent_state_image_is_refused() -> None:
    """An inconsistent state image is refused with the reason."""
    log = Log()
    log.do(Grant(10, lease=1))
    log.elapse(0)
    log.do(Put('a', b'', lease=1))
    log.do(Put('b', b''))
    image = log.store.image()
    a, b = image.items
    for changed, index, reason in (
        (replace(image, items=(b, a)), 4, "key 'a' is out of order after key 'b'"),
        (replace(image, items=(a, a)), 4, "key 'a' is out of order after key 'a'"),
        (replace(image, items=((*a[:5], 2), b)), 4, 'unknown lease 2'),
        (replace(image, items=((*a[:2], 0, *a[3:]), b)), 4, 'versions of key'),
        (image, 3, 'versions of key'),
        (replace(image, items=(), time_index=9), 4, 'time index 9'),
        (replace(image, leases=((1, 10, 11),)), 4, 'lease 1 ends at 11 ms'),
        (replace(image, leases=((1, 10, 0),)), 4, 'lease 1 ends at 0 ms'),
        (replace(image, leases=((1, 0, 0),)), 4, 'a ttl of 0'),
        (
            replace(image, leases=((1, 10, 10), (1, 10, 10))),
            4,
            'lease 1 is out of order after lease 1',
        ),
    ):
        with pytest.raises(ImageError, match=reason):
            KeyValueStore.restored(changed, index)


def test_a_transaction_changes_all_keys_or_none() -> None:
    """A transaction is atomic, and all its conditions refer to the state before it."""
    store = KeyValueStore()
    for index, key in enumerate(('a', 'b', 'c'), start=1):
        store.apply(index, Put(key, b'1'))
    changes = (Put('a', b'2', expected=Expected(version=1)), Delete('b'), Put('d', b'1'))
    before = store.image()
    for extra, status in (
        (Check('c', Expected(version=2)), ResultStatus.CONFLICT),
        (Check('a', Expected()), ResultStatus.INVALID),
        (Put('e', b'', lease=7), ResultStatus.LEASE_NOT_FOUND),
        (Put('f' * 300, b''), ResultStatus.INVALID),
    ):
        result, events = store.transact(4, (*changes, extra))
        assert result.status is status and not events and store.image() == before, extra
    result, events = store.transact(5, (*changes, Check('c', Expected(version=1)), Delete('x')))
    assert result.status is ResultStatus.DONE
    assert [(event.key, event.version, event.index) for event in events] == [
        ('b', 0, 5), ('a', 2, 5), ('d', 1, 5),
    ]  # fmt: skip
    assert [(item.key, item.value) for item in store.range('', '', 9, 999).items] == [
        ('a', b'2'), ('c', b'1'), ('d', b'1'),
    ]  # fmt: skip
    assert KeyValueStore.restored(store.image(), 5).image() == store.image()


@pytest.mark.parametrize(('has_reserve', 'accepted'), [(True, 3), (False, 1)])
def test_reserve_for_changes_of_keys_is_bounded(monkeypatch, has_reserve, accepted):
    monkeypatch.setattr(store_module, 'KEYS_MAX', 1)
    monkeypatch.setattr(store_module, 'RESERVE_KEYS', 2)
    store = KeyValueStore()
    store.has_reserve = has_reserve
    for index in range(1, 6):
        store.apply(index, Put(f'{store_module.KEY_CHANGES_PREFIX}{index}', b''))
    assert len(KeyValueStore.restored(store.image(), 5)) == accepted
