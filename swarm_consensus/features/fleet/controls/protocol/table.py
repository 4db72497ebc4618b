"""
The control table: the orders and locations of operators, and the work that waits for a person.

A step that needs a confirmation ends like a stopped one: the transport is open, and its load stays
with the robot. So the wait needs no duty, and outlasts any restart. The confirmation then applies
the report that was held back. docs/wire.md specifies the rules.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, Self, TypeVar

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.state.replicated_type import ReplicatedType
from swarm_consensus.features.fleet.missions.protocol.state import StateWithMissions
from swarm_consensus.features.fleet.site.locations import Location, is_location_name
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ONE_ROBOT
from swarm_consensus.features.fleet.tasks.protocol.book import ROBOTS_MAX, TaskBook
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    AddTaskWithTerms,
    ConfirmationRow,
    ConfirmStep,
    ControlCommand,
    ControlImage,
    ControlResult,
    DropLocation,
    MissionSignals,
    OrderProgress,
    OrderRobot,
    OrderState,
    ParkAll,
    ParkOrder,
    RobotAction,
    RobotOrder,
    SetLocation,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    Report,
    ReportKind,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.operator_controls import location_at
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord

# Part of the state machine. The removed locations of swarm.yaml count too.
LOCATIONS_MAX = 10_000
UNCONFIRMED = 'it waits for a confirmation'

# Applies an operation on the task book within the present entry.
_Perform = Callable[[Any], TaskResult]
_Row = TypeVar('_Row')


class ControlTable(ReplicatedType):
    """
    Replicated state of the controls.

    :ivar parked: None unless all robots must park.
    :ivar orders: by robot; a robot without one is in service.
    :ivar locations: the changes to the locations of swarm.yaml. Each change replaces the mapping.
    """

    command = ControlCommand
    outcome = ControlResult
    image = ControlImage

    def __init__(self) -> None:
        self.parked: ParkOrder | None = None
        self.orders: dict[str, RobotOrder] = {}
        self.locations: Mapping[str, SetLocation] = {}
        self._progress: dict[str, OrderProgress] = {}
        # These two may still have rows of work that has ended.
        self._confirmations: dict[str, ConfirmationRow] = {}
        self._signals: dict[str, MissionSignals] = {}

    def order_index(self, robot: str) -> int:
        """Return the log index of the order that a robot must follow now, or 0."""
        order = self.parked or self.orders.get(robot)
        return 0 if order is None else order.index

    def progress(self, robot: str) -> OrderProgress | None:
        """Return a robot's report about that order, if it has made one."""
        found = self._progress.get(robot)
        return found if found and found.order == self.order_index(robot) else None

    def is_out_of_service(self, robot: str) -> bool:
        """Return whether a robot takes no tasks until an operator puts it back in service."""
        return robot in self.orders and self.orders[robot].out_of_service

    def may_be_off(self, robot: str) -> bool:
        """Return whether a robot is out of service, and has last reported that it has arrived."""
        last = self._progress.get(robot)
        if last is None or not self.is_out_of_service(robot):
            return False
        row = self.orders[robot]
        # A robot that is switched off on its spot misses the start or the end of a "park all".
        stays_parked = row.order.action is RobotAction.OUT_OF_SERVICE and last.order > row.index
        is_current = stays_parked or last.order in (row.index, self.order_index(robot))
        return is_current and last.state is OrderState.ARRIVED

    def confirmations(self, record: TaskRecord) -> ConfirmationRow | None:
        """Return the confirmations of a task, if it needs any."""
        row = self._confirmations.get(record.name)
        return row if row and row.added_index == record.added_index else None

    def is_held_back(self, book: TaskBook, task: str) -> bool:
        """Return whether the work of a transport's step is done, but not confirmed."""
        row = self.confirmations(book.live[task]) if task in book.live else None
        return row is not None and row.reached == book.itineraries[task].since

    def awaits_confirmation(self, book: TaskBook, task: str) -> bool:
        """Return whether a confirmation would let a transport continue."""
        if not self.is_held_back(book, task):
            return False
        trip = book.itineraries[task]
        return not (trip.cancelled or trip.unconfirmed)

    def signals(self, mission: str, begun: int) -> MissionSignals:
        """Return the signals of a mission, as its worker has last described them."""
        row = self._signals.get(mission)
        return row if row and row.begun == begun else MissionSignals(mission, begun)

    def current_locations(self, of_file: Iterable[Location]) -> tuple[Location, ...]:
        """Return the locations of swarm.yaml with the changes; chargers and parking spots stay."""
        found = {each.name: each for each in of_file}
        for name, row in sorted(self.locations.items()):
            if name in found and (found[name].charger or found[name].parking):
                continue
            if row.place is None:
                found.pop(name, None)
            elif is_location_name(name):
                # This test depends on Python's version of Unicode, so the log cannot apply it.
                found[name] = location_at(name, row.place)
        return tuple(found.values())

    def relocated(self, operation: AddTaskWithPlaces) -> AddTaskWithPlaces:
        """Return a stored task with the present places of the locations that were moved."""

        def present(place: TaskPlace) -> TaskPlace:
            row = self.locations.get(place.location)
            return row.place if row and row.place else place

        return replace(operation, places=tuple(map(present, operation.places)))

    # -- the log -----------------------------------------------------------------------------------

    def hold_back(self, book: TaskBook, report: Report, now_ms: int) -> Report:
        """Return the report that the book applies: a step to be confirmed is only stopped."""
        record = book.live.get(report.task)
        row = None if record is None else self.confirmations(record)
        if row is None or report.kind is not ReportKind.DONE or not book.accepts(report):
            return report
        trip = book.itineraries[report.task]
        if not row.terms.confirms(trip.step):
            return report
        if row.reached != trip.since:
            self._confirmations[row.task] = replace(row, reached=trip.since, reached_ms=now_ms)
        return replace(report, kind=ReportKind.STOPPED, reason=UNCONFIRMED)

    def apply_with_state(
        self, state: StateWithMissions, command: ControlCommand, perform: _Perform
    ) -> tuple[ControlResult, bool]:
        """Apply one operation."""
        match operation := command.operation:
            case OrderRobot():
                status = self._order(state.index, operation)
            case ParkAll():
                status = self._park(state.index, operation)
            case OrderProgress():
                status = self._note_progress(state.index, operation)
            case SetLocation():
                status = self._set_location(operation)
            case DropLocation():
                status = self._drop_location(operation.name)
            case AddTaskWithTerms():
                status = self._add(state, operation, perform)
            case ConfirmStep():
                status = self._confirm(state.tasks, operation, perform)
            case MissionSignals():
                status = self._note_signals(state, operation)
        return ControlResult(status, state.index), status is TaskResultStatus.DONE

    def _order(self, index: int, order: OrderRobot) -> TaskResultStatus:
        robot = order.robot
        if (order.action is RobotAction.GO_TO) != (order.place is not None):
            return TaskResultStatus.INVALID
        if order.action is RobotAction.IN_SERVICE:
            self.orders.pop(robot, None)
        elif robot not in self.orders and len(self.orders) >= ROBOTS_MAX:
            return TaskResultStatus.FULL
        else:
            stays_out = order.action is not RobotAction.CHARGE or self.is_out_of_service(robot)
            self.orders[robot] = RobotOrder(index, order, stays_out)
        return TaskResultStatus.DONE

    def _park(self, index: int, operation: ParkAll) -> TaskResultStatus:
        if not operation.parked:
            self.parked = None
        elif self.parked is None:
            self.parked = ParkOrder(index, operation.why)
        return TaskResultStatus.DONE

    def _note_progress(self, index: int, progress: OrderProgress) -> TaskResultStatus:
        robot = progress.robot
        if not progress.order or progress.order != self.order_index(robot):
            return TaskResultStatus.CONFLICT
        if robot not in self._progress and len(self._progress) >= ROBOTS_MAX:
            return TaskResultStatus.FULL
        self._progress[robot] = progress
        row = None if self.parked else self.orders[robot]
        if row and row.order.action is RobotAction.CHARGE and progress.state is OrderState.ARRIVED:
            del self.orders[robot]
            if row.out_of_service:
                self._order(index, replace(row.order, action=RobotAction.OUT_OF_SERVICE))
        return TaskResultStatus.DONE

    def _set_location(self, row: SetLocation) -> TaskResultStatus:
        if not _is_valid(row):
            return TaskResultStatus.INVALID
        if row.name not in self.locations and len(self.locations) >= LOCATIONS_MAX:
            return TaskResultStatus.FULL
        self.locations = {**self.locations, row.name: row}
        return TaskResultStatus.DONE

    def _drop_location(self, name: str) -> TaskResultStatus:
        self.locations = {other: row for other, row in self.locations.items() if other != name}
        return TaskResultStatus.DONE

    def _add(
        self, state: StateWithMissions, operation: AddTaskWithTerms, perform: _Perform
    ) -> TaskResultStatus:
        terms = operation.terms
        add = operation.add.add
        if terms.robot:
            add = replace(add, task=replace(add.task, group=ONE_ROBOT + terms.robot))
        status = perform(replace(operation.add, add=add)).status
        if status is TaskResultStatus.DONE and (terms.confirm_pickup or terms.confirm_dropoff):
            name = add.task.task
            self._confirmations[name] = ConfirmationRow(name, state.index, terms)
            _prune(self._confirmations, state.tasks.live)
        return status

    def _confirm(self, book: TaskBook, confirm: ConfirmStep, perform: _Perform) -> TaskResultStatus:
        name = confirm.task
        if name not in book.live:
            return TaskResultStatus.ENDED if book.record(name) else TaskResultStatus.NOT_FOUND
        if not self.awaits_confirmation(book, name) or confirm.step not in ('', book.step_of(name)):
            return TaskResultStatus.CONFLICT
        trip = book.itineraries[name]
        award = book.live[name].award or trip.since
        reason = f'a person has confirmed the {trip.step}'
        # Without its row, `hold_back` lets the report pass.
        row = self._confirmations.pop(name)
        status = perform(Report(name, award, trip.carrier, ReportKind.DONE, reason)).status
        self._confirmations[name] = row
        return status

    def _note_signals(self, state: StateWithMissions, row: MissionSignals) -> TaskResultStatus:
        running = state.missions.running
        if row.mission in running and row.awaited != self.signals(row.mission, row.begun).awaited:
            state.missions.note_progress(running[row.mission])
        self._signals[row.mission] = row
        _prune(self._signals, running)
        return TaskResultStatus.DONE

    def new_generation(self) -> None:
        """Forget where the robots have arrived, since they may have moved."""
        self._progress.clear()

    def is_addition(self, command: ControlCommand) -> bool:
        """Return whether a command adds a task, a location or the names of signals."""
        return isinstance(command.operation, AddTaskWithTerms | SetLocation | MissionSignals)

    def expired_outcome(self, index: int) -> ControlResult:
        """Return the outcome of a command whose result has expired."""
        return ControlResult(TaskResultStatus.SESSION_EXPIRED, index)

    def to_image(self) -> ControlImage | None:
        """Return the state image, or None if the table is empty."""
        image = ControlImage(
            parked=self.parked,
            orders=_sorted(self.orders),
            progress=_sorted(self._progress),
            locations=_sorted(self.locations),
            confirmations=_sorted(self._confirmations),
            signals=_sorted(self._signals),
        )
        return None if image == ControlImage() else image

    @classmethod
    def restored(cls, image: ControlImage, index: int) -> Self:
        """Restore the table from an image; raise ImageError if that is invalid."""
        self = cls()
        self.parked = image.parked
        self.orders = {row.order.robot: row for row in image.orders}
        self.locations = {row.name: row for row in image.locations if _is_valid(row)}
        self._progress = {row.robot: row for row in image.progress}
        self._confirmations = {row.task: row for row in image.confirmations}
        self._signals = {row.mission: row for row in image.signals}
        if self.to_image() != image:
            raise ImageError('the control table has invalid, duplicate or unsorted rows')
        return self


def _is_valid(row: SetLocation) -> bool:
    return row.place is None or row.place.location == row.name


def _prune(rows: dict[str, _Row], live: Collection[str]) -> None:
    """Drop the rows of work that has ended, once they are the majority."""
    if len(rows) > 2 * len(live):
        for name in [name for name in rows if name not in live]:
            del rows[name]


def _sorted(rows: Mapping[str, _Row]) -> tuple[_Row, ...]:
    return tuple(rows[name] for name in sorted(rows))
