"""Right of way: a robot drives only on floor that the log has given it."""

from __future__ import annotations

import os
import sys

from swarm_testing.polling import until
from swarm_testing.processes import ProcessGroup
from swarm_testing.smoke_swarms import run_command


async def test_a_robot_follows_its_held_path_and_the_others_know_its_floor(robot_1):
    command = [sys.executable, '-m', 'swarm_consensus.examples.path_follower', 'robot_2']
    with ProcessGroup(dict(os.environ)) as group:
        driver = group.start([*command, '--at', '2.5', '2', '--goal', '3.5', '3'], 'driver')
        assert driver.wait() == 0, driver.output
        assert 'arrived at (3.' in driver.output
    await until(robot_1.routes.list, lambda x: [each.robot for each in x.routes] == ['robot_2'])


def test_an_area_is_closed_and_reopened():
    run_command('swarm routes close spill --at 10,1,12,3 --why oil --robot robot_1')
    assert '(10.0, 1.0) to (12.0, 3.0); oil' in run_command('swarm routes --robot robot_1')
    run_command('swarm routes reopen spill --robot robot_1')
    assert 'spill' not in run_command('swarm routes --robot robot_1')
