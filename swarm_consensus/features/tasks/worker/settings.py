"""Parameter declarations of nav_worker."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.settings.parameter import Option, Parameter, SettingsGroup

# In swarm.yaml, this parameter also selects the worker program.
WORKER_TYPE = Parameter(
    'type',
    'none',
    'Who carries out the tasks of the robots. `nav2`: `nav_worker`, which drives them with Nav2. '
    '`none`: a program of yours. `worker: nav2` says just this.',
    choices=('none', 'nav2'),
)


class NavWorkerSettings(SettingsGroup):
    """The abilities and limits of a robot that Nav2 drives."""

    robot: str = ''
    """Name of this robot. Empty: the last part of its namespace."""
    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    map_frame: str = 'map'
    """Frame of the places of tasks."""
    base_frame: str = ''
    """Frame of the robot. Empty: `base_footprint` or `base_link`, with `<robot>/` in front where
    there is such a frame."""
    localization_timeout: Annotated[float, Option(0.1, 3600.0, 's')] = 2.0
    """A robot whose last transform is older takes no tasks."""
    speed: Annotated[float, Option(0.001, 1000.0, 'm/s')] = 0.5
    """Average speed of the robot, for its bids."""
    rate: Annotated[float, Option(1e-6, 1e9)] = 1.0
    """Work that it does in a second, for its bids."""
    payload: Annotated[float, Option(0.0, 1e9, 'kg')] = 0.0
    """What it can carry."""
    capabilities: tuple[str, ...] = ()
    """What it can do, beside the capabilities of `works`."""
    works: tuple[str, ...] = ()
    """What is called at the place of a task that needs a capability:
    `<capability>=action:<name>:<package>/action/<Type> {<field>: <value>}`, likewise `service:` and
    `topic:`."""
    work_timeout: Annotated[float, Option(0.1, 86_400.0, 's')] = 600.0
    """An action or service of `works` that takes longer has failed."""
    place_tolerance: Annotated[float, Option(0.01, 100.0, 'm')] = 1.0
    """How close the robot must come to the place of a task."""
    stuck_timeout: Annotated[float, Option(1.0, 3600.0, 's')] = 30.0
    """A robot gives the task up if for so long it has not moved and Nav2 has started no
    recovery."""
    failure_pause: Annotated[float, Option(0.0, 60.0, 's')] = 5.0
    """How long the robot takes no tasks after one that it could not carry out. Doubles up to 60 s
    with each further one."""
    battery_reserve: Annotated[float, Option(0.0, 1.0)] = 0.2
    """Share of a full battery below which it takes no tasks and gives back what it has. 0: the
    battery does not count."""
    battery_charged: Annotated[float, Option(0.0, 1.0)] = 0.5
    """Share of a full battery at which it takes tasks again."""
    battery_unit: Literal['auto', 'fraction', 'percent'] = 'auto'
    """Unit of `percentage` in `battery_state`: `fraction` (0 to 1), `percent` (0 to 100), or
    `auto`, which infers it from the readings."""
    battery_range: Annotated[float, Option(0.0, 1e9, 'm')] = 0.0
    """How far it gets on a full battery. It bids only for what is in reach. 0: not known."""


NAV_WORKER_PARAMETERS = NavWorkerSettings.parameters()
