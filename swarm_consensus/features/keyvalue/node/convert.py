"""Conversions between key-value ROS messages and protocol values."""

from __future__ import annotations

from array import array

from builtin_interfaces.msg import Time

from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import (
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
)
from swarm_consensus.features.keyvalue.protocol.validation import (
    check_operation,
    check_transaction,
    key_bounds,
    ttl_ms,
)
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
    kind, kinds = request.operation, KeyValueService.Request
    operation: Operation
    if kind == kinds.PUT:
        expected = _expected_from_request(request)
        operation = Put(request.key, request.value.tobytes(), request.lease, expected)
    elif kind == kinds.DELETE:
        operation = Delete(request.key, _expected_from_request(request))
    elif kind == kinds.GRANT:
        operation = Grant(ttl_ms(request.ttl), request.lease)
    elif kind in (kinds.KEEP_ALIVE, kinds.REVOKE):
        operation = (KeepAlive if kind == kinds.KEEP_ALIVE else Revoke)(request.lease)
    else:
        raise ValueError(f'{kind} is not an operation of the key-value store')
    check_operation(operation)
    return operation


def transaction_from_request(request: TransactionService.Request) -> Transaction:
    """
    Convert a `Transaction` service request to a transaction.

    :raises ValueError: the request is invalid.
    """
    operations: list[KeyOperation] = []
    for each in request.operations:
        expected = _expected_from_request(each)
        if each.operation == KeyOperationMessage.PUT:
            operations.append(Put(each.key, each.value.tobytes(), each.lease, expected))
        elif each.operation == KeyOperationMessage.DELETE:
            operations.append(Delete(each.key, expected))
        elif each.operation == KeyOperationMessage.CHECK:
            operations.append(Check(each.key, expected))
        else:
            raise ValueError(f'{each.operation} is not a valid operation; use PUT, DELETE or CHECK')
    transaction = Transaction(tuple(operations))
    check_transaction(transaction)
    return transaction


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
    if not request.expect_value:
        return Expected(version, index)
    return Expected(version, index, request.expected_value.tobytes())


def fill_key_value_response(response: KeyValueService.Response, answer: KeyValueResponse) -> None:
    """Write the outcome of a change into the `KeyValue` service response."""
    fill_outcome(response, answer)
    if answer.result is not None:
        response.lease, response.ttl = answer.result.lease, answer.result.ttl_ms * 1e-3


def bounds_from_request(request: RangeService.Request) -> tuple[str, str]:
    """Return the key bounds of a `Range` request; see `key_bounds`."""
    return key_bounds(request.key, request.prefix, request.first, request.last, request.after)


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
