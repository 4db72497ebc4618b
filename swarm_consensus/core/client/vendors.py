"""
Detects whether a robot fails to respond because it uses a different DDS vendor.

Topics work between Fast DDS and Cyclone DDS. Services do not, because each identifies the sender of
a request differently.
"""

from __future__ import annotations

from rclpy.node import Node
from rclpy.utilities import get_rmw_implementation_identifier

# OMG vendor ids, with which every participant's GUID starts (RTPS 2.5, 9.3.1.5).
_VENDORS = {
    b'\x01\x0f': ('Fast DDS', 'rmw_fastrtps_cpp'),
    b'\x01\x10': ('Cyclone DDS', 'rmw_cyclonedds_cpp'),
}


def foreign(node: Node, topic: str) -> str:
    """
    Describe a DDS vendor mismatch and its fix; return '' if none is detected.

    :param topic: a topic that the robot publishes.
    """
    ours = get_rmw_implementation_identifier()
    if ours not in {middleware for _, middleware in _VENDORS.values()}:
        return ''
    found = {
        _VENDORS.get(bytes(info.endpoint_gid[:2]))
        for info in node.get_publishers_info_by_topic(topic)
    }
    if len(found) != 1:
        return ''
    (theirs,) = found
    if theirs is None or theirs[1] == ours:
        return ''
    return (
        f'it speaks {theirs[0]}, which is heard here but takes no requests of {ours}: '
        f'set RMW_IMPLEMENTATION={theirs[1]}'
    )
