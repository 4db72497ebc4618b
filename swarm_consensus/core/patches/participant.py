"""
Destroys the last node of a context, and with it the DDS participant, without a deadlock.

rmw_fastrtps first removes the participant's listener and waits without a timeout for any running
discovery callback. In the Fast DDS of the ROS wheels that timeout overflows, and the wait spins on
the mutex that the callback needs. It also holds the GIL, so the whole process hangs. A finite
timeout works, so this module removes the listener that way first.
"""

from __future__ import annotations

import ctypes
import os

from rclpy.exceptions import InvalidHandle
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
    set_listener(node, None)
    node.destroy_node()


def set_listener(node: Node, listener: int | None) -> bool:
    """
    Replace the listener of a node's participant, once no callback runs.

    :param listener: address of a `DomainParticipantListener`; None removes the listener.
    :return: False if the middleware is not Fast DDS or the node is already destroyed.
    """
    try:
        rcl = ctypes.CDLL('librcl.so', os.RTLD_NOLOAD)
        rmw = ctypes.CDLL('librmw_fastrtps_cpp.so', os.RTLD_NOLOAD)
        get_participant, set_it = _GET((_GET_PARTICIPANT, rmw)), _SET((_SET_LISTENER, rmw))
    except (OSError, AttributeError):
        return False
    try:
        with node.handle:
            rmw_node = _GET(('rcl_node_get_rmw_handle', rcl))(node.handle.pointer)
            participant = get_participant(rmw_node)
            if participant:
                set_it(participant, listener, CALLBACK_S_MAX)
    except InvalidHandle:
        return False
    return bool(participant)
