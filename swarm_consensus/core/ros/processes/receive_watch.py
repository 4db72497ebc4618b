"""
Detects that DDS has stopped reading one of its sockets.

A node with Fast DDS 3.2.2 was seen to send, but never to receive again. The cause is unknown, so
the node saves its stacks before it restarts. Unlike a radio outage, a blocked receive thread leaves
the same datagram at the head of a socket's queue.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
import ctypes
import socket

from swarm_consensus.core.ros.processes.domains import dds_ports
from swarm_consensus.core.ros.sockets.udp_sockets import udp_sockets

PERIOD_S = 3.0
# Consecutive checks that must find the same datagram. They are counted instead of timed, because a
# suspended process reads nothing either.
CHECKS = 5
# Two datagrams count as the same if this many of their first bytes are equal.
_PEEK_BYTES = 256
_PEEK = socket.MSG_PEEK | socket.MSG_DONTWAIT
# A Python socket object would apply the default timeout to the descriptor. The call does not
# block, so it keeps the GIL.
_LIBC = ctypes.PyDLL(None)


class ReceiveWatch:
    """
    Watches the UDP sockets that this process has in a DDS domain.

    :param blocked: called by `check` with the reason, at most once for a socket.
    """

    def __init__(self, domain_id: int, blocked: Callable[[str], object]) -> None:
        self.period_s = PERIOD_S
        # Sockets on other ports only send, so an unread datagram there is no fault.
        self._ports = dds_ports(domain_id)
        self._on_blocked = blocked
        # For each port and unread datagram, the number of consecutive checks that found it.
        self._seen: Counter[tuple[int, bytes]] = Counter()

    def check(self) -> None:
        """Compare the unread datagrams with those of the last call."""
        self._seen = Counter({head: self._seen[head] + 1 for head in self._unread_datagrams()})
        for (port, _), count in self._seen.items():
            if count == CHECKS:
                self._on_blocked(
                    f'DDS no longer reads UDP port {port}, and may have lost other nodes'
                )
                return

    def _unread_datagrams(self) -> Iterator[tuple[int, bytes]]:
        """Yield the port and the first queued datagram of each DDS socket that has one."""
        for descriptor, port in udp_sockets():
            if port in self._ports:
                head = _peek(descriptor)
                if head.startswith(b'RTPS'):
                    yield port, head


def _peek(descriptor: int) -> bytes:
    """Return the start of a socket's first datagram, which stays queued; b'' if there is none."""
    data = ctypes.create_string_buffer(_PEEK_BYTES)
    received = _LIBC.recv(descriptor, data, ctypes.c_size_t(_PEEK_BYTES), _PEEK)
    return data.raw if received > 0 else b''
