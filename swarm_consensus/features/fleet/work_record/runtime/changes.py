"""The entries of the record for one command of the log."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.log.state.commands import AnyCommand
from swarm_consensus.core.log.state.replicated import Applied
from swarm_consensus.core.log.state.replicated_type import OperationCommand
from swarm_consensus.features.fleet.dispatch.protocol.table import Dispatch
from swarm_consensus.features.fleet.missions.protocol.events import MissionCancelled, MissionFailed
from swarm_consensus.features.fleet.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    Signal,
)
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow
from swarm_consensus.features.fleet.missions.protocol.state import StateWithMissions
from swarm_consensus.features.fleet.routes.protocol.operations import (
    OBSTACLE_PREFIX,
    ClearRobot,
    CloseFloor,
    ReopenFloor,
    SetManual,
)
from swarm_consensus.features.fleet.schedules.protocol.table import (
    DefineSchedule,
    ScheduleCommand,
    UpdateSchedule,
)
from swarm_consensus.features.fleet.search.protocol.operations import SearchCommand
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    AddTaskWithTerms,
    ConfirmStep,
    DropLocation,
    OrderRobot,
    ParkAll,
    SetLocation,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    Itinerary,
    LoadResolution,
    ResolveTransport,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    AddTaskAtObject,
    AddTaskWithData,
    CancelTask,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.features.fleet.work_record.entries import (
    RELEASE_STOP,
    AnyEntry,
    ControlEntry,
    MissionStatusEntry,
    OrderEntry,
)
from swarm_consensus.features.stop.protocol.releases import ReleaseStops

_ADDITIONS = (
    *(AddTask, AddTaskAtObject, AddTaskWithData, AddTaskWithPlaces, AddTaskWithTerms),
    *(BeginMission, Dispatch),
)


def is_requested(command: AnyCommand) -> bool:
    """Return whether a command is an order, the start of a mission or a control."""
    return isinstance(_operation(command), _ADDITIONS) or bool(_controls(command))


class WorkChanges:
    """Describes the commands that follow a state, in their order."""

    def __init__(self, state: StateWithMissions) -> None:
        self._state = state
        # The log index of the last change of each live task.
        self._changed = {name: each.changed_index for name, each in state.tasks.live.items()}

    def entries(self, command: AnyCommand, applied: Applied) -> list[AnyEntry]:
        """Return the entries for the command that the state has just applied."""
        entries: list[AnyEntry] = [*_controls(command)] if applied.fresh else []
        entries += self._missions(command)
        # One command may change a task twice, and may reuse the name of a task that it has ended.
        for record in {(each.name, each.added_index): each for each in applied.records}.values():
            trip = self._state.tasks.itineraries.get(record.name)
            entry = order_entry(record, trip, self._changed.pop(record.name, 0))
            if not entry.previous:
                entry.asked_by = self._origin(command, record)
            if not record.status.ended:
                self._changed[record.name] = record.changed_index
            entries.append(entry)
        return entries

    def _missions(self, command: AnyCommand) -> Iterator[MissionStatusEntry]:
        for row in self._state.progressed_missions:
            asked_by = f'mission {row.parent}' if row.parent else _schedule(command)
            yield MissionStatusEntry(
                name=row.mission, status=row.status.name, reason=_reason(row), asked_by=asked_by
            )

    def _origin(self, command: AnyCommand, record: TaskRecord) -> str:
        """Return the part of the swarm that has added a task, or '' if a caller has."""
        if isinstance(_operation(command), _ADDITIONS):
            return ''
        if self._state.missions_used and (
            row := self._state.missions.tasks.missions().get(record.name)
        ):
            return f'mission {row.mission}'
        return 'a search' if isinstance(command, SearchCommand) else _schedule(command)


def order_entry(record: TaskRecord, trip: Itinerary | None, previous: int) -> OrderEntry:
    """Return the entry for the present state of a task."""
    task = record.task
    places = trip.places if trip else (TaskPlace(task.x_m, task.y_m, task.z_m),)
    return OrderEntry(
        index=record.changed_index,
        name=record.name,
        status=record.status.name,
        added=record.added_index,
        previous=previous,
        at=places[0].title,
        to=places[1].title if len(places) > 1 else '',
        robots=tuple(robot for robot, _ in record.robots),
        reason=record.reason,
    )


def _operation(command: AnyCommand) -> object:
    return getattr(command, 'operation', None) if isinstance(command, OperationCommand) else None


def _schedule(command: AnyCommand) -> str:
    return f'schedule {command.operation.name}' if isinstance(command, ScheduleCommand) else ''


def _reason(row: MissionRow) -> str:
    last = row.history[-1].event
    return last.message if isinstance(last, MissionFailed | MissionCancelled) else row.reason


def _controls(command: AnyCommand) -> list[ControlEntry]:
    if isinstance(command, ReleaseStops):
        return [ControlEntry(action=RELEASE_STOP, name=stop.name) for stop in command.stops]
    entry = _control(_operation(command))
    return [] if entry is None else [entry]


def _control(operation: object) -> ControlEntry | None:
    """Return the entry for an operation, unless it is one that robots propose by themselves."""
    match operation:
        case OrderRobot(robot=robot, action=action, place=place, why=why):
            return ControlEntry(action=action.name, name=robot, at=_title(place), reason=why)
        case ParkAll(parked=parked, why=why):
            return ControlEntry(action='PARK_ALL' if parked else 'RELEASE_PARK', reason=why)
        case SetLocation(name=name, place=None) | DropLocation(name=name):
            return ControlEntry(action='REMOVE_LOCATION', name=name)
        case SetLocation(name=name, place=TaskPlace(x=x, y=y)):
            return ControlEntry(action='SET_LOCATION', name=name, at=TaskPlace(x, y).title)
        case ConfirmStep(task=task, step=step):
            return ControlEntry(action='CONFIRM', name=task, reason=step)
        case CancelTask(task=task, reason=reason):
            return ControlEntry(action='CANCEL_TASK', name=task, reason=reason)
        case ResolveTransport(task=task, resolution=resolution, place=place, reason=reason):
            at = place.title if resolution is LoadResolution.AT_PLACE else ''
            return ControlEntry(action=f'LOAD_{resolution.name}', name=task, at=at, reason=reason)
        case CancelMission(mission=mission, reason=reason):
            return ControlEntry(action='CANCEL_MISSION', name=mission, reason=reason)
        case Signal(mission=mission, name=signal):
            return ControlEntry(action='SIGNAL', name=mission, reason=signal)
        case SetManual(robot=robot, manual=manual):
            return ControlEntry(action='MANUAL' if manual else 'END_MANUAL', name=robot)
        case ClearRobot(robot=robot):
            return ControlEntry(action='CLEAR_ROBOT', name=robot)
        case CloseFloor(closure=closure) if not closure.by:
            return ControlEntry(action='CLOSE_AREA', name=closure.name, reason=closure.reason)
        case ReopenFloor(name=name) if not name.startswith(OBSTACLE_PREFIX):
            return ControlEntry(action='REOPEN_AREA', name=name)
        case DefineSchedule(name=name, from_file=False):
            return ControlEntry(action='CREATE_SCHEDULE', name=name)
        case UpdateSchedule(name=name, action=action) if not action.by_leader:
            return ControlEntry(action=f'{action.name}_SCHEDULE', name=name)
    return None


def _title(place: TaskPlace | None) -> str:
    return '' if place is None else place.title
