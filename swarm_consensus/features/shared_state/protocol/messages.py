"""
Messages between replicas. Each is self-contained and may be lost, delayed or duplicated.

A `Delta` is a state to be joined. `StateDigest`, `Pull`, `Dots` and `Pulled` implement anti-entropy
(replica.py). `check` validates a peer's message beyond its field bounds before it is used.
"""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import UNSIGNED_64, Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.shared_state.protocol.clock import TIME_MAX
from swarm_consensus.features.shared_state.protocol.context import (
    ALL,
    SEQUENCE_MAX,
    Context,
    Span,
    context_of,
)
from swarm_consensus.features.shared_state.protocol.ids import (
    ID_CHARACTERS_MAX,
    LEVEL_MAX,
    is_replica_id,
)
from swarm_consensus.features.shared_state.protocol.kinds import (
    ITEM_BYTES_MAX,
    KEY_CHARACTERS_MAX,
    REQUEST,
    VALUE_BYTES_MAX,
    is_well_formed,
)

WRITERS_MAX = 4096
BUCKETS = 256
HASH_BYTES = 8

WriterTable = Annotated[
    tuple[Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)], ...], Bounds(length_max=WRITERS_MAX)
]
_Level = Annotated[int, Bounds(maximum=LEVEL_MAX)]
# writer's table index, first and last sequence number
_WireSpan = tuple[
    Annotated[int, Bounds(maximum=WRITERS_MAX)],
    Annotated[int, Bounds(maximum=ALL)],
    Annotated[int, Bounds(maximum=ALL)],
]
WireSpans = tuple[_WireSpan, ...]
# bucket, lowest and highest hash of the range, sorted hashes in it, HASH_BYTES each
HashRange = tuple[
    Annotated[int, Bounds(maximum=BUCKETS - 1)],
    Annotated[int, UNSIGNED_64],
    Annotated[int, UNSIGNED_64],
    bytes,
]
WireWrite = tuple[
    Annotated[str, Bounds(length_max=KEY_CHARACTERS_MAX)],
    Annotated[int, Bounds(minimum=1, maximum=REQUEST)],
    Annotated[bytes, Bounds(length_max=ITEM_BYTES_MAX)],
    int,
    Annotated[int, Bounds(minimum=1, maximum=SEQUENCE_MAX)],
    Annotated[int, Bounds(maximum=TIME_MAX)],
    Annotated[bytes, Bounds(length_max=VALUE_BYTES_MAX)],
]


@value
class Delta:
    """
    Writes plus other seen dots; the receiver removes its live writes for those dots.

    :param writers: replica names, which the other fields refer to by index.
    :param writes: live writes; their dots count as seen even if `spans` omits them.
    :param spans: further dots that were seen.
    """

    writers: WriterTable
    writes: tuple[WireWrite, ...]
    spans: WireSpans


@value
class StateDigest:
    """
    Summary of the sender's state; equal states have equal hashes.

    :param level: level of the settled history.
    :param context: hash of the dots that were seen.
    :param content: hash of the live writes.
    """

    level: _Level
    context: Annotated[int, UNSIGNED_64]
    content: Annotated[int, UNSIGNED_64]


@value
class Pull:
    """
    Request for the data that the sender lacks.

    :param number: request number, echoed in the response.
    :param level: level of the sender's settled history.
    :param writers: see Delta.
    :param spans: all dots that the sender has seen; 0..0 for a writer with none.
    :param buckets: sums of the hashes of the live writes in each bucket, HASH_BYTES each.
    """

    number: int
    level: _Level
    writers: WriterTable
    spans: WireSpans
    buckets: Annotated[bytes, Bounds(length_max=BUCKETS * HASH_BYTES)]


@value
class Dots:
    """
    The sender's live writes in differing buckets, used to detect removals.

    :param level: as in Pull; forms the sender's context together with `writers` and `spans`.
    :param buckets: hashes of the live writes in each bucket, or a range of them.
    """

    level: _Level
    writers: WriterTable
    spans: WireSpans
    buckets: tuple[HashRange, ...]


@value
class Pulled:
    """
    End of the response to a Pull.

    :param number: number of the Pull.
    :param more: whether more data remains and another pull is needed.
    :param level: the sender's level if the puller lacked nothing and so has seen everything settled
        up to it; otherwise 0.
    """

    number: int
    more: bool
    level: _Level


Message = Delta | StateDigest | Pull | Dots | Pulled


def check(message: Message) -> str:
    """Return why a bounds-checked message is invalid, or '' if it is valid."""
    if isinstance(message, (StateDigest, Pulled)):
        return ''
    writers = message.writers
    count = len(writers)
    if not all(map(is_replica_id, writers)) or (count > 1 and len(set(writers)) != count):
        return 'WRITERS'
    lowest = 1 if isinstance(message, Delta) else 0
    for place, first, last in message.spans:
        if place >= count or not lowest <= first <= last or (first == 0) != (last == 0):
            return 'SPANS'
    if isinstance(message, Delta):
        for key, kind, item, place, _sequence, time, content in message.writes:
            if place >= count or not is_well_formed(key, kind, item, time, content):
                return 'WRITES'
    elif isinstance(message, Pull):
        if len(message.buckets) != BUCKETS * HASH_BYTES:
            return 'BUCKETS'
    elif any(len(hashes) % HASH_BYTES for _, _, _, hashes in message.buckets):
        return 'BUCKETS'
    return ''


def context_in(message: Pull | Dots) -> Context:
    """Return the context that a message carries."""
    return context_of(message.level, spans_in(message.writers, message.spans))


def spans_in(writers: tuple[str, ...], spans: WireSpans) -> list[Span]:
    """Return spans with the names of their writers."""
    return [(writers[place], first, last) for place, first, last in spans]


def tabled(spans: list[Span]) -> tuple[tuple[str, ...], WireSpans]:
    """Return a writer table in order of appearance, and the spans with table indexes."""
    places: dict[str, int] = {}
    wire = tuple(
        (places.setdefault(writer, len(places)), first, last) for writer, first, last in spans
    )
    return tuple(places), wire
