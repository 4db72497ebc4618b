"""Hosts joined by a radio with loss and delay (radio_switch.py), one TAP device each."""

from __future__ import annotations

from contextlib import ExitStack
import fcntl
import os
from pathlib import Path
import struct
import subprocess
import sys

from swarm_testing import radio_switch
from swarm_testing.namespaces import Hosts, NamespacesUnavailable, ip

TUN = '/dev/net/tun'
# From linux/if_tun.h.
TUNSETIFF = 0x400454CA
IFF_TAP = 0x0002
IFF_NO_PI = 0x1000


class Radio(Hosts):
    """
    Hosts connected by a link with delay and packet loss.

    :param count: number of hosts.
    :param loss: fraction of frames that a receiver misses, 0..1.
    :param delay: one-way delay in seconds.
    :param seed: random seed for the packet loss.
    :param reach: maximum distance, in hosts along a line, at which they hear each other; None for
        unlimited.
    """

    def __init__(
        self, count: int, loss: float, delay: float, seed: int = 1, reach: int | None = None
    ) -> None:
        super().__init__(count)
        self.reach = count if reach is None else reach
        self._settings = (str(loss), str(delay), str(seed), str(self.reach))
        self._descriptors: list[int] = []

    def connect(self, host: int, undo: ExitStack) -> None:
        """Create the TAP device of a host."""
        with self.entered(host):
            try:
                descriptor = os.open(TUN, os.O_RDWR)
                undo.callback(os.close, descriptor)
                request = struct.pack('16sH', self.INTERFACE.encode(), IFF_TAP | IFF_NO_PI)
                fcntl.ioctl(descriptor, TUNSETIFF, request)
            except OSError as error:
                raise NamespacesUnavailable(f'no TAP device: {error}') from None
        self._descriptors.append(descriptor)
        ip('-n', self.names[host], 'link', 'set', self.INTERFACE, 'address', _text(host))

    def join(self, undo: ExitStack) -> None:
        """Start the switch."""
        # Use static ARP entries, because this link lacks the retransmissions of a real radio.
        for name in self.names:
            for host in range(self.count):
                if name != self.names[host]:
                    ip('-n', name, 'neighbour', 'add', self.address(host), 'lladdr', _text(host),
                       'dev', self.INTERFACE)  # fmt: skip
        switch = subprocess.Popen(
            # The switch needs only the standard library, so load nothing from the environment.
            [sys.executable, '-I', '-S', str(Path(radio_switch.__file__)), *self._settings]
            + [str(descriptor) for descriptor in self._descriptors],
            pass_fds=self._descriptors,
            stdin=subprocess.PIPE,
        )
        undo.enter_context(switch)


def _text(host: int) -> str:
    return ':'.join(f'{byte:02x}' for byte in radio_switch.address(host))
