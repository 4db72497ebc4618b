"""The state image stored in a snapshot, including the outcomes of requests."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Annotated, Any

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.ledger import DecisionRow, LedgerImage, decision_of_row
from swarm_consensus.core.decisions.types import Decision
from swarm_consensus.core.state.deduplication import CACHED_MAX, ClientIdsImage
from swarm_consensus.core.state.replicated_type import OperationOutcome
from swarm_consensus.core.state.seen_ids import BUCKETS
from swarm_consensus.core.state.sessions import OUTCOMES_MAX, SessionRow
from swarm_consensus.features.keyvalue.protocol.operations import Result, ResultStatus
from swarm_consensus.features.keyvalue.protocol.store import KeyValueImage
from swarm_consensus.features.missions.protocol.operations import MissionResult, MissionResultStatus
from swarm_consensus.features.missions.protocol.rows import MissionsImage
from swarm_consensus.features.tasks.protocol.book import BookImage
from swarm_consensus.features.tasks.protocol.operations import TaskResult, TaskResultStatus

DIGEST_BYTES = 16
OUTCOME_ROWS_MAX = OUTCOMES_MAX + len(BUCKETS) * CACHED_MAX
_OUTCOMES = Bounds(length_max=OUTCOME_ROWS_MAX)

# session position, sequence number, status, index, version, modified index, lease, TTL in ms
ResultRow = tuple[int, int, int, int, int, int, int, int]
# session position, sequence number, status, index, epoch, history length
MissionResultRow = tuple[int, int, int, int, int, int]
# session position, sequence number, status, index, revision
TaskResultRow = tuple[int, int, int, int, int]


@value
class StateImage:
    """
    The entire replicated state after an entry; equal states have equal images.

    :param given_up_index: index of the last use of the most recently evicted session.
    :param sessions: (id, floor, base index, index of last use), least recently used first.
    :param decided: decision outcomes, as (session position, sequence number, decision).
    :param results: key-value outcomes, as (session position, sequence number, result ...).
    :param task_results: task outcomes, in the same form.
    """

    index: int
    term: int
    digest: Annotated[bytes, Bounds(length_max=DIGEST_BYTES)]
    ledger: LedgerImage
    keyvalue: KeyValueImage
    given_up_index: int
    sessions: tuple[SessionRow, ...]
    decided: Annotated[tuple[tuple[int, int, DecisionRow], ...], _OUTCOMES]
    results: Annotated[tuple[ResultRow, ...], _OUTCOMES]
    tasks: BookImage
    task_results: Annotated[tuple[TaskResultRow, ...], _OUTCOMES]


@value
class StateImageWithMissions:
    """
    State image used instead of StateImage once any mission has existed.

    :param mission_results: mission outcomes, as (session position, sequence number, result ...).
    """

    state: StateImage
    missions: MissionsImage
    mission_results: Annotated[tuple[MissionResultRow, ...], _OUTCOMES]


@value
class TypeImage:
    """
    State image of an additional replicated type.

    :param number: type ID.
    :param image: state of the type, or None if only outcomes remain.
    :param outcomes: (session position, sequence number, outcome).
    """

    number: int
    image: Any
    outcomes: tuple[tuple[int, int, OperationOutcome], ...]


@value
class StateImageWithTypes:
    """State image used once an additional replicated type has been used."""

    state: StateImage | StateImageWithMissions
    types: tuple[TypeImage, ...]


@value
class StateImageWithClientIds:
    """State image used once a command has been applied in format 18 or later."""

    state: StateImage | StateImageWithMissions | StateImageWithTypes
    clients: ClientIdsImage


AnyImage = StateImage | StateImageWithMissions | StateImageWithTypes | StateImageWithClientIds


def result_row(place: int, sequence: int, result: Result) -> ResultRow:
    """Convert the outcome of a key-value operation to an image row."""
    return (
        place,
        sequence,
        int(result.status),
        result.index,
        result.version,
        result.modified_index,
        result.lease,
        result.ttl_ms,
    )


def mission_row(place: int, sequence: int, result: MissionResult) -> MissionResultRow:
    """Convert the outcome of a mission operation to an image row."""
    return (place, sequence, int(result.status), result.index, result.epoch, result.length)


def task_row(place: int, sequence: int, result: TaskResult) -> TaskResultRow:
    """Convert the outcome of a task operation to an image row."""
    return (place, sequence, int(result.status), result.index, result.revision)


def outcomes_in(
    state: StateImage, mission_results: Sequence[MissionResultRow]
) -> Iterator[tuple[int, int, Decision | Result | MissionResult | TaskResult]]:
    """
    Yield (session position, sequence number, outcome).

    :raises ImageError: a status is invalid.
    """
    for place, sequence, row in state.decided:
        yield place, sequence, decision_of_row(row)
    try:
        for place, sequence, status, *rest in state.results:
            yield place, sequence, Result(ResultStatus(status), *rest)
        for place, sequence, status, *rest in mission_results:
            yield place, sequence, MissionResult(MissionResultStatus(status), *rest)
        for place, sequence, status, *rest in state.task_results:
            yield place, sequence, TaskResult(TaskResultStatus(status), *rest)
    except ValueError as error:
        raise ImageError(str(error)) from error
