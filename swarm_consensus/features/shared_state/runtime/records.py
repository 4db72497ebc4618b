"""
Storage format of the shared state: one record per live write, keyed by its dot, and one for the
rest.

The records share a table with those of other features and are written in atomic batches. If the
store was lost or corrupted, there are no records and the replica starts under a new name.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.runtime.message_kinds import record_codec
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.shared_state.manifest import MANIFEST
from swarm_consensus.features.shared_state.protocol.effects import (
    Image,
    ReplicaMetadata,
    ReplicaWrite,
)
from swarm_consensus.features.shared_state.protocol.kinds import KEY_CHARACTERS_MAX, Write
from swarm_consensus.features.shared_state.protocol.settlement import Settlement
from swarm_consensus.features.shared_state.runtime.requests import RecentRequests

METADATA_KEY = 'shared'
_PREFIX = 'shared/'


@value
class KeptWrite:
    """A live write without its dot, which is its record's key."""

    key: Annotated[str, Bounds(length_max=KEY_CHARACTERS_MAX)]
    kind: int
    item: bytes
    time: int
    content: bytes


_WRITES: Codec[KeptWrite] = record_codec(MANIFEST, _PREFIX)
_METADATA: Codec[ReplicaMetadata] = record_codec(MANIFEST, METADATA_KEY)
# Stored in the committed key-value store, so its number and fields never change.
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
    records.append(Record(METADATA_KEY, _METADATA.encode(keep.metadata)))
    return records


def restored(records: Iterable[Record]) -> tuple[Image | None, RecentRequests]:
    """
    Return the stored replica image (None if absent) and the completed requests.

    :raises MalformedError: if a record is malformed.
    """
    writes: list[Record] = []
    requests: list[Record] = []
    metadata: ReplicaMetadata | None = None
    for record in MANIFEST.own_records(records):
        if record.data is not None and record.key == METADATA_KEY:
            metadata = _METADATA.decode(record.data)
        else:
            (writes if record.key.startswith(_PREFIX) else requests).append(record)
    image = None if metadata is None else Image(metadata, _writes_in(writes))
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
