"""
Lets hosts with the same /etc/machine-id, such as clones of one SD card, meet on a named interface.

Fast DDS 3 takes a participant with its own machine id for local, and then drops those of its
addresses that the interface list of the profile does not contain. That also hits a local node that
has restarted with a new address. Fast DDS has no setting for the id, so this module replaces its
copy in memory by a hash of the host's addresses, which is how Fast DDS 2 tells hosts apart.
"""

from __future__ import annotations

import ctypes
from functools import cache
import hashlib
from pathlib import Path

from swarm_consensus.core.processes import middleware
from swarm_consensus.core.ros.host_addresses import host_addresses

# `eprosima::Host::instance()`. The object starts with two short ids, and then has the machine id.
_HOST = '_ZN8eprosima4Host8instanceEv'
# Offset and size of the machine id in that object.
_ID_AT = 8
_ID_BYTES = 32


def distinguish_host() -> None:
    """Replace the id if the profile names an interface; call this before a participant exists."""
    if middleware.names_interface():
        _replace_id()


@cache
def _replace_id() -> None:
    try:
        machine_id = Path('/etc/machine-id').read_bytes()[:_ID_BYTES]
        # Symbols are also looked up in the dependencies, whose names have a version.
        library = ctypes.CDLL('librmw_fastrtps_shared_cpp.so')
        # Fast DDS 2 lacks this function, and has a smaller object.
        library['_ZN8eprosima4Host18compute_machine_idEv']
        host = ctypes.CFUNCTYPE(ctypes.c_void_p)((_HOST, library))()
    except (OSError, AttributeError):
        return
    # A release with another layout is left alone.
    if ctypes.string_at(host + _ID_AT, _ID_BYTES) == machine_id:
        digest = hashlib.sha256(' '.join(sorted(host_addresses())).encode())
        ctypes.memmove(host + _ID_AT, digest.hexdigest().encode(), _ID_BYTES)
