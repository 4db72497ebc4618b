"""
Whether this host has come to addresses that DDS does not know.

Fast DDS and Cyclone DDS look at the network interfaces when their participant is made, and never
again: a robot whose nodes start before its Wi-Fi has an address would stay deaf for ever.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
import fcntl
import os
import socket
import struct
from typing import Protocol

from rclpy.clock import Clock, ClockType
from rclpy.timer import Timer

from swarm_consensus.composition import cyclone, middleware

LOOK_S = 2.0
# An address must be there, and the node alone, at so many looks in a row: a DHCP client may yet
# change its mind.
LOOKS = 2

# Of netdevice(7): the flags and the address of an interface.
_SIOCGIFFLAGS, _SIOCGIFADDR = 0x8913, 0x8915
_UP, _LOOPBACK, _RUNNING = 0x1, 0x8, 0x40
_REQUEST = struct.Struct('16s16s')
_FLAGS = struct.Struct('H')
# Where in the answer the address stands, behind its family and a port.
_ADDRESS = slice(20, 24)


def host_addresses() -> frozenset[str]:
    """Return the first IPv4 address of each interface that works and is not the loopback."""
    found = set()
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asked:
        for _, name in socket.if_nameindex():
            request = _REQUEST.pack(name.encode(), b'')
            try:
                (flags,) = _FLAGS.unpack_from(
                    fcntl.ioctl(asked, _SIOCGIFFLAGS, request), len(request) // 2
                )
                answer = fcntl.ioctl(asked, _SIOCGIFADDR, request)
            except OSError:
                # It has none, or went while we looked.
                continue
            if flags & _UP and flags & _RUNNING and not flags & _LOOPBACK:
                found.add(socket.inet_ntoa(answer[_ADDRESS]))
    return frozenset(found)


def reaches_out() -> bool:
    """Return whether DDS is to reach other hosts, by the environment."""
    wanted = os.environ.get('ROS_AUTOMATIC_DISCOVERY_RANGE', '').upper()
    if wanted == 'OFF' or os.environ.get('ROS_LOCALHOST_ONLY') == '1':
        return False
    if middleware.asks_this_host_alone():
        return False
    return wanted != 'LOCALHOST' or bool(os.environ.get('ROS_STATIC_PEERS'))


@contextmanager
def loopback_too() -> Iterator[None]:
    """
    Have Cyclone DDS use the loopback beside the network, in participants that are made meanwhile.

    Else nodes of this host that started before the network did would not be heard.
    """
    # Without a network it is on the loopback by itself, and does not start where told so twice.
    if not (reaches_out() and host_addresses()):
        yield
        return
    given = os.environ.get('CYCLONEDDS_URI', '')
    os.environ['CYCLONEDDS_URI'] = cyclone.with_loopback(given)
    try:
        yield
    finally:
        # The process may begin anew, and without a network then.
        os.environ['CYCLONEDDS_URI'] = given


class RestartableNode(Protocol):
    """A node whose process can begin anew."""

    def start_anew(self, reason: str) -> None:
        """End, and have the process begin anew."""

    def restart_or_ask(self, reason: str) -> None:
        """Restart if that loses no state, else ask the operator to."""

    def create_timer(self, period: float, callback: Callable[[], None], *, clock: Clock) -> Timer:
        """Create a timer."""

    def destroy_timer(self, timer: Timer) -> object:
        """Destroy a timer."""


class AddressWatch:
    """
    Restarts a node that is alone after its host got a new address.

    A node that still hears its peers keeps running: after a restart it hears the older nodes of its
    host only if they have an address in common. So a robot restarts in two steps: consensus_node
    when it has lost the other robots, then each node that has lost consensus_node.

    :param node: begins anew.
    :param known: the addresses that there were when its participant was made.
    :param is_alone: whether it hears nobody whom it is there for.
    :param missed: what is the matter then, for people: 'no other robot is heard'.
    :param look: returns the addresses that there are.
    """

    def __init__(
        self,
        node: RestartableNode,
        known: frozenset[str],
        is_alone: Callable[[], bool],
        missed: str,
        look: Callable[[], frozenset[str]] = host_addresses,
    ) -> None:
        self._node = node
        self._known = known
        self._is_alone = is_alone
        self._missed = missed
        self._look = look
        self._seen: frozenset[str] = frozenset()
        self._looks = 0
        self._told: frozenset[str] = frozenset()
        steady = Clock(clock_type=ClockType.STEADY_TIME)
        self._timer: Timer = node.create_timer(LOOK_S, self.look, clock=steady)

    def close(self) -> None:
        """Look no more."""
        self._node.destroy_timer(self._timer)

    def look(self) -> None:
        """Look whether there are other addresses now."""
        now = self._look()
        new = now - self._known
        # A neighbour that begins anew is away for a moment, and no reason to do so too.
        alone = bool(new) and self._is_alone()
        self._looks = self._looks + 1 if alone and now == self._seen else int(alone)
        self._seen = now
        if self._looks < LOOKS:
            return
        if self._known <= now:
            self._node.start_anew(
                f'this host has come to {_listed(new)} and {self._missed}: DDS looks for '
                'addresses at start alone, so this node begins anew'
            )
        elif now != self._told:
            self._told = now
            others = '' if now & self._known else ' (your own ROS nodes here need a restart, too)'
            self._node.restart_or_ask(
                f'this host is at {_listed(now)} now and was at {_listed(self._known)}{others}, '
                f'and {self._missed}'
            )


def _listed(addresses: frozenset[str]) -> str:
    return ', '.join(sorted(addresses))
