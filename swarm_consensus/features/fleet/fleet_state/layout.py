"""The fixed places of tasks and missions in the log and in snapshots (docs/wire.md)."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.image import OUTCOME_ROWS, AdapterImage, CoreImage
from swarm_consensus.features.fleet.missions.protocol.log_command import MissionCommand
from swarm_consensus.features.fleet.missions.protocol.operations import MissionResult
from swarm_consensus.features.fleet.missions.protocol.rows import MissionsImage
from swarm_consensus.features.fleet.tasks.protocol.book import BookImage
from swarm_consensus.features.fleet.tasks.protocol.commands import (
    ObjectTaskCommand,
    TaskCommand,
    TaskWithDataCommand,
)
from swarm_consensus.features.fleet.tasks.protocol.data import TASK_DATA_FORMAT
from swarm_consensus.features.fleet.tasks.protocol.objects import TASK_OBJECTS_FORMAT
from swarm_consensus.features.fleet.tasks.protocol.operations import TaskResult

# The class and the first format of each command, by number.
COMMANDS = {
    4: (MissionCommand, 1),
    8: (TaskCommand, 1),
    10: (TaskWithDataCommand, TASK_DATA_FORMAT),
    11: (ObjectTaskCommand, TASK_OBJECTS_FORMAT),
}

# session position, sequence number, status, index, epoch, history length
MissionResultRow = tuple[int, int, int, int, int, int]
# session position, sequence number, status, index, revision
TaskResultRow = tuple[int, int, int, int, int]


@value
class StateImage(CoreImage):
    """The fields of the core, followed by the tasks and the outcomes of their commands."""

    tasks: BookImage
    task_results: Annotated[tuple[TaskResultRow, ...], OUTCOME_ROWS]

    @property
    def core(self) -> CoreImage:
        """The tables of the core."""
        return self


@value
class StateImageWithMissions:
    """
    State image used instead of StateImage once any mission has existed.

    :param mission_results: mission outcomes, as (session position, sequence number, result ...).
    """

    state: StateImage
    missions: MissionsImage
    mission_results: Annotated[tuple[MissionResultRow, ...], OUTCOME_ROWS]

    @property
    def core(self) -> CoreImage:
        """The tables of the core."""
        return self.state


IMAGES: dict[int, type[AdapterImage]] = {1: StateImage, 2: StateImageWithMissions}


def mission_row(place: int, sequence: int, result: MissionResult) -> MissionResultRow:
    """Convert the outcome of a mission operation to an image row."""
    return (place, sequence, int(result.status), result.index, result.epoch, result.length)


def task_row(place: int, sequence: int, result: TaskResult) -> TaskResultRow:
    """Convert the outcome of a task operation to an image row."""
    return (place, sequence, int(result.status), result.index, result.revision)
