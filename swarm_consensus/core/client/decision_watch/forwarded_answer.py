"""The last decision on a subject that a watch has forwarded; see in_force.py."""

from __future__ import annotations

from dataclasses import dataclass

from swarm_consensus.core.decide.values.revisions import position
from swarm_consensus.core.decide.values.types import Decision


@dataclass(slots=True)
class ForwardedAnswer:
    """
    The state of a subject that the subscriber knows.

    :param read_ns: messages up to this stamp may be outdated; None if all may be.
    :param position: answers up to this `position` are not new.
    :param skipped_index: committed decisions up to this index predate the watch.
    :param has_failed_over: whether the subject has not been read since a failover.
    """

    read_ns: int | None
    position: int = 0
    index: int = 0
    skipped_index: int = 0
    choice: str = ''
    has_failed_over: bool = False

    def equals(self, decision: Decision) -> bool:
        """Return whether the subscriber has this very answer."""
        return (position(decision), decision.choice) == (self.position, self.choice)

    def record(self, decision: Decision) -> None:
        """Record that the subscriber gets a decision."""
        self.position = position(decision)
        self.index = max(self.index, decision.index)
        self.skipped_index = 0
        self.choice = decision.choice
