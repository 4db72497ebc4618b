"""A voter under `swarm up` keeps its vote through a restart, and hands it over at a shutdown."""

import os
import signal

import pytest
from swarm_testing.robot_processes import RobotProcesses, names
from swarm_testing.swarm_probe import SwarmProbe

FILE = """
swarm: evening
robots: 2
storage: {{folder: {folder}}}
consensus: {{voters_max: 1, election_ticks: 100}}
"""


@pytest.mark.soak
def test_only_voter_hands_over_unless_it_restarts(processes, tmp_path):
    file = tmp_path / 'swarm.yaml'
    file.write_text(FILE.format(folder=tmp_path / 'storage'))
    voter, learner = names(2)
    robots = RobotProcesses.from_swarm_up(processes, names(2), file)
    with SwarmProbe(robots.names) as probe:
        robots.start_all()
        probe.wait_until_ready()
        probe.wait_for_equal_logs()
        os.kill(robots[voter].pid, signal.SIGHUP)
        assert robots[voter].wait() == 0
        robots[learner].wait_for_output('no quorum')
        assert f'voters: {learner}' not in robots[learner].output

        probe.forget(robots.names)
        robots.start(voter)
        probe.wait_until_ready()
        probe.wait_for_equal_logs()
        os.kill(robots[voter].pid, signal.SIGTERM)
        assert robots[voter].wait() == 0
        robots[learner].wait_for_output(f'{learner} leads')
