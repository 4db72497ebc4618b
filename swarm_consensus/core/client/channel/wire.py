"""
The bytes of the local channel (docs/wire.md, "The local channel").

Each side first sends its secret from the offer. Every later packet is a chunk of calls, as between
a station and a robot. The socket delivers them reliably and in order, so there is no session.
"""

from __future__ import annotations

import hmac
import socket
from typing import Annotated

import msgspec

from swarm_consensus.core.radio.wire.chunks import UnitAssembler, UnitKind, UnitQueue, read_chunk
from swarm_consensus.core.radio.wire.errors import MalformedError

OFFER_TOPIC = 'local_channel'
# The kind of the local address at which a robot also gives its offer.
OFFER_KIND = 'offer'
SECRET_BYTES = 16
REQUEST_BYTES_MAX = 4 << 20
# For the services whose `ChannelValues` allow large requests.
LARGE_REQUEST_BYTES_MAX = 80 << 20
PACKET_BYTES_MAX = 32 << 10

_Secret = Annotated[bytes, msgspec.Meta(min_length=SECRET_BYTES, max_length=SECRET_BYTES)]


class ChannelOffer(msgspec.Struct, frozen=True):
    """
    How to reach one activation of a consensus_node; it publishes this as JSON.

    :param address: name of the socket in the abstract namespace of Linux. It has a fixed form, so
        that an offer cannot direct a client to the socket of another program.
    :param client_secret: proves that the client could read the offer.
    :param robot_secret: proves that the socket is still that of the robot.
    :param services: the full ROS name of each service that the channel carries.
    :param request_bytes_max: the robot closes the connection on a larger request.
    """

    address: Annotated[str, msgspec.Meta(pattern=r'\Aswarm_consensus/[0-9a-f]{32}\Z')]
    client_secret: _Secret
    robot_secret: _Secret
    services: dict[str, str]
    request_bytes_max: int = REQUEST_BYTES_MAX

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


class UnitReader:
    """
    Reassembles units (requests or responses) from received packets.

    :param secret: the packet that the other side must send first.
    :ivar trusted: whether it has sent that packet.
    """

    def __init__(self, secret: bytes, unit_bytes_max: int) -> None:
        self.trusted = False
        self._secret = secret
        self._unit_bytes_max = unit_bytes_max
        self._assembler = UnitAssembler()
        self._chunks = 0
        self._last_call = 0

    def feed(self, packet: bytes) -> list[tuple[int, UnitKind, bytes]]:
        """
        Return the call, the kind and the data of each unit that a packet completes.

        :raises MalformedError: the secret is wrong, or a chunk is invalid.
        """
        if not self.trusted:
            if not hmac.compare_digest(packet, self._secret):
                raise MalformedError('the secret is wrong')
            self.trusted = True
            return []
        units = []
        for fragment in read_chunk(packet, self._chunks):
            if (size := len(fragment.data) + fragment.rest) > self._unit_bytes_max:
                raise MalformedError(
                    f'a message has {size} bytes, and the limit is {self._unit_bytes_max}'
                )
            if self._assembler.bytes and fragment.call != self._last_call:
                raise MalformedError('a message begins before the previous one is complete')
            self._last_call = fragment.call
            if (data := self._assembler.add(fragment)) is not None:
                units.append((fragment.call, fragment.kind, data))
        self._chunks += 1
        return units


class UnitWriter:
    """
    Sends a secret and then units to a non-blocking socket.

    :ivar units: the units that are not sent yet.
    """

    def __init__(self, connection: socket.socket, secret: bytes) -> None:
        self.units = UnitQueue(in_order=True)
        self._socket = connection
        self._packet = secret

    def flush(self) -> bool:
        """
        Send until the socket would block; return whether the queue is empty.

        :raises OSError: the connection has ended.
        """
        while self._packet or self.units:
            self._packet = self._packet or self.units.take_chunk(PACKET_BYTES_MAX)
            try:
                self._socket.send(self._packet, socket.MSG_NOSIGNAL)
            except BlockingIOError:
                return False
            self._packet = b''
        return True
