"""Exponential backoff, without a clock or jitter: the caller owns both."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Generic, TypeVar

Duration = TypeVar('Duration', int, float)


@dataclass(slots=True)
class Backoff(Generic[Duration]):
    """A delay that starts at `initial` and doubles up to `maximum`, in the caller's unit."""

    initial: Duration
    maximum: Duration
    delay: Duration = field(init=False)

    def __post_init__(self) -> None:
        self.delay = self.initial

    def double(self) -> None:
        """Lengthen the delay after a failure."""
        self.delay = min(2 * self.delay, self.maximum)

    def reset(self) -> None:
        """Return to the initial delay."""
        self.delay = self.initial
