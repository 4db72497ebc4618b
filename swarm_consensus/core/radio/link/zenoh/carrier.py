"""
Frames on Zenoh: one key for broadcast frames, and one for the direct frames of each member.

The runtime thread publishes directly. Zenoh's receiving thread appends each frame to the queue of
its traffic class and wakes the runtime thread, which parses it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache
import threading
from urllib.parse import quote

import zenoh
from zenoh.handlers import Callback

from swarm_consensus.core.loop.values.events import Arrival
from swarm_consensus.core.radio.link.arrivals import Reaches, arrivals
from swarm_consensus.core.radio.link.settings import LinkSettings
from swarm_consensus.core.radio.link.zenoh.config import KEY_ROOT, PRIORITIES
from swarm_consensus.core.radio.link.zenoh.session import SessionKeeper
from swarm_consensus.core.radio.wire.frame import (
    TRAFFIC_CLASS_AT,
    Frame,
    TrafficClass,
    direct_receiver,
)
from swarm_consensus.core.ros.serialized import frame_to_serialized

# A leader receives responses from all robots concurrently, so queue depth scales with their number.
_DEPTH_PER_ROBOT = 2


class ZenohLink:
    """A `FrameLink`, for settings that have passed `check_zenoh`."""

    def __init__(self, settings: LinkSettings, reaches: Reaches | None = None) -> None:
        self._settings = settings
        self._reaches = reaches
        depth = settings.depth + _DEPTH_PER_ROBOT * len(settings.robots)
        # Most urgent class first; a full queue drops its oldest frame.
        # Data without a valid class shares the last queue.
        self._queues: dict[bytes, deque[bytes]] = {
            bytes([each]): deque(maxlen=depth) for each in TrafficClass
        }
        self._last_queue = self._queues[bytes([max(TrafficClass)])]
        # Locked while there is no reason to wake up; cheaper than an Event.
        self._alarm = threading.Lock()
        self._alarm.acquire()
        self._keeper = SessionKeeper(settings, self._subscribe)

    def send(self, frames: Sequence[Frame]) -> None:
        """Publish frames; they are lost while there is no session."""
        with self._keeper.lock:
            if (session := self._keeper.session) is None:
                return
            self._keeper.has_sent = True
            for frame in frames:
                session.put(
                    _key(self._settings.swarm, direct_receiver(frame.header)),
                    frame_to_serialized(*frame),
                    priority=PRIORITIES[frame.header.traffic_class],
                    congestion_control=zenoh.CongestionControl.DROP,
                    allowed_destination=zenoh.Locality.REMOTE,
                )

    def wait(self, timeout_s: float) -> None:
        """Block until a frame arrives, `wake` is or was called, or the timeout expires."""
        if not any(self._queues.values()):
            self._alarm.acquire(timeout=timeout_s)

    def wake(self) -> None:
        """Interrupt the current wait, or else the next one."""
        # The lock is already released if a wake-up is pending.
        with suppress(RuntimeError):
            self._alarm.release()

    def take(self, count_max: int) -> list[Arrival]:
        """Return the available frames, most urgent class first."""
        taken: list[bytes] = []
        for queue in self._queues.values():
            while queue and len(taken) < count_max:
                taken.append(queue.popleft())
        return arrivals(taken, self._reaches)

    def discard_received(self) -> None:
        """Drop the frames that have arrived so far."""
        for queue in self._queues.values():
            queue.clear()

    def destroy(self) -> None:
        """Close the session."""
        self._keeper.close()

    def problems(self) -> tuple[str, ...]:
        """Return why routers or peers cannot be reached."""
        return self._keeper.problems()

    def _subscribe(self, session: zenoh.Session) -> None:
        swarm = self._settings.swarm
        name = self._settings.name
        keys = [_key(swarm, ''), _key(swarm, name)]
        if self._settings.role == 'listener':
            keys = [zenoh.KeyExpr(f'{_prefix(swarm)}/**')]
        for key in keys:
            # The session owns a subscriber with a callback. `indirect` would add a thread.
            session.declare_subscriber(key, Callback(self._on_sample, indirect=False))

    def _on_sample(self, sample: zenoh.Sample) -> None:
        data = sample.payload.to_bytes()
        self._queues.get(data[TRAFFIC_CLASS_AT], self._last_queue).append(data)
        self._keeper.has_received = True
        if self._alarm.locked():
            self.wake()


def _prefix(swarm: str) -> str:
    return f'{KEY_ROOT}/{quote(swarm, safe="")}'


@lru_cache(maxsize=1024)
def _key(swarm: str, receiver: str) -> zenoh.KeyExpr:
    """Return the key of direct frames, or of broadcast frames if `receiver` is empty."""
    # Quoted, because a name from a peer may contain wildcards.
    return zenoh.KeyExpr(
        _prefix(swarm) + (f'/to/{quote(receiver, safe="")}' if receiver else '/all')
    )
