"""
The UDP sockets that the middleware has opened in this process, and their TOS byte.

A Python socket object would apply the default timeout to the descriptor, so this module calls the
C library. None of the calls blocks, and all keep the GIL.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
import ctypes
from functools import partial
import socket
import struct

from swarm_consensus.core.base.descriptors import open_descriptors

# Size of `struct sockaddr_in`.
_ADDRESS_BYTES = 16
_INT_BYTES = ctypes.sizeof(ctypes.c_int)
_LIBC = ctypes.PyDLL(None)


def udp_sockets() -> Iterator[tuple[int, int]]:
    """Yield the descriptor and the local port of each bound IPv4 UDP socket."""
    for descriptor in open_descriptors():
        port = _port(_LIBC.getsockname, descriptor)
        if port and _option(descriptor, socket.SOL_SOCKET, socket.SO_TYPE) == socket.SOCK_DGRAM:
            yield descriptor, port


def is_connected(descriptor: int) -> bool:
    """Return whether a socket has a fixed remote address."""
    return bool(_port(_LIBC.getpeername, descriptor))


def dscp_of(descriptor: int) -> int:
    """Return the DSCP with which a socket sends."""
    return _option(descriptor, socket.IPPROTO_IP, socket.IP_TOS) >> 2


def dscp_setter(descriptor: int, dscp: int) -> Callable[[], int]:
    """Return a call that sets a socket's DSCP without running Python code; it returns 0 or -1."""
    # The two lowest bits of the TOS byte belong to ECN.
    tos = struct.pack('i', dscp << 2)
    level, name = int(socket.IPPROTO_IP), int(socket.IP_TOS)
    return partial(_LIBC.setsockopt, descriptor, level, name, tos, _INT_BYTES)


def _port(get_address: Callable[..., int], descriptor: int) -> int:
    """Return the port of an IPv4 socket; 0 for any other descriptor, or a closed one."""
    address = ctypes.create_string_buffer(_ADDRESS_BYTES)
    if get_address(descriptor, address, ctypes.byref(ctypes.c_uint(_ADDRESS_BYTES))):
        return 0
    family, port = struct.unpack_from('HH', address.raw)
    return socket.ntohs(port) if family == socket.AF_INET else 0


def _option(descriptor: int, level: int, name: int) -> int:
    """Return an option of a socket; 0 if the socket was closed."""
    option = ctypes.c_int()
    size = ctypes.c_uint(_INT_BYTES)
    _LIBC.getsockopt(descriptor, level, name, ctypes.byref(option), ctypes.byref(size))
    return option.value
