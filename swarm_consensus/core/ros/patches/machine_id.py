"""
Lets hosts with the same /etc/machine-id, such as clones of one SD card, meet on a named interface.

Fast DDS 3 takes a participant with its own machine id for local, and then drops those of its
addresses that the interface list of the profile does not contain. That also hits a local node that
has restarted with a new address. Fast DDS has no setting for the id, so this module replaces its
copy in memory by a hash of the host's addresses, which is how Fast DDS 2 tells hosts apart.

Two participants with one id and different addresses did not meet with an allowlist, a blocklist or
the netmask filter. The upstream report describes the same filter with the host id of Fast DDS 2.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
import ctypes
from functools import cache
import hashlib
from pathlib import Path
import struct

from swarm_consensus.core.ros.patches import native
from swarm_consensus.core.ros.patches.catalog import MACHINE_ID

ID_FILE = Path('/etc/machine-id')
_FIRST_VERSION_WITH_ID = (3, 2)
# `eprosima::Host::instance()`, and the static object that it constructs (utils/Host.hpp).
_GET_HOST = '_ZN8eprosima4Host8instanceEv'
_HOST = '_ZZN8eprosima4Host8instanceEvE9singleton'
# The object has two short ids, a buffer with the machine id, and the length of that id.
_ID_OFFSET = 8
_ID_BYTES = 32
_HOST_LAYOUT = struct.Struct(f'{_ID_OFFSET}x{_ID_BYTES}s224xQ')


@cache
def replace_machine_id(read_addresses: Callable[[], Iterable[str]]) -> None:
    """Replace the id, once in a process; call this before a participant exists."""
    try:
        id_address = locate_machine_id() if MACHINE_ID.is_enabled else None
    except native.UnexpectedLibraryError:
        return  # `patch_findings` reports it
    if id_address is not None:
        digest = hashlib.sha256(' '.join(sorted(read_addresses())).encode())
        ctypes.memmove(id_address, digest.hexdigest().encode(), _ID_BYTES)


# Cached, because the last check would fail after the replacement.
@cache
def locate_machine_id() -> int | None:
    """
    Return the memory address of the id; None if Fast DDS is missing or uses no machine id.

    :raises UnexpectedLibraryError: the version, a symbol or the layout is not the expected one.
    """
    try:
        machine_id = ID_FILE.read_bytes()[:_ID_BYTES]
        # Symbols are also looked up in the dependencies, whose names have a version.
        library = ctypes.CDLL('librmw_fastrtps_shared_cpp.so')
    except OSError:
        return None
    if len(machine_id) < _ID_BYTES or native.checked_version(library) < _FIRST_VERSION_WITH_ID:
        return None
    get_host = ctypes.CFUNCTYPE(ctypes.c_void_p)(native.symbol_address(library, _GET_HOST))
    host = native.symbol_address(library, _HOST)
    file, size = native.describe_symbol(host)
    # The object is read only once its size and its address are certain.
    if (
        size != _HOST_LAYOUT.size
        or get_host() != host
        or _HOST_LAYOUT.unpack(ctypes.string_at(host, size)) != (machine_id, _ID_BYTES)
    ):
        raise native.UnexpectedLibraryError(f'{file} stores the machine id in an unknown layout')
    return host + _ID_OFFSET
