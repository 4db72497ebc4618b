"""
The JSON of tasks, missions and events.

These types validate the requests of the HTTP API and make its OpenAPI document, so their names,
docstrings and descriptions are public.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from typing import Annotated, Any

from msgspec import Meta, Struct, field

from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.features.fleet.dispatch.protocol.journal import JournalKind
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.tasks.protocol.allocation import values as limits
from swarm_consensus.features.fleet.tasks.protocol.itinerary import PRIORITY_MAX, LoadState
from swarm_consensus.features.fleet.tasks.protocol.operations import ATTEMPTS_MAX
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus


def about(description: str) -> Meta:
    """Return the annotation that describes a field in the OpenAPI document."""
    return Meta(description=description)


# ROS cannot carry a NUL in a text.
WITHOUT_NUL = Meta(pattern=r'^[^\x00]*$')
OptionalName = Annotated[str, Meta(max_length=limits.ID_CHARACTERS_MAX), WITHOUT_NUL]
WorkName = Annotated[OptionalName, Meta(min_length=1)]
Coordinate = Annotated[float, Meta(ge=-limits.NUMBER_MAX, le=limits.NUMBER_MAX)]
_Amount = Annotated[float, Meta(ge=0, le=limits.NUMBER_MAX)]
_Time = Annotated[datetime, Meta(tz=True)] | None
MayBeStale = Annotated[bool, about('If false, every acknowledged change is included.')]
_LastEventId = Annotated[str, about('The events after this id have all later changes.')]
_RecordedTime = Annotated[
    datetime | None, about('From the record of work; null if that does not have it for certain.')
]
_Awaits = Annotated[
    tuple[str, ...], about('The step that needs a confirmation, or the awaited signals.')
]


def _one_of(names: Iterable[str]) -> Meta:
    return Meta(extra_json_schema={'enum': list(names)})


_TaskStatus = Annotated[str, _one_of(TaskStatus.__members__)]
_MissionStatus = Annotated[str, _one_of(MissionStatus.__members__)]
_Load = Annotated[str, _one_of(LoadState.__members__)]


class InputDocument(Struct, forbid_unknown_fields=True):
    """The body of a request. An unknown field is an error, since it is probably misspelt."""


class Coordinates(InputDocument):
    """A point in the frame of the tasks, in m."""

    x: Coordinate
    y: Coordinate
    z: Coordinate = 0.0


PlaceInput = WorkName | Coordinates


def plain_place(place: PlaceInput) -> str | Point3:
    """Return a place as the Python client takes it."""
    return place if isinstance(place, str) else (place.x, place.y, place.z)


class NewTask(InputDocument):
    """A new task. It needs `at` or `object`; with `to`, it is a transport."""

    at: Annotated[PlaceInput | None, about('A location or point; the pickup of a transport.')] = (
        None
    )
    to: Annotated[PlaceInput | None, about('The drop-off of a transport.')] = None
    object: Annotated[OptionalName, about('The id of a map object, which the task follows.')] = ''
    work: Annotated[_Amount, about('Work at each place; seconds at the default rate.')] = 0.0
    worth: Annotated[float, Meta(gt=0, le=limits.NUMBER_MAX), about('Its value in bids.')] = 1.0
    payload: Annotated[_Amount, about('The mass that the robot must carry, in kg.')] = 0.0
    capabilities: Annotated[
        list[WorkName],
        Meta(max_length=limits.CAPABILITIES_MAX),
        about('The robot needs all of them.'),
    ] = field(default_factory=list)
    robots: Annotated[int, Meta(ge=1, le=limits.TEAM_MAX), about('The size of the team.')] = 1
    robot: Annotated[OptionalName, about('The only robot that may do it.')] = ''
    priority: Annotated[int, Meta(ge=0, le=PRIORITY_MAX), about('Higher goes first.')] = 0
    opens_in: Annotated[_Amount, about('Seconds until its earliest start.')] = 0.0
    closes_in: Annotated[_Amount, about('Seconds until its latest start; 0: no limit.')] = 0.0
    deadline_in: Annotated[_Amount, about('Seconds until its latest end; 0: no limit.')] = 0.0
    opens_at: Annotated[_Time, about('Its earliest start, with an offset.')] = None
    closes_at: Annotated[_Time, about('Its latest start, with an offset.')] = None
    deadline_at: Annotated[_Time, about('Its latest end, with an offset.')] = None
    group: Annotated[OptionalName, about('The tasks of a group run by their `order`.')] = ''
    order: Annotated[int, Meta(ge=0, le=limits.ORDER_MAX)] = 0
    confirm_pickup: Annotated[bool, about('The robot waits there for a confirmation.')] = False
    confirm_dropoff: Annotated[bool, about('The robot waits there for a confirmation.')] = False
    confirm_timeout: Annotated[_Amount, about('Seconds after which a wait is a finding.')] = 0.0
    attempts_max: Annotated[int, Meta(ge=1, le=ATTEMPTS_MAX), about('Failures allowed.')] = 3
    data: Annotated[str, about('Any text for the robot, such as JSON.')] = ''


class SentTask(NewTask):
    """A new task as a robot gets it. A runtime has no wall clock, so the caller sends its own."""

    sent_at: _Time = None


class PlaceDocument(Struct):
    """A place of a task, in m. `location` is empty if it has no name."""

    location: str
    x: float
    y: float
    z: float


class TaskDocument(Struct):
    """A task, as in NewTask. Times with `_in` are seconds from now, or past if negative."""

    name: str
    status: _TaskStatus
    ended: bool
    reason: str
    index: Annotated[int, about('The log index of its last change.')]
    awarded_to: Annotated[tuple[str, ...], about('The robots of its latest award.')]
    failures: int
    load: Annotated[_Load | None, about('Null unless it is a transport.')]
    load_unconfirmed: Annotated[bool, about('After a restore, `load` may be wrong: resolve it.')]
    awaits: _Awaits
    at: PlaceDocument
    to: PlaceDocument | None
    object: str
    work: float
    worth: float
    payload: float
    capabilities: tuple[str, ...]
    robots: int
    robot: str
    priority: int
    opens_in: float | None
    closes_in: float | None
    deadline_in: float | None
    group: str
    order: int
    confirm_pickup: Annotated[bool | None, about('Null once the task has ended.')]
    confirm_dropoff: Annotated[bool | None, about('Null once the task has ended.')]
    confirm_timeout: Annotated[float | None, about('Null once the task has ended.')]
    attempts_max: int
    has_data: Annotated[bool, about('The data is deleted when the task ends.')]
    data: Annotated[str | None, about('Null in lists, and without the right to read it.')]
    why: Annotated[str, about('Why it waits, or why its robots got it; empty in lists.')]
    may_be_stale: MayBeStale
    ordered_at: _RecordedTime = None
    started_at: _RecordedTime = None
    ended_at: _RecordedTime = None


class MissionDocument(Struct):
    """A mission."""

    name: str
    code: str
    status: _MissionStatus
    ended: bool
    reason: str
    worker: Annotated[str, about('The robot that runs its code.')]
    parent: str
    cancel_requested: bool
    under_way: Annotated[tuple[str, ...], about('The activities in progress.')]
    awaits: _Awaits
    result: Annotated[Any, about('The value that its code has returned; null in lists.')]
    may_be_stale: MayBeStale


class TaskPage(Struct):
    """Tasks, sorted by name. If `more` is true, pass the last name as `after`."""

    items: list[TaskDocument]
    more: bool
    last_event_id: _LastEventId
    may_be_stale: MayBeStale


class MissionPage(Struct):
    """Missions, sorted by name. If `more` is true, pass the last name as `after`."""

    items: list[MissionDocument]
    more: bool
    last_event_id: _LastEventId
    may_be_stale: MayBeStale


class WorkEvent(Struct):
    """A change of a task or mission, or a gap. After a gap, list the work that you wait for."""

    id: str
    kind: Annotated[str, _one_of(kind.name.lower() for kind in JournalKind)]
    index: Annotated[int, about('The log index of the change.')]
    name: str
    status: Annotated[str, about('That of the task or mission; empty for a gap.')]
    ended: bool
    reason: str
    awarded_to: tuple[str, ...]
    load: _Load | None
    awaits: _Awaits
    time: _RecordedTime = None


class EventPage(Struct):
    """Events, oldest first."""

    items: list[WorkEvent]
    more: bool
    last_event_id: _LastEventId
