"""
Task data: an opaque payload that only user programs read.

The payload is stored in the key-value store from when its task is added until it ends. It is
therefore included in snapshots and read like any other key.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from swarm_consensus.core.log.state.storage_format import ApplyRules
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, data_key, object_key
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Event
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore

# Format that introduced task data. The first release let users write these keys.
TASK_DATA_FORMAT = 8


def forget_data(
    store: KeyValueStore, index: int, rules: ApplyRules, changed: Iterable[TaskRecord]
) -> Sequence[Event]:
    """Delete the keys of finished tasks and return the events."""
    if not rules.deletes_task_data:
        return ()
    events: list[Event] = []
    for record in changed:
        if record.status.ended:
            for key in (data_key(record.name), object_key(record.name)):
                # Deleting a missing key produces no event.
                _, deleted = store.apply(index, Delete(key))
                events += deleted
    return events
