"""A robot whose middleware fails writes, as Fast DDS does on an overloaded machine."""

from __future__ import annotations

from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

# Every second call of each native send or publish method raises an error.
GIVING_UP = """
import itertools, sys
from rclpy.impl.implementation_singleton import rclpy_implementation as native
from swarm_consensus.core.ros.node.consensus_node import main

def giving_up(name, write):
    calls = itertools.count()
    def sometimes(*arguments):
        if next(calls) % 2 == 0:
            print('gave up', name)
            raise native.RCLError('cannot publish data')
        return write(*arguments)
    return sometimes

for kind in vars(native).values():
    for name in tuple(vars(kind)) if isinstance(kind, type) else ():
        if name.startswith(('send_', 'service_send_', 'publish')):
            setattr(kind, name, giving_up(name, getattr(kind, name)))
sys.exit(main())
"""


def test_robot_responds_despite_failed_dds_writes(processes, tmp_path, monkeypatch):
    (tmp_path / 'giving_up.py').write_text(GIVING_UP)
    monkeypatch.chdir(tmp_path)
    robots = RobotProcesses(processes, 1)
    robot = robots.start('robot_1', module='giving_up')
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        cancelled = probe.decide('robot_1', 'animal', revision_min=1000, timeout=3600.0)
        probe.keep_believing('robot_1', 'cat', probability=0.4)
        probe.wait_for(lambda: cancelled.feedback)
        cancelled.handle.cancel_goal_async()
        probe.wait_for(lambda: cancelled.done)
        assert cancelled.cancelled
        assert probe.proposed(probe.propose('robot_1', 'goal', 'dock')).status == DECIDED
        goal = probe.decide('robot_1', 'goal')
        probe.wait_for(lambda: goal.done)
        assert goal.succeeded and goal.decision.choice == 'dock'
    assert robot.interrupt() == 0
    for write in ('publish_status', 'publish_feedback', 'service_send_response'):
        assert f'gave up {write}' in robot.output
