"""Tests that task data is available at every robot until the task ends."""

from __future__ import annotations

import itertools

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    AddTaskWithData,
    CancelTask,
)
from swarm_consensus.features.fleet.tasks.protocol.record import data_key

_keys = itertools.count(1)


def ask(swarm: VirtualSwarm, operation: AddTask | AddTaskWithData | CancelTask) -> TaskResponse:
    """Send a request to r2 and return the response."""
    key = next(_keys)
    swarm.world.put('r2', TaskRequest(key, operation, '', SECOND))
    swarm.run(1.0)
    (answer,) = [each for each in swarm.outputs('r2', TaskResponse) if each.key == key]
    return answer


def with_data(name: str, data: bytes, closes_ms: int = 0) -> AddTaskWithData:
    return AddTaskWithData(AddTask(Task(name, 0, 0, closes_ms=closes_ms)), data)


def data_of(swarm: VirtualSwarm, name: str) -> set[bytes | None]:
    """Return the set of task data across all robots, which has one element if they agree."""
    found = set()
    for robot in swarm.robots:
        runtime = swarm.world.runtime(robot)
        assert runtime is not None
        item = runtime.state.keyvalue.get(data_key(name))
        found.add(None if item is None else item.value)
    return found


@pytest.mark.slow
def test_task_data_is_on_every_robot_until_task_ends() -> None:
    """Task data is deleted however the task ends, and a duplicate task does not replace it."""
    swarm = VirtualSwarm(3, value_bytes_max=100)
    swarm.elect()
    swarm.run(8.0)
    for name in ('cancelled', 'expired'):
        assert ask(swarm, with_data(name, b'7', 3000)).status is Status.DECIDED
        assert ask(swarm, with_data(name, b'8')).reason == 'there is a task of this name already'
        assert data_of(swarm, name) == {b'7'}
    assert 'value_bytes_max allows 100' in ask(swarm, with_data('large', bytes(101))).reason
    ask(swarm, CancelTask('cancelled'))
    assert data_of(swarm, 'cancelled') == {None}
    swarm.run(5.0)
    assert data_of(swarm, 'expired') == {None}
