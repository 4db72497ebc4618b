"""
Probes the hosts and the multicast group that swarm.yaml names, and listens to announcements.

A probe is a generator: it sends, and yields the time after which it wants to continue.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import suppress
import errno
from functools import partial
import socket
import threading
import time

from swarm_consensus.operations.doctor.network import packets
from swarm_consensus.operations.doctor.network.evidence import HostEvidence, Trial
from swarm_consensus.operations.doctor.network.ports import (
    GRAPH_PORTS,
    LinkChannel,
    PortRange,
    Router,
)
from swarm_consensus.operations.doctor.network.sockets import (
    IP_RECVERR,
    HostRoute,
    Sockets,
    datagrams,
    icmp_errors,
    route_to,
)

Probe = Iterator[float]

ROUND_S, _FURTHER_ROUNDS = 0.5, 4
# A probe counts as lost after this time.
ANSWER_S = 1.0
# Each trial makes a robot discover a participant, so the long series follows only after a loss.
TRIALS_FIRST, TRIALS_MAX, _TRIAL_S = 6, 30, 0.1
_LARGE_EVERY = 2
_JUMBO_MTU = 9000
_LOOPBACK = '127.0.0.1'
# Codes of ICMP's `destination unreachable`.
_UNREACHABLE, _REFUSED, _PROHIBITED = (0, 1), 3, (9, 10, 13)


class Prober:
    """
    Sends the probes, and records their answers.

    :param addresses: the addresses of this machine on which to use multicast.
    :ivar announced: for each address, the channels on which its multicast has arrived.
    :ivar group_answers: the addresses that have answered the `group_probes` probes of the group.
    :ivar unheard: why it cannot listen on a channel.
    """

    def __init__(self, sockets: Sockets, addresses: Collection[str]) -> None:
        self._sockets = sockets
        self._addresses = addresses
        self._reply_ports: dict[tuple[LinkChannel, Hashable], int] = {}
        self._awaited: dict[tuple[int, str], Callable[[], None]] = {}
        self.announced: defaultdict[str, set[LinkChannel]] = defaultdict(set)
        self.group_answers: set[str] = set()
        self.group_probes = 0
        self.unheard: dict[LinkChannel, str] = {}

    def listen(self, channels: Iterable[LinkChannel]) -> None:
        """Join the discovery groups of channels; this sends nothing to them."""
        for channel in channels:
            udp = self._sockets.udp(partial(self._read_group, channel))
            try:
                udp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                # Bound to the group, it cannot take unicast away from a member on this machine.
                udp.bind(channel.group)
                for address in self._addresses:
                    request = socket.inet_aton(channel.group[0]) + socket.inet_aton(address)
                    udp.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, request)
            except OSError as error:
                self.unheard[channel] = str(error)

    def _read_group(self, channel: LinkChannel, udp: socket.socket) -> None:
        for data, source in datagrams(udp):
            # The kernel also delivers what other programs have joined on loopback.
            if source != _LOOPBACK and (channel.protocol == 'Zenoh' or data[:4] == packets.RTPS):
                self.announced[source].add(channel)

    def probe_group(self, channel: LinkChannel) -> Probe:
        """Ask the members of a channel to answer, once a second."""

        def read(udp: socket.socket) -> None:
            for _, source in datagrams(udp):
                self.group_answers.add(source)
                # The answer of Zenoh shows multicast sooner than its rare announcements.
                self.announced[source].add(channel)

        udp = self._bound(channel.ports, read)
        while True:
            for address in self._addresses:
                data = packets.ZENOH_SCOUT
                if channel.protocol == 'DDS':
                    data = packets.dds_announcement(channel.domain, (address, udp.getsockname()[1]))
                # A local firewall may reject it; it then has no answer, like any blocked probe.
                with suppress(OSError):
                    interface = socket.inet_aton(address)
                    udp.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, interface)
                    udp.sendto(data, channel.group)
            yield ANSWER_S
            self.group_probes += 1

    def probe_host(
        self,
        address: str,
        evidence: HostEvidence,
        channel: LinkChannel,
        others: Sequence[LinkChannel],
    ) -> Probe:
        """Probe a host until it answers on a channel, then measure the loss and the MTU."""
        evidence.announced = self.announced[address]
        if (host := self._host(address, evidence)) is None:
            return
        ports = {port: each for each in (channel, *others) for port in each.probed_ports}
        wanted: Iterable[int] = channel.probed_ports
        while not evidence.answers_on(channel):
            # The limited ICMP errors of the host are for the ports that are still unknown.
            for port in sorted(wanted, key=evidence.refused.__contains__):
                self._ask(host, ports[port], port)
            yield ROUND_S
            if not evidence.answers_on(channel):
                host.knock(self._sockets, channel.ports.first)
            wanted = [port for port in ports if port not in evidence.answered]
        port = max(evidence.answered.intersection(channel.probed_ports))
        if channel.protocol == 'DDS':
            yield from self._probe_further_ports(host, channel, port)
        yield from self._measure(host, channel, port)

    def _probe_further_ports(self, host: _Host, channel: LinkChannel, port: int) -> Probe:
        """Find out whether a host uses multicast, and reaches `GRAPH_PORTS` of this machine."""
        evidence, group_port = host.evidence, channel.group[1]
        answered = partial(setattr, evidence, 'reaches_graph', True)
        for _ in range(_FURTHER_ROUNDS):
            known = group_port in evidence.answered | evidence.refused
            if known and evidence.reaches_graph:
                return
            if not known:
                self._ask(host, channel, group_port)
            self._send(host, channel, port, GRAPH_PORTS, answered)
            yield ROUND_S
        evidence.reaches_graph = bool(evidence.reaches_graph)

    def probe_router(self, address: str, evidence: HostEvidence, router: Router) -> Probe:
        """Probe the port of a router until it answers."""
        if (host := self._host(address, evidence)) is None:
            return
        while not (evidence.tcp if router.ports.protocol == 'tcp' else evidence.answered):
            host.knock(self._sockets, router.port)
            host.ask_quic(router.port, partial(evidence.answered.add, router.port))
            yield ROUND_S

    def _host(self, address: str, evidence: HostEvidence) -> _Host | None:
        try:
            route = route_to(address)
        except OSError as error:
            evidence.problem = f'has no route from this machine ({error.strerror})'
            return None
        return _Host(self._sockets, address, route, evidence)

    def _measure(self, host: _Host, channel: LinkChannel, port: int) -> Probe:
        evidence = host.evidence
        if channel.protocol == 'DDS':
            # DDS sends datagrams of several fragments. QUIC adapts to the MTU by itself.
            evidence.large_bytes = min(host.route.mtu, _JUMBO_MTU)
        for number in range(TRIALS_MAX):
            with_large = evidence.large_bytes and not number % _LARGE_EVERY
            for large in (False, True) if with_large else (False,):
                trial = Trial(large, time.monotonic())
                evidence.trials.append(trial)
                answered = partial(setattr, trial, 'answered', True)
                size = evidence.large_bytes if large else 0
                self._send(host, channel, port, (number, large), answered, size)
            yield _TRIAL_S
            if number + 1 >= TRIALS_FIRST and all(each.answered for each in evidence.trials):
                return
        yield ANSWER_S

    def _ask(self, host: _Host, channel: LinkChannel, port: int) -> None:
        if port not in host.evidence.probed:
            host.evidence.probed.append(port)
        self._send(host, channel, port, port, partial(host.evidence.answered.add, port))

    def _send(
        self,
        host: _Host,
        channel: LinkChannel,
        port: int,
        key: Hashable,
        answered: Callable[[], None],
        size: int = 0,
    ) -> None:
        """Send a probe. An answer of DDS does not name its probe, so each `key` has a port."""
        if channel.protocol == 'Zenoh':
            host.ask_quic(port, answered)
            return
        if (channel, key) not in self._reply_ports:
            ports = GRAPH_PORTS if key == GRAPH_PORTS else channel.ports
            udp = self._bound(ports, self._read_reply)
            self._reply_ports[channel, key] = udp.getsockname()[1]
        reply_port = self._reply_ports[channel, key]
        self._awaited[reply_port, host.address] = answered
        reply_to = host.route.source, reply_port
        host.send(packets.dds_announcement(channel.domain, reply_to, size), port)

    def _read_reply(self, udp: socket.socket) -> None:
        for data, source in datagrams(udp):
            answered = self._awaited.get((udp.getsockname()[1], source))
            if answered is not None and data.startswith(packets.RTPS):
                answered()

    def _bound(self, ports: PortRange, read: Callable[[socket.socket], None]) -> socket.socket:
        """Return a socket on a port that this machine's firewall treats like those of a member."""
        udp = self._sockets.udp(read)
        # DDS takes the ports of a range from the lowest up.
        for port in range(ports.last, ports.first, -1):
            with suppress(OSError):
                udp.bind(('', port))
                return udp
        udp.bind(('', 0))
        return udp


class _Host:
    """Sends to one host. It has its own socket, since packets to a dead host fill the buffer."""

    def __init__(
        self, sockets: Sockets, address: str, route: HostRoute, evidence: HostEvidence
    ) -> None:
        self.address, self.route, self.evidence = address, route, evidence
        self._udp = sockets.udp(self._read)
        self._udp.setsockopt(socket.IPPROTO_IP, IP_RECVERR, 1)
        self._tcp: socket.socket | None = None
        self._awaited: list[Callable[[], None]] = []

    def send(self, data: bytes, port: int) -> None:
        """Send a datagram."""
        # The ICMP error of an earlier datagram makes one call fail.
        for _ in range(3):
            try:
                self._udp.sendto(data, (self.address, port))
            except PermissionError:
                self.evidence.prohibited.add(port)
            except OSError:
                continue
            return

    def ask_quic(self, port: int, answered: Callable[[], None]) -> None:
        """Send a probe to a QUIC endpoint."""
        self.send(packets.quic_probe(len(self._awaited)), port)
        self._awaited.append(answered)

    def knock(self, sockets: Sockets, port: int) -> None:
        """Start or check a TCP connection: unlike ICMP errors, its refusal has no rate limit."""
        if self._tcp is None:
            self._tcp = sockets.enter_context(socket.socket(socket.AF_INET, socket.SOCK_STREAM))
            self._tcp.setblocking(False)
        if self.evidence.tcp is None:
            results = {0: True, errno.EISCONN: True, errno.ECONNREFUSED: False}
            self.evidence.tcp = results.get(self._tcp.connect_ex((self.address, port)))

    def _read(self, udp: socket.socket) -> None:
        for port, code in icmp_errors(udp):
            self.evidence.unreachable |= code in _UNREACHABLE
            if code == _REFUSED:
                self.evidence.refused.add(port)
            elif code in _PROHIBITED:
                self.evidence.prohibited.add(port)
        for data, source in datagrams(udp):
            number = packets.quic_answer(data)
            if source == self.address and number is not None and number < len(self._awaited):
                self._awaited[number]()


def resolved(name: str) -> Future[str]:
    """Look up the IPv4 address of a host; the result is '' if there is none."""
    result: Future[str] = Future()

    def look_up() -> None:
        try:
            result.set_result(socket.gethostbyname(name))
        except (OSError, ValueError):
            result.set_result('')

    # A name server that does not answer must not keep the process from ending.
    threading.Thread(target=look_up, name='resolver', daemon=True).start()
    return result
