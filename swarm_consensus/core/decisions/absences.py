"""
Tracks the robots that missed a round, so that the next rounds do not wait for them again.

A dead robot counts as alive until the membership times out. Without this, every round until then
would wait `settle` for its evidence. Only that wait is shortened: quorums stay as they are, and
evidence that arrives in time always counts.

Absences are kept for each policy, because a robot may observe only some of the subjects.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from swarm_consensus.core.decisions.policy import Policy


class AbsentRobots:
    """
    The robots that missed the last round of a policy and have been silent since.

    :ivar silence_ns: returns the time since a robot was last heard, given the current time. The
        default makes no robot absent.
    """

    def __init__(self) -> None:
        self.silence_ns: Callable[[str, int], int] = lambda robot, now_ns: 0
        # For each policy, the time at which the wait for each missing robot began.
        self._missed: dict[tuple[str, int], dict[str, int]] = {}

    def missed(self, policy: Policy, robots: Iterable[str], since_ns: int) -> None:
        """Record the robots that a round has waited for since `since_ns`, without success."""
        self._missed[policy.name, policy.settle_ns] = dict.fromkeys(robots, since_ns)

    def contributed(self, robot: str) -> None:
        """Record that evidence of a robot has arrived, even if it came too late."""
        for missed in self._missed.values():
            missed.pop(robot, None)

    def is_absent(self, policy: Policy, robot: str, now_ns: int) -> bool:
        """Return whether the rounds of a policy need not wait for a robot."""
        missed = self._missed.get((policy.name, policy.settle_ns))
        if not missed or robot not in missed:
            return False
        return self.silence_ns(robot, now_ns) > now_ns - missed[robot]
