"""The rows of the search table. Times are in committed time; the numbers of enums are stored."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import NUMBER_MAX
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TaskPlace

# The cells of one search; a mask of them has 16 KiB.
CELLS_MAX = 1 << 17
# The side of a cell, unless the area needs too many of them.
CELL_M = 0.2
# The side of a cell in the largest areas.
CELL_MAX_M = 0.5
# A search lists this many objects, and only counts the rest.
FOUND_MAX = 200
IMAGE_BYTES_MAX = 8_000
NAME_CHARACTERS_MAX = 100
# An object with a probability above this is likely.
LIKELY_ABOVE = 0.5
# Sightings within this distance are of one object.
SAME_M = 0.4
Name = Annotated[str, Bounds(length_max=NAME_CHARACTERS_MAX)]
Mask = Annotated[bytes, Bounds(length_max=CELLS_MAX // 8)]


def _check_numbers(*numbers: float) -> None:
    if not all(abs(each) <= NUMBER_MAX for each in numbers):
        raise ValueError(f'numbers must be within {NUMBER_MAX:g} of 0')


class SearchPhase(IntEnum):
    """A search is FINISHED when no viewpoint is left, whatever share it has seen."""

    RUNNING = 0
    FINISHED = 1
    TIMED_OUT = 2
    CANCELLED = 3


class QuestionPhase(IntEnum):
    """Robots look while a question is OPEN. ASKING waits for a person, who makes it ANSWERED."""

    OPEN = 0
    ASKING = 1
    DECIDED = 2
    NOT_THERE = 3
    ANSWERED = 4

    @property
    def ended(self) -> bool:
        """Whether the question has an answer."""
        return self >= QuestionPhase.DECIDED


class LookResult(IntEnum):
    """The result of a look."""

    DROPPED = 0  # it was withdrawn, and says nothing about its viewpoint
    FAILED = 1  # the robot did not get there
    HIDDEN = 2  # the camera did not see the place
    EMPTY = 3  # it saw the place; for a question, without a detection
    DETECTED = 4  # it detected the object of a question

    @property
    def saw_place(self) -> bool:
        """Whether the camera saw the place, with or without a detection."""
        return self >= LookResult.EMPTY


@value
class SearchGrid:
    """
    Square cells along the axes of the map, with the lower left corner at x, y.

    A mask has one bit for each cell, row by row from the bottom, lowest bit first.
    """

    x: float
    y: float
    cell: float
    columns: int
    rows: int

    def __post_init__(self) -> None:
        _check_numbers(self.x, self.y)
        if not (CELL_M <= self.cell <= CELL_MAX_M and 0 < self.columns * self.rows <= CELLS_MAX):
            raise ValueError(f'invalid grid of {self.columns} x {self.rows} cells')

    def contains(self, x: float, y: float) -> bool:
        """Return whether a point is on the grid."""
        width_m = self.columns * self.cell
        height_m = self.rows * self.cell
        return 0 <= x - self.x <= width_m and 0 <= y - self.y <= height_m

    def check(self, *masks: bytes) -> None:
        """Raise ValueError unless the masks fit the grid."""
        if any(len(each) != (self.columns * self.rows + 7) // 8 for each in masks):
            raise ValueError('a mask does not fit its grid')


@value
class SeenObject:
    """An object, and the probability that it is real and has this label; a weak track has no id."""

    id: str
    label: str
    probability: float
    x: float
    y: float
    z: float

    def __post_init__(self) -> None:
        _check_numbers(self.x, self.y, self.z)
        if not 0.0 <= self.probability <= 1.0:
            raise ValueError(f'invalid probability {self.probability}')

    @property
    def position(self) -> tuple[float, float, float]:
        """The x, y and z."""
        return self.x, self.y, self.z

    def is_same(self, other: SeenObject) -> bool:
        """Return whether both have the same id or nearly the same position."""
        if self.id and self.id == other.id:
            return True
        dx = self.x - other.x
        dy = self.y - other.y
        dz = self.z - other.z
        return dx * dx + dy * dy + dz * dz <= SAME_M**2


@value
class FoundObjects:
    """The likeliest objects of a search, and how many there are in all."""

    objects: Annotated[tuple[SeenObject, ...], Bounds(length_max=FOUND_MAX)] = ()
    count: int = 0


@value
class Viewpoint:
    """
    A robot's pose, and the sector of floor that its camera is expected to see from there.

    :param model: a checksum of the robot's models.
    :param direction: the heading of the camera, in rad.
    :param angle: the width of the sector, in rad.
    :param near: the distance at which the sector begins, in m; it ends at `far`.
    :param result: the result of the look, once it has ended.
    """

    robot: Name
    model: int
    place: TaskPlace
    direction: float = 0.0
    angle: float = 0.0
    near: float = 0.0
    far: float = 0.0
    result: LookResult = LookResult.DROPPED

    def __post_init__(self) -> None:
        _check_numbers(self.direction, self.angle, self.near, self.far)


@value
class PendingLook:
    """A look whose result is not known yet, for the search or question with this `number`."""

    number: int
    task: str
    viewpoint: Viewpoint
    added_ms: int


@value
class SearchRow:
    """
    A search.

    :param site: the digest of the floor plan; robots with another one do not take part.
    :param unscanned: robots that reported floor without a scan of the obstacles.
    :param changed_ms: when floor was last seen, or a look last ended.
    """

    number: int
    name: Name
    label: str
    site: str
    grid: SearchGrid
    floor: Mask
    seen: Mask
    started_ms: int
    changed_ms: int
    deadline_ms: int
    phase: SearchPhase = SearchPhase.RUNNING
    found: FoundObjects = FoundObjects()
    views: tuple[Viewpoint, ...] = ()
    unscanned: tuple[Name, ...] = ()

    def __post_init__(self) -> None:
        self.grid.check(self.floor, self.seen)


@value
class QuestionRow:
    """
    An uncertain object.

    :param views: the first sighting, and then the looks that have ended.
    :param answer: the label that a person gave; '' if nothing is there.
    :param pictured: the robots whose images the table has.
    """

    number: int
    about: SeenObject
    views: tuple[Viewpoint, ...]
    changed_ms: int
    deadline_ms: int
    phase: QuestionPhase = QuestionPhase.OPEN
    reason: str = ''
    answer: str = ''
    operator: str = ''
    pictured: tuple[Name, ...] = ()

    @property
    def name(self) -> str:
        """The name by which people refer to the question."""
        return f'question_{self.number}'

    @property
    def second_looks(self) -> int:
        """The number of looks that have ended."""
        return max(len(self.views) - 1, 0)

    def count_views(self, result: LookResult) -> int:
        """Return how many views had a result."""
        return [view.result for view in self.views].count(result)


@value
class QuestionImage:
    """A robot's best JPEG of the object of a question; as an operation, it stores the image."""

    number: int
    robot: Name
    jpeg: Annotated[bytes, Bounds(length_max=IMAGE_BYTES_MAX)]
