"""Adds a task. The log has four operations for that, and each is applied as a `TaskAddition`."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook, placed
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    AddTaskAtObject,
    AddTaskWithData,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, data_key, object_key
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Event, Put, ResultStatus
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore

AddOperation = AddTask | AddTaskWithData | AddTaskAtObject | AddTaskWithPlaces
# The result of an operation, with the tasks and the keys that it has changed.
Effects = tuple[TaskResult, Sequence[TaskRecord], Sequence[Event]]


@value
class TaskAddition:
    """A new task with its optional parts: data (data.py), object (objects.py) and itinerary."""

    add: AddTask
    data: bytes | None = None
    object: str | None = None
    places: tuple[TaskPlace, ...] = ()
    priority: int = 0


def addition_of(operation: AddOperation) -> TaskAddition:
    """Convert any stored operation that adds a task."""
    match operation:
        case AddTask():
            return TaskAddition(operation)
        case AddTaskWithData(add=add, data=data):
            # This operation stores even empty data.
            return TaskAddition(add, data)
        case AddTaskAtObject(add=add, data=data):
            return TaskAddition(add, data or None, object=operation.object)
        case AddTaskWithPlaces(data=data, places=places, priority=priority):
            return TaskAddition(placed(operation), data or None, places=places, priority=priority)


def add_task(book: TaskBook, store: KeyValueStore, index: int, addition: TaskAddition) -> Effects:
    """Add a task with all its parts, or change nothing."""
    name = addition.add.task.task
    puts = [] if addition.object is None else [Put(object_key(name), addition.object.encode())]
    if addition.data is not None:
        puts.append(Put(data_key(name), addition.data))
    events: Sequence[Event] = ()
    if puts and book.record(name) is None:
        stored, events = store.transact(index, puts)
        if stored.status is not ResultStatus.DONE:
            return TaskResult(TaskResultStatus.FULL, index), (), ()
    result, changes = book.apply(index, store.leases.time_ms, addition.add)
    if events and result.status is not TaskResultStatus.DONE:
        store.transact(index, [Delete(put.key) for put in puts])
        events = ()
    if changes and addition.places:
        book.note_places(name, addition.places, addition.priority)
    return result, changes, events
