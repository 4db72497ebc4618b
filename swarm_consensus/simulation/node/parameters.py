"""The parameters of sim_node."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.settings.parameter import Option, SettingsGroup


class SimulationSettings(SettingsGroup):
    """The simulated world, its sensors and its radio."""

    robots: Annotated[tuple[str, ...], Option(required=True)] = ()
    """Names of the robots in the world, up to 20."""
    namespaces: tuple[str, ...] = ()
    """Absolute namespace of each robot, in the same order. Empty: `/<robot>`."""
    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    seed: Annotated[int, Option(0, 2**31 - 1)] = 1
    """Seed for the places of objects and robots."""
    objects: Annotated[int, Option(1, 12)] = 8
    """How many objects stand in the world."""
    starts: Annotated[tuple[float, ...], Option(-10.0, 10.0)] = ()
    """Where robots begin: x and y in m and yaw in rad for each, from the lower left corner of an
    area of 10 m x 8 m. Empty: drawn from the seed, in reach of each other."""
    real_time_factor: Annotated[float, Option(0.0, 100.0, tunable=True)] = 1.0
    """How much faster than real time the world runs, if this machine can. 0: as fast as it can."""
    clock_rate: Annotated[float, Option(1.0, 200.0, 'Hz')] = 100.0
    """How often `/clock` is published, in time of the world, rounded to steps of 5 ms."""
    odom_rate: Annotated[float, Option(0.0, 100.0, 'Hz')] = 20.0
    """How often odometry is published, in time of the world. 0: never."""
    scan_rate: Annotated[float, Option(0.0, 100.0, 'Hz')] = 10.0
    """How often each lidar scans, in time of the world. 0: never."""
    camera_rate: Annotated[float, Option(0.0, 100.0, 'Hz')] = 10.0
    """How often each camera takes a picture if somebody subscribes, in time of the world. 0: never;
    then nothing has to render."""
    map_frame: str = ''
    """Frame of the world on `/tf`, e.g. `map`: the robots know where they are in it without error.
    Empty: none, for a localization of your own."""
    navigator: str = ''
    """Velocity topic of the robots, e.g. `cmd_vel`, if `sim_node` is to offer `navigate_to_pose`
    for each of them in place of Nav2. Empty: it does not. `worker: nav2` sets `cmd_vel`."""
    radio_range: Annotated[float, Option(0.0, 1000.0, 'm')] = 8.0
    """How far frames between robots reach in the open."""
    radio_wall: Annotated[float, Option(0.0, 1000.0, 'm')] = 2.0
    """A wall in the line of sight counts like so many metres more."""
    image_width: Annotated[int, Option(16, 1280, 'pixels')] = 64
    """Width of the pictures."""
    image_height: Annotated[int, Option(16, 960, 'pixels')] = 48
    """Height of the pictures."""


SIMULATION_PARAMETERS = SimulationSettings.parameters()
