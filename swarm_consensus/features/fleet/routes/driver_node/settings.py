"""Parameter declarations of route_driver."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option, SettingsGroup
from swarm_consensus.features.fleet.site.settings import SITE_PARAMETERS
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings

# Parameters that route_driver shares with nav_worker.
SHARED = (
    'robot',
    'autostart',
    'map_frame',
    'base_frame',
    'localization_timeout',
    'sensor_timeout',
    'unchecked_inputs',
    'speed',
)


class RouteDriverSettings(SettingsGroup):
    """How route_driver uses Nav2's controller, and when it parks the robot."""

    stay: Annotated[float, Option(0.0, 86_400.0, 's')] = 0.0
    """How long the robot stays after a goal of a script, a mission or RViz before it parks.
    0: until its next goal or task, or a call of `park`."""
    has_worker: bool = False
    """Whether the robot parks only after its `nav_worker` has reported that it is idle."""
    scan_topic: str = 'scan'
    """Topic of the laser scan that shows the floor that an obstacle takes."""
    clear_costmap: bool = True
    """Whether the local costmap is cleared when the robot stands and its scan shows no obstacle.
    Set it to false if the costmap must remember obstacles that no sensor sees from close by."""
    controller_id: str = ''
    """Plugin of `controller_server` that follows the path. Empty: the only one."""
    goal_checker_id: str = ''
    """Its goal checker. Empty: the only one."""
    progress_checker_id: str = ''
    """Its progress checker. Empty: the only one."""


ROUTE_DRIVER_PARAMETERS = (
    *(each for each in NavWorkerSettings.parameters() if each.name in SHARED),
    *RouteDriverSettings.parameters(),
    *SITE_PARAMETERS,
)
