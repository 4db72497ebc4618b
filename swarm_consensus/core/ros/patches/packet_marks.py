"""
Marks the packets of frames with the DSCP of their traffic class (core/radio/pacing/marks.py).

DDS sends all topics of a participant through the same sockets, and has no DSCP for each writer.
A write is synchronous, so the sockets get the mark just before it and lose it just after. All three
steps run in native code that keeps the GIL, so no other thread can publish between them.

The threads of DDS need no GIL, and one may resend a reliable message during such a write. So code
that is about to publish a user's image in the process of consensus_node calls `pause_marks_for`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from operator import call
import os
from pathlib import Path
import threading
import time
from typing import Any

from swarm_consensus.core.radio.pacing.marks import dscp_by_class
from swarm_consensus.core.radio.wire.frame import TRAFFIC_CLASS_AT, TrafficClass
from swarm_consensus.core.ros.patches.catalog import PACKET_MARKS
from swarm_consensus.core.ros.sockets.udp_sockets import (
    dscp_of,
    dscp_setter,
    is_connected,
    udp_sockets,
)

# A payload of this size may be an image.
IMAGE_BYTES_MIN = 1024
# DDS resends a message until the reader acknowledges it, or until the reader's lease ends.
PAUSE_S = 20.0
NOT_MARKED = 'frames are not marked for Wi-Fi priority'
_PORT_RANGE = Path('/proc/sys/net/ipv4/ip_local_port_range')
_PUBLICATION_MODE = 'RMW_FASTRTPS_PUBLICATION_MODE'

Publish = Callable[[bytes], None]


class _Pause:
    """The time until which this process marks nothing. A marked write holds the lock."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.until_s = 0.0


_PAUSE = _Pause()


def pause_marks_for(payload_bytes: int) -> None:
    """Stop marking while DDS may resend a user's payload; call this before its write."""
    if payload_bytes >= IMAGE_BYTES_MIN:
        with _PAUSE.lock:
            _PAUSE.until_s = time.monotonic() + PAUSE_S


def link_marks(
    member: str, robots: Sequence[str], *, is_enabled: bool, is_reliable: bool
) -> dict[TrafficClass, int]:
    """
    Return the DSCP of each class that a link must mark.

    :param is_reliable: whether the middleware resends frames; it could resend bulk data marked.
    """
    if not is_enabled or is_reliable or not PACKET_MARKS.is_enabled:
        return {}
    return {each: dscp for each, dscp in dscp_by_class(member, robots).items() if dscp}


def marking_problem(cause: str) -> str:
    """Return the text that reports a failure to mark."""
    return f'{NOT_MARKED}, because {cause}; `network: {{dscp: false}}` ends this warning'


class DdsMarker:
    """
    Marks the frames of the DDS participant in this process; create it after the first node.

    :param marks: the result of `link_marks`.
    :ivar problem: why frames are not marked, or ''.
    """

    def __init__(self, marks: Mapping[TrafficClass, int]) -> None:
        self.problem = ''
        sockets = self._find_sockets() if marks else []
        self._unmark = tuple(dscp_setter(each, dscp_of(each)) for each in sockets)
        self._mark_by_class = {
            bytes([traffic_class]): tuple(dscp_setter(each, dscp) for each in sockets)
            for traffic_class, dscp in marks.items()
        }

    def _find_sockets(self) -> list[int]:
        if os.environ.get(_PUBLICATION_MODE) == 'ASYNCHRONOUS':
            self.problem = marking_problem(f'{_PUBLICATION_MODE} is ASYNCHRONOUS')
            return []
        try:
            first, last = map(int, _PORT_RANGE.read_text().split())
        except OSError as error:
            self.problem = marking_problem(f'the sockets of DDS cannot be identified ({error})')
            return []
        # DDS receives on fixed ports and sends from ephemeral ones. A DNS query is connected.
        sockets = [
            descriptor
            for descriptor, port in udp_sockets()
            if first <= port <= last and not is_connected(descriptor)
        ]
        if not sockets:
            self.problem = marking_problem('DDS does not send by UDP over IPv4')
        return sockets

    def publish_function(self, handle: Any) -> Publish:
        """Return a function that publishes a serialized frame on a native publisher."""
        # Imported late, because the Zenoh link uses this module without loading ROS.
        from swarm_consensus.core.ros.patches.dds_writes import retrying

        write = type(handle).publish_raw
        if native := getattr(write, '__wrapped__', None):
            # The retries are Python code, so they must surround the marked write.
            return partial(retrying(self._write), native, handle)
        return partial(self._write, write, handle)

    def _write(self, write: Callable[[Any, bytes], None], handle: Any, data: bytes) -> None:
        mark = self._mark_by_class.get(data[TRAFFIC_CLASS_AT])
        with _PAUSE.lock:
            if not mark or time.monotonic() < _PAUSE.until_s:
                write(handle, data)
                return
            steps: tuple[Callable[[], int | None], ...]
            steps = (*mark, partial(write, handle, data), *self._unmark)
            try:
                # A loop in Python would let other threads run between the calls.
                errors = list(map(call, steps))
            except BaseException:
                list(map(call, self._unmark))
                raise
        if any(errors):
            self.problem = marking_problem('the kernel refuses to set IP_TOS')
