"""The replicated state with tasks and missions, which one entry may change together."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.images import RowMaker
from swarm_consensus.core.base.values import fields_of, replace
from swarm_consensus.core.log.state.commands import AnyCommand
from swarm_consensus.core.log.state.image import CoreImage, PlacedOutcome, outcomes_of_rows
from swarm_consensus.core.log.state.replicated import (
    Applied,
    Event,
    Outcome,
    ReplicatedState,
    RequestCommand,
)
from swarm_consensus.core.log.state.replicated_type import OperationCommand, ReplicatedType
from swarm_consensus.features.fleet.controls.protocol.table import ControlTable
from swarm_consensus.features.fleet.dispatch.protocol.table import DispatchTable
from swarm_consensus.features.fleet.fleet_state.layout import (
    IMAGES,
    StateImage,
    StateImageWithMissions,
    mission_row,
    task_row,
)
from swarm_consensus.features.fleet.missions.protocol.log_command import MissionCommand
from swarm_consensus.features.fleet.missions.protocol.operations import (
    AttemptHeartbeat,
    BeginMission,
    MissionResult,
    MissionResultStatus,
    Signal,
)
from swarm_consensus.features.fleet.tasks.protocol.addition import (
    AddOperation,
    Effects,
    add_task,
    addition_of,
)
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.commands import (
    LimitCommand,
    ObjectTaskCommand,
    TaskCommand,
    TaskWithDataCommand,
    task_command,
)
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    AddTaskWithTerms,
    ControlCommand,
)
from swarm_consensus.features.fleet.tasks.protocol.data import forget_data
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    ResolveTransport,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary_table import (
    ItineraryCommand,
    ItineraryOutcome,
    ItineraryTable,
)
from swarm_consensus.features.fleet.tasks.protocol.objects import move_tasks
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTaskAtObject,
    CancelTask,
    LimitTasks,
    MoveTasks,
    Operation,
    Report,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.features.fleet.tasks.protocol.roster import WorkerRoster
from swarm_consensus.features.fleet.tasks.protocol.roster_values import RosterCommand
from swarm_consensus.features.fleet.tasks.protocol.state import RESTORED_MISSIONS_KEY
from swarm_consensus.features.keyvalue.protocol.operations import Put

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow
    from swarm_consensus.features.fleet.missions.protocol.table import Missions

# The commands for the operations that a type performs within its own entry.
_COMMAND_OF: dict[type, Callable[..., OperationCommand]] = {
    AddTaskWithPlaces: ItineraryCommand,
    AddTaskWithTerms: ControlCommand,
    AddTaskAtObject: ObjectTaskCommand,
    LimitTasks: LimitCommand,
}
_BookCommand = TaskCommand | TaskWithDataCommand | ObjectTaskCommand
_TasksCommand = _BookCommand | ItineraryCommand | LimitCommand


class FleetState(ReplicatedState):
    """
    The state of every robot, whether or not its swarm has tasks or missions.

    :ivar tasks: the tasks and their assigned robots.
    """

    image_types = IMAGES

    def __init__(self) -> None:
        super().__init__()
        self.tasks = TaskBook(self.of(ItineraryTable))
        self._missions: Missions | None = None
        # The last log index at which missions have progressed, and these missions.
        self._progressed: tuple[int, Sequence[MissionRow]] = 0, ()

    @property
    def roster(self) -> WorkerRoster:
        """Return the workers; tasks and workers change together."""
        return self.of(WorkerRoster)

    @property
    def controls(self) -> ControlTable:
        """Return the orders of operators; a confirmation and its task change together."""
        return self.of(ControlTable)

    @property
    def missions(self) -> Missions:
        """Return the missions; their workers use the store's leases and time."""
        if self._missions is None:
            self._missions = _mission_table()()
            self._finishes_every_entry = True
            self._read_format()
        return self._missions

    @property
    def missions_used(self) -> bool:
        """Return whether any mission was ever started, without importing the mission table."""
        return self._missions is not None and self._missions.used

    @property
    def progressed_missions(self) -> Sequence[MissionRow]:
        """Return the missions whose status or awaited signals the last entry has changed."""
        index, rows = self._progressed
        return rows if index == self.index else ()

    def tasks_of_oldest_missions(self, begun_max: int) -> Iterable[str]:
        """Return the tasks of the missions up to a place in the start order, and of descendants."""
        return self.missions.tasks_of_oldest(begun_max)

    def is_addition(self, command: AnyCommand) -> bool:
        """Return whether a command adds data or work, so that a full state must refuse it."""
        if not isinstance(command, MissionCommand | _BookCommand):
            return super().is_addition(command)
        if isinstance(command.operation, AttemptHeartbeat):
            return bool(command.operation.details)
        return isinstance(command.operation, AddOperation | BeginMission | Signal)

    def new_generation(self) -> None:
        """Mark what a restore or a recovery may have made out of date."""
        self.tasks.new_generation()
        super().new_generation()
        running = () if self._missions is None else self._missions.running.values()
        if running:
            newest = max(row.begun for row in running)
            self.keyvalue.apply(self.index, Put(RESTORED_MISSIONS_KEY, b'%d' % newest))

    # -- the log ----------------------------------------------------------------------------------

    def _read_format(self) -> None:
        super()._read_format()
        if self._missions is not None:
            self._missions.bounds_each_start = self.rules.bounds_each_start
            self._missions.bounds_parents = self.rules.bounds_parents
            self._missions.advises = self.rules.advises_missions

    def _execute_operation(self, command: OperationCommand) -> Applied:
        leases = self.keyvalue.leases
        if isinstance(command, MissionCommand):
            done = self.missions.apply(
                self.index, command.operation, leases.time_ms, leases.__contains__
            )
            return Applied(command.request_id, done, done.status is MissionResultStatus.DONE)
        if isinstance(command, RosterCommand):
            noted, fresh = self.roster.apply_command(self.tasks, leases.time_ms, command)
            return Applied(command.request_id, noted, fresh)
        if not isinstance(command, _TasksCommand):
            return super()._execute_operation(command)
        result, tasks, events = self._change_tasks(command.operation)
        if isinstance(command, ItineraryCommand):
            return Applied(command.request_id, ItineraryOutcome(result), bool(tasks), events, tasks)
        changed = result.status is TaskResultStatus.DONE
        return Applied(command.request_id, result, changed, events, tasks)

    def _change_tasks(
        self, operation: Operation | AddOperation | MoveTasks | LimitTasks | ResolveTransport
    ) -> Effects:
        book = self.tasks
        index = self.index
        time_ms = self.keyvalue.leases.time_ms
        if isinstance(operation, AddOperation):
            return add_task(book, self.keyvalue, index, addition_of(operation))
        if isinstance(operation, MoveTasks):
            return move_tasks(book, self.keyvalue, index, operation)
        if isinstance(operation, LimitTasks):
            return *book.limit(index, time_ms, operation), ()
        if isinstance(operation, ResolveTransport):
            result, tasks = book.resolve(index, time_ms, operation)
            self.roster.note_ends(tasks, time_ms)
        else:
            result, tasks = self.roster.apply_to_book(
                book, index, time_ms, operation, self.controls
            )
        return result, tasks, self._forget_data(tasks)

    def _command_for(self, operation: Any) -> OperationCommand:
        if isinstance(operation, CancelTask | Report):
            return task_command('', operation, acked=0, base_index=0)
        kind = _COMMAND_OF.get(type(operation), MissionCommand)
        return kind('', acked=0, base_index=0, operation=operation)

    def _expired_outcome(self, command: RequestCommand) -> Outcome:
        if isinstance(command, MissionCommand):
            return MissionResult(MissionResultStatus.SESSION_EXPIRED, self.index)
        if isinstance(command, _BookCommand):
            return TaskResult(TaskResultStatus.SESSION_EXPIRED, self.index)
        return super()._expired_outcome(command)

    def _on_time_advanced(self, applied: Applied) -> Applied:
        leases = self.keyvalue.leases
        if self._missions is not None:
            self._missions.elapse(leases.time_ms, leases.__contains__)
        tasks = self.roster.elapse_with_book(self.tasks, self.index, leases.time_ms)
        return _with_changes(applied, tasks, self._forget_data(tasks)) if tasks else applied

    def _on_lease_revoked(self) -> None:
        if self._missions is not None:
            self._missions.leases_ended(self.keyvalue.leases.__contains__)

    def _finish_entry(self, applied: Applied) -> Applied:
        """Add the tasks of missions to an entry, and report all changed work to dispatch."""
        if self._missions is not None and self.rules.missions_add_tasks:
            for tasks, events in self._missions.tasks.finish_entry(self, applied.records):
                applied = _with_changes(applied, tasks, events)
        missions = () if self._missions is None else self._missions.take_progressed()
        if missions:
            self._progressed = self.index, missions
        if applied.records or missions:
            self.of(DispatchTable).on_work_changed(self, applied.records, missions)
        return applied

    def _forget_data(self, changed: Sequence[TaskRecord]) -> Sequence[Event]:
        return forget_data(self.keyvalue, self.index, self.rules, changed)

    # -- images -----------------------------------------------------------------------------------

    def _adapter_image(
        self, core: CoreImage, outcomes: Mapping[type, list[Any]], rows: RowMaker
    ) -> StateImage | StateImageWithMissions:
        image = StateImage(
            **fields_of(core),
            tasks=self.tasks.image(),
            task_results=rows(lambda placed: task_row(*placed), outcomes[TaskResult]),
        )
        mission_results = rows(lambda placed: mission_row(*placed), outcomes[MissionResult])
        if self.missions_used or mission_results:
            return StateImageWithMissions(image, self.missions.image(), mission_results)
        return image

    def _adapter_outcomes(
        self, image: StateImage | StateImageWithMissions
    ) -> Iterator[PlacedOutcome]:
        if isinstance(image, StateImageWithMissions):
            yield from outcomes_of_rows(image.mission_results, MissionResult, MissionResultStatus)
            image = image.state
        yield from outcomes_of_rows(image.task_results, TaskResult, TaskResultStatus)

    def _restore_adapter(
        self, image: StateImage | StateImageWithMissions, tables: Mapping[type[ReplicatedType], Any]
    ) -> None:
        time_ms = image.core.keyvalue.time_ms
        missions = None
        if isinstance(image, StateImageWithMissions):
            missions = _mission_table().restored(image.missions, time_ms)
            image = image.state
        self.tasks = TaskBook.restored(image.tasks, image.index, time_ms, tables[ItineraryTable])
        self._missions = missions
        self._finishes_every_entry = missions is not None


def _with_changes(
    applied: Applied, tasks: Sequence[TaskRecord], events: Sequence[Event]
) -> Applied:
    return replace(applied, events=[*applied.events, *events], records=[*applied.records, *tasks])


def _mission_table() -> type[Missions]:
    # Imported on first use, since most swarms have no missions.
    from swarm_consensus.features.fleet.missions.protocol.table import Missions

    return Missions
