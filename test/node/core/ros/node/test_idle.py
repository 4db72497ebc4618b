"""An idle robot sleeps; the benchmarks measure its exact CPU cost."""

from __future__ import annotations

import pytest
from swarm_testing.idleness import assert_idle, threads_of
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.msg import SwarmStatus

# An idle robot wakes up about 150 times a second, mostly for its peers' frames. A thread that polls
# every 2 ms would add 500.
WAKE_UPS_PER_S_MAX = 400.0


@pytest.mark.alone
def test_idle_robot_sleeps(processes):
    robots = RobotProcesses(processes, 3, steady=False)
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        told = probe.collect(SwarmStatus, '/robot_1/swarm_status')
        probe.wait_for(lambda: len(told) >= 3)
        for robot in robots.names:
            threads = threads_of(robots[robot].pid)
            assert_idle(threads, wake_ups_per_s_max=WAKE_UPS_PER_S_MAX, seconds=2.0)
