"""Creates `WorkerCore` and its plans from the settings of nav_worker. Needs no ROS."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Protocol

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.board import ChargerStore
from swarm_consensus.features.fleet.charging.protocol.charging import Charging
from swarm_consensus.features.fleet.charging.protocol.errand import ChargerDock
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.execution.assignment import AssignedTask
from swarm_consensus.features.fleet.tasks.protocol.execution.directed import DirectedDrive
from swarm_consensus.features.fleet.tasks.protocol.execution.duty import Duty
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import ExecutionPlan
from swarm_consensus.features.fleet.tasks.protocol.execution.run import RobotDriver
from swarm_consensus.features.fleet.tasks.protocol.execution.survey import SurveyPort, WorkerSurvey
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.features.fleet.tasks.worker.works import CallKind, Work


class WorkerRuntime(ChargerStore, SurveyPort, Protocol):
    """The services of the robot's runtime that a worker uses."""


def new_core(
    now_ns: int,
    robot: str,
    settings: NavWorkerSettings,
    site_settings: SiteSettings,
    *,
    driver: RobotDriver,
    dock: ChargerDock | None,
    runtime: WorkerRuntime | None,
    wall_s: Callable[[], float],
) -> WorkerCore:
    """
    Return the logic of one robot's worker.

    :param site_settings: the result of `SiteSettings.loaded`.
    :param dock: None if the robot charges where it stands.
    :param runtime: None without a site.
    """
    duty = Duty(BatteryGauge(settings.charging), round(settings.failure_pause * SECOND))
    site = site_settings.site
    if site is None or runtime is None:
        return WorkerCore(now_ns, duty, driver)
    has_routes = site_settings.right_of_way
    charging = None
    if Charging.applies(site, duty.battery):
        charging = Charging(
            robot,
            site,
            duty.battery,
            store=runtime,
            wall_s=wall_s,
            dock=dock,
            dock_m=site_settings.dock_distance,
            parks=has_routes,
        )
    survey = WorkerSurvey(robot, runtime, has_routes=has_routes and charging is not None)
    directed = DirectedDrive(site, driver_parks=has_routes)
    return WorkerCore(now_ns, duty, driver, site.roadmap, charging, survey, directed)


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
