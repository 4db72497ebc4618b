"""
Tasks attached to map objects, and the current positions of those objects.

Like task data, the object ID is stored in the key-value store from when the task is added until it
ends. The leader moves the task to follow its object (features/fleet/tasks/runtime/objects.py), so
its position is the same on all robots.
"""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.features.fleet.tasks.protocol.addition import Effects
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ID_CHARACTERS_MAX
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.operations import MoveTasks
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, object_key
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


def move_tasks(book: TaskBook, store: KeyValueStore, index: int, operation: MoveTasks) -> Effects:
    """Move tasks to their objects."""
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
