"""Nodes whose process has stalled for longer than the DDS lease."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from random import Random
import sys
import time

import pytest
from swarm_testing.node_probe import NodeProbe
from swarm_testing.processes import Process
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

from swarm_consensus.core.ros.processes.middleware import FASTDDS_PROFILES

STALL_S = 0.8
QUICK = f"""
from swarm_consensus.core.ros import stall_watch
stall_watch.PERIOD_S = 0.05
stall_watch.STALL_S = {STALL_S}
"""
SAMPLE = """
import sys
from swarm_consensus.core.ros.executor import run
from swarm_consensus.core.ros.managed import ManagedNode

class Sample(ManagedNode):
    restartable = sys.argv[1] != 'with state'

    def __init__(self):
        super().__init__('sample')
        self.autostart = sys.argv[1] != 'managed'
        self.timer = self.create_timer(0.01, self.spins)

    def spins(self):
        self.timer.cancel()
        if sys.argv[1] == 'deactivated':
            self.trigger_deactivate()
        print('now spinning')

sys.exit(run(Sample))
"""
ROBOT = """
import sys
from swarm_consensus.core.ros.node.consensus_node import main
sys.exit(main())
"""


@pytest.fixture
def program(tmp_path, monkeypatch):
    """Return a function that writes a module with a fast stall watch and returns its name."""
    monkeypatch.chdir(tmp_path)

    def write(text: str) -> str:
        (tmp_path / 'quick.py').write_text(QUICK + text)
        return 'quick'

    return write


@pytest.mark.parametrize('kind', ['restartable', 'with state', 'managed', 'deactivated'])
def test_node_restarts_after_a_stall_unless_it_would_lose_state(processes, program, kind):
    node = processes.start([sys.executable, '-m', program(SAMPLE), kind], 'sample')
    node.wait_for_output('now spinning')
    node.suspend()
    time.sleep(1.5 * STALL_S)
    node.resume()
    told = node.wait_for_output('this process stalled for')
    with NodeProbe('/') as probe:
        if kind == 'restartable':
            assert told.endswith('this node restarts')
            probe.wait_for(lambda: node.output.count('now spinning') >= 2)
        else:
            assert told.endswith('restart this node if it cannot communicate with them')
            states = {'with state': 'active', 'managed': 'unconfigured', 'deactivated': 'inactive'}
            assert probe.state('/sample') == states[kind]
            assert node.output.count('now spinning') == 1
    assert node.interrupt() == 0


def has_begun_anew(robot: Process, since: int) -> bool:
    """Return whether the output after offset `since` shows a restart and then a quorum."""
    return 'in contact with a quorum' in robot.output[since:].partition('node restarts')[2]


@pytest.mark.soak
def test_robots_commit_again_after_each_stall_that_outlasts_the_lease(processes, program):
    """Robots recover from stalls, after which Fast DDS alone can lose them on a busy machine."""
    lease = '<leaseDuration><sec>1</sec><nanosec>0</nanosec></leaseDuration><leaseAnnouncement>'
    robots, random = RobotProcesses(processes, 3, {'status_period': 0.2}), Random(1)
    with SwarmProbe(robots.names) as probe:
        for path in {processes.environment.get(name) for name in FASTDDS_PROFILES} - {None}:
            Path(path).write_text(Path(path).read_text().replace('<leaseAnnouncement>', lease))
        module = program(ROBOT)
        for robot in robots.names:
            robots.start(robot, module=module)
        probe.wait_until_ready()
        for number in range(10):
            stalled = random.sample(robots.names, 3 if number % 2 else 1)
            before = {robot: len(robots[robot].output) for robot in stalled}
            for robot in stalled:
                robots[robot].suspend()
            time.sleep(random.uniform(1.1, 1.5))
            for robot in stalled:
                robots[robot].resume()
            for robot in stalled:
                probe.wait_for(partial(has_begun_anew, robots[robot], before[robot]))
            probe.forget(robots.names)
            probe.wait_until_ready()
            for robot in robots.names:
                asked = partial(probe.propose, robot, 'round', str(number))
                assert probe.insist(asked).decision.status == DECIDED
