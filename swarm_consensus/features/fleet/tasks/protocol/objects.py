"""
Tasks attached to map objects, and the current positions of those objects.

Like task data, the object ID is stored in the key-value store from when the task is added until it
ends. The leader moves the task to follow its object (features/fleet/tasks/runtime/objects.py), so
its position is the same on all robots.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ID_CHARACTERS_MAX
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.data import add_with_keys
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTaskAtObject,
    AddTaskWithData,
    MoveTasks,
    TaskResult,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, data_key, object_key
from swarm_consensus.features.keyvalue.protocol.operations import Event, Put, prefix_end
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore

# Format that introduced tasks at objects.
TASK_OBJECTS_FORMAT = 10
OBJECTS_PREFIX = object_key('')
ID_BYTES_MAX = 4 * ID_CHARACTERS_MAX


def tasks_at_objects(book: TaskBook, store: KeyValueStore) -> Iterator[tuple[TaskRecord, str]]:
    """Yield each unfinished task at an object, with the ID of that object."""
    count = len(book.live)
    page = store.range(OBJECTS_PREFIX, prefix_end(OBJECTS_PREFIX), count, count * ID_BYTES_MAX)
    for item in page.items:
        record = book.live.get(item.key.removeprefix(OBJECTS_PREFIX))
        if record is not None:
            yield record, item.value.decode()


def apply_with_keys(
    book: TaskBook,
    store: KeyValueStore,
    index: int,
    operation: AddTaskWithData | AddTaskAtObject | MoveTasks,
) -> tuple[TaskResult, Sequence[TaskRecord], Sequence[Event]]:
    """Apply a task operation with keys; return the `TaskBook.apply` result and events."""
    if isinstance(operation, MoveTasks):
        result, changes = book.move(index, store.leases.time_ms, operation.moves)
        events: list[Event] = []
        for move in operation.moves:
            key = object_key(move.task)
            content = move.object.encode()
            item = store.get(key)
            # An object that was named in two partitions can change its ID when they merge.
            if item is not None and item.value != content:
                _, put_events = store.apply(index, Put(key, content))
                events += put_events
        return result, changes, events
    name = operation.add.task.task
    keys: dict[str, bytes] = {}
    if isinstance(operation, AddTaskAtObject):
        keys[object_key(name)] = operation.object.encode()
    if isinstance(operation, AddTaskWithData) or operation.data:
        keys[data_key(name)] = operation.data
    return add_with_keys(book, store, index, operation.add, keys)
