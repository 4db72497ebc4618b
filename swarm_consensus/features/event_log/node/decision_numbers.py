"""Chooses the decisions that a stream keeps although it already has their index or revision."""

from __future__ import annotations

from swarm_consensus.core.decide.policy.policy import Policies, Policy
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.msg import Decision


class DecisionNumbers:
    """
    Follows the decisions of one boot, in the order of publication.

    A stream drops a number that is not its highest so far, because a robot republishes its log.
    """

    def __init__(self, policies: tuple[Policy, ...]) -> None:
        self._policies = Policies(policies)
        self._highest_index = 0

    def is_reused(self, decision: Decision) -> bool:
        """Record a decision, and return whether its number cannot tell if it is a duplicate."""
        is_in_order = decision.index > self._highest_index
        self._highest_index = max(self._highest_index, decision.index)
        policy = self._policies.find(decision.subject)
        if policy is None or decision.level == Level.FUSED:
            return False
        if decision.level == Level.AGREED:
            may_restart = policy.keep_ns > 0 and decision.subject != policy.name
            return may_restart or policy.expires_after_ns > 0
        # The log is republished in order. A return or a held-back decision is out of order.
        is_event = decision.status == Status.UNDECIDED or not is_in_order
        return policy.expires_after_ns > 0 and is_event
