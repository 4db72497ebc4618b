"""What the coordinator needs from the level AGREED to follow its subjects with a table."""

from __future__ import annotations

from typing import Protocol

from swarm_consensus.core.decide.fusion.table import AgreedRule
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Verdict


class AgreedHooks(Protocol):
    """At this level a table decides nothing: it gives the support, and says when to vote again."""

    def decision_in_force(self, subject: str) -> Decision | None:
        """Return the decision in force, whether or not it has expired."""

    def weight(self, robot: str) -> float | None:
        """Return the weight of a robot's ballots, or None if they do not count."""

    def policy_and_rule(self, policy: Policy) -> tuple[Policy, AgreedRule | None]:
        """Return the policy and rule by which a table gives the same result as ballots."""

    def only_verdicts_start_epochs(self, subject: str, now_ns: int) -> bool:
        """Return whether only the table starts epochs, so that none reports a lack of evidence."""

    def set_challenging_verdict(self, subject: str, verdict: Verdict | None, now_ns: int) -> None:
        """Set the verdict of the table that would replace the decision; None if there is none."""
