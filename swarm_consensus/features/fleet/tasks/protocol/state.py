"""The type through which features read tasks from the replicated state."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Protocol, TypeVar, cast

from swarm_consensus.core.log.state.replicated_type import ReplicatedType
from swarm_consensus.core.log.state.storage_format import ApplyRules
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.operator_controls import OperatorControls
from swarm_consensus.features.fleet.tasks.protocol.roster import WorkerRoster
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore

# The key holds `MissionRow.begun` of the newest mission that ran when this generation began.
RESTORED_MISSIONS_KEY = 'swarm_consensus/restored_missions'

_TableT = TypeVar('_TableT', bound=ReplicatedType)


class StateWithTasks(Protocol):
    """Implemented and documented by `FleetState` of the feature `fleet_state`."""

    index: int
    term: int
    format: int
    rules: ApplyRules
    keyvalue: KeyValueStore
    tasks: TaskBook

    @property
    def roster(self) -> WorkerRoster: ...

    @property
    def controls(self) -> OperatorControls: ...

    def tasks_of_oldest_missions(self, begun_max: int) -> Iterable[str]: ...

    def of(self, kind: type[_TableT]) -> _TableT: ...

    def is_duplicate(self, request_id: str) -> bool: ...


def with_tasks(state: object) -> StateWithTasks:
    """Return `Core.state` with the type that shows its tasks."""
    return cast('StateWithTasks', state)
