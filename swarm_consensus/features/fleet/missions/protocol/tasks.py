"""
Tasks as steps of missions (`mission.task`).

The step is an activity that no robot runs. The log entry that schedules it also adds the task, and
the entry that ends the task also records the result in the history. The task is therefore added
exactly once, and its result depends neither on the mission's worker nor on retention.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
import json
from typing import TYPE_CHECKING, Any

from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    SEARCH_ACTIVITY,
    TASK_ACTIVITY,
)
from swarm_consensus.features.fleet.missions.protocol.bounds import MESSAGE_CHARACTERS_MAX
from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityCancelled,
    ActivityCompleted,
    ActivityFailed,
    Event,
)
from swarm_consensus.features.fleet.missions.protocol.rows import (
    Activity,
    ActivityState,
    MissionRow,
)
from swarm_consensus.features.fleet.missions.protocol.searches import SearchSteps
from swarm_consensus.features.fleet.tasks.protocol.addition import (
    TaskAddition,
    add_task,
    addition_of,
)
from swarm_consensus.features.fleet.tasks.protocol.data import forget_data
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    ATTEMPTS_MAX,
    REASONS_WITH_DATA,
    AddTask,
    CancelTask,
    TaskResultStatus,
    new_task,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.state import StateWithTasks
from swarm_consensus.features.keyvalue.protocol.operations import Event as KeyEvent

if TYPE_CHECKING:
    pass

# Leaves room for the numbers in a generated task name.
_MISSION_CHARACTERS = 80
# The options of a step with their defaults; part of the state machine.
_OPTIONS: dict[str, object] = {
    'name': '',
    'data': '',
    'priority': 0,
    'attempts_max': 3,
    'robots': 1,
    'capabilities': [],
    'work': 0.0,
    'worth': 1.0,
    'payload': 0.0,
    'opens_in': 0.0,
    'closes_in': 0.0,
    'deadline_in': 0.0,
}


def task_operation(step_input: bytes, default_name: str) -> AddTaskWithPlaces:
    """
    Return the operation that the input of a step describes.

    :raises ValueError: a field is invalid. Other exceptions mean that the input is malformed.
    """
    given = json.loads(step_input)
    places = tuple([_place(*each) for each in given.pop('places')])
    if unknown := sorted(given.keys() - _OPTIONS.keys()):
        raise ValueError(f"a task has no option '{unknown[0]}'; there are: {', '.join(_OPTIONS)}")
    fields = {key: _typed(key, given.get(key, each), type(each)) for key, each in _OPTIONS.items()}
    name, data, priority, attempts = map(fields.pop, ('name', 'data', 'priority', 'attempts_max'))
    if not 1 <= attempts <= ATTEMPTS_MAX:
        raise ValueError(f'attempts_max is {attempts}, give 1..{ATTEMPTS_MAX}')
    for each in fields['capabilities']:
        _typed('a capability', each, str)
    x, y, z = places[0].position
    task = new_task(task=name or default_name, x=x, y=y, z=z, group='', order=0, **fields)
    return AddTaskWithPlaces(AddTask(task, attempts), places, data.encode(), priority)


def _place(x: float, y: float, z: float, name: str = '', heading: float | None = None) -> TaskPlace:
    at = float(x), float(y), float(z)
    return TaskPlace(
        *at, _typed('a location', name, str), heading is not None, float(heading or 0.0)
    )


def _typed(name: str, given: Any, kind: type) -> Any:
    # A value that a snapshot cannot encode must not enter the state.
    if type(given) is not kind and (type(given), kind) != (int, float):
        raise ValueError(f'{name} is {given!r}; give a value of type {kind.__name__}')
    if b'\0' in str(given).encode() and name != 'data':
        raise ValueError(f'{name} contains a NUL, at which ROS would truncate it')
    return kind(given)


class TaskSteps:
    """
    The task steps of all missions. A running step has the name of its task in `Activity.beat`.

    :param end: removes a step and records its last event.
    """

    def __init__(self, end: Callable[[MissionRow, int, Event], None]) -> None:
        self._end = end
        # All of this is derived from the missions, or is empty between two log entries.
        self._new: dict[tuple[str, int], MissionRow] = {}
        self._running: dict[str, tuple[MissionRow, int]] = {}
        self._cancels: list[CancelTask] = []
        self._searches = SearchSteps(end, self._cancels.append)

    def missions(self) -> dict[str, MissionRow]:
        """Return the mission that waits for each task."""
        return {task: row for task, (row, _) in self._running.items()}

    def track(self, row: MissionRow, activity: Activity) -> None:
        """Take note of a new or restored activity, if it is a task step or a search step."""
        if activity.scheduled.name == SEARCH_ACTIVITY:
            self._searches.track(row, activity)
        elif _is_new(activity):
            self._new[row.mission, activity.scheduled.number] = row
        elif activity.state is ActivityState.RUNNING and not activity.lease:
            self._running[activity.beat.decode()] = row, activity.scheduled.number

    def cancel(self, row: MissionRow, number: int, *, ended: bool = False) -> None:
        """
        Cancel the task of a step; call it before the step changes.

        :param ended: whether the run has ended, so that it does not wait for the task.
        """
        self._new.pop((row.mission, number), None)
        activity = row.activities.get(number)
        task = activity.beat.decode(errors='replace') if activity else ''
        if activity is None or self._running.get(task) != (row, number):
            return
        if ended:
            del self._running[task]
        if not activity.cancel_asked:
            why = 'has ended' if ended else 'cancelled it'
            self._cancels.append(CancelTask(task, f"its mission '{row.mission}' {why}"))

    def finish_entry(
        self, state: StateWithTasks, changed: Iterable[TaskRecord]
    ) -> Iterator[tuple[Sequence[TaskRecord], Sequence[KeyEvent]]]:
        """End the steps of ended tasks, cancel and add tasks, and yield what has changed."""
        self._note_ends(changed)
        searches = state.rules.missions_begin_searches
        while self._cancels or self._new or (searches and self._searches.advance(state)):
            if self._cancels:
                now_ms = state.keyvalue.leases.time_ms
                cancel = self._cancels.pop(0)
                _, tasks = state.roster.apply_to_book(state.tasks, state.index, now_ms, cancel)
                events = forget_data(state.keyvalue, state.index, state.rules, tasks)
                self._note_ends(tasks)
            elif self._new:
                key = min(self._new)
                tasks, events = self._add(state, self._new.pop(key), key[1])
            else:
                continue
            yield tasks, events

    def _add(
        self, state: StateWithTasks, row: MissionRow, number: int
    ) -> tuple[list[TaskRecord], Sequence[KeyEvent]]:
        activity = row.activities.get(number)
        if activity is None or not _is_new(activity):
            return [], ()
        name = f'{row.mission[:_MISSION_CHARACTERS]}/{row.run}.{number}'
        if state.tasks.record(name) is not None:
            # A forgotten mission of the same name has left it behind.
            name = f'{name}@{state.index}.{row.begun}'
        try:
            operation = task_operation(activity.scheduled.input, name)
        except (ValueError, TypeError, LookupError, AttributeError, OverflowError, RecursionError):
            # The text of an exception may differ between Python versions, and so between robots.
            self._end(row, number, _failed(number, 'TaskRefused', 'the task is invalid'))
            return [], ()
        name = operation.add.task.task
        if len(operation.places) == 2 or operation.places[0].location or operation.priority:
            addition = addition_of(operation)
        else:
            addition = TaskAddition(operation.add, operation.data or None)
        result, tasks, events = add_task(state.tasks, state.keyvalue, state.index, addition)
        if result.status is TaskResultStatus.DONE:
            activity.state = ActivityState.RUNNING
            activity.beat = name.encode()
            self.track(row, activity)
        else:
            text = f"task '{name}' was not added: {REASONS_WITH_DATA[result.status]}"
            self._end(row, number, _failed(number, 'TaskRefused', text))
        return list(tasks), events

    def _note_ends(self, changed: Iterable[TaskRecord]) -> None:
        for record in changed:
            if not record.status.ended or record.name not in self._running:
                continue
            row, number = self._running.pop(record.name)
            event: Event
            if record.status is TaskStatus.DONE:
                result = [record.name, [robot for robot, _ in record.robots], record.reason]
                event = ActivityCompleted(number, 1, json.dumps(result).encode())
            elif record.status is TaskStatus.CANCELLED and row.activities[number].cancel_asked:
                event = ActivityCancelled(number)
            else:
                text = f"task '{record.name}' ended {record.status.name}: {record.reason}"
                event = _failed(number, f'Task{record.status.name.title()}', text)
            self._end(row, number, event)


def _is_new(activity: Activity) -> bool:
    step = activity.scheduled
    # With a start timeout, the activity could be dropped while its task runs.
    plain = step.name == TASK_ACTIVITY and not step.schedule_to_start_ms
    return plain and activity.state is ActivityState.READY


def _failed(number: int, kind: str, text: str) -> ActivityFailed:
    return ActivityFailed(number, 1, kind, text[:MESSAGE_CHARACTERS_MAX], True)
