"""State shared by the task and mission features about missions that need a robot."""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task


class RobotSearches:
    """
    Searches by missions for a robot. Robots bid on them as on tasks, and the winner claims one.

    :ivar tasks: the open searches as tasks, by name.
    :ivar won: the search that this robot has won and must claim; '' if there is none.
    :ivar holder: the mission that holds this robot; '' if there is none.
    :ivar mover: the running mission whose step may have last moved the robot, without holding it.
    :ivar on_duty: whether this robot is available for searches.
    :ivar given_back: whether the user's node has taken the robot off duty.
    :ivar away: whether the user's node has paused the robot for some time, other than for a stop.
    """

    def __init__(self) -> None:
        self.tasks: dict[str, Task] = {}
        self.won = ''
        self.holder = ''
        self.mover = ''
        self.on_duty = False
        self.given_back = False
        self.away = False
        # The searches at the last call of `changes`.
        self._reported: Mapping[str, Task] = {}

    @property
    def busy(self) -> bool:
        """Whether a mission holds this robot or is about to."""
        return bool(self.won or self.holder)

    @property
    def idle(self) -> bool:
        """Whether this robot has no search to claim and `changes` has nothing to report."""
        return not self.won and self._reported.keys() == self.tasks.keys()

    def changes(self) -> tuple[list[str], list[Task]]:
        """Return which searches have ended since the last call, and which are new."""
        ended = [name for name in self._reported if name not in self.tasks]
        new = [task for name, task in self.tasks.items() if name not in self._reported]
        self._reported = dict(self.tasks)
        return ended, new
