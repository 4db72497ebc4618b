"""
The longest step of a robot's loop with a full task list, beside its heartbeat.

Two robots work in the fast world. The time is the CPU time of the loop's thread.
"""

from __future__ import annotations

from collections.abc import Iterator
from random import Random
import time
from typing import Any
from unittest.mock import patch

from swarm_testing.depot import LOCATIONS, TIMEOUT_NS, WORKER_KEYS, Depot

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.features.fleet.tasks.messages import ExplainRequest, TaskRequest, TasksRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.book import TASKS_MAX
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, CancelTask

# The requests that a program sends at once.
BATCH = 50
# The tasks have this many different places.
PLACES = 200
KINDS = ('plain', 'priorities', 'groups')


def _orders(depot: Depot, kind: str) -> Iterator[AddTaskWithPlaces]:
    random = Random(1)
    points = [depot.site.location(random.choice(LOCATIONS)).point for _ in range(PLACES)]
    places = [TaskPlace(x + random.random(), y + random.random()) for x, y in points]
    for number in range(TASKS_MAX):
        group = 'day' if kind == 'groups' else ''
        order = number // 100 if group else 0
        task = Task(f'order_{number}', 0.0, 0.0, group=group, order=order, deadline_ms=10**8)
        priority = number % 3 if kind == 'priorities' else 0
        yield AddTaskWithPlaces(AddTask(task), tuple(random.sample(places, 2)), b'', priority)


def _send(depot: Depot, operations: list[Any]) -> None:
    for first in range(0, len(operations), BATCH):
        for each in operations[first : first + BATCH]:
            depot.world.put_in_slot('robot_1', TaskRequest(2 * WORKER_KEYS, each, '', TIMEOUT_NS))
        depot.run(0.5)


def _phases(depot: Depot, kind: str) -> Iterator[str]:
    """Run each phase, and then yield its name."""
    _send(depot, list(_orders(depot, kind)))
    assert len(depot.state.tasks.live) > TASKS_MAX - 2 * BATCH
    yield 'adding'
    depot.run(60)
    assert any(depot.state.tasks.newest_ended())
    yield 'working'
    depot.ask(TasksRequest)
    depot.ask(ExplainRequest, '', '', '', TASKS_MAX)
    yield 'listing'
    depot.close('spill', 'east_1')
    depot.run(20)
    yield 'closing floor'
    _send(depot, [CancelTask(f'order_{number}') for number in range(4 * BATCH)])
    yield 'cancelling'
    depot.restart('robot_2')
    depot.run(20)
    yield 'restarting'


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    default = RuntimeConfig(swarm='depot', robot='a', robots=('a',))
    heartbeat_ms = default.heartbeat_ticks * default.tick_ns / MILLISECOND
    steps_ms = []
    step = RobotRuntime.step

    def timed(runtime: RobotRuntime, inputs: Any) -> Any:
        start_ns = time.thread_time_ns()
        outputs = step(runtime, inputs)
        steps_ms.append((time.thread_time_ns() - start_ns) / MILLISECOND)
        return outputs

    found = []
    for kind in KINDS:
        depot = Depot(2, consensus='tasks_aging: 30' if kind == 'priorities' else '')
        with tamed_garbage_collector(), patch.object(RobotRuntime, 'step', timed):
            for phase in _phases(depot, kind):
                name = f'{kind}: longest step while {phase}'
                found.append(row(name, max(steps_ms), 'ms', goal=heartbeat_ms))
                steps_ms.clear()
    return found
