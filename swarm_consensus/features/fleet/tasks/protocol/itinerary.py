"""
Itineraries: the places of tasks, and where the load of a transport is.

A transport runs in three steps, each under its own award: approach, pickup and dropoff. The entry
that awards the pickup also records that the robot may have the load, so no pickup can begin
unnoticed. Only that robot's report or a person takes this back. docs/wire.md specifies the rules.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    CAPABILITIES_MAX,
    ID_CHARACTERS_MAX,
    NUMBER_MAX,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import REASON_CHARACTERS_MAX, AddTask

PRIORITY_MAX = 9
# The capability that every transport needs; a worker declares it if it can do the steps.
TRANSPORT = 'swarm_consensus/transport'
# The steps of a transport, in order.
APPROACH = 'approach'
PICKUP = 'pickup'
DROPOFF = 'dropoff'
# A worker refuses a pickup with this reason if it has not made the approach itself, because the
# worker process before it may have begun the pickup.
REPEATED_PICKUP = 'the worker was restarted during the pickup'
# A robot hands back the dropoff of its predecessor with this reason. It does not resume a transport
# that has it, so the text must never change. A person's resolution replaces it.
DISOWNED = 'the robot has a new disk, and cannot vouch for the load of its predecessor'

_Id = Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]
_Priority = Annotated[int, Bounds(maximum=PRIORITY_MAX, omit_zero=True)]


def check_priority(priority: int) -> None:
    """Raise `AllocationError`, which is a ValueError, unless a priority is valid."""
    if type(priority) is not int or not 0 <= priority <= PRIORITY_MAX:
        raise AllocationError(f'priority is {priority!r}, give an integer 0..{PRIORITY_MAX}')


def shown_capabilities(names: Iterable[str]) -> tuple[str, ...]:
    """Return the capabilities that users have named, without the internal one."""
    return tuple(name for name in names if name != TRANSPORT)


@value
class TaskPlace:
    """
    A place of a task; the fields are those of msg/TaskPlace.msg.

    :raises AllocationError: a field is invalid.
    """

    x: float
    y: float
    z: float = 0.0
    location: _Id = ''
    has_heading: bool = False
    heading: float = 0.0

    def __post_init__(self) -> None:
        if not all(abs(each) <= NUMBER_MAX for each in (*self.position, self.heading)):
            raise AllocationError(f'a place needs numbers within {NUMBER_MAX:g} of 0')
        if len(self.location) > ID_CHARACTERS_MAX:
            raise AllocationError(f'a location has at most {ID_CHARACTERS_MAX} characters')

    @property
    def position(self) -> Point3:
        """The coordinates."""
        return self.x, self.y, self.z

    @property
    def title(self) -> str:
        """The name, or else the coordinates."""
        return self.location or f'({self.x:.1f}, {self.y:.1f})'


_Places = Annotated[tuple[TaskPlace, ...], Bounds(length_max=2)]


class LoadState(IntEnum):
    """Where a load is; the numbers are used in snapshots and in msg/TaskItinerary.msg."""

    WAITING = 0
    PICKING_UP = 1
    ON_ROBOT = 2
    DELIVERED = 3
    ABANDONED = 4


@value
class Itinerary:
    """The places of a task and the state of its load; see msg/TaskItinerary.msg."""

    task: _Id
    places: _Places
    load: LoadState = LoadState.WAITING
    carrier: _Id = ''
    since: int = 0
    cancelled: bool = False
    unconfirmed: bool = False
    priority: _Priority = 0

    @property
    def transport(self) -> bool:
        """Whether the task has a load."""
        return len(self.places) == 2

    @property
    def carried(self) -> bool:
        """Whether the load is, or may be, on the carrier."""
        return self.load in (LoadState.PICKING_UP, LoadState.ON_ROBOT)

    @property
    def step(self) -> str:
        """The current step of a transport; empty for other tasks."""
        if not self.transport:
            return ''
        if self.load == LoadState.WAITING:
            return APPROACH
        return PICKUP if self.load == LoadState.PICKING_UP else DROPOFF

    @property
    def place(self) -> TaskPlace:
        """The place of the current step."""
        return self.places[-1] if self.step == DROPOFF else self.places[0]

    @property
    def resumable(self) -> bool:
        """Whether the carrier may continue without a person."""
        return self.load is LoadState.ON_ROBOT and not (self.cancelled or self.unconfirmed)


@value
class AddTaskWithPlaces:
    """
    Operation that adds a task with an itinerary; see srv/AddTaskWithPlaces.srv.

    :raises AllocationError: the places do not fit the task, or the priority is invalid.
    """

    add: AddTask
    places: _Places
    data: bytes = b''
    priority: _Priority = 0

    def __post_init__(self) -> None:
        check_priority(self.priority)
        task = self.add.task
        count = len(self.places)
        if count not in (1, 2):
            raise AllocationError(f"task '{task.task}' has {count} places, give 1 or 2")
        if count == 2 and (task.robots != 1 or len(task.capabilities) >= CAPABILITIES_MAX):
            raise AllocationError(
                f"transport '{task.task}' takes one robot, and at most {CAPABILITIES_MAX - 1} "
                'capabilities'
            )


class LoadResolution(IntEnum):
    """A person's report of where a load is; see srv/ResolveTransport.srv."""

    AT_PICKUP = 1
    AT_PLACE = 2
    DELIVERED = 3
    GIVE_UP = 4
    ON_ROBOT = 5


@value
class ResolveTransport:
    """Operation that settles where the load of a waiting transport is."""

    task: _Id
    resolution: LoadResolution
    place: TaskPlace = TaskPlace(0.0, 0.0)
    reason: Annotated[str, Bounds(length_max=REASON_CHARACTERS_MAX)] = ''

    def reason_for(self, trip: Itinerary) -> str:
        """Return the reason that the task gets."""
        text = {
            LoadResolution.AT_PICKUP: f'the load is at {trip.places[0].title}',
            LoadResolution.AT_PLACE: f'the load is at {self.place.title}',
            LoadResolution.DELIVERED: 'the load was delivered',
            LoadResolution.GIVE_UP: 'the transport is given up',
            LoadResolution.ON_ROBOT: f'the load is on {trip.carrier}',
        }[self.resolution]
        return self.reason or f'a person says that {text}'


ItineraryOperation = AddTaskWithPlaces | ResolveTransport
