"""
The UDP sockets that the middleware has opened in this process, their TOS byte and their buffers.

A Python socket object would apply the default timeout to the descriptor, so this module calls the
C library. None of the calls blocks, and all keep the GIL.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
import ctypes
from functools import partial
import socket
import struct
from typing import NamedTuple

from swarm_consensus.core.ros.sockets.descriptors import open_descriptors

# Size of `struct sockaddr_in`.
_ADDRESS_BYTES = 16
# IFNAMSIZ.
_DEVICE_BYTES = 16
_LOOPBACK_DEVICE = b'lo'
_INT_BYTES = ctypes.sizeof(ctypes.c_int)
_LIBC = ctypes.PyDLL(None)
# Linux's option, and the fields SK_MEMINFO_RCVBUF and SK_MEMINFO_DROPS of its value.
_SO_MEMINFO = 55
_MEMINFO = struct.Struct('4xI24xI')


class ReceiveQueue(NamedTuple):
    """A socket's buffer size, as it was requested, and the datagrams that it has dropped."""

    buffer_bytes: int
    dropped: int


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


def receive_queue(descriptor: int) -> ReceiveQueue:
    """Return the state of a socket's receive queue; zeros if the socket was closed."""
    info = ctypes.create_string_buffer(_MEMINFO.size)
    size = ctypes.c_uint(_MEMINFO.size)
    _LIBC.getsockopt(descriptor, socket.SOL_SOCKET, _SO_MEMINFO, info, ctypes.byref(size))
    doubled_bytes, dropped = _MEMINFO.unpack(info.raw)
    return ReceiveQueue(doubled_bytes // 2, dropped)


def set_receive_buffer(descriptor: int, size_bytes: int) -> None:
    """Request a buffer size, which the kernel limits to net.core.rmem_max."""
    size = struct.pack('i', size_bytes)
    _LIBC.setsockopt(descriptor, socket.SOL_SOCKET, socket.SO_RCVBUF, size, _INT_BYTES)


def multicasts_on_loopback(descriptor: int) -> bool:
    """Return whether a socket is set to send multicast through 127.0.0.1."""
    address = _option(descriptor, socket.IPPROTO_IP, socket.IP_MULTICAST_IF)
    return struct.pack('i', address) == socket.inet_aton('127.0.0.1')


def bind_to_loopback(descriptor: int) -> bool:
    """Let a socket receive only from the loopback device; before Linux 5.7 only root can."""
    level, name = int(socket.SOL_SOCKET), int(socket.SO_BINDTODEVICE)
    device = ctypes.create_string_buffer(_DEVICE_BYTES)
    # This fails for a socket that is already bound, so the result is read back.
    _LIBC.setsockopt(descriptor, level, name, _LOOPBACK_DEVICE, len(_LOOPBACK_DEVICE))
    _LIBC.getsockopt(descriptor, level, name, device, ctypes.byref(ctypes.c_uint(_DEVICE_BYTES)))
    is_closed = not _port(_LIBC.getsockname, descriptor)
    return device.value == _LOOPBACK_DEVICE or is_closed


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
