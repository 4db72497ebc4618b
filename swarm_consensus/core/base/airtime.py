"""
Estimates for how long packets occupy a Wi-Fi channel.

The reference is 802.11n with one stream on 20 MHz (`make bench ONLY=wifi`). A packet between two
robots crosses the air twice, up to the access point and down. Each hop costs a contention, a
preamble and an acknowledgement, whatever the packet's size. A radio that has several packets for
one receiver sends them together, so the estimate is too high on a busy channel.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeVar

T = TypeVar('T')

# Both hops of a packet without a payload, with the headers of IP, UDP, DDS and the frame.
PACKET_NS = 450_000
# Both hops of one more byte, at 65 Mbit/s.
BYTE_NS = 250
# The payload of a full packet, if the frame is signed.
PAYLOAD_BYTES = 950
# The heartbeats of this many robots would fill the channel by themselves.
FULL_ROBOTS = 200
# The limits of other traffic are sized for the room that the heartbeats of this many robots leave.
PLANNED_ROBOTS = 50
ROOM_MIN = 0.25


def heartbeats_share(robots: int) -> float:
    """Return the share of the channel that is kept for the heartbeats of a swarm."""
    return min(robots / FULL_ROBOTS, 1.0 - ROOM_MIN)


def room_factor(robots: int) -> float:
    """Return the factor, at most 1, by which the heartbeats of a swarm lower those limits."""
    return min(1.0, (1.0 - heartbeats_share(robots)) / (1.0 - heartbeats_share(PLANNED_ROBOTS)))


def take_packet(
    items: Iterable[T], size_of: Callable[[T], int], room_bytes: int = PAYLOAD_BYTES
) -> list[T]:
    """Return the first items that fit into a packet together, and at least one if there is any."""
    packet: list[T] = []
    for item in items:
        room_bytes -= size_of(item)
        if packet and room_bytes < 0:
            break
        packet.append(item)
    return packet


def airtime_ns(payload_bytes: int, copies: int = 1) -> int:
    """Return the airtime of a batch that is sent to `copies` robots."""
    packets = max(1, -(-payload_bytes // PAYLOAD_BYTES))
    return copies * (packets * PACKET_NS + payload_bytes * BYTE_NS)


def packed_airtime_ns(payload_bytes: int, copies: int) -> int:
    """Return the airtime of bytes that share full packets with others."""
    return airtime_ns(PAYLOAD_BYTES, copies) * payload_bytes // PAYLOAD_BYTES
