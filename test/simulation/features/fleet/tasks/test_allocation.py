"""
Tasks under faults: no task runs on two robots or is lost, and each ends with a reason.

The seed determines the whole run. `again` in a report counts unavoidable repeats: a robot finished
a task but lost power or its radio link before reporting it.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.simulations.allocation.crew import Crew
from swarm_testing.simulations.allocation.storm import Storm
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.features.fleet.tasks.messages import TaskRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, Renew
from swarm_consensus.features.fleet.tasks.runtime.feature import TaskFeature
from swarm_consensus.simulation.checks.facts import InvariantBroken

TROUBLED_NS = 30 * SECOND


@pytest.mark.slow
@pytest.mark.soak
@seeds(2, soak=2)
def test_no_task_is_assigned_twice_or_lost_under_faults(seed: int) -> None:
    report = Storm(seed, TROUBLED_NS).run()
    # The run included both faults and completed tasks.
    assert report.crashes + report.splits > 0
    assert report.ended['DONE'] > 5


@pytest.mark.slow
@pytest.mark.soak
def test_allocation_simulation_is_deterministic() -> None:
    assert Storm(12, 5 * SECOND).run() == Storm(12, 5 * SECOND).run()


def cut_off_at_work() -> Crew:
    """Isolate a robot for a long time in the middle of a task, and return the crew."""
    robots = ('r1', 'r2', 'r3')
    configs = [RuntimeConfig('zoo', robot, robots, (), name_probe_ns=0) for robot in robots]
    swarm = VirtualSwarm(configs, overhear=False)
    world = swarm.world
    workers = {robot: Worker(robot, 10.0 * n, 0.0) for n, robot in enumerate(robots)}
    crew = Crew(world, workers, SECOND, Random(1))
    swarm.listen(crew.hear)

    def run(seconds: float) -> None:
        swarm.run_in_steps(seconds, 0.5, crew.report_places)

    run(3)
    task = Task('t', 0.0, 0.0, work=60.0)
    world.put('r2', TaskRequest(1, AddTask(task), '', 2 * SECOND))
    run(2)
    (busy,) = crew.busy
    world.network.split([[busy], [robot for robot in robots if robot != busy]])
    run(10)
    assert crew.begun['t'] == 2 and crew.stopped == 1
    return crew


@pytest.mark.slow
def test_partitioned_robot_stops_before_its_task_is_reassigned() -> None:
    assert len(cut_off_at_work().busy) == 1


@pytest.mark.slow
def test_checker_detects_a_partitioned_robot_that_keeps_its_task(monkeypatch) -> None:
    monkeypatch.setattr(TaskFeature, '_watch_duty', lambda *args: None)
    with pytest.raises(InvariantBroken, match='and it is with'):
        cut_off_at_work()


def test_checker_detects_premature_task_reassignment(monkeypatch) -> None:
    apply = TaskBook.apply

    def hasty(book: TaskBook, index: int, now_ms: int, operation, **options):
        if isinstance(operation, Renew):
            operation = replace(operation, ttl_ms=operation.ttl_ms // 4)
        return apply(book, index, now_ms, operation, **options)

    monkeypatch.setattr(TaskBook, 'apply', hasty)
    with pytest.raises(InvariantBroken, match='and it is with'):
        cut_off_at_work()
