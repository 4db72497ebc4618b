"""
The changes of the key-value client, in the forms of the local channel and of the services.

They are objects, because closures for each request would keep the garbage collector busy.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from typing import Any, ClassVar

from swarm_consensus.core.base.reasons import TOO_LARGE
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.client.given import octets
from swarm_consensus.core.client.limits import Measure, measure_request_id, measure_text
from swarm_consensus.core.settings.size_limits import VALUE
from swarm_consensus.features.keyvalue.client.values import (
    KeyChange,
    key_change_from,
    key_change_of,
)
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    KeyValueResponse,
    TransactionRequest,
)
from swarm_consensus.features.keyvalue.protocol.operations import (
    KEY_CHARACTERS_MAX,
    Check,
    Delete,
    Grant,
    KeepAlive,
    Put,
    Revoke,
)
from swarm_consensus.features.keyvalue.protocol.operations import Transaction as KeyTransaction
from swarm_consensus.features.keyvalue.protocol.validation import CHANGE, ttl_ms
from swarm_consensus.msg import KeyOperation
from swarm_consensus.srv import KeyValue, Transaction


class KeyRequest(ABC):
    """A write request; its methods are passed as callbacks to `RobotConnection.ask`."""

    __slots__ = ('_request_id',)
    kind: ClassVar[Any] = KeyValue
    service: ClassVar[str] = 'key_value'

    @abstractmethod
    def value(self, timeout_ns: int) -> KeyValueRequest | TransactionRequest:
        """Return the request for the channel."""

    @abstractmethod
    def message(self) -> Any:
        """Return the request for the service."""

    def result(self, response: KeyValueResponse) -> KeyChange:
        """Convert a response of the channel."""
        return self._with_size(key_change_of(response))

    def convert(self, response: Any) -> KeyChange:
        """Convert a response of the service."""
        return self._with_size(key_change_from(response))

    def _with_size(self, change: KeyChange) -> KeyChange:
        """Add the size and the limit if a robot reports only that the change is too large."""
        if change.reason != TOO_LARGE:
            return change
        what, size, limit = _measure_total(_operations(self.message()))
        return replace(change, reason=limit.exceeded(what, size))


class SingleChange(KeyRequest):
    """A change of one key or lease."""

    __slots__ = ('_operation',)

    def __init__(self, operation: Put | Delete | KeepAlive | Revoke, request_id: str) -> None:
        self._operation, self._request_id = operation, request_id

    def value(self, timeout_ns: int) -> KeyValueRequest:
        return KeyValueRequest(0, self._operation, self._request_id, timeout_ns)

    def message(self) -> Any:
        request, operation = KeyValue.Request(request_id=self._request_id), self._operation
        if isinstance(operation, (Put, Delete)):
            return _filled(request, operation)
        request.operation = request.REVOKE if isinstance(operation, Revoke) else request.KEEP_ALIVE
        request.lease = operation.lease
        return request


class LeaseGrant(KeyRequest):
    """A request for a lease, whose TTL in seconds may be invalid."""

    __slots__ = ('_lease', '_ttl')

    def __init__(self, ttl: float, lease: int, request_id: str) -> None:
        self._ttl, self._lease, self._request_id = ttl, lease, request_id

    def value(self, timeout_ns: int) -> KeyValueRequest:
        if isinstance(self._ttl, bool):
            raise TypeError('the ttl is not a number')
        return KeyValueRequest(
            0, Grant(ttl_ms(self._ttl), self._lease), self._request_id, timeout_ns
        )

    def message(self) -> Any:
        return KeyValue.Request(
            operation=KeyValue.Request.GRANT,
            ttl=self._ttl,
            lease=self._lease,
            request_id=self._request_id,
        )


class AtomicChange(KeyRequest):
    """A transaction."""

    __slots__ = ('_operations',)
    kind = Transaction
    service = 'transaction'

    def __init__(self, operations: tuple[Put | Delete | Check, ...], request_id: str) -> None:
        self._operations, self._request_id = operations, request_id

    def value(self, timeout_ns: int) -> TransactionRequest:
        return TransactionRequest(0, KeyTransaction(self._operations), self._request_id, timeout_ns)

    def message(self) -> Any:
        filled = [_filled(KeyOperation(), each) for each in self._operations]
        return Transaction.Request(operations=filled, request_id=self._request_id)


def _filled(message: Any, operation: Put | Delete | Check) -> Any:
    """Write an operation into a `KeyValue` request or a `KeyOperation`, which share fields."""
    expected = operation.expected
    message.operation = getattr(message, type(operation).__name__.upper())
    message.key = operation.key
    message.expected_version, message.expected_index = expected.version, expected.modified_index
    if expected.value is not None:
        message.expect_value, message.expected_value = True, octets(expected.value)
    if isinstance(operation, Put):
        message.value, message.lease = octets(operation.value), operation.lease
    return message


def _operations(request: Any) -> Sequence[Any]:
    """Return the operations of a transaction; a `KeyValue` request is a single one."""
    return getattr(request, 'operations', [request])


def measure_change(request: Any) -> Iterator[Measure]:
    """Yield the sizes and limits of a `KeyValue` or `Transaction` request."""
    operations = _operations(request)
    for each in operations:
        yield measure_text('the key', each.key, KEY_CHARACTERS_MAX)
        yield 'the value', len(each.value), VALUE
    yield _measure_total(operations)
    yield measure_request_id(request)


def _measure_total(operations: Sequence[Any]) -> Measure:
    sizes = [len(x.key.encode()) + len(x.value) + len(x.expected_value) for x in operations]
    return 'the change', sum(sizes), CHANGE
