"""
The bytes that a client sends on the local channel after its secret, and the robot's offer.

The calls are the same however the bytes are split. A request is refused, or survives a round trip.
A change of keys can also be encoded for the log. The first byte is the size of the pieces; 0
selects an offer.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module
from importlib.util import find_spec

from fuzz.examples import examples
from swarm_consensus.core.channel.endpoint import ChannelEndpoint
from swarm_consensus.core.channel.wire import (
    HEADER,
    REQUEST_BYTES_MAX,
    SECRET_BYTES,
    CallReader,
    ChannelOffer,
)
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.state.commands import COMMANDS, TransactionCommand, keyvalue_command
from swarm_consensus.core.transport.codec import Codec
from swarm_consensus.core.transport.errors import MalformedError
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, TransactionRequest

_SECRET = bytes(range(SECRET_BYTES))
_MODULES = (
    'swarm_consensus.core.channel.decisions',
    *(x.module_name('channel') for x in manifests() if find_spec(x.module_name('channel'))),
)
_ENDPOINTS = {
    each.number: each
    for module in _MODULES
    for each in vars(import_module(module)).values()
    if isinstance(each, ChannelEndpoint)
}


def seeds() -> Iterator[bytes]:
    """Yield an offer, and the requests of each endpoint, alone and together."""
    offer = ChannelOffer(f'swarm_consensus/{"0" * 32}', _SECRET, _SECRET, {'range': '/r/range'})
    yield b'\0' + offer.to_text().encode()
    for number, endpoint in _ENDPOINTS.items():
        payloads = examples(Codec({0: endpoint.request}), endpoint.request, 6)
        calls = [HEADER.pack(len(each), 1, number) + each for each in payloads]
        yield from (b'\7' + each for each in (*calls, b''.join(calls)))


def _calls(data: bytes, step: int) -> list[tuple[int, int, bytes]]:
    reader, calls = CallReader(_SECRET, REQUEST_BYTES_MAX), []
    with suppress(MalformedError):
        for at in range(0, len(data), step):
            for call in reader.feed(data[at : at + step]):
                calls.append(call)  # noqa: PERF402 -- the calls before an error count
    return calls


def run(data: bytes) -> None:
    """Read one stream of calls, or one offer."""
    if not data or not data[0]:
        with suppress(MalformedError):
            offer = ChannelOffer.from_text(data[1:].decode(errors='replace'))
            assert ChannelOffer.from_text(offer.to_text()) == offer
        return
    stream = _SECRET + data[1:]
    calls = _calls(stream, len(stream))
    assert _calls(stream, data[0]) == calls
    for _, number, payload in calls:
        if (endpoint := _ENDPOINTS.get(number)) is None:
            continue
        try:
            request = endpoint.decode_request(payload)
        except (MalformedError, ValueError):
            continue
        assert endpoint.decode_request(endpoint.encode_request(request)) == request
        if isinstance(request, KeyValueRequest):
            COMMANDS.encode(keyvalue_command(request.request_id, request.operation, 0, 0))
        elif isinstance(request, TransactionRequest):
            COMMANDS.encode(TransactionCommand(request.request_id, 0, 0, request.operation))
