"""The robot's socket of the local channel, with clients that do not follow the rules."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import ExitStack, closing
import json
from queue import SimpleQueue
from random import Random
import socket
import time
from typing import Any

import pytest
from swarm_testing.bare_channel import BareChannel
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.calls import HELD_BYTES_MAX, CallStatus
from swarm_consensus.core.client.channel.server import CLIENTS_MAX, OPEN_CALLS_MAX, ChannelServer
from swarm_consensus.core.client.channel.wire import (
    LARGE_REQUEST_BYTES_MAX,
    PACKET_BYTES_MAX,
    REQUEST_BYTES_MAX,
    SECRET_BYTES,
    ChannelOffer,
    UnitReader,
)
from swarm_consensus.core.client.channel_socket import ChannelSocket
from swarm_consensus.core.radio.wire.chunks import OPENING, UnitKind, UnitQueue
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.ros.node.local_channel import is_offered

ECHO, HOLD = 1, 2


class Served:
    """A server that echoes the calls of one endpoint, and holds those of another."""

    def __init__(self, stack: ExitStack) -> None:
        self.held: SimpleQueue[Any] = SimpleQueue()
        self.warnings: list[str] = []
        self.errors: list[Exception] = []
        self.server = ChannelServer({}, self._handle, self.warnings.append, self.errors.append)
        self._stack = stack
        self.server.start()
        stack.callback(self.server.close)

    def _handle(self, call: Any, endpoint: int, payload: bytes) -> None:
        if endpoint == HOLD:
            self.held.put(call)
        else:
            self.respond(call, payload)

    def respond(self, call: Any, payload: bytes) -> None:
        self.server.respond(call, UnitKind.ITEM, payload)
        self.server.flush()

    def connect(self, secret: bytes | None = None) -> BareChannel:
        return self._stack.enter_context(BareChannel(self.server.offer, secret))


@pytest.fixture
def served() -> Iterator[Served]:
    with ExitStack() as stack:
        yield (it := Served(stack))
    assert it.errors == []


def test_payload_larger_than_socket_buffers_arrives_intact(served: Served) -> None:
    payload = Random(1).randbytes(REQUEST_BYTES_MAX)
    assert served.connect().call(ECHO, payload) == (CallStatus.OK, payload)


def test_a_wrong_secret_ends_the_connection_before_any_call_or_answer(served: Served) -> None:
    client = served.connect(served.server.offer.robot_secret)
    assert client.socket.recv(100) == b''
    wait_until(lambda: served.warnings)
    assert served.held.empty() and 'the secret is wrong' in served.warnings[0]


@pytest.mark.parametrize(
    ('kind', 'size', 'warning'),
    [
        (UnitKind.OPEN, OPENING.size + LARGE_REQUEST_BYTES_MAX + 1, 'and the limit is'),
        (UnitKind.OPEN, OPENING.size - 1, 'of a call is not a request'),
        (UnitKind.ITEM, OPENING.size, 'of a call is not a request'),
    ],
)
def test_an_invalid_unit_ends_the_connection_at_its_first_chunk(
    served: Served, kind: UnitKind, size: int, warning: str
) -> None:
    client = served.connect()
    client.units.put(1, kind, bytes(size))
    client.socket.send(client.units.take_chunk(PACKET_BYTES_MAX))
    assert list(client.responses()) == []
    wait_until(lambda: served.warnings)
    assert warning in served.warnings[0]


def test_a_client_with_too_many_open_calls_is_paused_and_loses_none(served: Served) -> None:
    client, count = served.connect(), OPEN_CALLS_MAX + 100
    client.send([(HOLD, b'')] * OPEN_CALLS_MAX)
    wait_until(lambda: served.held.qsize() == OPEN_CALLS_MAX)
    client.send([(HOLD, b'')] * 100)
    other = served.connect()
    assert [other.call(ECHO, b'')[0] for _ in range(3)] == [CallStatus.OK] * 3
    assert served.held.qsize() == OPEN_CALLS_MAX
    responses = client.responses()
    for _ in range(count):
        served.respond(served.held.get(timeout=WAIT_S), b'')
        next(responses)


def test_only_the_client_that_does_not_read_is_disconnected(served: Served) -> None:
    reading, stuck = served.connect(), served.connect()
    count = (HELD_BYTES_MAX >> 20) + 2
    stuck.send([(HOLD, b'')] * count)
    for _ in range(count):
        served.respond(served.held.get(timeout=WAIT_S), bytes(1 << 20))
        assert reading.call(ECHO, b'x') == (CallStatus.OK, b'x')
    assert list(stuck.responses()) == []
    assert 'has not read' in served.warnings[0]


def test_unauthenticated_connections_do_not_block_a_client(served: Served) -> None:
    for _ in range(CLIENTS_MAX):
        served.connect(b'')
    for _ in range(CLIENTS_MAX):
        assert served.connect().call(ECHO, b'x') == (CallStatus.OK, b'x')
    assert served.connect(b'').socket.recv(1) == b''


def test_closing_ends_the_connections_and_frees_the_address() -> None:
    with ExitStack() as stack:
        served = Served(stack)
        client = BareChannel(served.server.offer)
        client.send([(HOLD, b'')])
        call = served.held.get(timeout=WAIT_S)
    with client, socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as late:
        served.respond(call, b'too late')
        assert list(client.responses()) == []
        with pytest.raises(ConnectionRefusedError):
            late.connect(f'\0{served.server.offer.address}')


def test_client_disconnects_from_robot_that_does_not_read(served: Served) -> None:
    with closing(asyncio.new_event_loop()) as loop:
        client = ChannelSocket(served.server.offer, lambda: loop, lambda: None)
        for number in range(2 * HELD_BYTES_MAX >> 20):
            client.send(number, HOLD, bytes(1 << 20), gather=False)
        with pytest.raises(ConnectionResetError):
            for _ in range(2):
                client.receive()
    client.close()


def test_one_large_request_does_not_pause_its_client(served: Served) -> None:
    client = served.connect()
    client.send([(HOLD, bytes(2 * REQUEST_BYTES_MAX))])
    served.held.get(timeout=WAIT_S)
    assert client.call(ECHO, b'small') == (CallStatus.OK, b'small')


@pytest.mark.slow
def test_client_sends_request_larger_than_its_buffer_limit(served: Served) -> None:
    with closing(asyncio.new_event_loop()) as loop:
        client = ChannelSocket(served.server.offer, lambda: loop, lambda: None)
        client.send(1, HOLD, bytes(HELD_BYTES_MAX + 1), gather=False)
        deadline = time.monotonic() + WAIT_S
        while served.held.empty():
            assert not client.receive() and time.monotonic() < deadline
            client.flush()
    client.close()


def test_a_large_request_for_an_older_robot_ends_without_being_sent(served: Served) -> None:
    fields = json.loads(served.server.offer.to_text())
    del fields['request_bytes_max']
    offer = ChannelOffer.from_text(json.dumps(fields))
    with closing(asyncio.new_event_loop()) as loop:
        client = ChannelSocket(offer, lambda: loop, lambda: None)
        client.send(7, HOLD, bytes(REQUEST_BYTES_MAX + 1), gather=False)
        ((number, kind, end),) = client.receive()
    client.close()
    assert (number, kind, end[0], client.open_calls) == (7, UnitKind.END, CallStatus.REFUSED, 0)


@seeds(200)
def test_calls_arrive_in_order_for_any_chunk_size(seed: int) -> None:
    random = Random(seed)
    calls = [(n, UnitKind.OPEN, random.randbytes(random.choice((0, 1, 16, 90)))) for n in range(20)]
    units, reader = UnitQueue(in_order=True), UnitReader(b'secret', 90)
    for call in calls:
        units.put(*call)
    found = reader.feed(b'secret')
    while units:
        found += reader.feed(units.take_chunk(random.choice((24, 40, 500))))
    assert found == calls


def test_interleaved_units_are_refused() -> None:
    """Interleaving would let a client fill the memory with incomplete requests."""
    units, reader = UnitQueue(), UnitReader(b'secret', 100)
    for call in (1, 2):
        units.put(call, UnitKind.OPEN, bytes(100))
    assert reader.feed(b'secret') == reader.feed(units.take_chunk(50)) == []
    with pytest.raises(MalformedError, match='before the previous one is complete'):
        reader.feed(units.take_chunk(50))


@pytest.mark.parametrize('address', ['other', '', f'swarm_consensus/{"0" * 32}\n'])
def test_an_offer_cannot_name_the_socket_of_another_program(address: str) -> None:
    text = ChannelOffer(address, bytes(SECRET_BYTES), bytes(SECRET_BYTES), {}).to_text()
    with pytest.raises(MalformedError, match='address'):
        ChannelOffer.from_text(text)


def test_local_channel_is_not_offered_under_dds_security(monkeypatch: pytest.MonkeyPatch) -> None:
    assert is_offered({'local_channel': True}) and not is_offered({'local_channel': False})
    monkeypatch.setenv('ROS_SECURITY_ENABLE', 'true')
    assert not is_offered({'local_channel': True})
