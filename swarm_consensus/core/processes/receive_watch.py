"""
Detects that DDS has stopped reading one of its sockets.

The receive threads of Fast DDS can deadlock, for example when a reader leaves while a message is
resent to it (Fast-DDS#6463). The node then still sends, but never receives again. Unlike a radio
outage, this leaves the same datagram at the head of a socket's queue.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
import ctypes
from pathlib import Path
import socket
import struct

# Consecutive checks that must find the same datagram. They are counted instead of timed, because a
# suspended process reads nothing either.
CHECKS = 5
# The ports of a domain (RTPS 9.6.2.3). DDS never reads the other sockets, from which it sends.
_PORT_BASE, _DOMAIN_PORTS = 7400, 250
_PEEK = socket.MSG_PEEK | socket.MSG_DONTWAIT
# A Python socket object would apply the default timeout to the descriptor. These calls do not
# block, so they keep the GIL.
_LIBC = ctypes.PyDLL(None)


class ReceiveWatch:
    """
    Watches the UDP sockets that this process has in a DDS domain.

    :param blocked: called by `check` with the reason, at most once for a socket.
    """

    def __init__(self, domain_id: int, blocked: Callable[[str], object]) -> None:
        first = _PORT_BASE + _DOMAIN_PORTS * domain_id
        self._ports = range(first, first + _DOMAIN_PORTS)
        self._blocked = blocked
        self._seen: Counter[tuple[int, bytes]] = Counter()

    def check(self) -> None:
        """Compare the unread datagrams with those of the last call."""
        self._seen = Counter({head: self._seen[head] + 1 for head in self._unread()})
        for (port, _), count in self._seen.items():
            if count == CHECKS:
                self._blocked(f'DDS no longer reads UDP port {port}, and may have lost other nodes')
                return

    def _unread(self) -> Iterator[tuple[int, bytes]]:
        for descriptor in open_descriptors():
            # The calls fail if it is no socket, is empty, or was closed meanwhile.
            address, data = ctypes.create_string_buffer(16), ctypes.create_string_buffer(256)
            if _LIBC.getsockname(descriptor, address, ctypes.byref(ctypes.c_uint(len(address)))):
                continue
            family, port = struct.unpack_from('HH', address.raw)
            if family == socket.AF_INET and socket.ntohs(port) in self._ports:
                if _LIBC.recv(descriptor, data, ctypes.c_size_t(len(data)), _PEEK) > 0:
                    if data.raw.startswith(b'RTPS'):
                        yield socket.ntohs(port), data.raw


def open_descriptors() -> list[int]:
    """Return the file descriptors of this process; none on systems other than Linux."""
    return [int(each.name) for each in Path('/proc/self/fd').glob('*')]
