"""
The stop socket, on which `swarm stop` reaches the robots of its host before it has loaded ROS.

A robot binds a datagram socket with a local address (core/client/channel/local_addresses.py). A
datagram is never answered: the command then calls the service with the same request id, and reports
only that response.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
import re
import socket
import threading
import time

from swarm_consensus.core.client.channel.local_addresses import find_addresses, new_address

# A robot that was frozen must not stop the fleet long after the command has ended.
LIFETIME_NS = 5_000_000_000

_KIND = 'stop'
# The expiry on the monotonic clock in ns, and the request id.
_DATAGRAM = re.compile(rb'(\d{1,20}) ([!-~]{1,64})')
_READ_BYTES = 128


def send_local_stops(domain_id: int | None, named: Collection[str], request_id: str) -> list[str]:
    """
    Send a stop to the robots of this host, without blocking.

    :param domain_id: None is the domain of the environment.
    :param named: absolute namespaces of the robots; () for all.
    :returns: the namespaces to which it was sent. Whether they have stopped is unknown.
    """
    datagram = f'{time.monotonic_ns() + LIFETIME_NS} {request_id}'.encode()
    reached = {
        namespace
        for address, namespace in find_addresses(_KIND, domain_id)
        if (not named or namespace in named) and _send(datagram, address)
    }
    return sorted(reached)


def _send(datagram: bytes, address: str) -> bool:
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(datagram, socket.MSG_DONTWAIT, f'\0{address}')
    except OSError:
        # The robot has just ended, or does not read. The call of the service reports that.
        return False
    return True


class StopSocket:
    """
    A robot's stop socket, which a thread reads until `close`.

    :param on_stop: called in that thread with the request id of each stop.
    :param warn: called in that thread with the reason for dropping a datagram.
    :param failed: called with an unexpected error, which has ended the thread.
    :raises OSError: the socket cannot be created, or the namespace is too long for its name.
    """

    def __init__(
        self,
        domain_id: int,
        namespace: str,
        *,
        on_stop: Callable[[str], object],
        warn: Callable[[str], object],
        failed: Callable[[Exception], object],
    ) -> None:
        self.address = new_address(_KIND, domain_id, namespace)
        self._on_stop = on_stop
        self._warn = warn
        self._failed = failed
        self._is_closing = False
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        try:
            self._socket.bind(f'\0{self.address}')
        except OSError:
            self._socket.close()
            raise
        self._thread = threading.Thread(target=self._run, name='stop_socket', daemon=True)
        self._thread.start()

    def close(self) -> None:
        """End the thread and remove the socket."""
        self._is_closing = True
        # This wakes the thread.
        self._socket.shutdown(socket.SHUT_RDWR)
        self._thread.join()
        self._socket.close()

    def _run(self) -> None:
        try:
            while True:
                datagram = self._socket.recv(_READ_BYTES)
                if self._is_closing:
                    return
                self._handle(datagram)
        except Exception as error:  # noqa: BLE001 -- a broken invariant: the node stops
            self._failed(error)

    def _handle(self, datagram: bytes) -> None:
        fields = _DATAGRAM.fullmatch(datagram)
        if fields is None:
            self._warn('the stop socket has dropped a malformed request')
        elif int(fields[1]) < time.monotonic_ns():
            self._warn('the stop socket has dropped an expired request')
        else:
            self._on_stop(fields[2].decode())
