"""Fields are copied by name with their types, and none is silently omitted."""

from __future__ import annotations

from array import array

import pytest
from rclpy.serialization import deserialize_message, serialize_message

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.same_fields import from_message, to_message
from swarm_consensus.features.keyvalue.protocol.operations import Item
from swarm_consensus.msg import KeyValueItem
from swarm_consensus.srv import ChangeMembership, Range


@value
class Answer:
    status: Status
    reason: str
    voters: tuple[str, ...] = ()
    learners: tuple[str, ...] = ()
    items: tuple[Item, ...] = ()


def test_value_round_trips_through_message() -> None:
    answer = Answer(Status.REFUSED, 'why', ('a', 'b'), ('c',))
    sent = serialize_message(to_message(ChangeMembership.Response(), answer))
    read = from_message(Answer, deserialize_message(sent, ChangeMembership.Response))
    assert read == answer
    assert read.status is Status.REFUSED


def test_nested_values_and_bytes_are_converted() -> None:
    item = Item('k', b'\0\xff', 1, 2, 3, 4)
    message = to_message(KeyValueItem(), item)
    assert message.value == array('B', b'\0\xff')
    response = Range.Response(status=int(Status.DECIDED), items=[message])
    assert from_message(Answer, response).items == (item,)


def test_explicit_field_overrides_copied_field() -> None:
    response = to_message(ChangeMembership.Response(), Answer(Status.DECIDED, 'a'), reason='b')
    assert response.reason == 'b'
    assert from_message(Answer, response, reason='c').reason == 'c'


def test_missing_field_raises_error() -> None:
    with pytest.raises(AttributeError, match='more'):
        to_message(Range.Response(), Answer(Status.DECIDED, ''))
    with pytest.raises(TypeError, match='status'):
        from_message(Answer, KeyValueItem())


def test_unknown_status_value_raises_error() -> None:
    with pytest.raises(ValueError, match='99'):
        from_message(Answer, Range.Response(status=99))
