"""Derives the limits and plans of `WorkerCore` from the settings of nav_worker. Needs no ROS."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.tasks.protocol.execution.assignment import AssignedTask
from swarm_consensus.features.tasks.protocol.execution.duty import Duty
from swarm_consensus.features.tasks.protocol.execution.execution import ExecutionPlan
from swarm_consensus.features.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.features.tasks.worker.works import CallKind, Work


def new_duty(settings: NavWorkerSettings) -> Duty:
    """Return the object that decides when the robot takes tasks."""
    return Duty(BatteryGauge(settings.charging), round(settings.failure_pause * SECOND))


def offered_capabilities(settings: NavWorkerSettings, with_works: Iterable[str] = ()) -> list[str]:
    """Return the capabilities of the settings, and those that have a work, each once."""
    return list(dict.fromkeys([*settings.capabilities, *with_works]))


def execution_plan(
    settings: NavWorkerSettings, task: AssignedTask, works: Sequence[Work] = ()
) -> ExecutionPlan:
    """Return the plan of a task; `works` are the calls to make at its place."""
    # Actions and services report completion; topics do not.
    reports_completion = any(work.way is not CallKind.TOPIC for work in works)
    return ExecutionPlan(
        works=tuple(work.title for work in works),
        stay_ns=0 if reports_completion else round(task.work / settings.rate * SECOND),
        opens_ns=round(task.opens_in * SECOND),
        closes_ns=round(task.closes_in * SECOND),
        near_m=settings.place_tolerance,
        stuck_ns=round(settings.stuck_timeout * SECOND),
        work_ns=round(settings.work_timeout * SECOND),
        step=task.step,
        heading=task.heading,
        task=task.task,
    )
