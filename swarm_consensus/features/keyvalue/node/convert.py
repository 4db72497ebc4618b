"""Conversions between key-value ROS messages and protocol values."""

from __future__ import annotations

from array import array
import math

from builtin_interfaces.msg import Time

from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import (
    KEY_CHARACTERS_MAX,
    TRANSACTION_MAX,
    TTL_MS_MAX,
    Check,
    Delete,
    Expected,
    Grant,
    KeepAlive,
    KeyOperation,
    Operation,
    Put,
    Revoke,
    Transaction,
    key_after,
    prefix_end,
)
from swarm_consensus.features.keyvalue.protocol.watch import Event
from swarm_consensus.msg import KeyEvent as KeyEventMessage
from swarm_consensus.msg import KeyOperation as KeyOperationMessage
from swarm_consensus.msg import KeyValueItem as KeyValueItemMessage
from swarm_consensus.srv import KeyValue as KeyValueService
from swarm_consensus.srv import Range as RangeService
from swarm_consensus.srv import Transaction as TransactionService


def operation_from_request(request: KeyValueService.Request) -> Operation:
    """
    Convert a `KeyValue` service request to an operation.

    :raises ValueError: the request is invalid.
    """
    kind = request.operation
    lease = request.lease
    kinds = KeyValueService.Request
    if kind in (kinds.PUT, kinds.DELETE):
        key = request.key
        if not 0 < len(key) <= KEY_CHARACTERS_MAX:
            raise ValueError(
                f'the key has {len(key)} characters, it must have 1 to {KEY_CHARACTERS_MAX}'
            )
        expected = _expected_from_request(request)
        if kind == kinds.DELETE:
            return Delete(key, expected)
        return Put(key, request.value.tobytes(), lease, expected)
    if kind == kinds.GRANT:
        return Grant(_ttl_ms(request.ttl), lease)
    if kind not in (kinds.KEEP_ALIVE, kinds.REVOKE):
        raise ValueError(f'{kind} is no operation of the key-value store')
    if not lease:
        raise ValueError('the lease is 0, which is none')
    return KeepAlive(lease) if kind == kinds.KEEP_ALIVE else Revoke(lease)


def transaction_from_request(request: TransactionService.Request) -> Transaction:
    """
    Convert a `Transaction` service request to a transaction.

    :raises ValueError: the request is invalid.
    """
    operations: list[KeyOperation] = []
    for each in request.operations:
        if not 0 < len(each.key) <= KEY_CHARACTERS_MAX:
            raise ValueError(
                f'a key has {len(each.key)} characters, it must have 1 to {KEY_CHARACTERS_MAX}'
            )
        expected = _expected_from_request(each)
        if each.operation == KeyOperationMessage.PUT:
            operations.append(Put(each.key, each.value.tobytes(), each.lease, expected))
        elif each.operation == KeyOperationMessage.DELETE:
            operations.append(Delete(each.key, expected))
        elif each.operation == KeyOperationMessage.CHECK:
            operations.append(Check(each.key, expected))
        else:
            raise ValueError(f'{each.operation} is no operation: PUT, DELETE or CHECK')
    if not 0 < len(operations) <= TRANSACTION_MAX:
        raise ValueError(f'{len(operations)} operations, give 1 to {TRANSACTION_MAX}')
    if len({operation.key for operation in operations}) < len(operations):
        raise ValueError('a key stands twice in the transaction')
    return Transaction(tuple(operations))


def fill_outcome(
    response: TransactionService.Response | KeyValueService.Response, answer: KeyValueResponse
) -> None:
    """Write the status and result of a request into its service response."""
    response.status = int(answer.status)
    response.reason = answer.reason
    result = answer.result
    if result is not None:
        response.result = int(result.status)
        response.index = result.index
        response.version = result.version
        response.modified_index = result.modified_index


def _expected_from_request(request: KeyValueService.Request | KeyOperationMessage) -> Expected:
    version = request.expected_version
    index = request.expected_index
    if min(version, index) < KeyValueService.Request.ANY:
        raise ValueError(f'expected version {version} and index {index} must not be below -1')
    if not request.expect_value:
        return Expected(version, index)
    return Expected(version, index, request.expected_value.tobytes())


def _ttl_ms(ttl_s: float) -> int:
    """
    Return a lease TTL in ms, rounded up so that the lease never expires early.

    :raises ValueError: the TTL is out of range.
    """
    if not 0.0 < ttl_s <= TTL_MS_MAX / 1000:
        raise ValueError(
            f'the ttl is {ttl_s} s, it must be above 0 s and at most {TTL_MS_MAX // 1000} s'
        )
    return min(math.ceil(ttl_s * 1000), TTL_MS_MAX)


def fill_key_value_response(response: KeyValueService.Response, answer: KeyValueResponse) -> None:
    """Write the outcome of a change into the `KeyValue` service response."""
    fill_outcome(response, answer)
    if answer.result is not None:
        response.lease, response.ttl = answer.result.lease, answer.result.ttl_ms * 1e-3


def bounds_from_request(request: RangeService.Request) -> tuple[str, str]:
    """
    Return the key bounds of a `Range` request: `first` <= key < `last`.

    :returns: (first, last); an empty last means no upper bound.
    """
    key = request.key
    if key:
        return key, key_after(key)
    prefix, after = request.prefix, request.after
    firsts = (request.first, prefix, key_after(after) if after else '')
    lasts = (request.last, prefix_end(prefix))
    return max(firsts), min(filter(None, lasts), default='')


def fill_range_response(response: RangeService.Response, answer: RangeResponse) -> None:
    """Write the keys that were read into the response of the `Range` service."""
    items = [to_message(KeyValueItemMessage(), item) for item in answer.items]
    to_message(response, answer, items=items)


def event_to_message(event: Event, sequence: int, stamp: Time) -> KeyEventMessage:
    """Convert a key event to a message; both use the same kind numbers."""
    # Hot path in the runtime thread; `to_message` takes 70 % longer.
    return KeyEventMessage(
        stamp=stamp,
        sequence=sequence,
        kind=int(event.kind),
        key=event.key,
        value=array('B', event.value),
        version=event.version,
        index=event.index,
    )


def compacted_to_message(from_index: int, sequence: int, stamp: Time) -> KeyEventMessage:
    """Return the message reporting that changes before `from_index` were compacted."""
    return KeyEventMessage(
        stamp=stamp, sequence=sequence, kind=KeyEventMessage.COMPACTED, index=from_index
    )
