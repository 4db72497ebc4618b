"""
Task data: an opaque payload that only user programs read.

The payload is stored in the key-value store from when its task is added until it ends. It is
therefore included in snapshots and read like any other key.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from swarm_consensus.core.log.state.storage_format import ApplyRules
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook, placed
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    ItineraryOperation,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, data_key, object_key
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Event, Put, ResultStatus
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore

# Format that introduced task data. The first release let users write these keys.
TASK_DATA_FORMAT = 8


def add_with_keys(
    book: TaskBook, store: KeyValueStore, index: int, add: AddTask, keys: Mapping[str, bytes]
) -> tuple[TaskResult, Sequence[TaskRecord], Sequence[Event]]:
    """Atomically add a task and keys; return the `TaskBook.apply` result and the events."""
    events: Sequence[Event] = ()
    if book.record(add.task.task) is None:
        puts = [Put(key, content) for key, content in keys.items()]
        stored, events = store.transact(index, puts)
        if stored.status is not ResultStatus.DONE:
            return TaskResult(TaskResultStatus.FULL, index), (), ()
    result, changes = book.apply(index, store.leases.time_ms, add)
    if events and result.status is not TaskResultStatus.DONE:
        store.transact(index, [Delete(key) for key in keys])
        events = ()
    return result, changes, events


def apply_with_places(
    book: TaskBook, store: KeyValueStore, index: int, operation: ItineraryOperation
) -> tuple[TaskResult, Sequence[TaskRecord], Sequence[Event]]:
    """Apply an operation on an itinerary; return as `add_with_keys`."""
    if not isinstance(operation, AddTaskWithPlaces):
        result, resolved = book.resolve(index, store.leases.time_ms, operation)
        return result, resolved, ()
    add = placed(operation)
    events: Sequence[Event] = []
    if operation.data:
        keys = {data_key(add.task.task): operation.data}
        result, changes, events = add_with_keys(book, store, index, add, keys)
    else:
        result, changes = book.apply(index, store.leases.time_ms, add)
    if changes:
        book.note_places(operation)
    return result, changes, events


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
