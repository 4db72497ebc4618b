"""Robots with docks in the fast world, restarts of their parts, and checks of their true state."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from pathlib import Path

from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.simulation.fleet.shift import TransportShift
from swarm_testing.power_saver import PowerSaver

MAP = Path(__file__).parents[3] / 'worlds' / 'two_rooms' / 'map.yaml'
# Each kind of battery, and the server of its dock.
DOCKS = {'counter': 'create3', 'voltage': 'nav2', 'lead_acid': 'nav2', 'limited': 'nav2'}
FILE = """
swarm: depot
robots: {robots}
worker:
  type: nav2
  battery_range: {range_m} m
  battery_charge_time: {charge_s} s
  docking: {docking}
  works: ['dock=action:dock:nav2_msgs/action/DockRobot {{navigate_to_staging_pose: false}}']
velocity_gate: {{enabled: true}}
site:
  map: {map}
  robot_radius: 0.2
  right_of_way: true
  dock_distance: 0.7
  locations:
    a: [3.5, 1.5]
    b: [3.5, 4.0]
    c: [5.5, 6.5]
    d: [11.5, 2.0]
    e: [11.5, 6.0]
    dock_1: {{at: [1.3, 7.0], heading: 180 deg, charger: true}}
    dock_2: {{at: [1.3, 1.0], heading: 180 deg, charger: true}}
consensus:
  {{tick: 0.2, heartbeat_ticks: 3, election_ticks: 15, presence_period: 2.5, peer_timeout: 10,
    probe_period: 2.5, probe_timeout: 1, status_period: 10, tasks_renew_period: 4, tasks_duty: 15,
    tasks_compare_period: 5}}
simulation:
  {{seed: {seed}, controller: mppi, localization: amcl, amcl_deviation: 0.05, dock: {dock},
    dock_misses: {misses}, battery: {battery}, battery_range: {range_m} m, battery_start: {start},
    battery_charge_time: {charge_s} s}}
"""
PARTS = ('docking server', 'worker', 'Nav2', 'consensus_node', 'robot')
# A part is down for this long, if it does not restart by itself.
DOWN_S = 10.0
# These findings are true for this long after a restart.
AFTER_RESTART = ('robot-lost', 'worker-paused', 'worker-silent', 'robot-missing', 'no-quorum')
AFTER_RESTART_S = 150.0
# A finding may outlast its cause by this long.
STATUS_S = 20.0
# A robot is at its dock within this distance.
AT_DOCK_M = 0.4


class DockTrial(TransportShift):
    """
    Transports on a site with docks, checked by the true state of the robots.

    :param restarts: the parts that restart, one after another.
    :param restart_every_s: the least time between two restarts.
    :param lidar_start_s: how long a lidar stays off after the dock; None if it is always on.
    :ivar savers: the switch of each robot's lidar, if it has one.
    :ivar restarted: the parts that have restarted.
    :ivar charges: how often a robot has got power.
    :ivar unexpected: the text of each kind of finding that no restart explains.
    """

    def __init__(
        self,
        battery: str,
        *,
        robots: int = 5,
        seed: int = 1,
        misses: float = 0.2,
        start: float = 0.45,
        range_m: float = 800.0,
        charge_s: float = 1200.0,
        restarts: Iterable[str] = (),
        restart_every_s: float = 0.0,
        lidar_start_s: float | None = None,
    ) -> None:
        dock = DOCKS[battery]
        text = FILE.format(
            map=MAP,
            robots=robots,
            seed=seed,
            battery=battery,
            dock=dock,
            docking='nav2' if dock == 'nav2' else 'works',
            misses=misses,
            start=start,
            range_m=range_m,
            charge_s=charge_s,
        )
        file = parse_swarm(text, 'swarm.yaml')
        site = site_settings(file).load()
        assert site is not None
        super().__init__(file, site, slow=True)
        self.restarted: list[str] = []
        self.charges = 0
        self.lowest = 1.0
        self.unexpected: dict[str, str] = {}
        self._restarts = deque(restarts)
        self._restart_every_s = restart_every_s
        self._restarted_s = -AFTER_RESTART_S
        # When all robots were last off duty.
        self._stalled_s = 0.0
        self._on_power: set[str] = set()
        self.savers: dict[str, PowerSaver] = {}
        if lidar_start_s is not None:
            robots_by_name = self.fleet.robots.items()
            self.savers = {name: PowerSaver(each, lidar_start_s) for name, each in robots_by_name}

    @property
    def turns(self) -> int:
        """How often a robot has turned in a dock."""
        return sum(each.turns for each in self.fleet.docks.values())

    @property
    def contacts(self) -> int:
        """The contacts with robots, docks and walls."""
        return self.fleet.floor.robot_contacts + self.fleet.floor.wall_contacts

    def run(self, seconds: float, until: Callable[[], object] = lambda: False) -> bool:
        """Advance the time, and return whether a condition has ended that early."""
        end_s = self.swarm.now_s + seconds
        while self.swarm.now_s < end_s:
            self.swarm.run(1.0)
            self._check()
            self._restart_if_due()
            if until():
                return True
        return False

    def restart(self, name: str, part: str) -> None:
        """Restart one of PARTS of a robot."""
        fleet = self.fleet
        swarm = self.swarm
        robot = fleet.robots[name]
        self.restarted.append(part)
        self._restarted_s = swarm.now_s
        if part == 'docking server':
            assert robot.dock is not None
            robot.dock.restart(swarm.now_s)
        elif part == 'worker':
            robot.start_worker(swarm.world.now_ns)
            self._boot_saver(name)
        elif part == 'Nav2':
            robot.nav2.kill('all', swarm.now_s)
            swarm.run(DOWN_S)
            robot.nav2.start(swarm.now_s)
        elif part == 'consensus_node':
            swarm.crash(name)
            swarm.run(DOWN_S)
            swarm.world.start(name)
        else:
            fleet.power_off(name)
            swarm.run(DOWN_S)
            self.power_on(name)

    def power_on(self, name: str) -> None:
        """Boot a robot that is off."""
        self._restarted_s = self.swarm.now_s
        self.fleet.power_on(name)
        self._boot_saver(name)

    def _boot_saver(self, name: str) -> None:
        if name in self.savers:
            self.savers[name].boot(self.fleet.robots[name])

    def _check(self) -> None:
        batteries = {name: each.body.battery for name, each in self.fleet.robots.items()}
        self.lowest = min(self.lowest, *[each.level for each in batteries.values()])
        on_power = {name for name, each in batteries.items() if each.charging}
        self.charges += len(on_power - self._on_power)
        self._on_power = on_power
        has_restarted = self.swarm.now_s - self._restarted_s < AFTER_RESTART_S
        nobody_works = not any(each.on_duty for each in self.fleet.robots.values())
        if nobody_works:
            self._stalled_s = self.swarm.now_s
        has_stalled = self.swarm.now_s - self._stalled_s < STATUS_S
        for each in self.fleet.findings():
            is_stall = has_stalled and each.code == 'tasks-stalled'
            if not (is_stall or (has_restarted and each.code in AFTER_RESTART)):
                self.unexpected.setdefault(each.code, f'{self.swarm.now_s:.0f} s: {each}')

    def _restart_if_due(self) -> None:
        """Restart the next part: alternately while its robot charges, and moves in a dock."""
        if not self._restarts or self.swarm.now_s < self._restarted_s + self._restart_every_s:
            return
        wants_moving = len(self.restarted) % 2 == 1
        for name, robot in self.fleet.robots.items():
            body = robot.body
            at_dock = any(x.distance_m(body) < AT_DOCK_M for x in self.fleet.docks.values())
            if at_dock and (body.speed_mps != 0.0 if wants_moving else body.battery.charging):
                self.restart(name, self._restarts.popleft())
                return
