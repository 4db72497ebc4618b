"""
Detection of new host addresses that DDS does not know.

Fast DDS and Cyclone DDS read the network interfaces only when the participant is created. A robot
whose nodes start before its Wi-Fi has an address would never reach its peers.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterator
from contextlib import contextmanager
import fcntl
import os
import socket
import struct
from typing import Protocol

from rclpy.clock import Clock, ClockType
from rclpy.timer import Timer

from swarm_consensus.core.ros.patches.machine_id import replace_machine_id
from swarm_consensus.core.ros.processes import cyclone, middleware
from swarm_consensus.core.ros.processes.middleware import names_interface

LOOK_S = 2.0
# Consecutive checks that must find a new address and no peers: a DHCP client may still change the
# address.
LOOKS = 2

# netdevice(7) ioctls that read the flags and the address of an interface.
_SIOCGIFFLAGS = 0x8913
_SIOCGIFADDR = 0x8915
_SIOCGIFCONF = 0x8912
_UP = 0x1
_LOOPBACK = 0x8
_RUNNING = 0x40
_REQUEST = struct.Struct('16s16s')
# `struct ifconf`, and the `struct ifreq` of its list: a label, and an IPv4 address in a union.
_LIST = struct.Struct('iP')
_LISTED = struct.Struct(f'16s4x4s{2 * struct.calcsize("P")}x')
_ADDRESSES_MAX = 1024
_FLAGS = struct.Struct('H')
# Position of the address in the result, after the family and the port.
_ADDRESS = slice(20, 24)


def host_addresses() -> frozenset[str]:
    """Return the first IPv4 address of each running interface except loopback."""
    return frozenset(interface_addresses().values())


def interface_addresses() -> dict[str, str]:
    """Like `host_addresses`, by the name of the interface."""
    found = {}
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asked:
        for _, name in socket.if_nameindex():
            request = _REQUEST.pack(name.encode(), b'')
            try:
                (flags,) = _FLAGS.unpack_from(
                    fcntl.ioctl(asked, _SIOCGIFFLAGS, request), len(request) // 2
                )
                answer = fcntl.ioctl(asked, _SIOCGIFADDR, request)
            except OSError:
                # The interface has no address or was just removed.
                continue
            if flags & _UP and flags & _RUNNING and not flags & _LOOPBACK:
                found[name] = socket.inet_ntoa(answer[_ADDRESS])
    return found


def addresses_except(interface: str) -> frozenset[str]:
    """Return all IPv4 addresses but those of loopback and of one interface, by name or address."""
    entries = array('B', bytes(_ADDRESSES_MAX * _LISTED.size))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asked:
        answer = fcntl.ioctl(
            asked, _SIOCGIFCONF, _LIST.pack(len(entries), entries.buffer_info()[0])
        )
    size, _ = _LIST.unpack(answer)
    found = set()
    for label, packed in _LISTED.iter_unpack(entries[:size]):
        name = os.fsdecode(label.partition(b'\0')[0])
        address = socket.inet_ntoa(packed)
        is_inside = interface in (name, name.partition(':')[0], address)
        if not is_inside and not address.startswith('127.'):
            found.add(address)
    return frozenset(found)


def distinguish_host() -> None:
    """Let Fast DDS tell cloned hosts apart; call this before a participant exists."""
    if names_interface():
        replace_machine_id(host_addresses)


def reaches_other_hosts() -> bool:
    """Return whether the environment lets DDS reach other hosts."""
    wanted = os.environ.get('ROS_AUTOMATIC_DISCOVERY_RANGE', '').upper()
    if wanted == 'OFF' or os.environ.get('ROS_LOCALHOST_ONLY') == '1':
        return False
    if middleware.asks_this_host_alone():
        return False
    return wanted != 'LOCALHOST' or bool(os.environ.get('ROS_STATIC_PEERS'))


@contextmanager
def cyclone_with_loopback() -> Iterator[None]:
    """
    Make Cyclone DDS participants created in this context also use loopback.

    Otherwise local nodes that started before the network would be unreachable.
    """
    # Without a network, Cyclone DDS already uses loopback and fails to start if it is listed twice.
    if not (reaches_other_hosts() and host_addresses()):
        yield
        return
    given = os.environ.get('CYCLONEDDS_URI', '')
    os.environ['CYCLONEDDS_URI'] = cyclone.with_loopback(given)
    try:
        yield
    finally:
        # The process may later restart without a network.
        os.environ['CYCLONEDDS_URI'] = given


class RestartableNode(Protocol):
    """A node whose process can restart."""

    def restart_process(self, reason: str) -> None:
        """Shut down and restart the process."""

    def restart_or_log_error(self, reason: str) -> None:
        """Restart if that loses no state, else ask the operator to."""

    def create_timer(self, period: float, callback: Callable[[], None], *, clock: Clock) -> Timer:
        """Create a timer."""

    def destroy_timer(self, timer: Timer) -> object:
        """Destroy a timer."""


class AddressWatch:
    """
    Restarts a node that is alone after its host got a new address.

    A node that still reaches its peers keeps running: after a restart it can reach older nodes on
    its host only if they share an address. A robot therefore restarts in two steps: consensus_node
    when it has lost the other robots, then each node that has lost consensus_node.

    :param node: node to restart.
    :param known: host addresses at the time the participant was created.
    :param is_alone: returns whether the node has lost all its peers.
    :param missed: log text for that case, such as 'no other robot is heard'.
    :param look: returns the current host addresses.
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
        self._read_addresses = look
        self._seen: frozenset[str] = frozenset()
        self._stable_checks = 0
        self._reported_addresses: frozenset[str] = frozenset()
        steady = Clock(clock_type=ClockType.STEADY_TIME)
        self._timer: Timer = node.create_timer(LOOK_S, self.check_addresses, clock=steady)

    def close(self) -> None:
        """Stop polling."""
        self._node.destroy_timer(self._timer)

    def check_addresses(self) -> None:
        """Check whether the host addresses have changed."""
        now = self._read_addresses()
        new = now - self._known
        # A restarting peer is briefly absent; that must not restart this node too.
        alone = bool(new) and self._is_alone()
        self._stable_checks = self._stable_checks + 1 if alone and now == self._seen else int(alone)
        self._seen = now
        if self._stable_checks < LOOKS:
            return
        if self._known <= now:
            self._node.restart_process(
                f'this host has gained the address {_joined(new)} and {self._missed}: DDS reads '
                'the addresses only at startup, so this node restarts'
            )
        elif now != self._reported_addresses:
            self._reported_addresses = now
            others = '' if now & self._known else ' (your own ROS nodes here need a restart, too)'
            self._node.restart_or_log_error(
                f'this host is at {_joined(now)} now and was at {_joined(self._known)}{others}, '
                f'and {self._missed}'
            )


def _joined(addresses: frozenset[str]) -> str:
    return ', '.join(sorted(addresses))
