"""How many votes the rules (rules.py) need, given the robots that may fail or lie."""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import MIDDLES


@value
class FaultModel:
    """
    The voting robots and the fault model; identical on every robot.

    :param weights: weight of each robot, taken from swarm.yaml and never from its ballot.
    :param faults: number of robots that may fail.
    :param lies: whether faulty robots may lie; otherwise they only crash.
    :param checks_contradictions: False only for an epoch of stored ballots that lack its mark.
        Another robot may have stored its outcome, which must be reproduced byte by byte.
    """

    weights: Mapping[str, float]
    faults: int
    lies: bool
    checks_contradictions: bool = True

    @property
    def one_honest(self) -> int:
        """Return the number of robots needed to include at least one honest robot."""
        return self.faults + 1 if self.lies else 1

    def required_support(self, policy: Policy) -> int:
        """Return how many robots must support a proposal."""
        return policy.support or self.one_honest

    def quorum(self, policy: Policy) -> int:
        """Return how many robots must vote when votes are pooled."""
        if self.lies and policy.fusion in MIDDLES:
            # With fewer votes, the median could come from a liar.
            return max(policy.quorum, 2 * self.faults + 1)
        return max(policy.quorum, self.one_honest)

    def trim_count(self, count: int) -> int:
        """Return how many of `count` votes the trimmed mean leaves out on each side."""
        return min(self.faults, (count - 1) // 2)
