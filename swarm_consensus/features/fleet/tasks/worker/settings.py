"""Parameter declarations of nav_worker."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Self

from swarm_consensus.core.base.parameter import DERIVED, Option, Parameter, SettingsGroup
from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.features.fleet.site.settings import SITE_PARAMETERS

# In swarm.yaml, this parameter also selects the worker program.
WORKER_TYPE = Parameter(
    'type',
    'none',
    'The program that executes tasks. `nav2`: `nav_worker`, which drives the robot with Nav2. '
    '`none`: your own program. `worker: nav2` is short for `worker: {type: nav2}`.',
    choices=('none', 'nav2'),
)


class NavWorkerSettings(SettingsGroup):
    """The abilities and limits of a robot that Nav2 drives."""

    robot: str = ''
    """Name of this robot. Empty: the last part of its namespace."""
    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    map_frame: str = 'map'
    """Frame of the task positions."""
    base_frame: str = ''
    """Frame of the robot. Empty: `base_footprint` or `base_link`, with the prefix `<robot>/` if
    that frame exists."""
    localization_timeout: Annotated[float, Option(0.1, 3600.0, 's')] = 2.0
    """The robot takes no tasks while its last transform is older than this."""
    sensor_timeout: Annotated[float, Option(1.5, 3600.0, 's')] = 2.0
    """The robot does not drive while a sensor that Nav2 reads is silent for longer than this."""
    unchecked_inputs: tuple[str, ...] = ()
    """Topics of Nav2 that have no data on purpose, or nodes, such as `local_costmap`, whose inputs
    are not checked."""
    speed: Annotated[float, Option(0.001, 1000.0, 'm/s')] = 0.5
    """Average speed of the robot, for its bids."""
    rate: Annotated[float, Option(1e-6, 1e9)] = 1.0
    """Work that the robot does per second, for its bids."""
    payload: Annotated[float, Option(0.0, 1e9, 'kg')] = 0.0
    """Maximum load of the robot."""
    capabilities: tuple[str, ...] = ()
    """Capabilities of the robot, in addition to those in `works`."""
    works: tuple[str, ...] = ()
    """The call to make at a task's position, for each capability:
    `<capability>=action:<name>:<package>/action/<Type> {<field>: <value>}`, or likewise `service:`
    and `topic:`."""
    work_timeout: Annotated[float, Option(0.1, 86_400.0, 's')] = 600.0
    """Timeout of an action or service in `works`."""
    place_tolerance: Annotated[float, Option(0.01, 100.0, 'm')] = 1.0
    """How close the robot must come to a task's position."""
    stuck_timeout: Annotated[float, Option(1.0, 3600.0, 's')] = 30.0
    """The robot gives up a task if it has not moved, and Nav2 has started no recovery, for this
    long."""
    failure_pause: Annotated[float, Option(0.0, 60.0, 's')] = 5.0
    """How long the robot takes no tasks after a failed one. It doubles with each further failure,
    up to 60 s."""
    charging: Annotated[ChargingSettings, DERIVED] = ChargingSettings()

    @classmethod
    def from_values(cls, values: Mapping[str, Any], prefix: str = '', /, **derived: Any) -> Self:
        charging = ChargingSettings.from_values(values, prefix)
        return super().from_values(values, prefix, charging=charging, **derived)


NAV_WORKER_PARAMETERS = (
    *NavWorkerSettings.parameters(),
    *ChargingSettings.parameters(),
    *SITE_PARAMETERS,
)
