"""A client of the local channel that sends whatever a test gives it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
import socket

from swarm_consensus.core.base.calls import ITEM_BYTES_MAX
from swarm_consensus.core.channel.wire import HEADER, CallReader, ChannelOffer
from swarm_testing.patience import WAIT_S


class BareChannel:
    """
    A blocking connection.

    :param secret: the first bytes to send; None sends the right secret.
    """

    def __init__(self, offer: ChannelOffer, secret: bytes | None = None) -> None:
        self._reader = CallReader(offer.robot_secret, ITEM_BYTES_MAX)
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect(f'\0{offer.address}')
        self.socket.settimeout(WAIT_S)
        if secret != b'':
            self.socket.sendall(secret or offer.client_secret)

    def __enter__(self) -> BareChannel:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def responses(self) -> Iterator[tuple[int, int, bytes]]:
        """Yield the number, status and payload of each response, until the connection ends."""
        with suppress(ConnectionResetError):
            while data := self.socket.recv(1 << 16):
                yield from list(self._reader.feed(data))

    def call(self, endpoint: int, payload: bytes) -> tuple[int, bytes]:
        """Make one call, and return the status and the payload of its response."""
        self.socket.sendall(HEADER.pack(len(payload), 1, endpoint) + payload)
        return next(self.responses())[1:]
