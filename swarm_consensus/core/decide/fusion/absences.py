"""
Tracks the robots that missed a round, so that the next rounds do not wait for them again.

A dead robot counts as alive until the membership times out. Without this, every round until then
would wait `settle` for its evidence. Only that wait is shortened: quorums stay as they are, and
evidence that arrives in time always counts. If the robot restarts, it stays absent until its first
evidence, because it is heard long before its model is loaded.

Absences are kept for each policy, because a robot may observe only some of the subjects.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from swarm_consensus.core.decide.policy.policy import Policy


class AbsentRobots:
    """The robots that missed the last round of a policy and have been silent since."""

    def __init__(self) -> None:
        self._silence_ns: Callable[[str, int], int] = lambda robot, now_ns: 0
        self._incarnation: Callable[[str], int] = lambda robot: 0
        self._is_tracking = False
        # For each policy and missing robot, the time at which the wait began, and its boot then.
        self._missed: dict[tuple[str, int], dict[str, tuple[int, int]]] = {}

    def start_tracking(
        self, *, silence_ns: Callable[[str, int], int], incarnation: Callable[[str], int]
    ) -> None:
        """
        Start to track the robots; until then, none is absent.

        :param silence_ns: returns the time since a robot was last heard, given the current time.
        :param incarnation: returns the boot in which a robot was last heard directly, or 0.
        """
        assert not self._is_tracking
        self._is_tracking = True
        self._silence_ns = silence_ns
        self._incarnation = incarnation

    def on_round_missed(self, policy: Policy, robots: Iterable[str], since_ns: int) -> None:
        """Record the robots that a round has waited for since `since_ns`, without success."""
        self._missed[policy.name, policy.settle_ns] = {
            robot: (since_ns, self._incarnation(robot)) for robot in robots
        }

    def on_evidence(self, robot: str) -> None:
        """Record that evidence of a robot has arrived, even if it came too late."""
        for missed in self._missed.values():
            missed.pop(robot, None)

    def is_absent(self, policy: Policy, robot: str, now_ns: int) -> bool:
        """Return whether the rounds of a policy need not wait for a robot."""
        missed = self._missed.get((policy.name, policy.settle_ns))
        if not missed or robot not in missed:
            return False
        since_ns, incarnation = missed[robot]
        has_restarted = 0 < incarnation < self._incarnation(robot)
        return has_restarted or self._silence_ns(robot, now_ns) > now_ns - since_ns
