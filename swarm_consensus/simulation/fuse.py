"""Power failure injection within a step, between any two externally visible effects."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum

from swarm_consensus.core.storage.memory import DurabilityPoint


class CrashPoint(Enum):
    """A point within a step at which power can fail, including during disk writes."""

    BEFORE_SEND = 'before_send'  # frames are built but not sent
    AMID_SEND = 'amid_send'  # some frames are sent
    AFTER_SEND = 'after_send'  # all frames are sent; the accompanying write has not started
    BEFORE_WRITE = DurabilityPoint.BEFORE_WRITE.value
    MID_WRITE = DurabilityPoint.MID_WRITE.value
    AFTER_WRITE = DurabilityPoint.AFTER_WRITE.value


@dataclass(slots=True)
class Fuse:
    """
    A trigger that cuts the power at a crash point.

    :param count: which pass of the point triggers it, starting at 1.
    """

    point: CrashPoint
    count: int = 1

    def blows(self, point: CrashPoint) -> bool:
        """Count a pass of a crash point and return whether the power fails there."""
        if point is not self.point:
            return False
        self.count -= 1
        return self.count == 0
