"""
Detection of new host addresses that DDS does not know.

Fast DDS and Cyclone DDS read the network interfaces only when the participant is created. A robot
whose nodes start before its Wi-Fi has an address would never reach its peers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
import os
import socket
from typing import Protocol

import psutil
from rclpy.clock import Clock, ClockType
from rclpy.timer import Timer

from swarm_consensus.core.ros.patches.machine_id import replace_machine_id
from swarm_consensus.core.ros.processes import cyclone, middleware
from swarm_consensus.core.ros.processes.middleware import names_interface

LOOK_S = 2.0
# Consecutive checks that must find a new address and no peers: a DHCP client may still change the
# address.
LOOKS = 2


def host_addresses() -> frozenset[str]:
    """Return the first IPv4 address of each running interface except loopback."""
    return frozenset(interface_addresses().values())


def interface_addresses() -> dict[str, str]:
    """Like `host_addresses`, by the name of the interface."""
    addresses = _ipv4_addresses()
    return {
        name: addresses[name][0]
        for name, interface in psutil.net_if_stats().items()
        if interface.isup and 'loopback' not in interface.flags and addresses.get(name)
    }


def addresses_except(interface: str) -> frozenset[str]:
    """Return all IPv4 addresses but those of loopback and of one interface, by name or address."""
    return frozenset(
        address
        for label, addresses in _ipv4_addresses().items()
        for address in addresses
        if interface not in (label, label.partition(':')[0], address)
        and not address.startswith('127.')
    )


def _ipv4_addresses() -> dict[str, list[str]]:
    """Return the addresses by their label: the name of the interface, or an alias like `eth0:1`."""
    return {
        label: [each.address for each in addresses if each.family == socket.AF_INET]
        for label, addresses in psutil.net_if_addrs().items()
    }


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
