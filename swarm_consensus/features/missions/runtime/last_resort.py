"""
When a robot without `missions` and `activities` offers itself to a mission that looks for a robot.

Every step fails on such a robot, and the log does not say whether a block has steps. So the robot
leaves each search to the others at first, and while one with a worker is known to have code.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.features.missions.protocol.activity_policy import ROBOT_ACTIVITY
from swarm_consensus.features.missions.protocol.events import ActivityCompleted, ActivityStarted
from swarm_consensus.features.missions.protocol.rows import MissionRow
from swarm_consensus.features.missions.protocol.state import with_missions

DELAY_NS = 10 * SECOND
# This many of each mission's newest events are read, once for each search.
EVENTS_READ = 100


@dataclass(slots=True)
class _Search:
    """Since when a mission looks for a robot; and after the delay, the robots that have code."""

    since_ns: int
    with_code: set[str] | None = None


class LastResort:
    """The missions that look for a robot, as a robot without code sees them."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_missions(core.state)
        self._searches: dict[str, _Search] = {}

    def observe(self, row: MissionRow, now_ns: int) -> bool:
        """Record the state of a running mission; return whether it looks for a robot."""
        is_searching = any(
            each.scheduled.name == ROBOT_ACTIVITY and each.attempt == 1 and not each.robot
            for each in row.activities.values()
        )
        if is_searching:
            self._searches.setdefault(row.mission, _Search(now_ns))
        else:
            self.forget(row.mission)
        return is_searching

    def offers(self, mission: str, now_ns: int) -> bool:
        """Return whether this robot bids for the searches of a mission."""
        search = self._searches.get(mission)
        if search is None or now_ns - search.since_ns < DELAY_NS:
            return False
        if search.with_code is None:
            rows = self._state.missions.rows()
            search.with_code = {robot for row in rows for robot in _robots_with_code(row)}
        others = set(self._core.members.alive(now_ns)) - {self._core.config.robot}
        return not others & search.with_code & self._state.roster.rows.keys()

    def forget(self, mission: str) -> None:
        """Forget the searches of a mission."""
        self._searches.pop(mission, None)


def _robots_with_code(row: MissionRow) -> Iterator[str]:
    """Yield the robots that have run a mission's code, or completed one of its steps."""
    yield row.worker
    started_by: dict[int, str] = {}
    for recorded in row.history[-EVENTS_READ:]:
        event = recorded.event
        if isinstance(event, ActivityStarted):
            started_by[event.activity] = event.robot
        elif isinstance(event, ActivityCompleted) and event.activity in started_by:
            yield started_by[event.activity]
