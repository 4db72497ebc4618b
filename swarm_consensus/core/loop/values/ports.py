"""Interfaces that a runtime needs from its environment, besides `storage.Storage`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from swarm_consensus.core.loop.values.events import Arrival
from swarm_consensus.core.radio.wire.frame import Frame


class Clock(Protocol):
    """Monotonic clock; gives simulated time if the swarm uses it."""

    def now_ns(self) -> int:
        """Return the time in nanoseconds since an arbitrary origin."""


class Transport(Protocol):
    """Transport to the other robots; may lose, duplicate, delay and reorder frames."""

    def send(self, frames: Sequence[Frame]) -> None:
        """Send frames without waiting for delivery."""


class Inbox(Protocol):
    """Source of incoming frames, on which the runtime thread sleeps."""

    def wait(self, timeout_s: float) -> None:
        """Sleep until a frame arrives, `wake` is or was called, or the timeout expires."""

    def wake(self) -> None:
        """Interrupt the current or the next wait; callable from any thread."""

    def take(self, count_max: int) -> list[Arrival]:
        """Return the available frames, most urgent first; never blocks."""
