"""
Lets DDS discover static peers whose names resolve late, or to a new address, without a restart.

The middleware resolves ROS_STATIC_PEERS once, and Fast DDS creates no participant if a name fails.
So it gets only addresses, and as one more peer a loopback address on which this process listens.
The participant's announcements arrive there, and are forwarded to the current addresses of the
names. An announcement contains the participant's own addresses, so the peer answers it directly.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache
import ipaddress
import os
import socket
import threading
import time

from swarm_consensus.core.ros.processes.host_names import HostNames, is_host_name
from swarm_consensus.core.ros.processes.middleware import PEER_PARTICIPANTS

VARIABLE = 'ROS_STATIC_PEERS'
# An older announcement may be that of a participant that no longer exists.
_FRESH_S = 10.0
_ENVIRONMENT_LOCK = threading.Lock()


def static_peers() -> tuple[str, ...]:
    """Return the static peers of this process's ROS graph."""
    return tuple(filter(None, os.environ.get(VARIABLE, '').split(';')))


def discovery_ports(domain: int) -> range:
    """Return the unicast discovery ports of a host's first participants (RTPS 2.5, 9.6.2.3)."""
    first = 7410 + 250 * domain
    return range(first, min(first + 2 * PEER_PARTICIPANTS, 1 << 16), 2)


class AnnouncementForwarder:
    """
    Forwards the announcements of this process's participants in one domain.

    :ivar peers: the static peers to give to DDS, all without names.
    """

    def __init__(self, peers: tuple[str, ...], domain: int) -> None:
        self._ports = discovery_ports(domain)
        self._latest = b'', 0.0
        self.peers: tuple[str, ...] = ()
        self._names = HostNames(peers, self._resend_announcements)
        # DDS announces itself to these. That also works with a profile that probes too few ports
        # to reach the listener.
        self._names.wait()
        self.peers = (*(x for x in peers if not is_host_name(x)), *self._names.addresses())
        if listener := _bind_listener(self._ports):
            self.peers += (listener.getsockname()[0],)
            threading.Thread(target=self._run, args=(listener,), name='peers', daemon=True).start()

    def _run(self, listener: socket.socket) -> None:
        while True:
            self._latest = listener.recv(1 << 16), time.monotonic()
            self._resend_announcements()

    def _resend_announcements(self) -> None:
        announcement, at_s = self._latest
        if not announcement or time.monotonic() - at_s > _FRESH_S:
            return
        for address in set(self._names.addresses()).difference(self.peers):
            # Datagrams for an unreachable host fill a socket's buffer, so each host gets its own.
            # Errors are packet loss: the next announcement is the retry.
            with suppress(OSError), socket.socket(type=socket.SOCK_DGRAM) as sender:
                for port in self._ports:
                    sender.sendto(announcement, socket.MSG_DONTWAIT, (address, port))


def _bind_listener(ports: range) -> socket.socket | None:
    """Bind the last free port; None if participants have taken all, or loopback is down."""
    # With an address for each process, all of them share one port, and leave the rest to DDS.
    address = str(ipaddress.IPv4Address('127.128.0.0') + int.from_bytes(os.urandom(3)) // 4)
    listener = socket.socket(type=socket.SOCK_DGRAM)
    for port in reversed(ports):
        with suppress(OSError):
            listener.bind((address, port))
            return listener
    listener.close()
    return None


# A forwarder lasts as long as the process, and serves all contexts with the same settings.
_forwarder = cache(AnnouncementForwarder)


@contextmanager
def resolved_peers(domain: int | None = None) -> Iterator[None]:
    """
    Replace the names in ROS_STATIC_PEERS while a ROS context is initialized.

    :param domain: of that context; None uses ROS_DOMAIN_ID.
    """
    with _ENVIRONMENT_LOCK:
        peers = static_peers()
        named = os.environ.get('ROS_DOMAIN_ID', '').strip()
        if not any(map(is_host_name, peers)):
            yield
            return
        if domain is None:
            # ROS itself reports an invalid domain.
            domain = int(named) if named.isdecimal() else 0
        given = os.environ[VARIABLE]
        os.environ[VARIABLE] = ';'.join(_forwarder(peers, domain).peers)
        try:
            yield
        finally:
            # Child processes and a restart need the names.
            os.environ[VARIABLE] = given
