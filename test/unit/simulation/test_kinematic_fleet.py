"""The fleet without broken robots: its input, and a worker whose runtime is gone."""

from __future__ import annotations

import pytest

from swarm_consensus.composition.swarm_file import parse_swarm
from swarm_consensus.core.geometry.occupancy import grid_of_walls
from swarm_consensus.features.tasks.messages import TaskRequest
from swarm_consensus.features.tasks.protocol.allocation.values import Task
from swarm_consensus.features.tasks.protocol.operations import AddTask
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.fleet.floor import DrivableFloor
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import settings_of


def fleet_of(name='robot_1', x_m=1.0, width_m=2.0):
    swarm = InProcessSwarm(settings_of(parse_swarm('{swarm: a, robots: 1}', 'a')))
    floor = DrivableFloor(*grid_of_walls([], (0, 0, 10, width_m)))
    return swarm, KinematicFleet(swarm, floor, {name: (x_m, 1.0, 0.0)}).robots[name]


@pytest.mark.parametrize(
    ('given', 'text'),
    [({'name': 'x'}, 'no robot'), ({'x_m': -1}, 'outside the map'), ({'width_m': 0.5}, 'no free')],
)
def test_invalid_input_is_rejected(given, text):
    with pytest.raises(ValueError, match=text):
        fleet_of(**given)


def test_robot_stops_without_renewals_and_finishes_after_a_reboot():
    swarm, robot = fleet_of()
    swarm.run_until_led()
    swarm.put('robot_1', TaskRequest(1, AddTask(Task('far', 9.0, 1.0)), '', 10**10))
    swarm.run(3.0)
    swarm.crash('robot_1')
    swarm.run(20.0)
    assert 1.5 < robot.body.at[0] < 5.0
    swarm.world.start('robot_1')
    swarm.run(30.0)
    assert robot.body.at[0] > 8.5
