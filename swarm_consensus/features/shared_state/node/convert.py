"""Conversions between shared state messages and protocol values."""

from __future__ import annotations

from array import array

from builtin_interfaces.msg import Time

from swarm_consensus.features.shared_state.messages import SharedKeyChange
from swarm_consensus.features.shared_state.protocol.kinds import SharedKind
from swarm_consensus.features.shared_state.protocol.operations import (
    Action,
    SharedItem,
    SharedOperation,
)
from swarm_consensus.msg import SharedEvent as SharedEventMessage
from swarm_consensus.msg import SharedItem as SharedItemMessage
from swarm_consensus.msg import SharedValue as SharedValueMessage
from swarm_consensus.srv import SharedChange

INT64_MAX = 2**63 - 1


def operation_from_request(request: SharedChange.Request) -> SharedOperation:
    """
    Convert a `shared_change` request to an operation.

    :raises ValueError: the operation is unknown to this version.
    """
    number = request.operation
    try:
        action = Action(number)
    except ValueError:
        raise ValueError(f'{number} is not an operation of the shared state') from None
    return SharedOperation(action, request.key, request.value.tobytes(), request.amount)


def item_to_message(item: SharedItem) -> SharedItemMessage:
    """Return an item as a message."""
    return SharedItemMessage(
        key=item.key,
        kind=int(item.kind),
        values=[SharedValueMessage(data=array('B', value)) for value in item.values],
        # Each writer's sum is bounded, but the total of many writers may overflow int64.
        count=max(-INT64_MAX - 1, min(INT64_MAX, item.count)),
    )


def item_from_message(message: SharedItemMessage) -> SharedItem:
    """
    Return the item in a message.

    :raises ValueError: the kind is unknown to this version.
    """
    return SharedItem(
        key=message.key,
        kind=SharedKind(message.kind),
        values=tuple(value.data.tobytes() for value in message.values),
        count=message.count,
    )


def event_to_message(event: SharedKeyChange, sequence: int, stamp: Time) -> SharedEventMessage:
    """Return a change as a message."""
    return SharedEventMessage(
        stamp=stamp, sequence=sequence, key=event.key, items=list(map(item_to_message, event.items))
    )
