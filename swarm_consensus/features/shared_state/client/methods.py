"""The shared state of the swarm, as `SwarmClient.shared`."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.given import as_bytes, checked_text, octets
from swarm_consensus.core.client.limits import (
    Measure,
    measure_request_id,
    measure_text,
    watched_prefix,
)
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, iterated, service_twin
from swarm_consensus.core.client.watches import Watch, WatchIterator
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.core.settings.size_limits import VALUE, SizeLimit
from swarm_consensus.features.shared_state.client.values import (
    SharedEvent,
    SharedEventFilter,
    SharedOutcome,
    SharedReading,
    outcome_from,
    reading_from,
)
from swarm_consensus.features.shared_state.messages import SharedReadRequest, SharedRequest
from swarm_consensus.features.shared_state.protocol import kinds
from swarm_consensus.features.shared_state.protocol.operations import Action, SharedOperation
from swarm_consensus.msg import SharedEvent as SharedEventMessage
from swarm_consensus.srv import SharedChange, SharedRead

# Matches the default backlog that consensus_node keeps for a slow subscriber.
EVENTS_DEPTH = 1000


class SharedState(ClientMethods):
    """
    `SwarmClient` methods for the shared state: registers, sets and counters by key.

    A change is acknowledged once it is durable on the queried robot, regardless of connectivity;
    the other robots receive it immediately or when they reconnect. Concurrent changes are merged by
    each type's rules (docs/shared-state.md), with the same result everywhere. A key can hold one
    value of each type.

    Each change is applied once, however often it is sent; after UNKNOWN, retry it with the same
    request id.
    """

    # -- changes -----------------------------------------------------------------------------------

    def put(
        self, key: str, value: bytes | str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[SharedOutcome]:
        """
        Set a last-writer-wins register.

        :param value: bytes, or a string, which is stored as UTF-8.
        :param timeout: seconds until the status becomes UNKNOWN.
        :param request_id: a change is applied once per id, however often it is sent; empty
            generates a new id.
        :returns: the `SharedOutcome`.
        :raises ValueError: the key contains a NUL character.
        """
        return self._change(Action.PUT, key, value, 0, timeout, request_id)

    def assign(
        self, key: str, value: bytes | str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[SharedOutcome]:
        """Set a multi-value register, which keeps all concurrent values; see `put`."""
        return self._change(Action.ASSIGN, key, value, 0, timeout, request_id)

    def add(
        self, key: str, element: bytes | str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[SharedOutcome]:
        """Add an element to an add-wins set; see `put`."""
        return self._change(Action.ADD, key, element, 0, timeout, request_id)

    def discard(
        self, key: str, element: bytes | str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[SharedOutcome]:
        """Remove an element from an add-wins set; a concurrent addition wins."""
        return self._change(Action.DISCARD, key, element, 0, timeout, request_id)

    def grow(
        self, key: str, element: bytes | str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[SharedOutcome]:
        """Add an element to a grow-only set; see `put`."""
        return self._change(Action.GROW, key, element, 0, timeout, request_id)

    def increment(
        self, key: str, amount: int = 1, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[SharedOutcome]:
        """
        Add to a counter; the amount may be negative. See `put`.

        :param request_id: the increment is applied once per id, even if it is retried on another
            robot.
        """
        return self._change(Action.INCREMENT, key, b'', amount, timeout, request_id)

    def remove(
        self, key: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[SharedOutcome]:
        """
        Remove a key, or all keys known to this robot under a prefix that ends with '/'.
        """
        return self._change(Action.REMOVE, key, b'', 0, timeout, request_id)

    def _change(
        self,
        action: Action,
        key: str,
        value: bytes | str,
        amount: int,
        timeout: float,
        request_id: str,
    ) -> PollingFuture[SharedOutcome]:
        change = SharedOperation(action, checked_text(key), as_bytes(value), amount)
        request_id = self._connection.request_id(request_id)
        return self._connection.ask(
            SharedChange,
            'shared_change',
            lambda: SharedChange.Request(
                operation=int(action),
                key=key,
                value=octets(change.content),
                amount=amount,
                request_id=request_id,
            ),
            value=lambda timeout_ns: SharedRequest(0, change, timeout_ns, request_id),
            measure=_measure_change,
            convert=outcome_from,
            otherwise=lambda why: SharedOutcome(
                Status.UNKNOWN, f'{why}; it may yet be done', False
            ),
            timeout=timeout,
            # Except for counters, request ids are deduplicated only per robot.
            retry=Resend.SAME_ROBOT,
        )

    # -- reading ------------------------------------------------------------------------------

    def get(self, key: str, *, timeout: float = 2.0) -> PollingFuture[SharedReading]:
        """
        Read a key from the robot's local state.

        :returns: the `SharedReading`; its properties give the values by type.
        :raises ValueError: the key is empty or contains a NUL character.
        """
        if not key:
            raise ValueError('the key is empty; list() reads all keys')
        return self._read(SharedReadRequest(0, checked_text(key)), timeout)

    def list(
        self, prefix: str = '', *, after: str = '', count_max: int = 1000, timeout: float = 2.0
    ) -> PollingFuture[SharedReading]:
        """
        Read the keys that start with `prefix`, in order, from the robot's local state.

        :param after: exclusive lower bound, normally the last key of the previous page.
        :param count_max: maximum number of keys per page; a page is also limited to 1 MB of values.
        """
        return self._read(
            SharedReadRequest(0, '', checked_text(prefix), checked_text(after), count_max), timeout
        )

    def _read(self, request: SharedReadRequest, timeout: float) -> PollingFuture[SharedReading]:
        return self._connection.ask(
            SharedRead,
            'shared_read',
            lambda: to_message(SharedRead.Request(), request, key=request.name),
            value=lambda _: request,
            measure=_measure_read,
            result=lambda found: SharedReading(Status.DECIDED, '', found.items, found.more),
            convert=reading_from,
            otherwise=lambda why: SharedReading(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
        )

    # -- watching -----------------------------------------------------------------------------

    def on_change(self, prefix: str, callback: Callable[[SharedEvent], object]) -> Watch:
        """
        Call a function with a key's new content after each change that the robot receives.

        Rapid changes to one key are coalesced into one event. Use `list` to get the initial
        content, and again after missed events (`SharedEvent.missed`).

        :param callback: plain function; runs in the default callback group of the node.
        :returns: the subscription; `close()` ends it.
        """
        return self._watch(callback, self._connection.node.default_callback_group, prefix)

    def changes(self, prefix: str = '') -> WatchIterator[SharedEvent]:
        """
        Iterate over changes as the robot receives them; see `on_change`.

        :raises OverrunError: during iteration, if the program is too slow; list the keys again.
        """
        return self._connection.open_stream(lambda push, group: self._watch(push, group, prefix))

    def _watch(
        self, callback: Callable[[SharedEvent], object], group: CallbackGroup, prefix: str
    ) -> Watch:
        chosen = SharedEventFilter(watched_prefix(checked_text(prefix), kinds.KEY_CHARACTERS_MAX))
        known = self._connection.topics.skip_unknown(chosen.take, 'a change of the shared state')

        def receive(message: SharedEventMessage) -> None:
            for event in known(message) or ():
                callback(event)

        return self._connection.subscribe(
            SharedEventMessage,
            'shared_events',
            receive,
            group,
            depth=EVENTS_DEPTH,
            latched=False,
            moved=lambda: callback(chosen.moved()),
        )


class AsyncioSharedState(Twin):
    """`SharedState` for asyncio programs."""

    put = awaited(SharedState.put)
    assign = awaited(SharedState.assign)
    add = awaited(SharedState.add)
    discard = awaited(SharedState.discard)
    grow = awaited(SharedState.grow)
    increment = awaited(SharedState.increment)
    remove = awaited(SharedState.remove)
    get = service_twin(SharedState.get)
    list = service_twin(SharedState.list)
    changes = iterated(SharedState.changes)


def _measure_change(request: SharedChange.Request) -> Iterator[Measure]:
    if request.operation in (request.PUT, request.ASSIGN):
        yield 'the value', len(request.value), VALUE
    else:
        yield 'the element', len(request.value), SizeLimit(kinds.ITEM_BYTES_MAX)
    yield measure_text('the key', request.key, kinds.KEY_CHARACTERS_MAX)
    yield measure_request_id(request)


def _measure_read(request: SharedRead.Request) -> Iterator[Measure]:
    yield measure_text('the key', request.key, kinds.KEY_CHARACTERS_MAX)
    yield measure_text('the prefix', request.prefix, kinds.KEY_CHARACTERS_MAX)
