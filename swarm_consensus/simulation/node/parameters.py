"""The parameters of sim_node."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option, SettingsGroup


class SimulationSettings(SettingsGroup):
    """The simulated world, its sensors and its radio."""

    robots: Annotated[tuple[str, ...], Option(required=True)] = ()
    """Names of the robots in the world, up to 20."""
    namespaces: tuple[str, ...] = ()
    """Absolute namespace of each robot, in the same order. Empty: `/<robot>`."""
    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    seed: Annotated[int, Option(0, 2**31 - 1)] = 1
    """Seed for the positions of objects and robots."""
    objects: Annotated[int, Option(1, 12)] = 8
    """Number of objects in the world."""
    starts: Annotated[tuple[float, ...], Option(-10.0, 10.0)] = ()
    """Start poses: x and y in m and yaw in rad for each robot, from the lower left corner of an
    area of 10 m x 8 m. Empty: random, within radio range of each other."""
    real_time_factor: Annotated[float, Option(0.0, 100.0, tunable=True)] = 1.0
    """Target speed of the simulation relative to real time. 0: as fast as possible."""
    clock_rate: Annotated[float, Option(1.0, 200.0, 'Hz')] = 100.0
    """Rate of `/clock` in simulated time, rounded to steps of 5 ms."""
    odom_rate: Annotated[float, Option(0.0, 100.0, 'Hz')] = 20.0
    """Rate of odometry in simulated time. 0: disabled."""
    scan_rate: Annotated[float, Option(0.0, 100.0, 'Hz')] = 10.0
    """Scan rate of each lidar in simulated time. 0: disabled."""
    camera_rate: Annotated[float, Option(0.0, 100.0, 'Hz')] = 10.0
    """Frame rate of each camera with a subscriber, in simulated time. 0: disabled, so no renderer
    is needed."""
    map_frame: str = ''
    """Frame of the world on `/tf`, e.g. `map`, in which the robots have exact poses. Empty: none,
    so that you can run your own localization."""
    navigator: str = ''
    """Velocity topic of the robots, e.g. `cmd_vel`, with which `sim_node` offers `navigate_to_pose`
    for each robot instead of Nav2. Empty: disabled. `worker: nav2` sets `cmd_vel`."""
    radio_range: Annotated[float, Option(0.0, 1000.0, 'm')] = 8.0
    """Radio range between robots without obstacles."""
    radio_wall: Annotated[float, Option(0.0, 1000.0, 'm')] = 2.0
    """Distance added to a radio link for each wall in the line of sight."""
    image_width: Annotated[int, Option(16, 1280, 'pixels')] = 64
    """Width of the camera images."""
    image_height: Annotated[int, Option(16, 960, 'pixels')] = 48
    """Height of the camera images."""


SIMULATION_PARAMETERS = SimulationSettings.parameters()
