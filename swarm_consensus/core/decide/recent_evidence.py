"""When each fused or agreed instance last had evidence; `keep` counts from then."""

from __future__ import annotations

from collections import OrderedDict

from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.timers import SubjectTimers

INSTANCES_MAX = 200_000


class RecentEvidence:
    """The instances that had evidence within their `keep`."""

    def __init__(self) -> None:
        # Ordered from the oldest time to the newest.
        self._last_ns: OrderedDict[str, int] = OrderedDict()
        self._timers = SubjectTimers()

    def record(self, subject: str, policy: Policy, now_ns: int) -> None:
        """Record evidence on a subject, if it is an instance that can be forgotten."""
        if not policy.keep_ns or subject == policy.name:
            return
        self._last_ns[subject] = now_ns
        self._last_ns.move_to_end(subject)
        self._timers.set(subject, now_ns + policy.keep_ns)
        if len(self._last_ns) > INSTANCES_MAX:
            oldest, _ = self._last_ns.popitem(last=False)
            self._timers.cancel(oldest)

    def last_ns(self, subject: str) -> int | None:
        """Return the time of the last evidence, or None if there was none within `keep`."""
        return self._last_ns.get(subject)

    def take_expired(self, now_ns: int) -> list[str]:
        """Remove and return the instances whose last evidence is now `keep` old."""
        subjects = self._timers.take_due(now_ns)
        for subject in subjects:
            del self._last_ns[subject]
        return subjects
