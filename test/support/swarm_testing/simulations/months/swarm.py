"""The robots of the soak, their disks, and the nights."""

from __future__ import annotations

from collections.abc import Callable
from itertools import cycle, product
from pathlib import Path
from random import Random
import subprocess

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.loop.values.events import RestartRequired
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.routes.messages import HeldPath
from swarm_consensus.features.fleet.routes.searches import planner_of
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_testing.keyed_swarm import swarm_keys
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.simulations.months import limits
from swarm_testing.simulations.months.body import RobotBody
from swarm_testing.simulations.months.clocks import DAY_S, RobotClocks
from swarm_testing.simulations.months.robot import BootedRobot, FolderWorld
from swarm_testing.virtual_stations import StationDriver
from swarm_testing.virtual_swarm import VirtualSwarm

STEP_S = 0.1
# Each answer is due within this time.
PATIENCE_S = 20.0
# On one day in this many, one clock or all clocks are wrong.
WRONG_CLOCK_DAYS = 3
# A clock without a battery, a mistyped year, and a wrong time zone.
CLOCK_ERRORS_S = (-50 * 365 * DAY_S, 365 * DAY_S, 2 * 3600)
# The robot that stays away holds its floor in the other room.
STARTS = (2.5, 2.0), (2.5, 4.0), (2.5, 6.0), (11.5, 2.0)
MODEL = Path(__file__).parents[5] / 'models' / 'objects.onnx'


def _fill_planner_cache(site) -> None:
    """Bring a cache to its bound, the size of the graph; in this process it outlasts the nights."""
    planner = planner_of(site)
    for each in filter(None, (planner, planner._with_infill)):
        for part in range(len(each.graph.segments)):
            each.graph.near(part)


class NightlySwarm:
    """
    Four robots, each with a disk of its own below `root`.

    :ivar robots: the running robots.
    """

    def __init__(self, root: Path, seed: int) -> None:
        self.random = Random(seed)
        file = parse_swarm(limits.FILE.replace('MODEL', str(MODEL)), 'swarm.yaml')
        nodes = [each for each in compose(file) if each.executable == CONSENSUS_NODE]
        self.names = tuple(robot.name for robot in file.robots)
        self.keys = keys = swarm_keys(self.names)
        # A robot with a private link keeps the stream `audit`.
        link = {'network.link': 'private'}
        self._boots = {
            name: (replace(settings, keys=keys[name]), with_defaults(node.parameters) | link)
            for name, settings, node in zip(self.names, settings_of(file), nodes, strict=True)
        }
        self.folders = {name: root / name / 'storage' for name in self.names}
        for name, folder in self.folders.items():
            folder.parent.mkdir()
            # The first robot is recorded, and has as much room for everything else as the others.
            size = f'size={limits.DISK_BYTES + (name == self.names[0]) * limits.RECORDING_BYTES}'
            subprocess.run(['mount', '-t', 'tmpfs', '-o', size, 'none', folder.parent], check=True)
        _fill_planner_cache(self._boots[self.names[0]][0].config.of(SiteSettings).site)
        self.virtual = VirtualSwarm((), record=False)
        self.virtual.robots = self.names
        self.world = self.virtual.world = FolderWorld(
            seed, (), listener=self.virtual._hear, overhear=False, slot_ns=SECOND // 20
        )
        self.world.listen(self._hear)
        self.missions = MissionDriver(self.virtual)
        self.stations = StationDriver(self.virtual)
        self.clocks = RobotClocks(self.world)
        self.robots: dict[str, BootedRobot] = {}
        self.bodies = {
            name: RobotBody(self, name, start)
            for name, start in zip(self.names, STARTS, strict=True)
        }
        self.before_step: list[Callable[[], None]] = []
        self._steps = 0
        faults = list(product(CLOCK_ERRORS_S, (1, len(self.names) - 1)))
        self._clock_faults = cycle(self.random.sample(faults, len(faults)))

    def _hear(self, now_ns: int, robot: str, output) -> None:
        assert not isinstance(output, RestartRequired), f'{robot} restarts: {output}'
        if isinstance(output, HeldPath):
            self.bodies[robot].point.held = output
        if robot in self.names:
            self.robots[robot].hear(output)

    def power_on(self, day: int, names: tuple[str, ...]) -> None:
        """Boot robots in a random order."""
        self.clocks.begin_day(day)
        self.clocks.errors_s = {}
        if day % WRONG_CLOCK_DAYS == 2:
            error_s, count = next(self._clock_faults)
            self.clocks.errors_s = dict.fromkeys(self.random.sample(names, count), error_s)
        for name in self.random.sample(names, len(names)):
            folder = self.folders[name]
            self.robots[name] = BootedRobot(self.world, self.clocks, folder, *self._boots[name])
            self.robots[name].report()
            self.bodies[name].boot()
            self.run(self.random.uniform(0.0, 0.5))

    def power_off(self) -> None:
        """Shut each robot down, or cut its power."""
        for name in list(self.robots):
            self.robots.pop(name).power_off(is_cut=self.random.random() < 0.5)
            self.run(STEP_S)
        self.virtual.forget_outputs()
        self.virtual.frames.clear()

    def run(self, seconds: float) -> None:
        for _ in range(round(seconds / STEP_S)):
            self._steps += 1
            for action in self.before_step:
                action()
            for robot in self.robots.values():
                if self._steps % 20 == 0:
                    robot.report()
                self.bodies[robot.name].step(self._steps)
                robot.step()
            self.virtual.run(STEP_S)

    def wait(self, what: str, condition: Callable[[], object]):
        """Run until the condition is true, and return its value."""
        until_s = self.virtual.now_s + PATIENCE_S
        while not (found := condition()):
            assert self.virtual.now_s < until_s, f'not within {PATIENCE_S:g} s: {what}'
            self.run(STEP_S)
        return found
