"""What the tasks and the missions of a robot tell each other of missions that want a robot."""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.protocols.allocation import Task


class RobotSearches:
    """
    Missions that want a robot. Robots bid for them as for tasks, and the best one comes forward.

    :ivar tasks: what is wanted, as tasks, by name.
    :ivar won: the search for which this robot is to come forward; '': none.
    :ivar holder: the mission that has this robot; '': none.
    :ivar on_duty: this robot may be found.
    :ivar given_back: the user's node has taken the robot off duty.
    :ivar away: the user's node has paused the robot for a while, and no stop is the cause.
    """

    def __init__(self) -> None:
        self.tasks: dict[str, Task] = {}
        self.won = ''
        self.holder = ''
        self.on_duty = False
        self.given_back = False
        self.away = False
        self._told: Mapping[str, Task] = {}

    @property
    def busy(self) -> bool:
        """Whether a mission has this robot, or is about to."""
        return bool(self.won or self.holder)

    @property
    def idle(self) -> bool:
        """Whether this robot is not about to come forward, and `changes` has nothing to tell."""
        return not self.won and self._told.keys() == self.tasks.keys()

    def changes(self) -> tuple[list[str], list[Task]]:
        """Return which searches have ended since the last call, and which are new."""
        ended = [name for name in self._told if name not in self.tasks]
        new = [task for name, task in self.tasks.items() if name not in self._told]
        self._told = dict(self.tasks)
        return ended, new
