"""A read-only dashboard for an in-process simulation, served from a thread of that process."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
import math
import sys
import time
from typing import TYPE_CHECKING

from swarm_consensus.cli._support.dashboard_flag import HOST
from swarm_consensus.cli._support.simulation_source import SimulationSource, object_lines
from swarm_consensus.core.base.geometry.occupancy import OCCUPIED
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.simulation.in_process import SLOT_NS, InProcessSwarm
from swarm_consensus.simulation.nav2.planned_path import ControlledPath
from swarm_consensus.views.console.panel import Panel
from swarm_consensus.views.console.scene import SimulationScene
from swarm_consensus.views.fleet_map.floor import floor_of_grid
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.server import Dashboard, Settings
from swarm_consensus.views.live.serving import served_in_thread
from swarm_consensus.views.values import DutyRow, WorkerDuty

if TYPE_CHECKING:
    from swarm_consensus.examples.demo.search.mission import Search
    from swarm_consensus.simulation.fleet.fleet import KinematicFleet
    from swarm_consensus.simulation.fleet.robot import FleetRobot

STEP_NS = SECOND // 4
# The server waits this long for the interpreter after each system call. The default is 5 ms.
SWITCH_S = 0.0005


@contextmanager
def watched_simulation(
    swarm: InProcessSwarm,
    port: int,
    factor: float = 1.0,
    survey: Callable[[], SimulationScene] = SimulationScene,
    refresh_s: float = math.inf,
) -> Iterator[str]:
    """
    Serve a dashboard for a swarm that has not run yet, and yield its address.

    :param factor: the swarm runs at most this many times as fast as real time.
    :param survey: returns the state of the world; called between the steps of the robots.
    :param refresh_s: a slow run is also shown after this much wall time. The seed then no longer
        determines the run if `survey` has side effects, as reading an object map does.
    """
    source = SimulationSource(swarm)
    dashboard = Dashboard(source, Access(), Settings(), in_process=True)
    for panel in dashboard.panels:
        # A hundred robots have many outputs, so skip the panels that ignore them.
        if type(panel).hear is not Panel.hear:
            swarm.listen(panel.hear)
    due_s = time.monotonic()
    late_s = due_s
    due_ns = swarm.world.now_ns

    def step() -> None:
        nonlocal due_s, due_ns, late_s
        now_ns = swarm.world.now_ns
        if now_ns >= due_ns or time.monotonic() >= late_s:
            scene = source.show(survey())
            for panel in dashboard.panels:
                panel.context.scene = scene
                panel.simulate(scene)
            late_s = time.monotonic() + refresh_s
        if now_ns >= due_ns:
            time.sleep(max(0.0, due_s - time.monotonic()))
            # A run that has fallen behind does not hurry to catch up.
            due_s = time.monotonic() + STEP_NS / SECOND / factor
            due_ns = now_ns + STEP_NS
        swarm.world.at(now_ns + SLOT_NS, step)

    swarm.world.at(swarm.world.now_ns, step)
    switch_s = sys.getswitchinterval()
    sys.setswitchinterval(SWITCH_S)
    try:
        with served_in_thread(dashboard.app(), HOST, port) as address:
            yield address
    finally:
        sys.setswitchinterval(switch_s)


def search_scene(search: Search) -> SimulationScene:
    """Return the state of a search, with the object map of its leader."""
    robots = search.robots
    mapper = robots.get(search.swarm.leader) or next(iter(robots.values()))
    return SimulationScene(
        poses={name: search.physics.pose(name) for name in robots},
        routes={name: tuple(robot.route()) for name, robot in robots.items()},
        walls=tuple(
            (wall.left_m, wall.bottom_m, wall.right_m, wall.top_m) for wall in search.arena.walls
        ),
        objects=object_lines(mapper.sharing),
        workers=tuple(robots),
    )


def fleet_survey(fleet: KinematicFleet) -> Callable[[], SimulationScene]:
    """Return a function for the state of a fleet, with the true poses."""
    grid = fleet.floor.walls
    floor = floor_of_grid(grid.walls.astype('int8') * OCCUPIED, grid.resolution, grid.origin)
    return lambda: SimulationScene(
        poses={name: robot.body.at for name, robot in fleet.robots.items()},
        routes={
            name: (robot.body.at[:2], *robot.nav2.course.waypoints)
            for name, robot in fleet.robots.items()
            if isinstance(robot.nav2.course, ControlledPath)
        },
        workers=tuple(name for name, robot in fleet.robots.items() if robot.on_duty),
        floor=floor,
        duties={name: _duty(robot) for name, robot in fleet.robots.items()},
    )


def _duty(robot: FleetRobot) -> DutyRow:
    worker = robot.worker
    state = WorkerDuty.ON if robot.on_duty else WorkerDuty.OFF
    charging = (worker.charging and worker.charging.status) or ('', '')
    return DutyRow(state, battery=round(robot.body.battery.level, 2), charging=charging)
