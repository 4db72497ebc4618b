"""
The bytes that a client sends on the local channel after its secret, and the robot's offer.

The calls are the same however the bytes are split. A request is refused, or survives a round trip
and can be encoded for the log. The first byte is the size of the pieces; 0 selects an offer.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from swarm_consensus.core.channel.endpoint import ChannelEndpoint
from swarm_consensus.core.channel.wire import (
    HEADER,
    REQUEST_BYTES_MAX,
    SECRET_BYTES,
    CallReader,
    ChannelOffer,
)
from swarm_consensus.core.state.commands import COMMANDS, TransactionCommand, keyvalue_command
from swarm_consensus.core.transport.errors import MalformedError
from swarm_consensus.features.keyvalue import channel as keys
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    RangeRequest,
    TransactionRequest,
)
from swarm_consensus.features.keyvalue.protocol import operations as op

_SECRET = bytes(range(SECRET_BYTES))
_PUT = op.Put('k', b'v', 3, op.Expected(1, 2, b'old'))
_CHANGES = (_PUT, op.Delete('k'), op.Grant(1000), op.KeepAlive(3), op.Revoke(3))
_TRANSACTION = op.Transaction((_PUT, op.Delete('d'), op.Check('c', op.Expected(0))))
_EXAMPLES: list[tuple[ChannelEndpoint[Any, Any], Any]] = [
    *((keys.KEY_VALUE, KeyValueRequest(0, each, 'id', 10**9)) for each in _CHANGES),
    (keys.TRANSACTION, TransactionRequest(0, _TRANSACTION, 'id', 10**9)),
    (keys.RANGE, RangeRequest(0, 'a', 'b', 10, True, 10**9)),
]
_ENDPOINTS = {endpoint.number: endpoint for endpoint, _ in _EXAMPLES}


def seeds() -> Iterator[bytes]:
    """Yield an offer, each kind of request, and all of them together."""
    offer = ChannelOffer(f'swarm_consensus/{"0" * 32}', _SECRET, _SECRET, {'range': '/r/range'})
    yield b'\0' + offer.to_text().encode()
    calls = []
    for number, (endpoint, request) in enumerate(_EXAMPLES):
        payload = endpoint.encode_request(request)
        calls.append(HEADER.pack(len(payload), number, endpoint.number) + payload)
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
