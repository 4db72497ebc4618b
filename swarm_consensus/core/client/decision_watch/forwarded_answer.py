"""The last answer on a subject that a watch has forwarded; see in_force.py."""

from __future__ import annotations

from dataclasses import dataclass

from swarm_consensus.core.client.decision_watch.changes import has_support_age
from swarm_consensus.core.decisions.revisions import fixed_choice, position
from swarm_consensus.core.decisions.types import Decision, Level


@dataclass(slots=True)
class ForwardedAnswer:
    """
    The state of a subject that the subscriber knows.

    :param read_ns: messages up to this stamp may be outdated; None if all may be.
    :param position: answers up to this `position` are not new.
    :param skipped_index: committed decisions up to this index predate the watch.
    :param choice: see `fixed_choice`.
    :param has_failed_over: whether the subject has not been read since a failover.
    """

    read_ns: int | None
    position: int = 0
    index: int = 0
    skipped_index: int = 0
    choice: str | tuple[float, ...] = ''
    expired: bool = False
    may_expire: bool = False
    has_failed_over: bool = False

    def equals(self, decision: Decision) -> bool:
        """Return whether the subscriber has this very answer."""
        given = (position(decision), fixed_choice(decision.choice), decision.expired)
        return given == (self.position, self.choice, self.expired)

    def is_changed_by(self, decision: Decision) -> bool:
        """Return whether a robot's current answer is a new decision, an expiry or a return."""
        if decision.level is Level.FUSED:
            # Fused revisions belong to one boot of one robot.
            return not self.equals(decision)
        if position(decision) > self.position:
            return True
        if decision.expired:
            # A robot that lags behind does not support the newer decision either.
            return self.may_expire and not self.expired
        return self.expired and position(decision) == self.position

    def record(self, decision: Decision) -> None:
        """Record that a decision is forwarded."""
        keeps_position = decision.expired and decision.level is not Level.FUSED
        self.position = max(position(decision), self.position if keeps_position else 0)
        self.index = max(self.index, decision.index)
        self.skipped_index = 0
        self.choice = fixed_choice(decision.choice)
        self.expired = decision.expired
        self.may_expire = decision.expired or has_support_age(decision)
