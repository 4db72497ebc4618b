"""The replicated table of itineraries, and its log command."""

from __future__ import annotations

from typing import Annotated, Self

from swarm_consensus.core.base.bounds import Kinds
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import (
    OperationCommand,
    OperationOutcome,
    ReplicatedType,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    Itinerary,
    ItineraryOperation,
    ResolveTransport,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import TaskResult, TaskResultStatus


@value
class ItineraryCommand(OperationCommand):
    """Log command for one operation on an itinerary."""

    operation: Annotated[ItineraryOperation, Kinds(((1, AddTaskWithPlaces), (2, ResolveTransport)))]


@value
class ItineraryOutcome(OperationOutcome):
    """Result of an `ItineraryCommand`."""

    result: TaskResult

    @property
    def status(self) -> TaskResultStatus:
        """The status of the result."""
        return self.result.status

    @property
    def index(self) -> int:
        """The log index of the result."""
        return self.result.index


@value
class ItineraryImage:
    """State image of the itineraries, sorted by task."""

    rows: tuple[Itinerary, ...]


class ItineraryTable(ReplicatedType):
    """
    Replicated itineraries; the task book changes them.

    :ivar rows: the itineraries, by task.
    :ivar loads: the task whose load each robot has, or may have.
    :ivar unconfirmed: the tasks whose itineraries have that mark.
    """

    command = ItineraryCommand
    outcome = ItineraryOutcome
    image = ItineraryImage

    def __init__(self) -> None:
        self.rows: dict[str, Itinerary] = {}
        self.loads: dict[str, str] = {}
        self.unconfirmed: set[str] = set()

    def put(self, row: Itinerary) -> None:
        """Add or replace an itinerary."""
        if (before := self.rows.get(row.task)) is not None and before.carried:
            del self.loads[before.carrier]
        self.rows[row.task] = row
        if row.unconfirmed:
            self.unconfirmed.add(row.task)
        else:
            self.unconfirmed.discard(row.task)
        if row.carried:
            self.loads[row.carrier] = row.task

    def is_addition(self, command: ItineraryCommand) -> bool:
        """Return whether a command adds a task."""
        return isinstance(command.operation, AddTaskWithPlaces)

    def expired_outcome(self, index: int) -> ItineraryOutcome:
        """Return the outcome of a command whose result has expired."""
        return ItineraryOutcome(TaskResult(TaskResultStatus.SESSION_EXPIRED, index))

    def to_image(self) -> ItineraryImage | None:
        """Return the state image, or None if there are no itineraries."""
        rows = tuple([row for _, row in sorted(self.rows.items())])
        return ItineraryImage(rows) if rows else None

    @classmethod
    def restored(cls, image: ItineraryImage, index: int) -> Self:
        """
        Restore the table from an image.

        :raises ImageError: the image is inconsistent.
        """
        self = cls()
        for row in image.rows:
            if (
                not row.places
                or row.task in self.rows
                or (row.carried and row.carrier in self.loads)
            ):
                raise ImageError(f"the itinerary of task '{row.task}' is invalid")
            self.put(row)
        return self
