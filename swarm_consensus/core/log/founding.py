"""Writes the first state of a new generation into a robot's storage."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.base.records import INDEX_GAP, Record
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import HardState, Membership, Snapshot, SnapshotMark
from swarm_consensus.core.log.raft_settings import SNAPSHOT_BYTES_MAX
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.core.log.state.snapshots import encode_state
from swarm_consensus.core.log.state.storage_format import STORAGE_FORMAT
from swarm_consensus.core.storage.generation import Generation, GenerationRecord
from swarm_consensus.core.storage.port import Storage

# The old generation may have used later terms.
TERM_GAP = 10**6


def found_generation(
    storage: Storage,
    state: ReplicatedState,
    generation: Generation,
    membership: Membership,
    records: Sequence[Record] = (),
) -> SnapshotMark:
    """
    Replace the log with a snapshot of `state`, in one transaction; return the snapshot's mark.

    Equal arguments give equal logs on all robots. The snapshot has the current storage format.

    :param state: the state to start from; its index and term are advanced.
    :param records: further records to write in the same transaction.
    :raises ValueError: the state is too large for a snapshot; the storage is unchanged.
    :raises StorageError: see `Storage.write`.
    """
    state.skip_entries(INDEX_GAP, TERM_GAP)
    state.raise_format(STORAGE_FORMAT)
    state.new_generation()
    data = encode_state(state)
    if len(data) > SNAPSHOT_BYTES_MAX:
        raise ValueError(
            f'the state has {len(data)} bytes, but a snapshot is limited to {SNAPSHOT_BYTES_MAX}'
        )
    mark = SnapshotMark(state.index, state.term, membership)
    storage.write(
        Persist(hard_state=HardState(state.term), snapshot=Snapshot(mark, data)),
        (*records, GenerationRecord(generation).record()),
    )
    return mark
