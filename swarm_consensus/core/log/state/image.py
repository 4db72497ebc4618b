"""The state image stored in a snapshot, including the outcomes of requests."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from enum import IntEnum
from typing import Annotated, Any, Protocol

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.ledger import DecisionRow, LedgerImage, decision_of_row
from swarm_consensus.core.decide.values.types import Decision
from swarm_consensus.core.log.state.deduplication import CACHED_MAX, ClientIdsImage
from swarm_consensus.core.log.state.replicated_type import OperationOutcome
from swarm_consensus.core.log.state.seen_ids import BUCKETS
from swarm_consensus.core.log.state.sessions import OUTCOMES_MAX, SessionRow
from swarm_consensus.features.keyvalue.protocol.operations import Result, ResultStatus
from swarm_consensus.features.keyvalue.protocol.store import KeyValueImage

DIGEST_BYTES = 16
OUTCOME_ROWS_MAX = OUTCOMES_MAX + len(BUCKETS) * CACHED_MAX
OUTCOME_ROWS = Bounds(length_max=OUTCOME_ROWS_MAX)

Outcome = Decision | Result | OperationOutcome
# session position, sequence number, outcome
PlacedOutcome = tuple[int, int, Outcome]
# session position, sequence number, status, index, version, modified index, lease, TTL in ms
ResultRow = tuple[int, int, int, int, int, int, int, int]


@value
class CoreImage:
    """
    The tables of the core after an entry; equal states have equal images.

    :param evicted_index: index of the last use of the most recently evicted session.
    :param sessions: (id, floor, base index, index of last use), least recently used first.
    :param decided: decision outcomes, as (session position, sequence number, decision).
    :param results: key-value outcomes, as (session position, sequence number, result ...).
    """

    index: int
    term: int
    digest: Annotated[bytes, Bounds(length_max=DIGEST_BYTES)]
    ledger: LedgerImage
    keyvalue: KeyValueImage
    evicted_index: int
    sessions: tuple[SessionRow, ...]
    decided: Annotated[tuple[tuple[int, int, DecisionRow], ...], OUTCOME_ROWS]
    results: Annotated[tuple[ResultRow, ...], OUTCOME_ROWS]


class AdapterImage(Protocol):
    """An image in the layout of the state adapter, which adds its tables to those of the core."""

    @property
    def core(self) -> CoreImage:
        """The tables of the core."""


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

    state: AdapterImage
    types: tuple[TypeImage, ...]


@value
class StateImageWithClientIds:
    """State image used once a command has been applied in format 18 or later."""

    state: AdapterImage | StateImageWithTypes
    clients: ClientIdsImage


AnyImage = AdapterImage | StateImageWithTypes | StateImageWithClientIds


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


def core_outcomes(image: CoreImage) -> Iterator[PlacedOutcome]:
    """Yield the outcomes of decisions and keys; raise ImageError if a status is invalid."""
    for place, sequence, row in image.decided:
        yield place, sequence, decision_of_row(row)
    yield from outcomes_of_rows(image.results, Result, ResultStatus)


def outcomes_of_rows(
    rows: Iterable[tuple[int, ...]], result_type: Callable[..., Outcome], status_type: type[IntEnum]
) -> Iterator[PlacedOutcome]:
    """Convert rows like `ResultRow` to outcomes; raise ImageError if a status is invalid."""
    try:
        for place, sequence, status, *rest in rows:
            yield place, sequence, result_type(status_type(status), *rest)
    except ValueError as error:
        raise ImageError(str(error)) from error
