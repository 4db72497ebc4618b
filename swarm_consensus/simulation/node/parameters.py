"""The parameters of sim_node."""

from __future__ import annotations

from random import Random
from typing import Annotated, Literal

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.parameter import Option, SettingsGroup
from swarm_consensus.simulation.embedded.battery import BATTERY_KINDS, Battery, BatteryRates
from swarm_consensus.simulation.nav2.given_path import GivenPath
from swarm_consensus.simulation.nav2.localization import AmclModel, Localization, NoisyLocalization
from swarm_consensus.simulation.nav2.mppi import Mppi
from swarm_consensus.simulation.nav2.pursuit import PurePursuit

_RATES = BatteryRates()


class SimulationSettings(SettingsGroup):
    """The simulated world, its sensors and its radio."""

    robots: Annotated[tuple[str, ...], Option(required=True)] = ()
    """Names of the robots in the world, up to 20."""
    namespaces: tuple[str, ...] = ()
    """Absolute namespace of each robot, in the same order. Empty: `/<robot>`."""
    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    seed: Annotated[int, Option(0, 2**31 - 1)] = 1
    """Seed for the positions of objects and robots, and for the error of the localization."""
    objects: Annotated[int, Option(0, 12)] = 8
    """Number of objects in the world. With a site the default is 0; without, at least 1."""
    hidden: Annotated[int, Option(0, 12)] = 0
    """Without a site: how many of the objects are partly hidden by a short wall."""
    starts: Annotated[tuple[float, ...], Option(-1e7, 1e7)] = ()
    """Start poses: x and y in m and yaw in rad for each robot, from the lower left corner of an
    area of 10 m x 8 m. Empty: random, within radio range of each other. With a site: in the frame
    of its map, and by default on parking spots."""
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
    """Frame of the world on `/tf`, e.g. `map`, in which the robots are localized. Empty: none,
    so that you can run your own localization."""
    navigator: str = ''
    """Velocity topic of the robots, `cmd_vel_in` or `cmd_vel`, with which `sim_node` offers
    `navigate_to_pose` and `follow_path` instead of Nav2. Empty: disabled. `worker: nav2` sets
    it."""
    ungated: tuple[str, ...] = ()
    """Robots without a gate, whose navigator publishes on `cmd_vel` instead of `cmd_vel_in`."""
    controller: Literal['pure_pursuit', 'mppi'] = 'pure_pursuit'
    """The controller with which the model of Nav2 serves `follow_path`, and in the fast world
    also `navigate_to_pose`."""
    localization: Literal['simple', 'exact', 'amcl', 'gaussian'] = 'simple'
    """Source of the robots' poses. `amcl`: a model of AMCL, with its covariance and its error.
    `simple`: exact poses, but in the fast world `localization_error` without a covariance.
    `gaussian`: the same with its covariance. `exact`: exact poses in all simulations."""
    localization_error: Annotated[float, Option(0.0, 10.0, 'm')] = 0.05
    """In the fast world: the standard deviation on each axis of `simple` and `gaussian` poses."""
    amcl_deviation: Annotated[float, Option(0.01, 10.0, 'm')] = 0.4
    """The median standard deviation that the model of AMCL reports. With stock parameters, 0.4 in
    a warehouse and 0.25 in small rooms; 0.05 with `config/nav2/fleet.yaml`."""
    radio_range: Annotated[float, Option(0.0, 1000.0, 'm')] = 8.0
    """Radio range between robots without obstacles. With a site the default is 1000 m."""
    radio_wall: Annotated[float, Option(0.0, 1000.0, 'm')] = 2.0
    """Distance added to a radio link for each wall in the line of sight."""
    image_width: Annotated[int, Option(16, 1280, 'pixels')] = 64
    """Width of the camera images."""
    image_height: Annotated[int, Option(16, 960, 'pixels')] = 48
    """Height of the camera images."""
    battery: Literal['exact', 'counter', 'voltage', 'lead_acid', 'limited'] = 'exact'
    """With a site: what the batteries report. `counter`: whole per cent. `voltage`: lower under
    load, higher on a charger. `lead_acid`: the same, but full on a charger. `limited`: whole per
    cent without a status, and never more than 79 %."""
    battery_range: Annotated[float, Option(0.0, 1e7, 'm')] = _RATES.range_m
    """With a site: the distance that alone empties a full battery. 0: driving costs nothing."""
    battery_idle_time: Annotated[float, Option(0.0, 1e7, 's')] = _RATES.idle_s
    """With a site: the time that alone empties a full battery. 0: time costs nothing."""
    battery_charge_time: Annotated[float, Option(0.0, 1e7, 's')] = _RATES.charge_s
    """With a site: the time on a charger from empty to full. 0: chargers do not charge."""
    battery_start: Annotated[float, Option(0.0, 1.0)] = 1.0
    """With a site: the charge of each battery at the start, from 0 to 1."""
    dock: Literal['none', 'nav2', 'create3'] = 'none'
    """In the fast world: the docks, which are `site.dock_distance` from the chargers' locations,
    and the server that they answer like. `none`: robots charge at the locations."""
    dock_misses: Annotated[float, Option(0.0, 1.0)] = 0.0
    """The share of the attempts to dock that miss."""
    people: Annotated[int, Option(0, 100)] = 0
    """In the fast world: the number of people, who walk between random places and stay at each."""
    people_stay: Annotated[float, Option(0.0, 1e5, 's')] = 60.0
    """The longest stay of a person; the shortest is a sixth of it. 0: people only walk."""
    carts: Annotated[int, Option(0, 100)] = 0
    """In the fast world: the number of carts, which stand at a random place for 2 to 5 minutes."""

    def check_no_crowd(self) -> None:
        """Raise ValueError if there are people or carts; for the worlds that cannot show them."""
        if self.people or self.carts:
            raise ValueError(
                'simulation.people and simulation.carts exist only in the fast world; set them to '
                '0, or run `swarm sim FILE` with a site, and without --ros or --gazebo'
            )

    def new_battery(self, robot: str) -> Battery:
        """Return a new battery for one robot."""
        rates = BatteryRates(self.battery_range, self.battery_idle_time, self.battery_charge_time)
        habits = BATTERY_KINDS[self.battery]
        return Battery(rates, self.battery_start, habits, f'{self.seed}/{robot}/battery')

    def controller_class(self) -> type[GivenPath]:
        """Return the controller for the model of Nav2."""
        return Mppi if self.controller == 'mppi' else PurePursuit

    def new_localization(self, robot: str, start: Pose, noise_m: float = 0.0) -> Localization:
        """Return the localization of one robot; `noise_m` is the error of the simpler models."""
        random = Random(f'{self.seed}/{robot}')
        if self.localization == 'amcl':
            return AmclModel(start, self.amcl_deviation, random)
        error_m = 0.0 if self.localization == 'exact' else noise_m
        return NoisyLocalization(start, error_m, random, reports=self.localization == 'gaussian')


SIMULATION_PARAMETERS = SimulationSettings.parameters()
