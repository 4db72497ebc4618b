"""What a station may do at a ROS name, and the rights that it needs there (docs/roles.md)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any


class Use(Enum):
    """What a right allows. An observer has the public rights; changes are audited."""

    PUBLIC = 'public'
    PRIVATE = 'private'
    CHANGE = 'change'


class NameSpace(Enum):
    """A kind of name that users and features share."""

    SUBJECT = 'subject'
    KEY = 'key'
    SHARED_KEY = 'key of the shared state'
    STREAM = 'stream'
    MEMORY_KIND = 'memory kind'
    TASK = 'task'


@dataclass(frozen=True)
class Right:
    """
    A right that a role can have.

    :param scope: the kind of name that may follow its colon in a role; '' if it takes none.
    :param scopes: takes a request and returns each name for which it needs the right; '' stands
        for all names. By default that is the request's field `scope`.
    :param changes: the space of the names that it changes. A `ReservedName` there needs its own
        right too, at every endpoint that has this one.
    """

    name: str
    use: Use
    description: str
    scope: str = ''
    scopes: Callable[[Any], Iterable[str]] | None = None
    changes: NameSpace | None = None

    def with_scopes(self, scopes: Callable[[Any], Iterable[str]]) -> Right:
        """Return this right with other `scopes`."""
        return replace(self, scopes=scopes)

    def when(self, applies: Callable[[Any], bool]) -> Right:
        """Return this right, needed only by the requests for which `applies` is true."""
        return self.with_scopes(
            lambda request: self.required_scopes(request) if applies(request) else ()
        )

    def required_scopes(self, request: Any) -> Iterable[str]:
        """Return the names for which a request needs this right; a topic's request is None."""
        if self.scopes is not None:
            return self.scopes(request)
        return (getattr(request, self.scope) if self.scope and request is not None else '',)


@dataclass(frozen=True)
class Offer:
    """
    How a robot offers a name to stations; create it with `offer`.

    :param rights: a call needs all of them. A request that needs none is refused.
    :param cancel: for an action: the rights to cancel a goal, whose scopes come from the goal.
    :param publish: for an input of the robot: the rights to publish a message at a station.
    :param depth: for a topic: the messages that a queue holds.
    :param latched: whether a late subscriber gets earlier messages.
    :param newest_only: whether a message replaces the one before it, so that some may be left out.
    :param coalescing_key: returns the key of a message, which replaces only those with that key.
    :param urgent: whether its calls bypass all others; this is for stops.
    :param caller: for a service: the request's field that is set to the name of the caller's key.
    :param optional: for a service: whether callers can do without it. A station then reports no
        failure.
    """

    rights: tuple[Right, ...]
    cancel: tuple[Right, ...] = ()
    publish: tuple[Right, ...] = ()
    depth: int = 1000
    latched: bool = False
    newest_only: bool = False
    coalescing_key: Callable[[Any], str] | None = None
    urgent: bool = False
    caller: str = ''
    optional: bool = False


def offer(*rights: Right, **options: Any) -> Offer:
    """Offer a name to the stations that have these rights."""
    return Offer(rights, **options)


def newest(*rights: Right, depth: int = 1, **options: Any) -> Offer:
    """Offer a topic of which only the newest message matters."""
    return Offer(rights, depth=depth, newest_only=True, **options)


# The name never leaves the robot.
LOCAL = offer()

# Rights that several features use.
READ_STATUS = Right(
    'read_status', Use.PUBLIC, 'See members, links, positions, stops and diagnostics.'
)
STOP = Right('stop_robots', Use.CHANGE, 'Stop all robots. Every role has this right.')
READ_OBJECTS = Right('read_objects', Use.PUBLIC, 'See detections, tracks and the map of objects.')
LOOK = Right('look', Use.PRIVATE, 'See camera images.')
WRITE_HISTORY = Right(
    'write_history', Use.CHANGE, 'Add to the records and memories that robots write themselves.'
)
READ_TOPICS = Right('read_topics', Use.PRIVATE, 'See the topics of `station_topics`.', 'topic')
READ_TASKS = Right('read_tasks', Use.PUBLIC, 'See tasks and workers.')
ADD_TASK = Right(
    'add_task',
    Use.CHANGE,
    'Add a task.',
    scope='task',
    scopes=lambda request: (request.task.task,),
    changes=NameSpace.TASK,
)
READ_MISSIONS = Right('read_missions', Use.PUBLIC, 'See missions and their history.')
BEGIN_MISSION = Right(
    'begin_mission', Use.CHANGE, 'Begin a mission, by the name of its code.', 'name'
)
