"""The interface through which work follows the orders of operators."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Protocol

from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    ConfirmationRow,
    MissionSignals,
    OrderProgress,
    ParkOrder,
    RobotOrder,
    SetLocation,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import Report
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord


class OperatorControls(Protocol):
    """Implemented and documented by `ControlTable` of the feature `controls`."""

    parked: ParkOrder | None
    orders: dict[str, RobotOrder]
    locations: Mapping[str, SetLocation]

    def order_index(self, robot: str) -> int: ...

    def progress(self, robot: str) -> OrderProgress | None: ...

    def is_out_of_service(self, robot: str) -> bool: ...

    def may_be_off(self, robot: str) -> bool: ...

    def confirmations(self, record: TaskRecord) -> ConfirmationRow | None: ...

    def is_held_back(self, book: TaskBook, task: str) -> bool: ...

    def awaits_confirmation(self, book: TaskBook, task: str) -> bool: ...

    def signals(self, mission: str, begun: int) -> MissionSignals: ...

    def current_locations(self, of_file: Iterable[Location]) -> tuple[Location, ...]: ...

    def relocated(self, operation: AddTaskWithPlaces) -> AddTaskWithPlaces: ...

    def hold_back(self, book: TaskBook, report: Report, now_ms: int) -> Report: ...


def location_at(name: str, place: TaskPlace) -> Location:
    """Return the location at a place; raise ValueError if the name is invalid."""
    return Location(name, place.x, place.y, place.heading if place.has_heading else None)
