"""
Decides whether most frames of a sensor are lost, where, and what the user can do. It needs no ROS.

DDS sends a large message as a burst of fragments. A driver with Fast DDS overwrites its 0.5 MB of
shared memory before they are read, and a UDP socket drops what exceeds its receive buffer. Best
effort repeats no fragment, and a reliable publisher has time only until its next message.
"""

from __future__ import annotations

from collections import deque

from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import TOPIC_SILENT
from swarm_consensus.core.ros.patches.receive_buffers import IMAGE_BUFFER_BYTES
from swarm_consensus.core.ros.processes.middleware import RECEIVE_BUFFER_BYTES
from swarm_consensus.core.ros.processes.standalone import camera_profile_setting
from swarm_consensus.inference.finding_kinds import FRAMES_LOST

# The window, in reports of diagnostics.
REPORTS = 10
# Losses must last this many reports. A subscription needs up to two to become reliable, and a
# socket as many to get a larger buffer.
LOSSY_REPORTS_MIN = 3
# The first count of dropped datagrams may include older ones.
DROPPING_REPORTS_MIN = 2


@value
class FrameCounts:
    """
    What happened between two reports, or since the start.

    :param received: frames that arrived, including those that a newer one replaced.
    :param lost: frames that were lost on the way.
    :param dropped_datagrams: by the UDP sockets of this process, for any topic.
    """

    received: int = 0
    lost: int = 0
    dropped_datagrams: int = 0


@value
class SensorPath:
    """
    How the frames of a sensor reach this node.

    :param can_use_udp: whether this node can restart without shared memory.
    :param buffer_bytes: the receive buffer that the kernel grants a socket.
    :param frame_bytes: the size of the last frame; 0 if none has arrived.
    """

    topic: str
    is_raw_image: bool
    is_publisher_reliable: bool
    is_subscription_reliable: bool
    has_shared_memory: bool
    can_use_udp: bool
    buffer_bytes: int
    frame_bytes: int


class FrameLoss:
    """The counts of the last `REPORTS` reports."""

    def __init__(self) -> None:
        self._window: deque[FrameCounts] = deque(maxlen=REPORTS)

    def add(self, counts: FrameCounts) -> None:
        """Add the counts since the last report."""
        self._window.append(counts)

    @property
    def has_enough_reports(self) -> bool:
        """Return whether the window is long enough to show a lasting loss."""
        return len(self._window) >= LOSSY_REPORTS_MIN

    @property
    def loses_most(self) -> bool:
        """Return whether most frames have been lost, for some time."""
        lossy_reports = sum(each.lost > 0 for each in self._window)
        return lossy_reports >= LOSSY_REPORTS_MIN and self._lost > self._received

    def is_cured_by_udp(self, path: SensorPath) -> bool:
        """Return whether the node should restart without shared memory."""
        return self.loses_most and not self._overflows and _suits_udp(path, path.buffer_bytes)

    def finding(self, path: SensorPath, *, is_silent: bool) -> Finding | None:
        """
        Return why frames do not arrive, given that the topic has a publisher.

        :param is_silent: whether no frame has arrived for `input_timeout`.
        """
        if self.loses_most:
            what = f'{path.topic}: {self._lost} of {self._lost + self._received} frames were lost'
        elif is_silent and self._overflows:
            what = f'{path.topic}: has a publisher, but no frame arrives'
        elif is_silent:
            return _silence(path)
        else:
            return None
        if self._overflows:
            where = ', and the UDP receive buffer of this node overflows'
            remedies = _buffer_remedies(path)
        else:
            where = ' on the way to this node'
            remedies = _shared_memory_remedies(path)
        fix = '; or '.join([*remedies, *_general_remedies(path)])
        return FRAMES_LOST.finding(what + where, fix)

    @property
    def _lost(self) -> int:
        return sum(each.lost for each in self._window)

    @property
    def _received(self) -> int:
        return sum(each.received for each in self._window)

    @property
    def _overflows(self) -> bool:
        return sum(each.dropped_datagrams > 0 for each in self._window) >= DROPPING_REPORTS_MIN


def _suits_udp(path: SensorPath, buffer_bytes: int) -> bool:
    """Return whether UDP with this buffer would carry frames that shared memory loses."""
    # Linux doubles the size of a buffer.
    fits = buffer_bytes >= max(RECEIVE_BUFFER_BYTES, path.frame_bytes // 2)
    return path.has_shared_memory and path.can_use_udp and fits


def _silence(path: SensorPath) -> Finding:
    """Return the finding for a publisher that may be idle, since no loss was measured."""
    fix = 'check that the driver is active and sends'
    if path.has_shared_memory:
        fix += '; if it has a /dev/shm of its own, as in a container, set '
        fix += '`network: {transport: udp}`'
    if not path.is_subscription_reliable:
        fix += f'; if it sends large messages, {", or ".join(_general_remedies(path))}'
    return TOPIC_SILENT.finding(f'{path.topic}: has a publisher, but no message arrives', fix)


def _buffer_remedies(path: SensorPath) -> list[str]:
    if path.buffer_bytes >= IMAGE_BUFFER_BYTES:
        return []
    return [
        f'run `sysctl -w net.core.rmem_max={IMAGE_BUFFER_BYTES}` on this robot '
        f'(now {path.buffer_bytes})'
    ]


def _shared_memory_remedies(path: SensorPath) -> list[str]:
    if not path.has_shared_memory:
        return []
    profile = (
        'if the driver runs on this machine, give it more shared memory: start it with '
        f'`{camera_profile_setting()}`'
    )
    return [profile, *(_buffer_remedies(path) if _suits_udp(path, IMAGE_BUFFER_BYTES) else ())]


def _general_remedies(path: SensorPath) -> list[str]:
    if path.is_subscription_reliable:
        first = 'lower the rate or the size of the messages'
    elif path.is_publisher_reliable:
        first = 'restart this node with `reliability: reliable`'
    else:
        first = 'make the driver publish reliably, and restart this node'
    compressed = 'use its compressed topic, with `input: compressed_image`'
    return [first, compressed] if path.is_raw_image else [first]
