"""A capture of all packets that hosts send (namespaces.py)."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
import select
import socket
import struct
import threading

from swarm_testing.namespaces import Hosts

# From <linux/if_ether.h>, <linux/if_packet.h> and <asm-generic/socket.h>.
ETH_P_ALL, SOL_PACKET, PACKET_STATISTICS, SO_RCVBUFFORCE = 3, 263, 6, 33


@contextmanager
def captured(hosts: Hosts) -> Iterator[list[bytes]]:
    """Yield a growing list of the packets that leave the hosts; fail if the kernel drops any."""
    packets: list[bytes] = []
    ended = threading.Event()
    with ExitStack() as stack:
        taps = []
        for host in range(hosts.count):
            with hosts.entered(host):
                tap = stack.enter_context(socket.socket(socket.AF_PACKET, socket.SOCK_RAW))
                tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
                tap.bind((hosts.INTERFACE, ETH_P_ALL))
            taps.append(tap)

        def read() -> None:
            while not ended.is_set():
                for tap in select.select(taps, (), (), 0.1)[0]:
                    packet, (_, _, direction, *_) = tap.recvfrom(1 << 17)
                    if direction == socket.PACKET_OUTGOING:
                        packets.append(packet)

        reader = threading.Thread(target=read, name='capture')
        reader.start()
        try:
            yield packets
        finally:
            ended.set()
            reader.join()
        for tap in taps:
            _, dropped = struct.unpack('II', tap.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))
            assert not dropped, f'the capture has missed {dropped} packets'
