"""The type through which features read missions from the replicated state."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Protocol, cast

from swarm_consensus.features.fleet.tasks.protocol.state import StateWithTasks

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow
    from swarm_consensus.features.fleet.missions.protocol.table import Missions


class StateWithMissions(StateWithTasks, Protocol):
    """Implemented and documented by `FleetState` of the feature `fleet_state`."""

    @property
    def missions(self) -> Missions: ...

    @property
    def missions_used(self) -> bool: ...

    @property
    def progressed_missions(self) -> Sequence[MissionRow]: ...


def with_missions(state: object) -> StateWithMissions:
    """Return `Core.state` with the type that shows its tasks and missions."""
    return cast('StateWithMissions', state)
