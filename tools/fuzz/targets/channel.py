"""
The chunks that a client sends on the local channel after its secret, and the robot's offer.

A request is refused, or survives a round trip. A change of keys can also be encoded for the log.
The first byte selects an offer if it is 0, and else one chunk.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from fuzz.examples import examples
from swarm_consensus.core.client.channel.endpoint import channel_endpoints
from swarm_consensus.core.client.channel.wire import (
    PACKET_BYTES_MAX,
    REQUEST_BYTES_MAX,
    SECRET_BYTES,
    ChannelOffer,
    UnitReader,
)
from swarm_consensus.core.log.state.commands import COMMANDS, TransactionCommand, keyvalue_command
from swarm_consensus.core.radio.wire.chunks import OPENING, UnitKind, UnitQueue
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, TransactionRequest

_SECRET = bytes(range(SECRET_BYTES))
_ENDPOINTS = {each.number: each for each in channel_endpoints().values()}


def seeds() -> Iterator[bytes]:
    """Yield an offer, and the requests of each endpoint, alone and together."""
    offer = ChannelOffer(f'swarm_consensus/{"0" * 32}', _SECRET, _SECRET, {'range': '/r/range'})
    yield b'\0' + offer.to_text().encode()
    for number, endpoint in _ENDPOINTS.items():
        codec = endpoint.requests
        payloads = [each for kind in codec.table.values() for each in examples(codec, kind, 6)]
        yield from (b'\1' + _chunk(number, [each]) for each in payloads)
        yield b'\1' + _chunk(number, payloads)


def _chunk(endpoint: int, payloads: list[bytes]) -> bytes:
    units = UnitQueue(in_order=True)
    for call, payload in enumerate(payloads):
        units.put(call, UnitKind.OPEN, OPENING.pack(endpoint, 0) + payload)
    return units.take_chunk(PACKET_BYTES_MAX)


def run(data: bytes) -> None:
    """Read one chunk of calls, or one offer."""
    if not data or not data[0]:
        with suppress(MalformedError):
            offer = ChannelOffer.from_text(data[1:].decode(errors='replace'))
            assert ChannelOffer.from_text(offer.to_text()) == offer
        return
    reader = UnitReader(_SECRET, REQUEST_BYTES_MAX)
    try:
        units = reader.feed(_SECRET) + reader.feed(data[1:])
    except MalformedError:
        return
    for _, _, opening in units:
        if (endpoint := _ENDPOINTS.get(int.from_bytes(opening[:8]))) is None:
            continue
        try:
            request = endpoint.decode_request(opening[OPENING.size :])
        except (MalformedError, ValueError):
            continue
        assert endpoint.decode_request(endpoint.encode_request(request)) == request
        if isinstance(request, KeyValueRequest):
            COMMANDS.encode(keyvalue_command(request.request_id, request.operation, 0, 0))
        elif isinstance(request, TransactionRequest):
            COMMANDS.encode(TransactionCommand(request.request_id, 0, 0, request.operation))
