"""The UDP sockets of the probes. They need no privileges, and one thread serves them all."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
import selectors
import socket
import struct
import time
from typing import NamedTuple

Address = tuple[str, int]

# From ip(7); the module `socket` of Python 3.11 lacks them.
IP_RECVERR, _IP_MTU = 11, 14
# The start of `struct sock_extended_err`: errno, origin, ICMP type and code.
_ERROR = struct.Struct('IBBB')
_FROM_ICMP, _DESTINATION_UNREACHABLE = 2, 3
# Only the start of a datagram is needed.
_READ_BYTES = 64
# The limit keeps a flood on one socket from delaying the doctor.
_READS_MAX = 100


class HostRoute(NamedTuple):
    """This machine's address on the way to a host, and the MTU of that way as far as known."""

    source: str
    mtu: int


def route_to(address: str) -> HostRoute:
    """
    Look up a route; no packet is sent.

    :raises OSError: there is none.
    """
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.connect((address, 1))
        return HostRoute(probe.getsockname()[0], probe.getsockopt(socket.IPPROTO_IP, _IP_MTU))


def icmp_errors(udp: socket.socket) -> Iterator[tuple[int, int]]:
    """Yield the port and the code of each `destination unreachable`; needs `IP_RECVERR`."""
    with suppress(BlockingIOError):
        for _ in range(_READS_MAX):
            _, messages, _, destination = udp.recvmsg(0, 256, socket.MSG_ERRQUEUE)
            for _, _, data in messages:
                _, origin, kind, code = _ERROR.unpack_from(data)
                if (origin, kind) == (_FROM_ICMP, _DESTINATION_UNREACHABLE):
                    yield destination[1], code


def datagrams(udp: socket.socket) -> Iterator[tuple[bytes, str]]:
    """Yield the start and the source address of each datagram that has arrived."""
    # Besides an empty queue, this is an ICMP error, which `icmp_errors` also returns.
    with suppress(OSError):
        for _ in range(_READS_MAX):
            data, (source, _) = udp.recvfrom(_READ_BYTES)
            yield data, source


class Sockets(ExitStack):
    """Owns sockets that never block, and calls their readers."""

    def __init__(self) -> None:
        super().__init__()
        self._selector = self.enter_context(selectors.DefaultSelector())

    def udp(self, read: Callable[[socket.socket], None]) -> socket.socket:
        """Return a new socket, for which `wait` calls `read`."""
        udp = self.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        udp.setblocking(False)
        self._selector.register(udp, selectors.EVENT_READ, read)
        return udp

    def wait(self, seconds: float) -> None:
        """Read the sockets for some time."""
        end_s = time.monotonic() + seconds
        while True:
            for key, _ in self._selector.select(max(0.0, end_s - time.monotonic())):
                key.data(key.fileobj)
            if time.monotonic() >= end_s:
                return
