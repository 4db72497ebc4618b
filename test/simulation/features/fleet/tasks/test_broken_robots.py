"""Five robots work on a floor, with the real runtimes and workers and a model of Nav2."""

from __future__ import annotations

from functools import partial
import math
from random import Random

import pytest
from swarm_testing.floors import roadmap_of
from swarm_testing.seeds import BASE
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.tasks.messages import TaskChanged, TaskRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.robot_settings import settings_of

# Two rooms with a door. A closed pen stands in the left one, so its robot is near many tasks.
PEN = [(2, 2, 3.2, 2.1), (2, 3.1, 3.2, 3.2), (2, 2, 2.1, 3.2), (3.1, 2, 3.2, 3.2)]
WALLS = [*PEN, (5, 0, 5.1, 2.4), (5, 3.6, 5.1, 6)]
FLOOR = roadmap_of(WALLS, 8, 6)
IN_PEN, DOOR = (2.6, 2.6), (5.05, 3.0)
WALLED, RESTARTED, BLIND = 'robot_1', 'robot_2', 'robot_3'
# A batch of tasks arrives in each period, so robots are sometimes busy and sometimes idle.
BATCH, PERIOD_S = 8, 16
SIZES = {'short': (24, 120), 'full': (200, 900)}


class Shift:
    """
    One run.

    :ivar found: by code and robot ('' for the swarm), the time of a finding's first appearance.
    """

    def __init__(self, seed, broken):
        self.random = Random(seed)
        robots = settings_of(parse_swarm('{swarm: a, robots: 5}', 'a'))
        self.swarm = VirtualSwarm.of_settings(robots, seed, record=False)
        self.swarm.simulation.run_until_led()
        starts = {name: (*self.place(), 0.0) for name in self.swarm.robots}
        if broken:
            starts[WALLED] = (*IN_PEN, 0.0)
        settings = SimulationSettings(localization='amcl', amcl_deviation=0.05, controller='mppi')
        self.fleet = KinematicFleet(self.swarm.simulation, FLOOR, starts, settings, solid=False)
        self.records, self.found = {}, {}
        self.swarm.listen(self.on_output)
        self.swarm.run(5.0)
        if broken:
            self.fleet.robots[BLIND].body.lidar_works = False
            self.later(self.random.uniform(1, 30), self.restart_nav2)

    def place(self):
        while True:
            place = self.random.uniform(0, 8), self.random.uniform(0, 6)
            if FLOOR.floor.clearance(place) > 0.3 and FLOOR.path(place, DOOR):
                return place

    def later(self, seconds, action):
        self.swarm.world.at(self.swarm.world.now_ns + round(seconds * SECOND), action)

    def restart_nav2(self):
        nav2 = self.fleet.robots[RESTARTED].nav2
        nav2.shut_down()
        self.later(5, lambda: nav2.start(self.swarm.now_s))
        self.later(60, self.restart_nav2)

    def add(self, number):
        task = AddTask(Task(f'task_{number}', *self.place(), work=1.0))
        self.swarm.world.put('robot_5', TaskRequest(number, task, '', 10 * SECOND))

    def on_output(self, now_ns, robot, output):
        if robot == 'robot_5' and isinstance(output, TaskChanged):
            record = self.records[output.record.name] = output.record
            if record.status is TaskStatus.DONE:
                at = self.fleet.robots[record.robots[0][0]].body.at
                assert math.dist(at[:2], (record.task.x_m, record.task.y_m)) < 1.0

    def run(self, tasks, seconds):
        """Return the tasks that are not done at the end."""
        for number in range(tasks):
            self.later(number // BATCH * PERIOD_S, partial(self.add, number))
        for second in range(1, seconds + 1):
            self.swarm.run(1.0)
            for finding in self.fleet.findings():
                for robot in finding.robots or ('',):
                    self.found.setdefault((finding.code, robot), second)
        assert len(self.records) == tasks
        return [each for each in self.records.values() if each.status is not TaskStatus.DONE]


@pytest.mark.slow
@pytest.mark.parametrize('size', ['short', pytest.param('full', marks=pytest.mark.soak)])
def test_broken_robots_are_named_and_fail_no_task(size):
    shift = Shift(BASE, broken=True)
    left = shift.run(*SIZES[size])
    # Without a lidar, Nav2 tries for 205 s. That robot keeps one task so long, but no planned one.
    assert [each.holders for each in left] == ([(BLIND,)] if size == 'short' else [])
    assert {robot for _, robot in shift.found} == {WALLED, RESTARTED, BLIND}, shift.found
    named = {robot for (_, robot), second in shift.found.items() if second <= 60}
    assert named == {WALLED, RESTARTED, BLIND}, shift.found


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('size', ['short', 'full'])
def test_healthy_robots_have_no_finding(size):
    shift = Shift(BASE, broken=False)
    assert shift.run(*SIZES[size]) == []
    assert shift.found == {}
