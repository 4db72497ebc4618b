"""
The robot's socket of the local channel.

One thread accepts clients and reads their calls. The thread that has a response writes it, and
never blocks: the rest waits in a buffer. A client is not read while it has too many open calls or
unread responses, and it is disconnected if the responses exceed their bound. It then repeats its
open calls at the services.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
import os
import select
import socket
import threading

from swarm_consensus.core.base.calls import HELD_BYTES_MAX
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.channel.wire import (
    LARGE_REQUEST_BYTES_MAX,
    PACKET_BYTES_MAX,
    REQUEST_BYTES_MAX,
    SECRET_BYTES,
    ChannelOffer,
    UnitReader,
    UnitWriter,
)
from swarm_consensus.core.radio.wire.chunks import OPENING, UnitKind
from swarm_consensus.core.radio.wire.errors import MalformedError

CLIENTS_MAX = 64
# A client is not read above these: its open calls, and their bytes plus its unread responses.
OPEN_CALLS_MAX = 2048
PAUSE_BYTES = 4 << 20
# Pause after `accept` has failed, for example for lack of file descriptors.
_ACCEPT_PAUSE_S = 0.1


class _Client:
    """The connection of one client."""

    def __init__(self, connection: socket.socket, offer: ChannelOffer) -> None:
        self.socket = connection
        self.reader = UnitReader(offer.client_secret, OPENING.size + offer.request_bytes_max)
        self.writer = UnitWriter(connection, offer.robot_secret)
        self.unsent_bytes = 0
        self.open_calls = 0
        self.open_bytes = 0
        self.events = select.EPOLLIN
        self.closed = False


@value
class IncomingCall:
    """A call that awaits its response."""

    client: _Client
    number: int
    size: int


class ChannelServer:
    """
    Listens on a new socket until `close`; all methods are thread-safe.

    :param services: see `ChannelOffer`.
    :param handle: called in the server's thread with each call, its endpoint and its payload.
    :param warn: reports why a client was disconnected.
    :param failed: called with an unexpected error, which has ended the thread.
    :raises OSError: the socket cannot be created.
    """

    def __init__(
        self,
        services: Mapping[str, str],
        handle: Callable[[IncomingCall, int, memoryview], None],
        warn: Callable[[str], object],
        failed: Callable[[Exception], object],
    ) -> None:
        self.offer = ChannelOffer(
            f'swarm_consensus/{os.urandom(16).hex()}',
            os.urandom(SECRET_BYTES),
            os.urandom(SECRET_BYTES),
            dict(services),
            LARGE_REQUEST_BYTES_MAX,
        )
        self._handle = handle
        self._warn = warn
        self._failed = failed
        self._listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._listener.bind(f'\0{self.offer.address}')
        self._listener.listen()
        self._listener.setblocking(False)
        self._poll = select.epoll()
        self._poll.register(self._listener, select.EPOLLIN)
        self._offering: socket.socket | None = None
        self._lock = threading.RLock()
        self._clients: dict[int, _Client] = {}
        self._unflushed: set[_Client] = set()
        self._unsent_bytes = 0
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._run, name='channel', daemon=True)

    def offer_at(self, address: str) -> None:
        """Before `start`: give the offer to each connection to an address; may raise OSError."""
        self._offering = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._offering.bind(f'\0{address}')
        self._offering.listen()
        self._offering.setblocking(False)
        self._poll.register(self._offering, select.EPOLLIN)

    def start(self) -> None:
        """Start serving."""
        self._thread.start()

    def close(self) -> None:
        """Disconnect all clients and end the thread; open calls get no response."""
        self._closing.set()
        # This wakes the thread.
        self._listener.shutdown(socket.SHUT_RDWR)
        self._thread.join()
        with self._lock:
            for client in tuple(self._clients.values()):
                self._remove(client)
        self._listener.close()
        if self._offering is not None:
            self._offering.close()
        self._poll.close()

    def respond(self, call: IncomingCall, kind: UnitKind, data: bytes) -> None:
        """End a call with its only item, or with an end; the next `flush` sends that unit."""
        client = call.client
        with self._lock:
            if client.closed:
                return
            client.open_calls -= 1
            client.open_bytes -= call.size
            client.writer.units.put(call.number, kind, data)
            self._count_unsent(client, client.writer.units.bytes)
            self._unflushed.add(client)
            while self._unsent_bytes > HELD_BYTES_MAX:
                slowest = max(self._clients.values(), key=lambda client: client.unsent_bytes)
                reason = f'the client has not read {slowest.unsent_bytes} bytes of responses'
                self._disconnect(slowest, reason)

    def flush(self) -> None:
        """Send as much of the responses as the sockets take."""
        if self._unflushed:
            with self._lock:
                while self._unflushed:
                    self._write(self._unflushed.pop())

    def _count_unsent(self, client: _Client, unsent_bytes: int) -> None:
        self._unsent_bytes += unsent_bytes - client.unsent_bytes
        client.unsent_bytes = unsent_bytes

    def _write(self, client: _Client) -> None:
        """Send without blocking, and choose the events to wait for."""
        # The first packet is the robot's secret, which only a trusted client may get.
        if client.closed or not client.reader.trusted:
            return
        try:
            events = 0 if client.writer.flush() else select.EPOLLOUT
        except OSError:
            self._disconnect(client)
            return
        self._count_unsent(client, client.writer.units.bytes)
        if (
            client.open_calls < OPEN_CALLS_MAX
            and client.open_bytes + client.unsent_bytes < PAUSE_BYTES
        ):
            events |= select.EPOLLIN
        if events != client.events:
            client.events = events
            self._poll.modify(client.socket, events)

    def _disconnect(self, client: _Client, reason: str = '') -> None:
        """End a connection. Only the thread closes a socket, since it may be reading from it."""
        if not client.closed:
            client.closed = True
            client.writer.units.clear()
            self._count_unsent(client, 0)
            client.socket.shutdown(socket.SHUT_RDWR)
            if reason:
                self._warn(f'a client of the local channel was disconnected: {reason}')

    def _remove(self, client: _Client, reason: str = '') -> None:
        with self._lock:
            self._disconnect(client, reason)
            del self._clients[client.socket.fileno()]
            self._poll.unregister(client.socket)
            client.socket.close()

    # -- in the thread -----------------------------------------------------------------------------

    def _run(self) -> None:
        try:
            while not self._closing.is_set():
                is_waiting = False
                for descriptor, events in self._poll.poll(-1, CLIENTS_MAX + 1):
                    client = self._clients.get(descriptor)
                    if self._offering is not None and descriptor == self._offering.fileno():
                        self._give_offer(self._offering)
                    elif client is None:
                        is_waiting = True
                    elif client.closed or events & (select.EPOLLHUP | select.EPOLLERR):
                        self._remove(client)
                    elif events & select.EPOLLIN:
                        self._read(client)
                    else:
                        with self._lock:
                            self._write(client)
                # Accept last: a new socket may reuse the descriptor of an event above.
                if is_waiting and not self._closing.is_set():
                    self._accept()
        except Exception as error:  # noqa: BLE001 -- a broken invariant: the node stops
            self._failed(error)

    def _give_offer(self, listener: socket.socket) -> None:
        try:
            with listener.accept()[0] as connection:
                flags = socket.MSG_DONTWAIT | socket.MSG_NOSIGNAL
                connection.send(self.offer.to_text().encode(), flags)
        except BrokenPipeError:
            # The command has given up, and uses ROS.
            return
        except OSError as error:
            if not self._closing.wait(_ACCEPT_PAUSE_S):
                self._warn(f'the local channel cannot give its offer: {error}')

    def _accept(self) -> None:
        try:
            connection, _ = self._listener.accept()
        except OSError as error:
            if not self._closing.wait(_ACCEPT_PAUSE_S):
                self._warn(f'the local channel cannot accept a client: {error}')
            return
        with self._lock:
            if len(self._clients) >= CLIENTS_MAX:
                # Connections without the secret must not keep clients out.
                untrusted = next(
                    (client for client in self._clients.values() if not client.reader.trusted), None
                )
                if untrusted is None:
                    connection.close()
                    return
                self._remove(untrusted)
            connection.setblocking(False)
            self._clients[connection.fileno()] = _Client(connection, self.offer)
            self._poll.register(connection, select.EPOLLIN)

    def _read(self, client: _Client) -> None:
        try:
            data = client.socket.recv(PACKET_BYTES_MAX)
        except OSError:
            data = b''
        if not data:
            self._remove(client)
            return
        try:
            units = client.reader.feed(data)
            if any(
                kind is not UnitKind.OPEN or len(unit) < OPENING.size for _, kind, unit in units
            ):
                raise MalformedError('the first message of a call is not a request')
        except MalformedError as error:
            self._remove(client, str(error))
            return
        with self._lock:
            client.open_calls += len(units)
            client.open_bytes += sum([_counted_bytes(opening) for _, _, opening in units])
            self._write(client)
        for number, _, opening in units:
            endpoint, _ = OPENING.unpack_from(opening)
            call = IncomingCall(client, number, _counted_bytes(opening))
            self._handle(call, endpoint, memoryview(opening)[OPENING.size :])


def _counted_bytes(opening: bytes) -> int:
    """
    Return how much a call counts towards `PAUSE_BYTES`.

    One large request must not hold up the client's other calls, such as lease renewals; two do.
    """
    return len(opening) if len(opening) <= OPENING.size + REQUEST_BYTES_MAX else PAUSE_BYTES // 2
