"""
When a robot without `missions` and `activities` offers itself to a mission that looks for a robot.

Every step fails on such a robot, and the log does not say whether a block has steps. So it offers
itself only if no robot with a worker may have code. Robots without code say so in reserved keys.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.missions.protocol.activity_policy import ROBOT_ACTIVITY
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Put
from swarm_consensus.features.keyvalue.runtime import KEY_VALUE

WITHOUT_CODE = 'swarm_consensus/missions/without_code/'
# The time in which the workers of a swarm that has just started can appear.
DELAY_NS = 10 * SECOND
RETRY_NS = SECOND


class LastResort:
    """The missions that look for a robot, and this robot's key."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_missions(core.state)
        self._key = WITHOUT_CODE + core.config.robot
        # Since when each mission has looked for a robot.
        self._since_ns: dict[str, int] = {}
        self._retry_ns = 0

    def observe(self, row: MissionRow, now_ns: int) -> bool:
        """Record a mission on a robot without code; return whether it looks for a robot."""
        is_searching = any(
            each.scheduled.name == ROBOT_ACTIVITY and each.attempt == 1 and not each.robot
            for each in row.activities.values()
        )
        if not is_searching:
            self.forget(row.mission)
            return False
        self._since_ns.setdefault(row.mission, now_ns)
        has_worker = self._core.config.robot in self._state.roster.rows
        if has_worker and self._state.keyvalue.get(self._key) is None:
            self._propose(Put(self._key, b''), now_ns)
        return True

    def offers(self, mission: str, now_ns: int) -> bool:
        """Return whether this robot, which has no code, bids for the searches of a mission."""
        if now_ns - self._since_ns.get(mission, now_ns) < DELAY_NS:
            return False
        with_worker = self._state.roster.rows.keys() & set(self._core.log_members.robots)
        return all(self._state.keyvalue.get(WITHOUT_CODE + robot) for robot in with_worker)

    def withdraw(self, now_ns: int) -> None:
        """Delete the key that this robot has left from a boot without code."""
        if self._state.keyvalue.get(self._key) is not None:
            self._propose(Delete(self._key), now_ns)

    def forget(self, mission: str) -> None:
        """Forget the searches of a mission."""
        self._since_ns.pop(mission, None)

    def _propose(self, change: Put | Delete, now_ns: int) -> None:
        if now_ns >= self._retry_ns:
            self._retry_ns = now_ns + RETRY_NS
            self._core.proposals.propose(KEY_VALUE, change, lambda outcome: None)
