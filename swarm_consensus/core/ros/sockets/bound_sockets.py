"""Reads the sockets of this network namespace, and the processes that own them, from /proc."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress
import os
from pathlib import Path
import socket
import struct
from typing import Literal, NamedTuple

from swarm_consensus.core.health.open_nodes import ROS2_DAEMON

PROC = Path('/proc')
# The states of a socket without a peer, from <net/tcp_states.h>.
_UNCONNECTED = {'udp': '07', 'tcp': '0A'}
_NAME_LENGTH_MAX = 60


class BoundSocket(NamedTuple):
    """A socket that accepts packets from any peer."""

    address: str
    port: int
    user_id: int
    inode: int


def bound_sockets(protocol: Literal['udp', 'tcp']) -> list[BoundSocket]:
    """
    Return the sockets of a protocol, for IPv4 and IPv6.

    :raises OSError: the system does not list them.
    """
    rows = (PROC / 'net' / protocol).read_text().splitlines()[1:]
    with suppress(FileNotFoundError):  # the kernel has no IPv6
        rows += (PROC / 'net' / f'{protocol}6').read_text().splitlines()[1:]
    found = []
    for fields in map(str.split, rows):
        if fields[3] == _UNCONNECTED[protocol]:
            address, port = fields[1].split(':')
            found.append(
                BoundSocket(_address(address), int(port, 16), int(fields[7]), int(fields[9]))
            )
    return found


def _address(digits: str) -> str:
    """Decode an address, which the kernel prints as 32-bit words in the byte order of the host."""
    words = (int(digits[start : start + 8], 16) for start in range(0, len(digits), 8))
    packed = b''.join(struct.pack('=I', word) for word in words)
    return socket.inet_ntop(socket.AF_INET if len(packed) == 4 else socket.AF_INET6, packed)


def owners(inodes: Collection[int]) -> dict[int, int]:
    """Return the process id by the inode of a socket. Other users' and containers' are missing."""
    wanted = {f'socket:[{inode}]': inode for inode in inodes}
    process_ids = sorted(int(name) for name in os.listdir(PROC) if name.isdecimal())
    found: dict[int, int] = {}
    for process_id in process_ids:
        for target in _open_files(process_id):
            if target in wanted:
                # Children inherit the sockets of DDS, and usually have higher ids.
                found.setdefault(wanted[target], process_id)
    return found


def _open_files(process_id: int) -> Iterator[str]:
    directory = f'{PROC}/{process_id}/fd'
    # The process may belong to another user, or may close files or exit meanwhile.
    with suppress(OSError):
        for name in os.listdir(directory):
            with suppress(FileNotFoundError):
                yield os.readlink(f'{directory}/{name}')


def process_file(process_id: int, name: str) -> str:
    """Return a file of a process, such as `maps`; '' if the process has exited or hides it."""
    try:
        return (PROC / str(process_id) / name).read_text(errors='replace')
    except OSError:
        return ''


def process_name(process_id: int) -> str:
    """Return the name of a node or program, without its arguments, which may hold secrets."""
    program, *arguments = process_file(process_id, 'cmdline').split('\0')
    if ROS2_DAEMON in arguments:
        return ROS2_DAEMON
    nodes = [word.removeprefix('__node:=') for word in arguments if word.startswith('__node:=')]
    if Path(program).name.startswith('python') and '-c' not in arguments[:2]:
        program = next((word for word in arguments if word and word[0] != '-'), program)
    name = nodes[0] if nodes else Path(program).name
    return ''.join(filter(str.isprintable, name))[:_NAME_LENGTH_MAX] or 'a program'
