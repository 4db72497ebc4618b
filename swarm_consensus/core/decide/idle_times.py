"""
The clock of `keep` at every level: when each instance last had a decision or evidence.

A stored age, whether from runtime/kept_instances.py or from the level agreed, is restored as a use
before the boot.
"""

from __future__ import annotations

from collections import OrderedDict
import math

from swarm_consensus.core.decide.values.timers import SubjectTimers


class IdleTimes:
    """The last use of each instance; above `count_max`, the least recently used one is dropped."""

    def __init__(self, count_max: float = math.inf) -> None:
        self._count_max = count_max
        self._used_ns: OrderedDict[str, int] = OrderedDict()
        self._timers = SubjectTimers()

    def record_use(self, subject: str, at_ns: int, *, keep_ns: int = 0) -> None:
        """Record a use, unless a later one is known. With `keep_ns`, the instance expires."""
        used_ns = self._used_ns[subject] = max(at_ns, self._used_ns.pop(subject, at_ns))
        if keep_ns:
            self._timers.set(subject, used_ns + keep_ns)
        if len(self._used_ns) > self._count_max:
            self.remove(next(iter(self._used_ns)))

    def last_use_ns(self, subject: str) -> int | None:
        """Return the time of the last use, or None if the instance is unknown."""
        return self._used_ns.get(subject)

    def idle_ns(self, subject: str, now_ns: int) -> int:
        """Return the time since the last use of a known instance."""
        return now_ns - self._used_ns[subject]

    def remove(self, subject: str) -> None:
        """Drop an instance, if it is known."""
        self._used_ns.pop(subject, None)
        self._timers.cancel(subject)

    def take_expired(self, now_ns: int) -> list[str]:
        """Remove and return the instances that have been idle for their `keep_ns`."""
        subjects = self._timers.take_due(now_ns)
        for subject in subjects:
            del self._used_ns[subject]
        return subjects
