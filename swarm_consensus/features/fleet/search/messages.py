"""Values that the node and the runtime exchange about searches and questions."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.fleet.search.listing import QuestionState, SearchState
from swarm_consensus.features.fleet.search.protocol import operations, rows
from swarm_consensus.features.fleet.search.protocol.scores import ScorePage
from swarm_consensus.features.fleet.site.blockages import BlockedFloor
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus


@value
class SearchOrder:
    """
    A search as a user asks for it.

    :param label: '' finds all objects.
    :param area: x, y, x, y of two opposite corners; () for the whole site.
    :param name: '' lets the swarm choose one.
    """

    label: str = ''
    area: tuple[float, ...] = ()
    name: str = ''
    limit_s: float = 3600.0


@value
class SearchChangeRequest(FeatureInput):
    """Request to start or cancel a search, or to answer a question; applied once per id."""

    key: int
    operation: SearchOrder | operations.StartSearch | operations.EndSearch | operations.GiveAnswer
    request_id: str
    timeout_ns: int


@value
class SearchChangeResponse(FeatureOutput):
    """Response to the SearchChangeRequest with the same `key`."""

    key: int
    status: Status
    reason: str
    outcome: operations.SearchCommandOutcome | None = None


@value
class SearchListRequest(FeatureInput):
    """Request to list all searches and questions, or the named one; then also with its images."""

    key: int
    name: str = ''
    images: bool = False


@value
class SearchListResponse(FeatureOutput):
    """Searches and questions from this robot's replica, oldest first."""

    key: int
    status: Status
    reason: str
    searches: tuple[SearchState, ...] = ()
    questions: tuple[QuestionState, ...] = ()
    images: tuple[rows.QuestionImage, ...] = ()


@value
class ScoutNotification(FeatureOutput):
    """
    The state from which this robot's scout works.

    :param searches: those that are running.
    :param questions: those that are in force.
    :param look: this robot's pending look; its task has the status `look_status`.
    :param speed: the speed of this robot's worker in m/s if it is free to look, and otherwise 0.
    :param spent: the number of looks at questions in the last hour.
    :param leads: whether this robot is the leader.
    :param blocked: the floor through which no route leads.
    :param scores: the pages of all robots.
    :param has_quorum: if False, the scout only applies the answers, and proposes nothing.
    """

    time_ms: int
    searches: tuple[rows.SearchRow, ...]
    questions: tuple[rows.QuestionRow, ...]
    looks: tuple[rows.PendingLook, ...]
    look: rows.PendingLook | None
    look_status: TaskStatus
    speed: float
    spent: int
    leads: bool
    blocked: BlockedFloor | None = None
    scores: tuple[ScorePage, ...] = ()
    has_quorum: bool = True


@value
class ScoutUpdate(FeatureInput):
    """Operations of the scout. It repeats them while the state does not show them."""

    operations: tuple[operations.RobotOperation, ...]


@value
class ScorePagesUpdate(FeatureInput):
    """The changed pages of this robot's scores."""

    pages: tuple[ScorePage, ...]


SearchInput = SearchChangeRequest | SearchListRequest | ScoutUpdate | ScorePagesUpdate
