"""A robot that was killed meets robots whose disks were restored from older copies."""

from __future__ import annotations

import shutil

from swarm_testing.robot_processes import SWARM
from swarm_testing.swarm_probe import DECIDED


def test_a_robot_killed_after_its_last_commit_reports_the_fork(swarm, probe, tmp_path):
    folder = tmp_path / 'state' / 'swarm_consensus' / SWARM
    others = ['robot_2', 'robot_3']
    assert probe.proposed(probe.propose('robot_1', 'first', 'shared')).status == DECIDED
    probe.wait_for_equal_logs()
    for robot in others:
        shutil.copytree(folder / robot, tmp_path / 'copies' / robot)
    assert probe.proposed(probe.propose('robot_1', 'goal', 'north')).status == DECIDED
    swarm.kill(swarm.names)
    probe.forget(swarm.names)
    for robot in others:
        shutil.rmtree(folder / robot)
        (tmp_path / 'copies' / robot).rename(folder / robot)
        swarm.start(robot)
    probe.wait_until_ready(others)
    assert probe.proposed(probe.propose('robot_2', 'goal', 'south')).status == DECIDED
    swarm.start('robot_1').wait_for_output('contradicts what this robot has committed')
