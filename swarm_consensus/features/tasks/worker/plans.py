"""Derives the limits and plans of `WorkerCore` from the settings of nav_worker. Needs no ROS."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.tasks.protocol.execution.duty import DutySettings
from swarm_consensus.features.tasks.worker.settings import NavWorkerSettings


def duty_settings(settings: NavWorkerSettings) -> DutySettings:
    """Return the settings that decide when the robot takes tasks."""
    return DutySettings(
        reserve=settings.battery_reserve,
        charged=settings.battery_charged,
        range_m=settings.battery_range,
        pause_ns=round(settings.failure_pause * SECOND),
        unit=settings.battery_unit,
    )
