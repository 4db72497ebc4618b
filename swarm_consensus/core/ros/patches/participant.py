"""
Destroys the last node of a context, and with it the DDS participant, without a deadlock.

rmw_fastrtps first removes the participant's listener and waits without a timeout for any running
discovery callback. In the Fast DDS of the ROS wheels that timeout overflows, and the wait spins on
the mutex that the callback needs. It also holds the GIL, so the whole process hangs. A finite
timeout works, so this module removes the listener that way first. No setting reaches the
timeout that overflows: it is a default argument in C++.
"""

from __future__ import annotations

from collections.abc import Callable
import ctypes
import os
from typing import TYPE_CHECKING

from swarm_consensus.core.ros.patches.catalog import LISTENER_REMOVAL
from swarm_consensus.core.ros.patches.native import (
    UnexpectedLibraryError,
    checked_version,
    symbol_address,
)

if TYPE_CHECKING:
    from rclpy.node import Node

# A callback takes microseconds; after this timeout the middleware's own wait takes over.
CALLBACK_S_MAX = 60
# Mangled names of public C++ functions, the same in Fast DDS 2 and 3. They encode the argument
# types, so a release that changes those is skipped.
_GET_PARTICIPANT = '_ZN16rmw_fastrtps_cpp22get_domain_participantEP10rmw_node_s'
_SET_LISTENER = (
    '_ZN8eprosima7fastdds3dds17DomainParticipant12set_listenerEPNS1_25DomainParticipantListenerE'
    'NSt6chrono8durationIlSt5ratioILl1ELl1EEEE'
)
_GET = ctypes.CFUNCTYPE(ctypes.c_void_p, ctypes.c_void_p)
# Fast DDS 2 returns its code as a trivial class, which is also passed in a register.
_SET = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_long)


def destroy_last_node(node: Node) -> None:
    """Destroy a node; other nodes in its context stop receiving graph updates."""
    if LISTENER_REMOVAL.is_enabled:
        set_listener(node, None)
    node.destroy_node()


def set_listener(node: Node, listener: int | None) -> bool:
    """
    Replace the listener of a node's participant, once no callback runs.

    :param listener: address of a `DomainParticipantListener`; None removes the listener.
    :return: False if the middleware is not a known Fast DDS, or the node is already destroyed.
    """
    # Imported late, because `swarm check` uses this module without loading ROS.
    from rclpy.exceptions import InvalidHandle

    try:
        setter = load_listener_setter()
        with node.handle:
            return setter is not None and setter(node.handle.pointer, listener)
    except (InvalidHandle, UnexpectedLibraryError):  # `patch_findings` reports the latter
        return False


def load_listener_setter() -> Callable[[int, int | None], bool] | None:
    """
    Return `set_listener` for the address of an rcl node; None if Fast DDS is not loaded.

    :raises UnexpectedLibraryError: the version is unknown, or a symbol is missing.
    """
    try:
        rmw = ctypes.CDLL('librmw_fastrtps_cpp.so', os.RTLD_NOLOAD)
    except OSError:
        return None
    checked_version(rmw)
    get_participant = _GET(symbol_address(rmw, _GET_PARTICIPANT))
    set_participant_listener = _SET(symbol_address(rmw, _SET_LISTENER))
    rcl = ctypes.CDLL('librcl.so')
    get_rmw_node = _GET(symbol_address(rcl, 'rcl_node_get_rmw_handle'))

    def set_node_listener(rcl_node: int, listener: int | None) -> bool:
        if participant := get_participant(get_rmw_node(rcl_node)):
            set_participant_listener(participant, listener, CALLBACK_S_MAX)
        return bool(participant)

    return set_node_listener
