"""Tests of the client's conversion of key-value messages and of watch filtering."""

from __future__ import annotations

import pytest

from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import NoAnswerError
from swarm_consensus.features.keyvalue import cli as kv
from swarm_consensus.features.keyvalue.client.values import (
    KeyEvent,
    KeyEventFilter,
    KeyEventKind,
    key_change_from,
    key_event_from,
    key_range_from,
)
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.node import convert
from swarm_consensus.features.keyvalue.protocol.operations import (
    ANY,
    Delete,
    Event,
    EventKind,
    Expected,
    Grant,
    Item,
    KeepAlive,
    Put,
    Result,
    ResultStatus,
    Revoke,
    key_after,
)
from swarm_consensus.msg import KeyEvent as KeyEventMessage
from swarm_consensus.srv import KeyValue, Range

PUT, COMPACTED = KeyEventKind.PUT, KeyEventKind.COMPACTED
STAMP = KeyEventMessage().stamp


def message(sequence: int, index: int, key: str = 'k') -> KeyEventMessage:
    """Return a PUT event message as a robot publishes it."""
    return convert.event_to_message(Event(EventKind.PUT, key, b'v', 1, index), sequence, STAMP)


def taken(chosen: KeyEventFilter, *messages: KeyEventMessage) -> list[tuple[KeyEventKind, int]]:
    """Return the (kind, index) of each event that passes the filter."""
    events = [chosen.take(each) for each in messages]
    return [(event.kind, event.index) for event in events if event is not None]


def test_message_constants_match_store_enums() -> None:
    """The message constants equal the store's enums, because the node copies them unchanged."""
    request, response = KeyValue.Request, KeyValue.Response
    assert {name: getattr(response, name) for name in ResultStatus.__members__} == {
        name: int(status) for name, status in ResultStatus.__members__.items()
    }
    assert request.ANY == ANY
    assert [int(kind) for kind in EventKind] == [
        KeyEventMessage.PUT,
        KeyEventMessage.DELETED,
        KeyEventMessage.EXPIRED,
    ]


@pytest.mark.parametrize(
    ('fields', 'operation'),
    [
        ({'operation': 1, 'key': 'k', 'value': b'\0', 'lease': 3}, Put('k', b'\0', 3)),
        (
            {'operation': 1, 'key': 'k', 'expected_version': 0, 'expected_index': 4},
            Put('k', b'', 0, Expected(0, 4)),
        ),
        (
            {'operation': 2, 'key': 'k', 'expect_value': True, 'expected_value': b'x'},
            Delete('k', Expected(value=b'x')),
        ),
        ({'operation': 2, 'key': 'k', 'expected_value': b'x'}, Delete('k')),
        ({'operation': 3, 'ttl': 1.0001}, Grant(1001)),
        ({'operation': 3, 'ttl': 1e-9, 'lease': 5}, Grant(1, 5)),
        ({'operation': 4, 'lease': 5}, KeepAlive(5)),
        ({'operation': 5, 'lease': 5}, Revoke(5)),
    ],
)
def test_request_message_converts_to_operation(
    fields: dict[str, object], operation: object
) -> None:
    assert convert.operation_from_request(KeyValue.Request(**fields)) == operation


@pytest.mark.parametrize(
    ('fields', 'bounds'),
    [
        ({}, ('', '')),
        ({'key': 'k', 'prefix': 'other'}, ('k', key_after('k'))),
        ({'prefix': 'a/'}, ('a/', 'a0')),
        ({'prefix': 'a/', 'after': 'a/5'}, (key_after('a/5'), 'a0')),
        ({'prefix': 'a/', 'first': 'a/2', 'last': 'a/4'}, ('a/2', 'a/4')),
        ({'prefix': 'a/', 'first': 'A', 'last': 'z'}, ('a/', 'a0')),
        ({'first': 'b', 'after': 'a'}, ('b', '')),
        ({'last': 'b'}, ('', 'b')),
    ],
)
def test_range_bounds_are_intersection_of_request_fields(
    fields: dict[str, object], bounds: tuple[str, str]
) -> None:
    assert convert.bounds_from_request(Range.Request(**fields)) == bounds


def test_response_conversion_preserves_all_fields() -> None:
    """Responses keep all fields from the runtime through the ROS messages to the client."""
    response = KeyValue.Response()
    result = Result(ResultStatus.CONFLICT, 9, 2, 8, 7, 1500)
    convert.fill_key_value_response(response, KeyValueResponse(1, Status.REFUSED, 'no', result))
    change = key_change_from(response)
    assert (change.status, change.reason) == (Status.REFUSED, 'no')
    assert change.result is ResultStatus.CONFLICT
    assert (change.index, change.version, change.modified_index) == (9, 2, 8)
    assert (change.lease, change.ttl) == (7, 1.5)
    with pytest.raises(NoAnswerError, match='REFUSED: no'):
        change.raise_for_status()
    unasked = KeyValue.Response()
    convert.fill_key_value_response(unasked, KeyValueResponse(1, Status.NO_QUORUM, 'why'))
    assert key_change_from(unasked).result is None

    items = (Item('a', b'\0\xff', 2, 3, 4, 5), Item('é', b'', 1, 2, 2, 0))
    found = Range.Response()
    convert.fill_range_response(found, RangeResponse(1, Status.DECIDED, '', 6, items, True))
    read = key_range_from(found)
    assert (read.items, read.more, read.applied_index) == (items, True, 6)
    assert (read.item, read.value) == (items[0], b'\0\xff')
    nothing = Range.Response(status=int(Status.DECIDED))
    assert key_range_from(nothing).value is None


def test_event_conversion_preserves_all_fields() -> None:
    """An event keeps all its fields, and an unknown kind raises an error."""
    told = convert.event_to_message(Event(EventKind.EXPIRED, 'k', b'', 0, 5), 3, STAMP)
    assert told.sequence == 3
    assert key_event_from(told) == KeyEvent(KeyEventKind.EXPIRED, 'k', b'', 0, 5)
    with pytest.raises(ValueError, match='9'):
        key_event_from(KeyEventMessage(kind=9))


def test_event_filter_keeps_order_and_drops_other_keys() -> None:
    """Events pass in order, even several at one index, as when a lease expires."""
    chosen = KeyEventFilter('k')
    assert taken(
        chosen, message(1, 1), message(2, 2, 'other'), message(3, 3, 'k1'), message(4, 3, 'k2')
    ) == [(PUT, 1), (PUT, 3), (PUT, 3)]


def test_event_filter_drops_events_replayed_after_restart() -> None:
    chosen = KeyEventFilter('')
    first = (message(1, 1), message(2, 3, 'a'), message(3, 3, 'b'))
    assert len(taken(chosen, *first)) == 3
    assert taken(chosen, *first, message(4, 7)) == [(PUT, 7)]


def test_event_filter_reports_gap_once_as_compacted() -> None:
    """A gap yields one COMPACTED event, which also covers the change that revealed it."""
    chosen = KeyEventFilter('k')
    assert taken(chosen, message(1, 1), message(5, 9), message(6, 10)) == [
        (PUT, 1),
        (COMPACTED, 10),
        (PUT, 10),
    ]
    within = KeyEventFilter('')
    assert taken(within, message(1, 1, 'a'), message(9, 1, 'b'), message(10, 1, 'c')) == [
        (PUT, 1),
        (COMPACTED, 2),
    ]


def test_late_subscriber_gets_compacted_only_for_missed_events() -> None:
    """A late subscriber gets COMPACTED only if it missed events that it requested."""
    assert taken(KeyEventFilter(''), message(5, 9), message(6, 10)) == [(COMPACTED, 10), (PUT, 10)]
    assert taken(KeyEventFilter('', 10), message(5, 9), message(6, 10)) == [(PUT, 10)]
    assert taken(KeyEventFilter('', 10), message(6, 10)) == [(COMPACTED, 11)]


def test_event_filter_drops_compacted_event_if_nothing_was_missed() -> None:
    compacted = convert.compacted_to_message(5, 1, STAMP)
    assert taken(KeyEventFilter(''), compacted, message(2, 5)) == [(COMPACTED, 5), (PUT, 5)]
    assert taken(KeyEventFilter('', 5), compacted, message(2, 5)) == [(PUT, 5)]
    ahead = KeyEventFilter('')
    taken(ahead, message(1, 7))
    assert taken(ahead, compacted, message(2, 7), message(3, 8)) == [(PUT, 8)]


@pytest.mark.parametrize('key', ['a\0b', '\ud800'])
def test_key_with_nul_or_surrogate_is_rejected(key: str) -> None:
    with pytest.raises(ValueError, match='NUL|surrogate'):
        checked_text(key)
    assert checked_text('é/\U0001f916') == 'é/\U0001f916'


def test_cli_prints_one_line_per_key_event() -> None:
    event = KeyEvent(PUT, 'k', b'v', 2, 7)
    assert kv.line(event).split() == ['7', 'PUT', 'k', 'v2', 'v']
    assert 'list the keys again' in kv.line(KeyEvent(COMPACTED, '', b'', 0, 9))
