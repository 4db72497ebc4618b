"""The operations on the search table, and their log command."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.units import HOUR_MS
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import OperationCommand, OperationOutcome
from swarm_consensus.features.fleet.search.protocol import rows

DURATION_MS_MAX = 24 * HOUR_MS
# One report has at most this many runs of cells; the next report has the rest.
RUNS_MAX = 500
_DurationMs = Annotated[int, Bounds(maximum=DURATION_MS_MAX)]
_Cell = Annotated[int, Bounds(maximum=rows.CELLS_MAX)]


@value
class StartSearch:
    """Begin a search. The table chooses a name if it is empty; an empty label matches all."""

    name: rows.Name
    label: str
    site: str
    grid: rows.SearchGrid
    floor: rows.Mask
    limit_ms: _DurationMs

    def __post_init__(self) -> None:
        self.grid.check(self.floor)


@value
class EndSearch:
    """End a search. It cannot be FINISHED while a look is pending, or if an object is lost."""

    name: rows.Name
    phase: rows.SearchPhase = rows.SearchPhase.CANCELLED
    found: rows.FoundObjects | None = None


@value
class ReportFloor:
    """Mark cells as seen, as runs of a first cell and a length, and update what was found."""

    number: int
    robot: rows.Name
    runs: Annotated[tuple[tuple[_Cell, _Cell], ...], Bounds(length_max=RUNS_MAX)]
    scanned: bool
    found: rows.FoundObjects | None = None


@value
class OpenQuestion:
    """Open a question, unless its object has one. A DECIDED one opens again."""

    about: rows.SeenObject
    sighting: rows.Viewpoint
    limit_ms: _DurationMs


@value
class SettleQuestion:
    """End the robots' work on a question, if it still has this number of `views`."""

    number: int
    views: int
    phase: rows.QuestionPhase
    about: rows.SeenObject
    reason: str


def settlement(
    question: rows.QuestionRow, phase: rows.QuestionPhase, about: rows.SeenObject, reason: str
) -> SettleQuestion:
    """Return the operation that settles a question, unless another look at it ends first."""
    return SettleQuestion(
        number=question.number, views=len(question.views), phase=phase, about=about, reason=reason
    )


@value
class GiveAnswer:
    """A person's answer to a question: a label, or '' if nothing is there."""

    name: rows.Name
    label: str
    operator: str


@value
class AddLook:
    """
    Add the task of a look for a search or a question.

    :param views: how many views the question had when the robot chose this one.
    :param budget: most looks at questions in an hour.
    """

    number: int
    viewpoint: rows.Viewpoint
    stay_ms: _DurationMs
    views: int = 0
    budget: int = 0


@value
class EndLook:
    """Record the result of a look, and cancel its task if that has not ended."""

    task: str
    result: rows.LookResult


RobotOperation = (
    EndSearch | ReportFloor | OpenQuestion | SettleQuestion | AddLook | EndLook | rows.QuestionImage
)
_KINDS = (
    (1, StartSearch),
    (2, EndSearch),
    (3, ReportFloor),
    (4, OpenQuestion),
    (5, SettleQuestion),
    (6, GiveAnswer),
    (7, AddLook),
    (8, EndLook),
    (9, rows.QuestionImage),
)


@value
class SearchCommand(OperationCommand):
    """Log command for one operation on the search table."""

    operation: Annotated[StartSearch | GiveAnswer | RobotOperation, Kinds(_KINDS)]


class SearchStatus(IntEnum):
    """Result of an operation; the numbers are stored."""

    DONE = 0
    SESSION_EXPIRED = 1
    NOT_FOUND = 2
    EXISTS = 3
    FULL = 4
    ENDED = 5
    CONFLICT = 6


@value
class SearchCommandOutcome(OperationOutcome):
    """Result of a `SearchCommand`, with the name of a search that it began."""

    status: SearchStatus
    name: str = ''
