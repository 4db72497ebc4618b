"""The estimated wire cost of a frame is at least its real size, and only slightly more."""

from __future__ import annotations

from swarm_consensus.core.radio.pacing.budget import wire_bytes
from swarm_consensus.core.radio.wire.frame import FrameHeader
from swarm_consensus.core.ros.serialized import frame_to_serialized

# IPv4, UDP, RTPS header, INFO_DST, INFO_TS, DATA and the vendor submessage of Fast DDS.
AROUND = 20 + 8 + 20 + 16 + 12 + 24 + 60
PADDING_MAX = 13


def test_wire_cost_is_tight_upper_bound_of_serialized_size() -> None:
    for sender in ('a', 'robot_1', 'küche', 'x' * 200):
        for to in ('', 'bo', 'robot_12'):
            for size in range(40):
                for signature in (b'', bytes(64)):
                    header = FrameHeader(1, 1, 7, sender, to, 1, 2, 3)
                    real = len(frame_to_serialized(header, bytes(size), signature)) + AROUND
                    cost = wire_bytes(len(sender.encode()), len(to.encode()), size, len(signature))
                    assert real <= cost <= real + PADDING_MAX
