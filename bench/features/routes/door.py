"""
Ten MuJoCo bodies carry loads through one door, with and without right of way.

Runtimes, workers, the route driver and the gate's limit are the production code; AMCL and MPPI
are models. DURATION sets the simulated seconds, SEED the seed.
"""

from __future__ import annotations

import math
import os
from pathlib import Path
import sys
from typing import Any

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import nearest
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TaskPlace
from swarm_consensus.simulation.embedded import physics
from swarm_consensus.simulation.embedded.site_arena import arena_of_site
from swarm_consensus.simulation.fleet.body import ACCELERATION, KinematicBody
from swarm_consensus.simulation.fleet.robot import STEP_NS
from swarm_consensus.simulation.fleet.shift import TransportShift
from swarm_consensus.simulation.nav2.course import Velocity

FILE = Path(__file__).parents[3] / 'worlds/two_rooms/swarm.yaml'
# A robot has crossed once it is this far beyond the wall.
DOOR_X_M, BEYOND_M = 7.0, 0.5
SECONDS, CROSSINGS = 1800, 180
# The robots have a gate, MPPI, and AMCL with the shipped parameters.
GATE = 'velocity_gate: {enabled: true}'
NAV2 = 'localization: amcl, amcl_deviation: 0.05, controller: mppi'


class PhysicalBody(KinematicBody):
    """A base that `DoorShift` moves in MuJoCo."""

    def move(self, command: Velocity, duration_s: float) -> None:
        """Set the velocity of the wheels, within the limits of the base."""
        linear, angular = (
            now + max(-most * duration_s, min(most * duration_s, wanted - now))
            for now, wanted, most in zip(self.velocity, command, ACCELERATION, strict=True)
        )
        self.velocity = linear, angular

    def place(self, at: tuple[float, float, float]) -> float:
        """Take the true pose, count contacts, and return the smallest gap to anything."""
        self.driven_m += math.dist(at[:2], self.at[:2])
        self.localization.advance(at, STEP_NS / SECOND)
        floor = self.floor
        self.at, self._wall_m = at, floor.wall_m(at[:2])
        self._hits(at)
        apart = (math.dist(at[:2], x.at[:2]) - self.radius_m for x in floor.near(self, 2.0))
        return min([self._wall_m, *apart]) - self.radius_m


class DoorShift(TransportShift):
    """
    Each load goes to the other room. Contacts are those of the discs around the true poses.

    :ivar gap_m: the smallest gap of a robot to a wall or another robot.
    :ivar off_m: the largest distance of a true pose from the held floor.
    """

    body_class = PhysicalBody

    def __init__(self, right_of_way: bool, seed: int = 0) -> None:
        text = FILE.read_text().replace('right_of_way: true', f'right_of_way: {right_of_way}')
        text = text.replace('simulation: {', f'{GATE}\nsimulation: {{seed: {seed}, {NAV2}, ')
        file = parse_swarm(text, FILE)
        site = site_settings(file).load()
        assert site is not None
        super().__init__(file, site)
        self.crossings, self.gap_m, self.off_m = 0, math.inf, 0.0
        self._bodies: dict[str, PhysicalBody] = {}
        for name, robot in self.fleet.robots.items():
            assert isinstance(body := robot.body, PhysicalBody)
            self._bodies[name] = body
        starts = [each.at for each in self._bodies.values()]
        self._east = {name: each.at[0] > DOOR_X_M for name, each in self._bodies.items()}
        arena = arena_of_site(site, seed, tuple(self._bodies), 0, starts, lambda *_: True)
        self.physics = physics.Physics(arena)
        self.swarm.world.at(self.swarm.world.now_ns + STEP_NS // 2, self._move)

    def _ends(self) -> tuple[TaskPlace, ...]:
        first = self._random.choice(self._places)
        beyond = [x for x in self._places if (x.x > DOOR_X_M) != (first.x > DOOR_X_M)]
        return first, self._random.choice(beyond)

    def _move(self) -> None:
        now_ns = self.swarm.world.now_ns
        for name, body in self._bodies.items():
            self.physics.drive(name, *body.velocity)
        self.physics.run(STEP_NS / SECOND)
        for name, body in self._bodies.items():
            self.gap_m = min(self.gap_m, body.place(at := self.physics.pose(name)))
            if abs(at[0] - DOOR_X_M) > BEYOND_M and self._east[name] != (at[0] > DOOR_X_M):
                self._east[name], self.crossings = at[0] > DOOR_X_M, self.crossings + 1
            routes = self.fleet.robots[name].routes
            if routes and (floor := routes.held.floor):
                here, *line = ((round(x[0] * 1000), round(x[1] * 1000)) for x in (at, *floor))
                self.off_m = max(self.off_m, math.dist(here, nearest(here, line)) / 1000)
        self.swarm.world.at(now_ns + STEP_NS, self._move)


def shift_rows(right_of_way: bool, seconds: int, seed: int) -> list[dict[str, Any]]:
    """Run one shift. Only that with right of way has goals."""
    title = f'one door, {"with" if right_of_way else "without"} right of way'
    shift = DoorShift(right_of_way, seed)
    with shift.physics, tamed_garbage_collector():
        for done_s in range(0, seconds, 60):
            shift.swarm.run(min(60, seconds - done_s))
            print(
                f'  {title}: {shift.swarm.now_s:.0f} s, {shift.crossings} crossings',
                file=sys.stderr,
            )
    floor = shift.fleet.floor
    figures = [
        ('crossings', shift.crossings, 'crossings', 'higher', CROSSINGS * seconds / SECONDS),
        ('delivered', shift.done, 'tasks', 'higher', None),
        ('failed', shift.failed, 'tasks', 'lower', 0),
        ('contacts between robots', floor.robot_contacts, 'contacts', 'lower', 0),
        ('contacts with walls', floor.wall_contacts, 'contacts', 'lower', 0),
        ('smallest gap', shift.gap_m, 'm', 'higher', None),
        *[('largest distance from the held floor', shift.off_m, 'm', 'lower', None)] * right_of_way,
    ]
    return [
        row(f'{title}: {what}', value, unit, better, goal if right_of_way else None)
        for what, value, unit, better, goal in figures
    ]


def rows() -> list[dict[str, Any]]:
    """Run the shift both ways."""
    seconds, seed = os.environ.get('DURATION') or str(SECONDS), os.environ.get('SEED') or '0'
    if not (seconds.isdecimal() and int(seconds) >= 60 and seed.isdecimal()):
        raise ValueError(f'DURATION ({seconds}) must be an integer from 60, SEED ({seed}) from 0')
    if missing := physics.missing(render=False):
        raise ValueError(missing)
    return [each for on in (True, False) for each in shift_rows(on, int(seconds), int(seed))]
