"""Converts the JSON of a request to an operation. Invalid input raises ValueError."""

from __future__ import annotations

import hashlib
import json

import msgspec

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.dispatch.documents import NewTask, SentTask, plain_place
from swarm_consensus.features.fleet.dispatch.protocol.dates import TaskDates
from swarm_consensus.features.fleet.dispatch.protocol.table import HASH_BYTES, Dispatch
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission
from swarm_consensus.features.fleet.tasks.client.places import task_place
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.control_values import AddTaskWithTerms, TaskTerms
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    AddTaskAtObject,
    milliseconds,
    new_task,
)
from swarm_consensus.features.fleet.tasks.runtime.locations import locations_of
from swarm_consensus.features.fleet.tasks.runtime.objects import KnownObjects
from swarm_consensus.features.fleet.tasks.runtime.requests import robot_refusal, size_refusal
from swarm_consensus.features.fleet.tasks.time_limits import ABSOLUTE_LIMITS, relative_limits

DEPTH_MAX = 100


def task_input(content: str) -> SentTask:
    """Parse and validate the content of a request for a task."""
    try:
        return msgspec.json.decode(content, type=SentTask)
    except msgspec.DecodeError as error:
        raise ValueError(f'the task is invalid: {error}') from None


def task_hash(given: NewTask) -> bytes:
    """Return the hash for a receipt. Defaults are left out, so that a new field changes no hash."""
    defaults = msgspec.to_builtins(NewTask())
    fields = msgspec.to_builtins(given)
    for name in ABSOLUTE_LIMITS.values():
        # The same instant may be written with any offset.
        if time := getattr(given, name):
            fields[name] = time.timestamp()
    return _hash({k: fields[k] for k, default in defaults.items() if fields[k] != default})


def mission_operation(name: str, code: str, content: str) -> Dispatch:
    """Return the operation that begins a mission."""
    given = json_value(content or 'null')
    return Dispatch(BeginMission(name, code, msgspec.json.encode(given)), _hash([code, given]))


def json_value(text: str | bytes) -> object:
    """Parse standard JSON, unless it is so deep that encoding it could exhaust the stack."""
    try:
        found = msgspec.json.decode(text)
    except (msgspec.DecodeError, RecursionError) as error:
        raise ValueError(f'invalid JSON: {error}') from None
    level = [found]
    for _ in range(DEPTH_MAX):
        containers = [x for x in level if isinstance(x, dict | list)]
        level = [item for x in containers for item in (x.values() if isinstance(x, dict) else x)]
        if not level:
            return found
    raise ValueError(f'the JSON has more than {DEPTH_MAX} levels')


def _hash(content: object) -> bytes:
    text = json.dumps(content, sort_keys=True)
    return hashlib.blake2b(text.encode(), digest_size=HASH_BYTES).digest()


def task_addition(core: Core, name: str, given: SentTask) -> AddTaskWithTerms | AddTaskAtObject:
    """Return the operation that adds a task, at the places that this robot knows now."""
    if bool(given.object) == (given.at is not None):
        raise ValueError('give either `at` or `object`')
    data = given.data.encode()
    if reason := size_refusal(core, data):
        raise ValueError(reason)
    if given.robot and (reason := robot_refusal(core, given.robot)):
        raise ValueError(reason)
    add = AddTask(_unplaced_task(name, given), given.attempts_max)
    timeout_ms = milliseconds('confirm_timeout', given.confirm_timeout)
    terms = TaskTerms(given.robot, given.confirm_pickup, given.confirm_dropoff, timeout_ms)
    if given.object:
        if given.to or given.priority or terms != TaskTerms():
            raise ValueError('a task at an object has no `to`, priority, robot or confirmation')
        return core.shared(KnownObjects).placed(AddTaskAtObject(add, given.object, data))
    locations = locations_of(core)
    places = tuple(task_place(plain_place(x), locations) for x in (given.at, given.to) if x)
    return AddTaskWithTerms(AddTaskWithPlaces(add, places, data, given.priority), terms)


def task_dates(given: NewTask) -> TaskDates | None:
    """Return the limits that are dates, if there are any."""
    times = (given.opens_at, given.closes_at, given.deadline_at)
    dates_ms = [max(0, round(each.timestamp() * MS_PER_S)) if each else 0 for each in times]
    return TaskDates(*dates_ms) if any(dates_ms) else None


def _unplaced_task(name: str, given: SentTask) -> Task:
    return new_task(
        task=name,
        x=0.0,
        y=0.0,
        z=0.0,
        work=given.work,
        worth=given.worth,
        payload=given.payload,
        capabilities=given.capabilities,
        robots=given.robots,
        group=given.group,
        order=given.order,
        **relative_limits(given, given.sent_at),
    )
