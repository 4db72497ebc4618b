"""The key-value store of the swarm, as methods of `SwarmClient`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.given import as_bytes, checked_text
from swarm_consensus.core.client.limits import Measure, measure_text, watched_prefix
from swarm_consensus.core.client.loops import Job
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, iterated, service_twin, unchanged
from swarm_consensus.core.client.watches import Watch, WatchIterator, as_subscription
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.keyvalue.client.changes import (
    AtomicChange,
    KeyRequest,
    LeaseGrant,
    SingleChange,
    measure_change,
)
from swarm_consensus.features.keyvalue.client.locks import HANG_TIMEOUT_S, Election, Lock, Renewal
from swarm_consensus.features.keyvalue.client.values import (
    KeyChange,
    KeyEvent,
    KeyEventFilter,
    KeyRange,
    key_range_from,
    key_range_of,
)
from swarm_consensus.features.keyvalue.messages import RangeRequest
from swarm_consensus.features.keyvalue.protocol.operations import (
    ANY,
    KEY_CHARACTERS_MAX,
    Check,
    Delete,
    Expected,
    KeepAlive,
    Put,
    Revoke,
)
from swarm_consensus.features.keyvalue.protocol.validation import key_bounds
from swarm_consensus.msg import KeyEvent as KeyEventMessage
from swarm_consensus.srv import Range

# Matches the number of changes that consensus_node keeps for late subscribers by default.
KEY_EVENTS_DEPTH = 1000


class KeyValueMethods(ClientMethods):
    """
    `SwarmClient` methods for the key-value store.

    Keys are ordered by Unicode code point. Each change is applied once, however often it is sent;
    after UNKNOWN, retry it with the same request id.
    """

    # -- changes -----------------------------------------------------------------------------------

    def put(
        self,
        key: str,
        value: bytes | str,
        *,
        lease: int = 0,
        expected_version: int = ANY,
        expected_index: int = ANY,
        expected_value: bytes | str | None = None,
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[KeyChange]:
        """
        Set a key, if its version, index and value are as expected.

        :param value: bytes, or a string, which is stored as UTF-8.
        :param lease: lease whose end deletes the key; 0 for no lease.
        :param expected_version: required version of the key; 0 requires that it does not exist.
        :param expected_index: required log index of the key's last change; 0 requires that it does
            not exist.
        :param expected_value: required value of the key; None accepts any.
        :param timeout: seconds until the status becomes NO_QUORUM or UNKNOWN.
        :param request_id: a change is applied once per id, however often it is sent; empty
            generates a new id.
        :returns: the `KeyChange`.
        :raises ValueError: the key contains a NUL character.
        """
        key, expected = (
            checked_text(key),
            _expected(expected_version, expected_index, expected_value),
        )
        put = Put(key, as_bytes(value), lease, expected)
        return self._change(SingleChange(put, self._connection.request_id(request_id)), timeout)

    def delete(
        self,
        key: str,
        *,
        expected_version: int = ANY,
        expected_index: int = ANY,
        expected_value: bytes | str | None = None,
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[KeyChange]:
        """Delete a key, if it is as expected; the parameters are those of `put`."""
        delete = Delete(
            checked_text(key), _expected(expected_version, expected_index, expected_value)
        )
        return self._change(SingleChange(delete, self._connection.request_id(request_id)), timeout)

    def grant(
        self, ttl: float, *, lease: int = 0, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[KeyChange]:
        """
        Create a lease; the result contains its id.

        :param ttl: minimum lifetime of the lease without `keep_alive`, s.
        :param lease: lease id; 0 allocates a new one.
        :returns: the `KeyChange`.
        """
        request = LeaseGrant(ttl, lease, self._connection.request_id(request_id))
        return self._change(request, timeout)

    def keep_alive(
        self, lease: int, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[KeyChange]:
        """Renew a lease for its full `ttl`; see `grant`."""
        request = SingleChange(KeepAlive(lease), self._connection.request_id(request_id))
        return self._change(request, timeout)

    def revoke(
        self, lease: int, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[KeyChange]:
        """Revoke a lease and delete its keys; see `grant`."""
        request = SingleChange(Revoke(lease), self._connection.request_id(request_id))
        return self._change(request, timeout)

    def transaction(
        self,
        put: Mapping[str, bytes | str] | None = None,
        *,
        delete: Iterable[str] = (),
        expected_versions: Mapping[str, int] | None = None,
        lease: int = 0,
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[KeyChange]:
        """
        Change several keys atomically.

        :param put: new values by key.
        :param delete: keys to delete, if they exist.
        :param expected_versions: required versions by key, including keys that are not changed; 0
            requires that the key does not exist.
        :param lease: lease of the keys in `put`.
        :returns: the `KeyChange`; its `result` is CONFLICT if a version does not match.
        :raises ValueError: a key contains a NUL character, or is both put and deleted.
        """
        versions = expected_versions or {}

        def expected(key: str) -> Expected:
            return Expected(versions.get(key, ANY))

        changes: dict[str, Put | Delete | Check] = {
            key: Delete(key, expected(key)) for key in delete
        }
        for key, value in (put or {}).items():
            if key in changes:
                raise ValueError(f"the key '{key}' is both put and deleted")
            changes[key] = Put(key, as_bytes(value), lease, expected(key))
        for key in versions:
            changes.setdefault(key, Check(key, expected(key)))
        for key in changes:
            checked_text(key)
        request = AtomicChange(tuple(changes.values()), self._connection.request_id(request_id))
        return self._change(request, timeout)

    def _change(self, request: KeyRequest, timeout: float) -> PollingFuture[KeyChange]:
        return self._connection.ask(
            request.kind,
            request.service,
            request.message,
            value=request.value,
            result=request.result,
            convert=request.convert,
            measure=measure_change,
            otherwise=_unknown_change,
            timeout=timeout,
            retry=Resend.ANY_ROBOT,
        )

    # -- reading ------------------------------------------------------------------------------

    def get(
        self, key: str, *, linearizable: bool = True, timeout: float = 2.0
    ) -> PollingFuture[KeyRange]:
        """
        Read a key.

        :param linearizable: True includes every change acknowledged before the call; False returns
            this robot's local state immediately, even without a quorum.
        :param timeout: seconds until the status becomes NO_QUORUM or UNKNOWN.
        :returns: the `KeyRange`; its `item` is None if there is no such key.
        :raises ValueError: the key is empty or contains a NUL character.
        """
        if not key:
            raise ValueError('the key is empty; range() reads all keys')
        return self._read_keys((checked_text(key), '', '', '', ''), 1, linearizable, timeout)

    def range(
        self,
        prefix: str = '',
        *,
        first: str = '',
        last: str = '',
        after: str = '',
        count_max: int = 1000,
        linearizable: bool = True,
        timeout: float = 2.0,
    ) -> PollingFuture[KeyRange]:
        """
        Read the keys that meet all given conditions, in order.

        :param prefix: prefix of the keys.
        :param first: inclusive lower bound.
        :param last: exclusive upper bound; empty for no bound.
        :param after: exclusive lower bound, normally the last key of the previous page.
        :param count_max: maximum number of keys per page; a page is also limited to 1 MB of values.
        :returns: the `KeyRange`; `more` says whether there is another page.
        :raises ValueError: the key contains a NUL character.
        """
        keys = (
            '',
            checked_text(prefix),
            checked_text(first),
            checked_text(last),
            checked_text(after),
        )
        return self._read_keys(keys, count_max, linearizable, timeout)

    def _read_keys(
        self,
        keys: tuple[str, str, str, str, str],
        count_max: int,
        linearizable: bool,
        timeout: float,
    ) -> PollingFuture[KeyRange]:
        """Read the keys that the arguments of `key_bounds` describe."""

        def message() -> Range.Request:
            request = Range.Request(count_max=count_max, linearizable=linearizable)
            request.key, request.prefix, request.first, request.last, request.after = keys
            return request

        def value(timeout_ns: int) -> RangeRequest:
            if set(map(type, keys)) != {str}:
                raise TypeError('a key is not a string')
            return RangeRequest(0, *key_bounds(*keys), count_max, linearizable, timeout_ns)

        return self._connection.ask(
            Range,
            'range',
            message,
            value=value,
            measure=_measure_read,
            result=key_range_of,
            convert=key_range_from,
            otherwise=lambda why: KeyRange(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
        )

    # -- locks --------------------------------------------------------------------------------

    def lock(
        self, key: str, *, owner: str = '', ttl: float = 10.0, hang_timeout: float = HANG_TIMEOUT_S
    ) -> Lock:
        """
        Return a lock: `async with swarm.lock('shelf/A'):` waits until it is free, and holds it
        during the block.

        :param key: key that exists in the store while the lock is held, with the owner as its
            value.
        :param owner: display name of the holder; '' uses this program's host and process ID.
        :param ttl: seconds until the lock is freed if its holder dies or is cut off.
        :param hang_timeout: seconds that an asyncio program may block its event loop without losing
            the lock; values below `ttl` are raised to it.
        :raises LockLostError: the lock was lost inside the block, and another client may hold it.
        """
        return Lock(self, self._loop, checked_text(key), owner, ttl, hang_timeout)

    def election(
        self,
        key: str,
        *,
        candidate: str = '',
        ttl: float = 10.0,
        hang_timeout: float = HANG_TIMEOUT_S,
    ) -> Election:
        """
        Return an election: `async with swarm.election('supervisor'):` waits until this candidate
        leads.

        :param key: key that exists in the store while there is a leader, with the leader as its
            value.
        :param candidate: name of this candidate; '' uses this program's host and process ID.
        :param ttl: seconds until another candidate can lead if the leader dies or is cut off.
        :param hang_timeout: seconds that an asyncio program may block its event loop without losing
            leadership; values below `ttl` are raised to it.
        :raises LockLostError: leadership was lost inside the block, and another candidate may lead.
        """
        return Election(self, self._loop, checked_text(key), candidate, ttl, hang_timeout)

    def _spawn_on_node(self, renewal: Renewal) -> Job[None]:
        return self._run_coroutine(renewal)

    # -- watching -----------------------------------------------------------------------------

    def on_key_event(
        self, prefix: str, callback: Callable[[KeyEvent], object], *, from_index: int = 1
    ) -> Watch:
        """
        Call a function with each change of a key, once and in log order.

        If changes are missing, because of a snapshot or a slow program, the event is COMPACTED:
        read the range again.

        :param prefix: prefix of the keys; empty for all keys.
        :param callback: function or coroutine function; runs in the default callback group of the
            node.
        :param from_index: first log index to deliver; to continue after a `range`, use its
            `applied_index` + 1.
        :returns: the subscription; `close()` ends it.
        """
        group = self._connection.node.default_callback_group
        return self._watch_keys(callback, group, prefix, from_index)

    def key_events(self, prefix: str = '', *, from_index: int = 1) -> WatchIterator[KeyEvent]:
        """
        Iterate over key changes as they arrive; see `on_key_event` for the parameters.

        :raises OverrunError: during iteration, if the program is too slow; read the range again.
        """
        return self._connection.open_stream(
            lambda push, group: self._watch_keys(push, group, prefix, from_index)
        )

    def _watch_keys(
        self,
        callback: Callable[[KeyEvent], object],
        group: CallbackGroup,
        prefix: str,
        from_index: int,
    ) -> Watch:
        chosen = KeyEventFilter(
            watched_prefix(checked_text(prefix), KEY_CHARACTERS_MAX), from_index
        )
        convert = self._connection.topics.skip_unknown(chosen.take, 'a change of a key')
        receive = as_subscription(callback, convert)
        return self._connection.subscribe(
            KeyEventMessage,
            'key_events',
            receive,
            group,
            depth=KEY_EVENTS_DEPTH,
            moved=chosen.moved,
        )


class AsyncioKeyValueMethods(Twin):
    """`KeyValueMethods` for asyncio programs."""

    put = service_twin(KeyValueMethods.put)
    delete = service_twin(KeyValueMethods.delete)
    grant = service_twin(KeyValueMethods.grant)
    keep_alive = service_twin(KeyValueMethods.keep_alive)
    revoke = service_twin(KeyValueMethods.revoke)
    transaction = service_twin(KeyValueMethods.transaction)
    get = service_twin(KeyValueMethods.get)
    range = service_twin(KeyValueMethods.range)
    lock = unchanged(KeyValueMethods.lock)
    election = unchanged(KeyValueMethods.election)
    key_events = iterated(KeyValueMethods.key_events)

    def _spawn_on_node(self, renewal: Renewal) -> Job[None]:
        """Run a coroutine in the client's thread, where user code cannot block it."""
        return self._bridge.spawn(lambda client: self._origin(client)._spawn_on_node(renewal))


def _expected(version: int, index: int, value: bytes | str | None) -> Expected:
    return Expected(version, index, None if value is None else as_bytes(value))


def _unknown_change(why: str) -> KeyChange:
    return KeyChange(Status.UNKNOWN, f'{why}; it may yet be done')


def _measure_read(request: Range.Request) -> Iterator[Measure]:
    yield measure_text('the key', request.key, KEY_CHARACTERS_MAX)
    yield measure_text('the prefix', request.prefix, KEY_CHARACTERS_MAX)
