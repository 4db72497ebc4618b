"""
Network namespaces that simulate robots with radios, joined by a bridge that tests can split.

They need root (or CAP_NET_ADMIN and CAP_SYS_ADMIN) and the `ip` command. The bridges have no
address, so no traffic reaches the machine's own network. All names include the test's PID and are
removed when it ends. radio.py adds loss and delay.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
import ctypes
import os
from pathlib import Path
import socket
import subprocess
from types import TracebackType
from typing import Self

CLONE_NEWNET = 0x40000000
# Directory in which `ip netns` stores named namespaces.
FOLDER = Path('/run/netns')
PORT = 40_404


class NamespacesUnavailable(Exception):
    """Namespaces cannot be created here, or no traffic passes between them."""


def ip(*arguments: str) -> None:
    """
    Run the `ip` command.

    :raises NamespacesUnavailable: the command is missing or fails.
    """
    try:
        done = subprocess.run(['ip', *arguments], capture_output=True, text=True)
    except FileNotFoundError:
        raise NamespacesUnavailable('there is no command `ip` (iproute2)') from None
    if done.returncode:
        raise NamespacesUnavailable(f'ip {" ".join(arguments)}: {done.stderr.strip()}')


def bring_up(link: str) -> None:
    """Bring up a link in the machine's own namespace, without an IPv6 address."""
    # Chromium aborts its requests when an address appears, which fails the tests of the dashboard.
    if Path('/proc/sys/net/ipv6').exists():
        ip('link', 'set', link, 'addrgenmode', 'none')
    ip('link', 'set', link, 'up')


def _enter(descriptor: int) -> None:
    """Move this thread into a network namespace (os.setns requires Python 3.12)."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.setns(descriptor, CLONE_NEWNET):
        number = ctypes.get_errno()
        raise NamespacesUnavailable(f'setns: {os.strerror(number)}')


def enter(namespace: Path) -> None:
    """Move this thread into the network namespace that a file in `FOLDER` names."""
    with namespace.open('rb') as file:
        _enter(file.fileno())


def current_namespace() -> Path | None:
    """Return the file that names this thread's namespace; None outside this process's hosts."""
    for file in FOLDER.glob(f'{_tag()}n*'):
        if file.samefile('/proc/thread-self/ns/net'):
            return file
    return None


def another_machine(folder: Path) -> list[str]:
    """Return a command prefix after which Fast DDS does not take the robots for local."""
    if not Path('/etc/machine-id').exists():
        return []
    (folder / 'machine-id').write_text(32 * 'a' + '\n')
    script = 'mount --bind "$0" /etc/machine-id && exec "$@"'
    return ['unshare', '--mount', 'sh', '-c', script, str(folder / 'machine-id')]


def _tag() -> str:
    return f'sc{os.getpid()}'


class Hosts:
    """
    Hosts 0..count-1 with one network interface each; subclasses connect them.

    Use it as a context manager.

    :raises NamespacesUnavailable: the hosts cannot be set up when the context is entered.
    """

    INTERFACE = 'radio'

    def __init__(self, count: int) -> None:
        self.count = count
        self.tag = _tag()
        self.names = [f'{self.tag}n{host}' for host in range(count)]
        # Hosts further apart than this may be unable to reach each other.
        self.reach = count
        self._undo = ExitStack()

    def __enter__(self) -> Self:
        with ExitStack() as undo:
            self.prepare(undo)
            for host in range(self.count):
                self._add(host, undo)
            self.join(undo)
            self._check()
            self._undo = undo.pop_all()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._undo.close()

    def prepare(self, undo: ExitStack) -> None:
        """Create the network that the interfaces will attach to."""

    def connect(self, host: int, undo: ExitStack) -> None:
        """Create the interface of a host."""
        raise NotImplementedError

    def join(self, undo: ExitStack) -> None:
        """Finish the setup after all hosts have been created."""

    def _add(self, host: int, undo: ExitStack) -> None:
        name = self.names[host]
        ip('netns', 'add', name)
        # The link is deleted first: the kernel frees a namespace, with what is in it, later.
        undo.callback(ip, 'netns', 'del', name)
        self.connect(host, undo)
        ip('-n', name, 'link', 'set', 'lo', 'up')
        ip('-n', name, 'link', 'set', self.INTERFACE, 'up')
        self.give_address(host, self.address(host))

    def give_address(self, host: int, address: str) -> None:
        """Assign a host a radio address, as DHCP would, and route multicast through it."""
        name = self.names[host]
        ip('-n', name, 'address', 'add', f'{address}/24', 'dev', self.INTERFACE)
        ip('-n', name, 'route', 'replace', '224.0.0.0/4', 'dev', self.INTERFACE)

    def take_address(self, host: int) -> None:
        """Remove a host's radio addresses and their routes."""
        ip('-n', self.names[host], 'address', 'flush', 'dev', self.INTERFACE)

    def wire(self, host: int, address: str) -> None:
        """Attach a host to a second network that has no other hosts."""
        name = self.names[host]
        ip('-n', name, 'link', 'add', 'wire', 'type', 'veth', 'peer', 'name', 'far_end')
        ip('-n', name, 'address', 'add', f'{address}/24', 'dev', 'wire')
        for end in ('wire', 'far_end'):
            ip('-n', name, 'link', 'set', end, 'up')

    def address(self, host: int) -> str:
        """Return the address of a host."""
        return f'10.77.0.{host + 1}'

    @contextmanager
    def entered(self, host: int) -> Iterator[None]:
        """Run this thread, and any processes and threads it starts, in a host's namespace."""
        home = os.open('/proc/thread-self/ns/net', os.O_RDONLY)
        try:
            enter(FOLDER / self.names[host])
            try:
                yield
            finally:
                _enter(home)
        finally:
            os.close(home)

    def _check(self) -> None:
        """Check that a datagram gets through, since a bridge firewall may block it."""
        with ExitStack() as sockets:
            with self.entered(0):
                receiver = sockets.enter_context(socket.socket(type=socket.SOCK_DGRAM))
                receiver.bind((self.address(0), PORT))
            with self.entered(min(self.reach, self.count - 1)):
                sender = sockets.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            receiver.settimeout(0.5)
            for _ in range(10):
                sender.sendto(b'?', (self.address(0), PORT))
                try:
                    receiver.recv(1)
                    return
                except TimeoutError:
                    continue
        raise NamespacesUnavailable('no datagram passes; is there a firewall for bridges?')


class Namespaces(Hosts):
    """Hosts that are all on one bridge until they are split."""

    def __init__(self, count: int) -> None:
        super().__init__(count)
        self._links = [f'{self.tag}v{host}' for host in range(count)]
        self._bridges = (f'{self.tag}a', f'{self.tag}b')

    def prepare(self, undo: ExitStack) -> None:
        """Create the bridges."""
        for bridge in self._bridges:
            ip('link', 'add', bridge, 'type', 'bridge', 'mcast_snooping', '0')
            undo.callback(ip, 'link', 'del', bridge)
            bring_up(bridge)

    def connect(self, host: int, undo: ExitStack) -> None:
        """Attach a host to the first bridge."""
        name, link = self.names[host], self._links[host]
        ip('link', 'add', link, 'type', 'veth', 'peer', 'name', self.INTERFACE, 'netns', name)
        undo.callback(ip, 'link', 'del', link)
        ip('link', 'set', link, 'master', self._bridges[0])
        bring_up(link)

    def cut_off(self, hosts: Iterable[int]) -> None:
        """Move the given hosts together to a separate network."""
        for host in hosts:
            ip('link', 'set', self._links[host], 'master', self._bridges[1])

    def heal(self) -> None:
        """Reconnect all hosts."""
        for link in self._links:
            ip('link', 'set', link, 'master', self._bridges[0])
