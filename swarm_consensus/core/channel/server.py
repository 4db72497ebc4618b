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

from swarm_consensus.core.base.calls import HELD_BYTES_MAX, CallStatus
from swarm_consensus.core.base.values import value
from swarm_consensus.core.channel.wire import (
    HEADER,
    REQUEST_BYTES_MAX,
    SECRET_BYTES,
    CallReader,
    ChannelOffer,
)
from swarm_consensus.core.transport.errors import MalformedError

CLIENTS_MAX = 64
# A client is not read above these: its open calls, and their bytes plus its unread responses.
OPEN_CALLS_MAX = 2048
PAUSE_BYTES = 4 << 20
_READ_BYTES = 1 << 16
# Pause after `accept` has failed, for example for lack of file descriptors.
_ACCEPT_PAUSE_S = 0.1


class _Client:
    """The connection of one client."""

    def __init__(self, connection: socket.socket, secret: bytes) -> None:
        self.socket = connection
        self.reader = CallReader(secret, REQUEST_BYTES_MAX)
        self.unsent = bytearray()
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
        handle: Callable[[IncomingCall, int, bytes], None],
        warn: Callable[[str], object],
        failed: Callable[[Exception], object],
    ) -> None:
        self.offer = ChannelOffer(
            f'swarm_consensus/{os.urandom(16).hex()}',
            os.urandom(SECRET_BYTES),
            os.urandom(SECRET_BYTES),
            dict(services),
        )
        self._handle, self._warn, self._failed = handle, warn, failed
        self._listener = socket.create_server(f'\0{self.offer.address}', family=socket.AF_UNIX)
        self._listener.setblocking(False)
        self._poll = select.epoll()
        self._poll.register(self._listener, select.EPOLLIN)
        self._lock = threading.RLock()
        self._clients: dict[int, _Client] = {}
        self._unflushed: set[_Client] = set()
        self._unsent_bytes = 0
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._run, name='channel', daemon=True)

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
        self._poll.close()

    def respond(self, call: IncomingCall, status: CallStatus, payload: bytes) -> None:
        """End a call; the next `flush` sends the response."""
        client = call.client
        with self._lock:
            if client.closed:
                return
            client.open_calls -= 1
            client.open_bytes -= call.size
            self._queue(client, HEADER.pack(len(payload), call.number, status) + payload)

    def flush(self) -> None:
        """Send as much of the responses as the sockets take."""
        if self._unflushed:
            with self._lock:
                while self._unflushed:
                    self._write(self._unflushed.pop())

    def _queue(self, client: _Client, data: bytes) -> None:
        client.unsent += data
        self._unflushed.add(client)
        self._unsent_bytes += len(data)
        while self._unsent_bytes > HELD_BYTES_MAX:
            slowest = max(self._clients.values(), key=lambda each: len(each.unsent))
            self._disconnect(slowest, f'it has not read {len(slowest.unsent)} bytes of responses')

    def _write(self, client: _Client) -> None:
        """Send without blocking, and choose the events to wait for."""
        if client.closed:
            return
        if client.unsent:
            try:
                sent = client.socket.send(client.unsent, socket.MSG_NOSIGNAL)
            except BlockingIOError:
                sent = 0
            except OSError:
                self._disconnect(client)
                return
            del client.unsent[:sent]
            self._unsent_bytes -= sent
        events = select.EPOLLOUT if client.unsent else 0
        if (
            client.open_calls < OPEN_CALLS_MAX
            and client.open_bytes + len(client.unsent) < PAUSE_BYTES
        ):
            events |= select.EPOLLIN
        if events != client.events:
            client.events = events
            self._poll.modify(client.socket, events)

    def _disconnect(self, client: _Client, reason: str = '') -> None:
        """End a connection. Only the thread closes a socket, since it may be reading from it."""
        if not client.closed:
            client.closed = True
            self._unsent_bytes -= len(client.unsent)
            client.unsent.clear()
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
                    if client is None:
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
                stranger = next((x for x in self._clients.values() if not x.reader.trusted), None)
                if stranger is None:
                    connection.close()
                    return
                self._remove(stranger)
            connection.setblocking(False)
            self._clients[connection.fileno()] = _Client(connection, self.offer.client_secret)
            self._poll.register(connection, select.EPOLLIN)

    def _read(self, client: _Client) -> None:
        try:
            data = client.socket.recv(_READ_BYTES)
        except OSError:
            data = b''
        if not data:
            self._remove(client)
            return
        was_trusted = client.reader.trusted
        try:
            calls = list(client.reader.feed(data))
        except MalformedError as error:
            self._remove(client, str(error))
            return
        with self._lock:
            if client.reader.trusted and not was_trusted:
                self._queue(client, self.offer.robot_secret)
            client.open_calls += len(calls)
            client.open_bytes += sum([len(payload) for _, _, payload in calls])
            self._write(client)
        for number, endpoint, payload in calls:
            self._handle(IncomingCall(client, number, len(payload)), endpoint, payload)
