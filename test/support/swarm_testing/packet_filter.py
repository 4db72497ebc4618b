"""Kernel packet counters and packet loss inside the namespaces of `Hosts`; needs nftables."""

from __future__ import annotations

from contextlib import ExitStack
import json
from pathlib import Path
import subprocess

from swarm_testing.namespaces import Hosts, ip

# RTPS entity id of the writer of participant announcements (SPDP), and its offsets from the start
# of the UDP header: after INFO_TS, and after INFO_DST and INFO_TS.
SPDP_WRITER = 0x000100C2
SPDP_OFFSETS = (52, 68)
ETHERNET_BYTES = 14


class Loopback(Hosts):
    """One host with only a loopback device, which carries multicast."""

    INTERFACE = 'lo'

    def __init__(self) -> None:
        super().__init__(1)

    def connect(self, host: int, undo: ExitStack) -> None:
        """Enable multicast."""
        ip('-n', self.names[host], 'link', 'set', 'lo', 'multicast', 'on')

    def address(self, host: int) -> str:
        """Return the only address; with a second one, DDS would send duplicates."""
        return '127.0.0.1'

    def give_address(self, host: int, address: str) -> None:
        """Add the multicast route; the device already has its address."""
        ip('-n', self.names[host], 'route', 'add', '224.0.0.0/4', 'dev', 'lo')


def sent(hosts: Hosts, host: int) -> tuple[int, int]:
    """Return the packets and bytes that a host has sent, with Ethernet headers."""
    with hosts.entered(host):
        fields = Path('/proc/thread-self/net/dev').read_text().split(f' {hosts.INTERFACE}:')[1]
    size, packets = fields.split()[8:10]
    return int(packets), int(size)


def lose(hosts: Hosts, host: int, percent: int) -> None:
    """Drop a percentage of a host's incoming IP packets, before fragment reassembly."""
    chance = f'numgen random mod 100 < {percent}' if percent < 100 else ''
    _nft(
        hosts, host,
        'add table ip loss; flush table ip loss;'
        'add chain ip loss c { type filter hook prerouting priority -450; };'
        f'add rule ip loss c iifname "{hosts.INTERFACE}" {chance} drop',
    )  # fmt: skip


def count_packets(hosts: Hosts, host: int, without_domain: int | None = None) -> None:
    """
    Start counting the packets that a host sends, and the DDS participant announcements among them.

    :param without_domain: a DDS domain whose packets are not counted.
    """
    rules = ''
    if without_domain is not None:
        first = 7400 + 250 * without_domain
        rules += f'add rule ip spdp c udp dport {first}-{first + 249} accept;'
        # DDS announces itself to unused ports too, and the kernel answers each time.
        rules += 'add rule ip spdp c icmp type destination-unreachable accept;'
    rules += 'add rule ip spdp c counter name every;' + ''.join(
        f'add rule ip spdp c meta l4proto udp @th,{8 * offset},32 {SPDP_WRITER} counter name seen;'
        for offset in SPDP_OFFSETS
    )
    _nft(
        hosts, host,
        'add table ip spdp; add counter ip spdp seen; add counter ip spdp every;'
        'add chain ip spdp c { type filter hook output priority 0; };' + rules,
    )  # fmt: skip


def announcements(hosts: Hosts, host: int) -> tuple[int, int]:
    """Return the announcement packets and IP bytes since `count_packets`."""
    return _counter(hosts, host, 'seen')


def counted(hosts: Hosts, host: int) -> tuple[int, int]:
    """Return the packets and bytes since `count_packets`, with Ethernet headers."""
    packets, size = _counter(hosts, host, 'every')
    return packets, size + ETHERNET_BYTES * packets


def _counter(hosts: Hosts, host: int, name: str) -> tuple[int, int]:
    listed = json.loads(_nft(hosts, host, '--json', f'list counter ip spdp {name}'))
    counter = listed['nftables'][-1]['counter']
    return counter['packets'], counter['bytes']


def _nft(hosts: Hosts, host: int, *arguments: str) -> str:
    command = ['ip', 'netns', 'exec', hosts.names[host], 'nft', *arguments]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
