"""Ends the cancelled missions whose code no robot runs, such as those with a misspelt name."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.missions.protocol.events import (
    CancelRequested,
    MissionCancelled,
    MissionStatus,
)
from swarm_consensus.features.fleet.missions.protocol.operations import AppendCommands
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow
from swarm_consensus.features.fleet.missions.runtime.requests import MISSIONS

# Grace period in which a robot with the mission's code can claim it and run the cancellation.
CLAIM_NS = 5 * SECOND


class UnclaimedMissions:
    """
    The leader ends a cancelled mission that has no worker and has issued no command.

    Such a mission has nothing to clean up. If a robot claims it first, its epoch fences the append.
    """

    def __init__(self, core: Core) -> None:
        self._core = core
        self._due_ns: dict[str, int] = {}

    def review(self, row: MissionRow, now_ns: int) -> bool:
        """Propose the end of a mission if it is due; return whether to review it again."""
        is_unclaimed = row.status is MissionStatus.RUNNING and not (row.lease or row.commands)
        if not (row.cancel_asked and is_unclaimed):
            self.forget(row.mission)
            return False
        core = self._core
        due_ns = self._due_ns.setdefault(row.mission, now_ns + CLAIM_NS)
        if now_ns >= due_ns and core.raft.leader == core.config.robot:
            self._due_ns[row.mission] = now_ns + CLAIM_NS
            events = (each.event for each in row.history)
            reason = next((x.reason for x in events if isinstance(x, CancelRequested)), '')
            end = MissionCancelled(1, reason)
            append = AppendCommands(row.mission, row.epoch, 0, len(row.history), (end,))
            core.proposals.propose(MISSIONS, append, lambda outcome: None)
        return True

    def forget(self, mission: str) -> None:
        """Drop the state of a mission."""
        self._due_ns.pop(mission, None)
