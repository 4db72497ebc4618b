"""Tests that a task attached to a map object follows that object at all robots."""

from __future__ import annotations

import itertools

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.site.object_places import ObjectPlace
from swarm_consensus.features.fleet.tasks.messages import (
    TaskAtObjectRequest,
    TaskEnded,
    TaskRenewal,
    TaskResponse,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    AddTaskAtObject,
    ReportKind,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, object_key
from swarm_consensus.features.fleet.tasks.settings import TaskSettings
from swarm_consensus.features.mapping.objects.messages import ObjectPlacesUpdate

_keys = itertools.count(1)


def begin(**own: object) -> VirtualSwarm:
    swarm = VirtualSwarm(3, objects=True, tasks=TaskSettings(silence_ns=3600 * SECOND), **own)
    swarm.elect()
    swarm.run(8.0)
    return swarm


def see(swarm: VirtualSwarm, **objects: tuple[float, *tuple[str, ...]]) -> None:
    """Set the objects in every robot's map, each given as its x followed by its former ids."""
    seen = tuple(ObjectPlace(name, tuple(old), x, 0, 0) for name, (x, *old) in objects.items())
    for robot in swarm.robots:
        swarm.world.put(robot, ObjectPlacesUpdate(seen))


def add(
    swarm: VirtualSwarm, name: str, at: str, request_id: str = '', data: bytes = b''
) -> TaskResponse:
    """Request a task at r2 and return the response."""
    key = next(_keys)
    operation = AddTaskAtObject(AddTask(Task(name, 0, 0)), at, data)
    swarm.world.put('r2', TaskAtObjectRequest(key, operation, request_id, SECOND))
    swarm.run(1.0)
    (answer,) = [each for each in swarm.outputs('r2', TaskResponse) if each.key == key]
    return answer


def record(swarm: VirtualSwarm, name: str) -> TaskRecord:
    """Return a task's record, which must be the same at all robots."""
    runtimes = [swarm.world.runtime(robot) for robot in swarm.robots]
    found = {runtime.state.tasks.record(name) for runtime in runtimes if runtime is not None}
    (one,) = found
    assert one is not None
    return one


def object_of(swarm: VirtualSwarm, name: str) -> str:
    """Return the id of the object that a task is attached to, according to r1."""
    item = swarm.world.runtime('r1').state.keyvalue.get(object_key(name))  # type: ignore[union-attr]
    return '' if item is None else item.value.decode()


@pytest.mark.slow
def test_task_follows_its_object_and_goes_to_nearest_robot() -> None:
    """An open task goes to the robot nearest its object; a holder gets position updates."""
    swarm = begin()
    for place, robot in enumerate(swarm.robots):
        # The robots are too slow to reach another position in time.
        worker = Worker(robot, 100.0 * place, 0, speed_mps=1.0)
        swarm.world.put(robot, WorkerUpdate(worker))
    see(swarm, object_1=(0.0,), object_2=(100.0,))
    assert add(swarm, 'blocked', 'object_1').status is Status.DECIDED
    swarm.run(1.0)
    assert record(swarm, 'blocked').holders == ('r1',)
    see(swarm, object_1=(3.0,), object_2=(100.0,))
    swarm.run(2.0)
    assert record(swarm, 'blocked').task.x_m == 3.0
    assert swarm.outputs('r1', TaskRenewal)[-1].record.task.x_m == 3.0
    # This move is too small to be reported.
    see(swarm, object_1=(3.1,), object_2=(100.0,))
    swarm.run(2.0)
    assert record(swarm, 'blocked').task.x_m == 3.0
    # The next task waits for a free robot, and meanwhile its object moves to another one.
    for robot in ('r2', 'r3'):
        swarm.world.put(robot, WorkerUpdate(None))
    swarm.run(1.0)
    assert add(swarm, 'next', 'object_2').status is Status.DECIDED
    see(swarm, object_1=(3.1,), object_2=(200.0,))
    swarm.run(1.5)
    for robot, x in (('r2', 100.0), ('r3', 200.0)):
        swarm.world.put(robot, WorkerUpdate(Worker(robot, x, 0)))
    swarm.run(2.0)
    assert record(swarm, 'next').holders == ('r3',)


def test_task_refuses_unknown_object_and_resolves_old_object_id() -> None:
    swarm = begin()
    assert add(swarm, 't', 'object_1').reason == (
        "there is no 'object_1': the map of objects is empty"
    )
    see(swarm, object_2=(5.0, 'object_7'), object_3=(6.0,))
    refused = add(swarm, 't', 'object_1')
    assert refused.status is Status.REFUSED
    assert refused.reason == (
        "there is no 'object_1' in the map of objects, but object_2, object_3"
    )
    assert add(swarm, 't', 'object_7', 'mine').status is Status.DECIDED
    assert (record(swarm, 't').task.x_m, object_of(swarm, 't')) == (5.0, 'object_2')
    # Two partitions that both named the object merge, and the task gets the new id.
    see(swarm, object_1=(5.0, 'object_2', 'object_7'))
    swarm.run(2.0)
    assert object_of(swarm, 't') == 'object_1'
    # A repeated request still succeeds, although the object is gone.
    see(swarm, object_3=(6.0,))
    assert add(swarm, 't', 'object_7', 'mine').status is Status.DECIDED


@pytest.mark.slow
def test_task_is_cancelled_with_its_object_unless_awarded() -> None:
    """A task is cancelled with its object, unless it has a holder, which may have removed it."""
    swarm = begin(value_bytes_max=10)
    see(swarm, object_1=(0.0,), object_2=(1.0,))
    assert 'value_bytes_max allows 10' in add(swarm, 'open', 'object_1', data=bytes(11)).reason
    assert add(swarm, 'open', 'object_1', data=b'7').status is Status.DECIDED
    see(swarm)
    swarm.run(3.0)
    assert not record(swarm, 'open').status.ended
    swarm.run(5.0)
    ended = record(swarm, 'open')
    assert (ended.status.name, ended.reason) == (
        'CANCELLED',
        'object_1 is not in the map of objects any more',
    )
    assert object_of(swarm, 'open') == ''

    see(swarm, object_2=(1.0,))
    swarm.world.put('r1', WorkerUpdate(Worker('r1', 0, 0)))
    swarm.run(1.0)
    add(swarm, 'fetch', 'object_2')
    swarm.run(1.0)
    see(swarm)
    swarm.run(10.0)
    held = record(swarm, 'fetch')
    assert held.holders == ('r1',)
    swarm.world.put('r1', TaskEnded('fetch', held.award, ReportKind.DONE))
    swarm.run(1.0)
    assert record(swarm, 'fetch').status.name == 'DONE'


@pytest.mark.slow
def test_holder_follows_a_moving_object_closely() -> None:
    swarm = begin()
    swarm.world.put('r1', WorkerUpdate(Worker('r1', 0, 0)))
    see(swarm, object_1=(0.0,))
    add(swarm, 't', 'object_1')
    swarm.run(1.0)
    for step in range(1, 40):
        see(swarm, object_1=(0.08 * step,))
        swarm.run(0.1)
        assert 0.08 * step - swarm.outputs('r1', TaskRenewal)[-1].record.task.x_m < 0.35
