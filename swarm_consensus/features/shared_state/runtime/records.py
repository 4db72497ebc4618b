"""
Storage format of the shared state: one record per live write, keyed by its dot, and one for the
rest.

The records share a table with the agreement records and are also written in atomic batches. If the
store was lost or corrupted, there are no records and the replica starts under a new name.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.transport.codec import Codec
from swarm_consensus.features.shared_state.protocol.effects import (
    Image,
    ReplicaMetadata,
    ReplicaWrite,
)
from swarm_consensus.features.shared_state.protocol.kinds import KEY_CHARACTERS_MAX, Write
from swarm_consensus.features.shared_state.protocol.settlement import Settlement
from swarm_consensus.features.shared_state.runtime.requests import PREFIX, RecentRequests
from swarm_consensus.features.stop.runtime.records import STOPS_KEY

STANDING_KEY = 'shared'
_PREFIX = 'shared/'


@value
class KeptWrite:
    """A live write without its dot, which is its record's key."""

    key: Annotated[str, Bounds(length_max=KEY_CHARACTERS_MAX)]
    kind: int
    item: bytes
    time: int
    content: bytes


# Persistent format: never change the number, fields or meaning of a kind.
_WRITES: Codec[KeptWrite] = Codec({1: KeptWrite})
_STANDINGS: Codec[ReplicaMetadata] = Codec({1: ReplicaMetadata})
# Also persistent: stored in the committed key-value store.
SETTLEMENTS: Codec[Settlement] = Codec({1: Settlement})


def records_of(keep: ReplicaWrite) -> list[Record]:
    """Return the records that persist a batch."""
    records = [
        Record(
            f'{_PREFIX}{writer}/{sequence}',
            None
            if write is None
            else _WRITES.encode(KeptWrite(write[0], write[1], write[2], write[5], write[6])),
        )
        for (writer, sequence), write in keep.writes
    ]
    records.append(Record(STANDING_KEY, _STANDINGS.encode(keep.standing)))
    return records


def split_records(records: Iterable[Record]) -> tuple[list[Record], list[Record]]:
    """Split records into agreement records and shared state records."""
    others: list[Record] = []
    shared: list[Record] = []
    for record in records:
        if record.key == STOPS_KEY:
            continue
        ours = record.key == STANDING_KEY or record.key.startswith((_PREFIX, PREFIX))
        (shared if ours else others).append(record)
    return others, shared


def restored(records: Iterable[Record]) -> tuple[Image | None, RecentRequests]:
    """
    Return the stored replica image (None if absent) and the completed requests.

    :param records: the shared state records.
    :raises MalformedError: if a record is malformed.
    """
    writes: list[Record] = []
    requests: list[Record] = []
    standing: ReplicaMetadata | None = None
    for record in records:
        if record.data is not None and record.key == STANDING_KEY:
            standing = _STANDINGS.decode(record.data)
        else:
            (writes if record.key.startswith(_PREFIX) else requests).append(record)
    image = None if standing is None else Image(standing, _writes_in(writes))
    return image, RecentRequests(requests)


def _writes_in(records: Sequence[Record]) -> tuple[Write, ...]:
    writes = []
    for record in records:
        assert record.data is not None, f'{record.key} is on the disk without data'
        writer, _, sequence = record.key.removeprefix(_PREFIX).rpartition('/')
        kept = _WRITES.decode(record.data)
        writes.append(
            (kept.key, kept.kind, kept.item, writer, int(sequence), kept.time, kept.content)
        )
    return tuple(writes)
