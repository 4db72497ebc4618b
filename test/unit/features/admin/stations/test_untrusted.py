"""Requests from stations are checked before the generated code reads them."""

from contextlib import suppress
from random import Random
import struct

import pytest
from rclpy.serialization import serialize_message

from swarm_consensus.core.base.graph.name import InterfaceKind
from swarm_consensus.features.admin.stations.endpoints import endpoints
from swarm_consensus.features.admin.stations.node.gateway import untrusted
from swarm_consensus.features.admin.stations.node.gateway.audit import brief
from swarm_consensus.features.admin.stations.node.gateway.permission import needs_of
from swarm_consensus.features.admin.stations.node.gateway.untrusted import read_request
from swarm_consensus.msg import KeyOperation
from swarm_consensus.srv import Propose, Recall, Transaction

SERVICES = [x for x in endpoints([], {}).values() if x.kind is InterfaceKind.SERVICE]


@pytest.mark.parametrize('endpoint', SERVICES, ids=lambda each: each.key)
def test_corrupt_request_raises_value_error_or_is_safe_to_audit(endpoint):
    kind, random = endpoint.load_type().Request, Random(endpoint.number)
    valid = serialize_message(kind())
    assert read_request(kind, valid) == kind()
    for _ in range(300):
        data = bytearray(valid)
        for _ in range(random.randint(1, 3)):
            data[random.randrange(len(data))] = random.choice([0, 1, 2, 8, 127, 255])
        data = data[: random.choice([len(data), random.randrange(len(data))])]
        request = None
        with suppress(ValueError):
            request = read_request(kind, bytes(data))
        if request is not None:
            brief(request)
            if endpoint.part is None:
                needs_of(endpoint.offer.rights, request)


@pytest.mark.parametrize(
    'sent',
    [
        Recall.Request(text='ü', kinds=['a', ''], place=[1.0, 2.0], within=3.0),
        Recall.Request(text='abcde', place=[], within=3.0),
        Transaction.Request(operations=[KeyOperation(key='k', value=b'123', lease=7)] * 3),
    ],
)
def test_a_valid_request_is_unchanged(sent):
    assert read_request(type(sent), serialize_message(sent)) == sent


@pytest.mark.parametrize('count', [1000, 1_000_000, 2**32 - 1])
def test_invalid_length_field_is_rejected_before_deserialization(monkeypatch, count):
    monkeypatch.delattr(untrusted, 'deserialize_message')
    data = b'\0\1\0\0' + struct.pack('<I', count) + bytes(min(count, 1_000_000))
    with pytest.raises(ValueError, match=r'more than|ends|missing'):
        read_request(Transaction.Request, data)


@pytest.mark.parametrize('text', [b'a\0', b'\xff\xfe'])
def test_string_with_nul_or_invalid_utf8_is_rejected(text):
    data = serialize_message(Propose.Request(subject='ab')).replace(b'ab', text)
    with pytest.raises(ValueError, match=r'NUL|utf-8'):
        read_request(Propose.Request, data)
