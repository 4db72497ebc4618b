"""A client's socket of the local channel, watched by an event loop."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
import socket

from swarm_consensus.core.base.calls import HELD_BYTES_MAX, ITEM_BYTES_MAX, CallStatus
from swarm_consensus.core.client.channel.wire import (
    LARGE_REQUEST_BYTES_MAX,
    PACKET_BYTES_MAX,
    REQUEST_BYTES_MAX,
    ChannelOffer,
    UnitReader,
    UnitWriter,
)
from swarm_consensus.core.radio.wire.chunks import OPENING, UnitKind, end_unit

# Calls in one write at most, so that the robot starts on a burst while the rest is encoded.
_CALLS_TOGETHER = 64
# Bound of the unsent bytes while they include a large request.
_LARGE_HELD_BYTES_MAX = 4 * LARGE_REQUEST_BYTES_MAX


class ChannelSocket:
    """
    One connection to a robot. No method blocks; the caller holds a lock.

    :param watching_loop: returns the loop; called only if the robot is reachable.
    :param ready: called in the loop when there may be something to read or to write.
    :raises OSError: the robot is on another host, or is gone.
    :ivar open_calls: the calls that the robot has not ended, including those that were cancelled.
    """

    def __init__(
        self,
        offer: ChannelOffer,
        watching_loop: Callable[[], asyncio.AbstractEventLoop],
        ready: Callable[[], object],
    ) -> None:
        self.offer = offer
        self.reader = UnitReader(offer.robot_secret, ITEM_BYTES_MAX)
        self.open_calls = 0
        self._ready = ready
        self._queued = 0
        self._is_write_blocked = False
        # Ends of calls that were not sent; `receive` returns them like those of the robot.
        self._ends: list[tuple[int, UnitKind, bytes]] = []
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._writer = UnitWriter(self._socket, offer.client_secret)
        try:
            self._socket.setblocking(False)
            self._socket.connect(f'\0{offer.address}')
        except OSError:
            self._socket.close()
            raise
        self._loop = watching_loop()
        self._call_in_loop(self._loop.add_reader, self._socket.fileno(), ready)
        self.flush()

    def send(self, number: int, endpoint: int, payload: bytes, *, gather: bool) -> None:
        """
        Send a call.

        :param gather: wait for the other calls of this iteration of the loop; only in its thread.
        """
        if len(payload) > self.offer.request_bytes_max:
            reason = f'the robot accepts at most {self.offer.request_bytes_max} bytes'
            self._ends.append((number, UnitKind.END, end_unit(CallStatus.REFUSED, reason)))
            self._call_in_loop(self._ready)
            return
        self._writer.units.put(number, UnitKind.OPEN, OPENING.pack(endpoint, 0) + payload)
        self._queued += 1
        self.open_calls += 1
        if self._is_overfull():
            # The robot has stopped reading. Disconnect, so the calls fall back to its services.
            self._abort()
        elif not gather or self._queued >= _CALLS_TOGETHER:
            self.flush()
        elif self._queued == 1:
            self._loop.call_soon(self._ready)

    def _is_overfull(self) -> bool:
        units = self._writer.units
        if units.bytes <= HELD_BYTES_MAX:
            return False
        has_large = any(size > REQUEST_BYTES_MAX for size in units.backlog.values())
        return not has_large or units.bytes > _LARGE_HELD_BYTES_MAX

    def flush(self) -> None:
        """Write as much as the socket takes."""
        self._queued = 0
        try:
            is_full = not self._writer.flush()
        except OSError:
            self._abort()
            return
        if self._is_write_blocked != is_full:
            self._is_write_blocked = is_full
            if self._is_write_blocked:
                self._call_in_loop(self._loop.add_writer, self._socket.fileno(), self._ready)
            else:
                self._call_in_loop(self._loop.remove_writer, self._socket.fileno())

    def _abort(self) -> None:
        """End the connection; `receive` then reports that."""
        self._writer.units.clear()
        self._socket.shutdown(socket.SHUT_RDWR)

    def receive(self) -> list[tuple[int, UnitKind, bytes]] | None:
        """
        Read one packet and return the units that it completes; None if no packet has arrived.

        :raises OSError: the connection has ended.
        :raises MalformedError: the packet is invalid.
        """
        if self._ends:
            ends = self._ends
            self._ends = []
            return ends
        try:
            packet = self._socket.recv(PACKET_BYTES_MAX)
        except BlockingIOError:
            return None
        if not packet:
            raise ConnectionResetError('the robot has closed the local channel')
        units = self.reader.feed(packet)
        self.open_calls -= len(units)
        return units

    def close(self) -> None:
        """Close the socket, once the loop no longer watches it."""

        def close() -> None:
            self._loop.remove_reader(self._socket.fileno())
            self._loop.remove_writer(self._socket.fileno())
            self._socket.close()

        if not self._call_in_loop(close):
            self._socket.close()

    def _call_in_loop(self, callback: Callable[..., object], *arguments: object) -> bool:
        """Schedule a callback; return False if the program has closed its loop."""
        try:
            self._loop.call_soon_threadsafe(callback, *arguments)
        except RuntimeError:
            return False
        return True
