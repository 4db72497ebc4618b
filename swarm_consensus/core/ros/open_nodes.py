"""
Finds the processes of this machine through which other hosts reach a robot's graph.

The evidence is what the kernel has bound, whatever the settings of a process say: the DDS ports of
the graph's domain and, with rmw_zenoh_cpp, the port of its router.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable
import ipaddress
import threading
import time

from swarm_consensus.core.health.open_nodes import NAMES_MAX, OpenNodes
from swarm_consensus.core.ros.host_addresses import addresses_except
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.domains import dds_ports
from swarm_consensus.core.ros.sockets.bound_sockets import (
    BoundSocket,
    bound_sockets,
    owners,
    process_file,
    process_name,
)
from swarm_consensus.core.settings.network_parameters import NetworkSettings

PERIOD_S = 5.0
ZENOH_ROUTER_PORT = 7447
_ANY_ADDRESS = ('0.0.0.0', '::')


class OpenNodeWatch:
    """Keeps the report of a running robot. The search for owners is slow, so a thread does it."""

    def __init__(self, network: NetworkSettings, domain_id: int) -> None:
        self._network = network
        self._domain_id = domain_id
        self._report = OpenNodes(domain_id, problem='the robot has only just started')
        self._examined: frozenset[BoundSocket] | None = None
        self._due_s = 0.0
        self._thread: threading.Thread | None = None

    def current(self) -> OpenNodes:
        """Return the last report, and renew it if that is due."""
        is_busy = self._thread is not None and self._thread.is_alive()
        if time.monotonic() >= self._due_s and not is_busy:
            self._due_s = time.monotonic() + PERIOD_S
            self._renew()
        return self._report

    def _renew(self) -> None:
        try:
            suspects = _suspects(self._network, self._domain_id)
        except OSError as error:
            self._report = _unexamined(self._domain_id, error)
            return
        if not suspects:
            self._report = OpenNodes(self._domain_id)
        elif suspects != self._examined or self._report.problem:
            self._thread = threading.Thread(target=self._search, name='open_nodes', daemon=True)
            self._thread.start()
        self._examined = suspects

    def _search(self) -> None:
        self._report = find_open_nodes(self._network, self._domain_id)


def find_open_nodes(network: NetworkSettings, domain_id: int) -> OpenNodes:
    """Examine this machine for a graph that may use only loopback and `graph_interface`."""
    try:
        outside = addresses_except(network.graph_interface)
        sockets = {*bound_sockets('udp'), *_routers(network)}
        owner_of = owners([each.inode for each in sockets])
        # The sockets of a process that has exited meanwhile have no owner either.
        suspects = _suspects(network, domain_id) & sockets
    except OSError as error:
        return _unexamined(domain_id, error)
    by_process: defaultdict[int | None, list[BoundSocket]] = defaultdict(list)
    for each in sockets:
        by_process[owner_of.get(each.inode)].append(each)
    names = set()
    receives_only = False
    for each in suspects:
        process_id = owner_of.get(each.inode)
        if ipaddress.ip_address(each.address).is_multicast:
            # A process with no other port of the domain is no node, but a probe of the doctor.
            ports = {x.port for x in by_process[process_id]} - {each.port}
            receives_only |= any(port in dds_ports(domain_id) for port in ports)
        elif process_id is None:
            names.add(f'the processes of user {each.user_id} or of a container')
        elif _is_confined_cyclone(process_id, by_process[process_id], outside):
            receives_only = True
        else:
            names.add(f'{process_name(process_id)} (pid = {process_id})')
    return OpenNodes(domain_id, tuple(sorted(names)[:NAMES_MAX]), len(names), receives_only)


def _unexamined(domain_id: int, error: OSError) -> OpenNodes:
    return OpenNodes(domain_id, problem=f'the system does not list its sockets ({error.strerror})')


def _suspects(network: NetworkSettings, domain_id: int) -> frozenset[BoundSocket]:
    """Return the sockets of the graph that a packet from the network can reach."""
    ports = dds_ports(domain_id)
    outside = addresses_except(network.graph_interface)
    sockets = [each for each in bound_sockets('udp') if each.port in ports] + _routers(network)
    return frozenset(each for each in sockets if _is_reachable(each.address, outside))


def _routers(network: NetworkSettings) -> list[BoundSocket]:
    if middleware.in_use(network) != 'rmw_zenoh_cpp':
        return []
    return [each for each in bound_sockets('tcp') if each.port == ZENOH_ROUTER_PORT]


def _is_reachable(address: str, outside: Collection[str]) -> bool:
    if address in outside or address in _ANY_ADDRESS:
        return True
    parsed = ipaddress.ip_address(address)
    return parsed.is_multicast or (parsed.version == 6 and not parsed.is_loopback)


def _is_confined_cyclone(
    process_id: int, sockets: Iterable[BoundSocket], outside: Collection[str]
) -> bool:
    """
    Return whether a process uses Cyclone DDS, and sends only inside the robot.

    Cyclone DDS always receives on all addresses, but binds a socket to each one that it sends from.
    """
    libraries = process_file(process_id, 'maps')
    if 'libddsc' not in libraries or 'librmw_fastrtps' in libraries:
        return False
    sources = {each.address for each in sockets}.difference(_ANY_ADDRESS)
    return bool(sources) and not any(_is_reachable(address, outside) for address in sources)
