"""Memories, queries and the messages of the recall protocol."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import UNSIGNED_64, Bounds
from swarm_consensus.core.base.values import value

TEXT_MAX = 1_000
NAME_MAX = 200
COUNT_MAX = 100
KINDS_MAX = 32
RELATIONS_MAX = 16
PICTURE_BYTES_MAX = 8_000
SKETCH_BYTES_MAX = 4_096
# Latest time that a ROS message can represent.
TIME_NS_MAX = 2**31 * 1_000_000_000 - 1
# Wire value of a score of 1.
SCORE = 10_000
# Scores closer than this are equal, because a quantized model scores the same text inconsistently.
SCORE_TIE = 500

OBJECT_KIND = 'object'
RELATIONS = ('on', 'in', 'near', 'carried_by', 'part_of', 'seen_by', 'same_as')

Text = Annotated[str, Bounds(length_max=TEXT_MAX)]
Name = Annotated[str, Bounds(length_max=NAME_MAX)]
Coordinates = Annotated[tuple[float, ...], Bounds(length_max=2)]
Names = Annotated[tuple[Name, ...], Bounds(length_max=COUNT_MAX)]
Circle = Annotated[tuple[float, ...], Bounds(length_max=3)]
Probability = Annotated[float, Bounds(minimum=0, maximum=1)]


@value
class Relation:
    """
    A graph edge from a memory's subject to a target.

    :param name: one of RELATIONS.
    :param target: name of an object or robot.
    """

    name: Name
    target: Name


@value
class Memory:
    """
    One memory of a robot.

    :param number: the robot's local memory number, from 1; 0 once sent to another robot.
    :param kind: source of the memory, such as `note`, `object`, `decision` or `task`.
    :param time_ns: time of the event, in ns since 1970.
    :param place: x and y in the map frame, in m; () if unknown.
    :param about: name of the subject, such as an object or task; '' if there is none.
    :param event: name of an event that other robots also remember; '' if it is not shared.
    :param gone: whether the memory records that the object is gone.
    :param picture: JPEG image; empty if there is none or it was not requested.
    """

    number: int
    kind: Name
    text: Text
    time_ns: Annotated[int, Bounds(maximum=TIME_NS_MAX)]
    place: Coordinates = ()
    about: Name = ''
    event: Name = ''
    confidence: Probability = 1.0
    relations: Annotated[tuple[Relation, ...], Bounds(length_max=RELATIONS_MAX)] = ()
    gone: bool = False
    picture: Annotated[bytes, Bounds(length_max=PICTURE_BYTES_MAX)] = b''

    def __post_init__(self) -> None:
        if len(self.place) not in (0, 2):
            raise ValueError('a place must be x and y')

    def targets(self, relation: str) -> list[str]:
        """Return the targets of the named relation, or of all relations for ''."""
        return [each.target for each in self.relations if relation in ('', each.name)]


class Grouping(IntEnum):
    """Rule for grouping memories into one result."""

    # Group memories of the same map object, unless the question names it.
    OBJECTS = 0
    # Group memories with the same kind and subject.
    THINGS = 1
    # On each robot, group memories whose relation has the same target.
    TARGETS = 2


@value
class Query:
    """
    Search criteria; a memory must match all that are given.

    :param text: text to rank by; '' ranks the newest first.
    :param kinds: memory kinds to match; () matches all.
    :param about: subjects to match; () matches all.
    :param near: x, y and radius in m; () matches any location, including unknown ones.
    :param from_ns: earliest time, in ns since 1970.
    :param to_ns: latest time; 0 means now.
    :param count: maximum number of memories.
    :param relation: name of a relation that the memory must have.
    :param targets: names of which one must be the target of a relation.
    :param around: circles in the format of `near`; the memory must lie in one of them.
    :param without: subjects to exclude.
    :param latest: match only the newest memory per kind and subject, and only if it is not gone.
    :param pictures: whether to include images.
    :param audience: robots that receive the resulting names and locations in follow-up queries and
        so must also be allowed to see them; () for all, None if there is no follow-up.
    """

    text: Text = ''
    kinds: Annotated[tuple[Name, ...], Bounds(length_max=KINDS_MAX)] = ()
    about: Names = ()
    near: Circle = ()
    from_ns: int = 0
    to_ns: int = 0
    count: Annotated[int, Bounds(minimum=1, maximum=COUNT_MAX)] = 10
    confidence_min: Probability = 0.0
    relation: Name = ''
    targets: Names = ()
    around: Annotated[tuple[Circle, ...], Bounds(length_max=COUNT_MAX)] = ()
    without: Names = ()
    grouping: Grouping = Grouping.OBJECTS
    latest: bool = False
    pictures: bool = False
    audience: Names | None = None

    def __post_init__(self) -> None:
        if any(len(each) != 3 or each[2] < 0.0 for area in self.areas for each in area):
            raise ValueError('a circle must be x, y and a distance of 0 or more')

    @property
    def areas(self) -> list[tuple[Circle, ...]]:
        """Return the areas that must all contain a memory; each is a union of circles."""
        return [area for area in ((self.near,) if self.near else (), self.around) if area]


@value
class RecallQuestion:
    """
    Request to search another robot's memories.

    :param number: question number, unique per robot.
    """

    number: int
    query: Query


@value
class Found:
    """
    A memory that matches a question.

    :param number: memory number or, between robots, its position in the reply.
    :param score: match score, comparable across robots.
    :param event: hash of the event or object that other robots also remember; 0 if there is none.
    :param time_ns: time of the memory if it represents an object; otherwise 0.
    """

    number: int
    score: int
    event: Annotated[int, UNSIGNED_64] = 0
    time_ns: int = 0


@value
class RecallReply:
    """
    A robot's search results, without the memories themselves.

    :param by_words: whether the robot matched by keywords because it had no language model.
    :param found: matches, best first.
    :param failed: whether the robot failed to read its memories.
    """

    number: int
    by_words: bool
    found: Annotated[tuple[Found, ...], Bounds(length_max=COUNT_MAX)]
    failed: bool = False


@value
class MemoriesWanted:
    """
    Request for memories that were found for a question.

    :param numbers: numbers of the requested memories.
    """

    number: int
    numbers: Annotated[tuple[int, ...], Bounds(length_max=COUNT_MAX)]


@value
class MemoryNotification:
    """
    A memory sent in response to MemoriesWanted.

    :param number: number of the question.
    :param memory: the memory, or None if it has since been forgotten.
    """

    number: int
    memory_number: int
    memory: Memory | None


@value
class Sketch:
    """
    A summary of the memories that a robot shares with a peer.

    :param bits: Bloom filter of their keys (sketch.py).
    :param until_ns: upper bound on the memories' timestamps.
    :param by_words: whether the robot has no language model and matches only by keywords.
    """

    bits: Annotated[bytes, Bounds(length_max=SKETCH_BYTES_MAX)]
    until_ns: int
    by_words: bool

    def __post_init__(self) -> None:
        if not self.bits:
            raise ValueError("the sketch of a robot's memories is empty")


@value
class SketchNotification:
    """
    Notification that replaces a robot's sketch.

    :param version: version of the sketch, increasing from 1 within a boot.
    :param sketch: the new sketch; None if there is none and the robot must be queried.
    """

    version: int
    sketch: Sketch | None


@value
class SketchRenewal:
    """Confirmation that this version of the sender's sketch is still valid."""

    version: int


@value
class SketchAck:
    """Acknowledgement of the sketch version that the sender holds; 0 if it has none."""

    version: int


SketchMessage = SketchNotification | SketchRenewal | SketchAck
Message = RecallQuestion | RecallReply | MemoriesWanted | MemoryNotification | SketchMessage
