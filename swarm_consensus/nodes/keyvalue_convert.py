"""Turns the messages of the key-value store into the values of its protocol, and back."""

from __future__ import annotations

from array import array
import math

from builtin_interfaces.msg import Time

from swarm_consensus.msg import KeyEvent as KeyEventMessage
from swarm_consensus.msg import KeyOperation as KeyOperationMessage
from swarm_consensus.msg import KeyValueItem as KeyValueItemMessage
from swarm_consensus.nodes.same_fields import to_message
from swarm_consensus.protocols.keyvalue import (
    KEY_CHARACTERS_MAX,
    TRANSACTION_MAX,
    TTL_MS_MAX,
    Check,
    Delete,
    Event,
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
from swarm_consensus.runtime.keyvalue_events import KeyValueResponse, RangeResponse
from swarm_consensus.srv import KeyValue as KeyValueService
from swarm_consensus.srv import Range as RangeService
from swarm_consensus.srv import Transaction as TransactionService


def operation_from_request(request: KeyValueService.Request) -> Operation:
    """
    Return what a request of the `KeyValue` service asks for.

    :raises ValueError: it asks for nothing that can be; the text says what is wrong.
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
    Return what a request of the `Transaction` service asks for.

    :raises ValueError: it asks for nothing that can be; the text says what is wrong.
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
    """Write the status and the result of a request into the response of its service."""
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
    Return the ttl of a lease, rounded up: it lives at least as long as asked.

    :raises ValueError: it is no such time.
    """
    if not 0.0 < ttl_s <= TTL_MS_MAX / 1000:
        raise ValueError(
            f'the ttl is {ttl_s} s, it must be above 0 s and at most {TTL_MS_MAX // 1000} s'
        )
    return min(math.ceil(ttl_s * 1000), TTL_MS_MAX)


def fill_key_value_response(response: KeyValueService.Response, answer: KeyValueResponse) -> None:
    """Write what became of a change into the response of the `KeyValue` service."""
    fill_outcome(response, answer)
    if answer.result is not None:
        response.lease, response.ttl = answer.result.lease, answer.result.ttl_ms * 1e-3


def bounds_from_request(request: RangeService.Request) -> tuple[str, str]:
    """
    Return which keys k a request of the `Range` service reads: `first` <= k < `last`.

    :returns: (first, last); '' as last: no end.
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
    """Return the message that tells of a change of a key; the kinds have the same numbers."""
    # Each change passes here, in the runtime's thread; `to_message` takes 70 % longer.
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
    """Return the message that says that changes before `from_index` are missing."""
    return KeyEventMessage(
        stamp=stamp, sequence=sequence, kind=KeyEventMessage.COMPACTED, index=from_index
    )
