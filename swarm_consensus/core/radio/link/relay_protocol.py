"""What a `DdsLink` and its relay process have in common."""

from __future__ import annotations

from swarm_consensus.core.radio.wire.frame import TRAFFIC_CLASS_AT, TrafficClass

READY = 'ready'
# Prefix of a line with a problem that does not end the relay.
WARNING = 'warning: '
EXIT_NEW_ADDRESS = 3
# An outgoing message is the receiver's name, this byte, and the serialized frame.
SEPARATOR = b'\0'
# Incoming frames wait in one socket for control, one for beliefs and one for bulk data.
QUEUES = 3
_QUEUE_OF_CLASS = {bytes([each]): max(each - TrafficClass.AGREEMENT, 0) for each in TrafficClass}
# Room for the header, the signature and the receiver's name.
_OVERHEAD_BYTES = 2048


def queue_of(serialized: bytes) -> int:
    """Return the queue of a frame; an invalid one is the least urgent."""
    return _QUEUE_OF_CLASS.get(serialized[TRAFFIC_CLASS_AT], QUEUES - 1)


def message_bytes_max(frame_bytes_max: int) -> int:
    """Return the size of the largest message on a socket."""
    return frame_bytes_max + _OVERHEAD_BYTES
