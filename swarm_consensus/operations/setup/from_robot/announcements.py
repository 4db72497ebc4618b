"""
Finds the computer of each DDS participant, which the ROS graph does not show.

Participants announce themselves by multicast. The listener sends nothing and joins no group: Linux
delivers the groups that any socket of the host has joined, such as that of the reader's node.
"""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path
import socket
import struct

from swarm_consensus.core.ros.processes.domains import dds_ports
from swarm_consensus.operations.doctor.network.packets import RTPS
from swarm_consensus.operations.network_findings import is_own_address
from swarm_consensus.operations.setup.from_robot.snapshot import RemoteHost

_GROUP = '239.255.0.1'
# From ip(7); the module `socket` of Python 3.11 lacks it.
_IP_PKTINFO = 8
# `struct in_pktinfo`: the index of the interface, and two addresses.
_PACKET_INFO = struct.Struct('i8x')
# The sender's GUID prefix in the header of a message (RTPS 2.5, 9.4.4).
_GUID_PREFIX = slice(8, 20)
# The limit keeps a flood from delaying the reader.
_READS_MAX = 1000


class AnnouncementListener:
    """
    Listens in one domain, until the stack ends.

    :ivar remote: the participants of other computers, by GUID prefix.
    """

    def __init__(self, stack: ExitStack, domain_id: int) -> None:
        self.remote: dict[str, RemoteHost] = {}
        self._udp = stack.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        self._udp.setblocking(False)
        self._udp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._udp.setsockopt(socket.IPPROTO_IP, _IP_PKTINFO, 1)
        self._udp.bind((_GROUP, dds_ports(domain_id)[0]))

    def read(self) -> None:
        """Process the announcements that have arrived."""
        for _ in range(_READS_MAX):
            try:
                header, control, _, (source, _) = self._udp.recvmsg(
                    _GUID_PREFIX.stop, socket.CMSG_SPACE(_PACKET_INFO.size)
                )
            except BlockingIOError:
                return
            participant = header[_GUID_PREFIX].hex()
            known = self.remote.get(participant)
            # A base may be heard on the radio as well as on its cable.
            if (
                not header.startswith(RTPS)
                or (known and known.is_internal)
                or is_own_address(source)
            ):
                continue
            (index,) = _PACKET_INFO.unpack(control[0][2])
            interface = socket.if_indextoname(index)
            self.remote[participant] = RemoteHost(source, interface, _is_internal(interface))


def _is_internal(interface: str) -> bool:
    routes = [line.split()[:2] for line in Path('/proc/net/route').read_text().splitlines()]
    is_wireless = Path('/sys/class/net', interface, 'phy80211').exists()
    return not is_wireless and [interface, '00000000'] not in routes
