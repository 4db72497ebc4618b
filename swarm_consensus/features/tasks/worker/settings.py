"""Parameter declarations of nav_worker."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.base.parameter import Option, Parameter, SettingsGroup
from swarm_consensus.features.site.settings import SITE_PARAMETERS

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
    battery_reserve: Annotated[float, Option(0.0, 1.0)] = 0.2
    """Charge, as a fraction, below which the robot takes no tasks and hands back its tasks. 0: the
    battery is ignored."""
    battery_charged: Annotated[float, Option(0.0, 1.0)] = 0.5
    """Charge, as a fraction, at which the robot takes tasks again."""
    battery_unit: Literal['auto', 'fraction', 'percent'] = 'auto'
    """Unit of `percentage` in `battery_state`: `fraction` (0 to 1), `percent` (0 to 100), or
    `auto`, which infers it from the readings."""
    battery_range: Annotated[float, Option(0.0, 1e9, 'm')] = 0.0
    """Range on a full battery. The robot bids only for tasks in range. 0: unknown."""
    charge_timeout: Annotated[float, Option(1.0, 86_400.0, 's')] = 300.0
    """A charger counts as faulty if the battery level does not rise on it for this long."""
    docking: Literal['none', 'nav2', 'works'] = 'none'
    """How the robot docks at a charger's location. `none`: it charges there. `nav2`: with Nav2's
    `dock_robot` and `undock_robot`. `works`: with the entries `dock` and `undock` of `works`."""
    dock_type: str = ''
    """Dock plugin for `undock_robot`; a restarted docking server with several plugins needs it."""


NAV_WORKER_PARAMETERS = (*NavWorkerSettings.parameters(), *SITE_PARAMETERS)
