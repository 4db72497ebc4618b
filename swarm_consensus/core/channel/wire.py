"""
The bytes of the local channel (docs/wire.md, "The local channel").

Each side first sends its secret from the offer. Then the client sends calls, and the robot ends
each with one response.
"""

from __future__ import annotations

from collections.abc import Iterator
import hmac
import struct
from typing import Annotated

import msgspec

from swarm_consensus.core.transport.errors import MalformedError

OFFER_TOPIC = 'local_channel'
SECRET_BYTES = 16
REQUEST_BYTES_MAX = 4 << 20
# Size of the payload, number of the call, and its endpoint or, in a response, its status.
HEADER = struct.Struct('>IQI')

_Secret = Annotated[bytes, msgspec.Meta(min_length=SECRET_BYTES, max_length=SECRET_BYTES)]


class ChannelOffer(msgspec.Struct, frozen=True):
    """
    How to reach one activation of a consensus_node; it publishes this as JSON.

    :param address: name of the socket in the abstract namespace of Linux. It has a fixed form, so
        that an offer cannot direct a client to the socket of another program.
    :param client_secret: proves that the client could read the offer.
    :param robot_secret: proves that the socket is still that of the robot.
    :param services: the full ROS name of each service that the channel carries.
    """

    address: Annotated[str, msgspec.Meta(pattern=r'\Aswarm_consensus/[0-9a-f]{32}\Z')]
    client_secret: _Secret
    robot_secret: _Secret
    services: dict[str, str]

    def to_text(self) -> str:
        """Return the offer as JSON."""
        return msgspec.json.encode(self).decode()

    @staticmethod
    def from_text(text: str) -> ChannelOffer:
        """
        Parse an offer.

        :raises MalformedError: the text is not an offer.
        """
        try:
            return msgspec.json.decode(text, type=ChannelOffer)
        except (msgspec.MsgspecError, ValueError, RecursionError) as error:
            raise MalformedError(str(error)) from None


class CallReader:
    """
    Splits the bytes from the other side into its calls or responses.

    :param secret: the bytes that the other side must send first.
    :ivar trusted: whether it has sent them.
    """

    def __init__(self, secret: bytes, payload_bytes_max: int) -> None:
        self.trusted = False
        self._secret = secret
        self._payload_bytes_max = payload_bytes_max
        self._held = bytearray()
        self._needed = SECRET_BYTES

    def feed(self, data: bytes) -> Iterator[tuple[int, int, bytes]]:
        """
        Yield the number, the endpoint or status, and the payload of each complete message.

        :raises MalformedError: the secret is wrong, or a payload is too large.
        """
        if self._held or len(data) < self._needed:
            self._held += data
            if len(self._held) < self._needed:
                return
            data = bytes(self._held)
        at, self._needed = 0, HEADER.size
        if not self.trusted:
            if not hmac.compare_digest(data[:SECRET_BYTES], self._secret):
                raise MalformedError('the secret is wrong')
            at, self.trusted = SECRET_BYTES, True
        while (start := at + HEADER.size) <= len(data):
            size, number, code = HEADER.unpack_from(data, at)
            if size > self._payload_bytes_max:
                raise MalformedError(
                    f'a payload has {size} bytes, and the limit is {self._payload_bytes_max}'
                )
            if start + size > len(data):
                self._needed = HEADER.size + size
                break
            at = start + size
            yield number, code, data[start:at]
        self._held[:] = data[at:]
