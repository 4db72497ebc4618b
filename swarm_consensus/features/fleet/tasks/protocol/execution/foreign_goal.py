"""Pauses a worker while its robot follows a user's goal, since it would hand back every task."""

from __future__ import annotations

from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.fleet.tasks.protocol.execution.survey import PERIOD_NS
from swarm_consensus.features.fleet.tasks.protocol.roster_values import TAKEN_OVER_CODE

TAKEN_OVER = 'another client has sent the robot a navigation goal'
# The goal may come from a mission, which would lose a paused robot. `WorkerSurvey` reports a
# mission within this time.
UNEXPLAINED_NS = 2 * PERIOD_NS


class ForeignGoal:
    """
    Times a goal of another client that no mission explains.

    :ivar refusal: None until such a goal has lasted.
    """

    def __init__(self) -> None:
        self.refusal: TaskRefusal | None = None
        self._since_ns: int | None = None

    def step(self, now_ns: int, *, is_active: bool) -> None:
        """Record whether the robot has such a goal."""
        if not is_active:
            self._since_ns = None
            self.refusal = None
        elif self._since_ns is None:
            self._since_ns = now_ns
        elif now_ns - self._since_ns >= UNEXPLAINED_NS:
            self.refusal = TaskRefusal(TAKEN_OVER_CODE, TAKEN_OVER)
