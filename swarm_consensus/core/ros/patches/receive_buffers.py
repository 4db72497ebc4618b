"""Counts the datagrams that the sockets of DDS drop, and enlarges the buffers of these sockets."""

from __future__ import annotations

from collections.abc import Container
import socket

from swarm_consensus.core.ros.patches.catalog import RECEIVE_BUFFERS
from swarm_consensus.core.ros.sockets.udp_sockets import (
    receive_queue,
    set_receive_buffer,
    udp_sockets,
)

# Linux doubles the size, which then holds a raw 4K image. Only queued datagrams use memory.
IMAGE_BUFFER_BYTES = 16 << 20


def granted_buffer_bytes() -> int:
    """Return how much of `IMAGE_BUFFER_BYTES` net.core.rmem_max allows."""
    # A container may hide the setting itself.
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        set_receive_buffer(probe.fileno(), IMAGE_BUFFER_BYTES)
        return receive_queue(probe.fileno()).buffer_bytes


def relieve_sockets(ports: Container[int]) -> int:
    """Enlarge the sockets on these ports that have dropped datagrams; return how many so far."""
    dropped = 0
    for descriptor, port in udp_sockets():
        if port not in ports or not (queue := receive_queue(descriptor)).dropped:
            continue
        dropped += queue.dropped
        if RECEIVE_BUFFERS.is_enabled and queue.buffer_bytes < granted_buffer_bytes():
            set_receive_buffer(descriptor, IMAGE_BUFFER_BYTES)
    return dropped
