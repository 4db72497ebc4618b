"""Whether an instance is still observed or needed; `keep` counts from its last use."""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.decide.idle_times import IdleTimes
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.values.types import Level

RECENT_INSTANCES_MAX = 200_000


class InstanceUse:
    """
    The use of one robot's instances.

    :ivar listeners: called with the subject and the time of each belief at the level COMMITTED.
    :ivar users: each returns whether a feature still needs an instance, which `keep` then spares.
    """

    def __init__(self, policies: Policies) -> None:
        self._policies = policies
        # The fused and agreed instances that had evidence within their `keep`.
        self._recent = IdleTimes(RECENT_INSTANCES_MAX)
        self.listeners: list[Callable[[str, int], None]] = []
        self.users: list[Callable[[str], bool]] = []

    def record_seen(self, subject: str, now_ns: int) -> None:
        """Record that a robot observes a subject, whether or not its belief counts."""
        policy = self._policies.find(subject)
        if policy is None:
            return
        if policy.level is Level.COMMITTED:
            for listener in self.listeners:
                listener(subject, now_ns)
        elif keep_ns := policy.keep_ns_of(subject):
            self._recent.record_use(subject, now_ns, keep_ns=keep_ns)

    def is_needed(self, subject: str) -> bool:
        """Return whether any feature still needs an instance."""
        return any(needs(subject) for needs in self.users)

    def last_use_ns(self, subject: str, now_ns: int) -> int | None:
        """Return when an agreed instance was last seen or needed; None if not within `keep`."""
        return now_ns if self.is_needed(subject) else self._recent.last_use_ns(subject)

    def take_unused(self, now_ns: int) -> list[str]:
        """Return the fused and agreed instances whose `keep` has just passed."""
        unused = []
        for subject in self._recent.take_expired(now_ns):
            if self.is_needed(subject):
                self.record_seen(subject, now_ns)
            else:
                unused.append(subject)
        return unused
