"""
Quorum arithmetic.

With Byzantine robots, any two quorums must share an honest robot, which requires n >= 3f + 1. With
crash faults only, any two majorities must overlap, which requires n >= 2f + 1.
"""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.tolerance import quorum_problem
from swarm_consensus.features.agreed.protocol.errors import AgreementConfigError


@value
class QuorumSizes:
    """
    Vote thresholds used by the agreement rules.

    :param robots: n, size of the swarm.
    :param faults: f, maximum number of faulty robots.
    :param lies: whether faulty robots may do anything (Byzantine), or only stop (crash).
    :raises AgreementConfigError: this many faulty robots could break the agreement or block it
        forever.
    """

    robots: int
    faults: int
    lies: bool

    def __post_init__(self) -> None:
        if problem := quorum_problem(self.robots, self.faults, self.lies):
            raise AgreementConfigError(problem)

    @property
    def responsive(self) -> int:
        """Number of robots that can safely be waited for: n - f."""
        return self.robots - self.faults

    @property
    def one_honest(self) -> int:
        """Number of senders that includes at least one honest robot."""
        return self.faults + 1 if self.lies else 1

    @property
    def one_surviving(self) -> int:
        """Number of holders that includes at least one surviving robot: f + 1."""
        return self.faults + 1

    @property
    def echo(self) -> int:
        """Number of echoes that rules out another value (Bracha): more than (n + f) / 2."""
        return (self.robots + self.faults) // 2 + 1

    @property
    def majority(self) -> int:
        """Size of a majority of all robots."""
        return self.robots // 2 + 1

    @property
    def honest_majority(self) -> int:
        """Number of senders that includes f + 1 honest robots: 2f + 1."""
        return 2 * self.faults + 1
