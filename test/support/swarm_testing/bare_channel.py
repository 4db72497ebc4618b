"""A client of the local channel that sends whatever a test gives it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
import socket

from swarm_consensus.core.base.calls import ITEM_BYTES_MAX, CallStatus
from swarm_consensus.core.client.channel.wire import PACKET_BYTES_MAX, ChannelOffer, UnitReader
from swarm_consensus.core.radio.wire.chunks import OPENING, UnitKind, UnitQueue, read_end
from swarm_testing.patience import WAIT_S


class BareChannel:
    """
    A blocking connection.

    :param secret: the first packet; None sends the right secret, and b'' sends nothing.
    """

    def __init__(self, offer: ChannelOffer, secret: bytes | None = None) -> None:
        self._reader = UnitReader(offer.robot_secret, ITEM_BYTES_MAX)
        self.units = UnitQueue(in_order=True)
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.socket.connect(f'\0{offer.address}')
        self.socket.settimeout(WAIT_S)
        if secret != b'':
            self.socket.send(secret or offer.client_secret)

    def __enter__(self) -> BareChannel:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def send(self, calls: Iterable[tuple[int, bytes]]) -> None:
        """Send requests, given as (endpoint number, payload) pairs."""
        for number, (endpoint, payload) in enumerate(calls):
            self.units.put(number, UnitKind.OPEN, OPENING.pack(endpoint, 0) + payload)
        while self.units:
            self.socket.send(self.units.take_chunk(PACKET_BYTES_MAX))

    def responses(self) -> Iterator[tuple[CallStatus, bytes | str]]:
        """Yield each response or reason with its status, until the connection ends."""
        with suppress(ConnectionResetError):
            while packet := self.socket.recv(PACKET_BYTES_MAX):
                for _, kind, data in self._reader.feed(packet):
                    yield (CallStatus.OK, data) if kind is UnitKind.ITEM else read_end(data)

    def call(self, endpoint: int, payload: bytes) -> tuple[CallStatus, bytes | str]:
        """Make one call, and return its status with the response or the reason."""
        self.send([(endpoint, payload)])
        return next(self.responses())
