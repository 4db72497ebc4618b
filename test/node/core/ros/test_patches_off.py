"""Robots whose patches are switched off, or do not fit the middleware."""

from __future__ import annotations

import sys

import pytest
from rclpy.utilities import get_rmw_implementation_identifier
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

from swarm_consensus.core.ros.patches.catalog import OFF_VARIABLE

UNPATCHED = """
from swarm_consensus.core.ros.node.consensus_node import ConsensusNode
from swarm_consensus.core.ros.patches.node_internals import HiddenSubscription
from swarm_consensus.core.ros.context import init_ros, make_executor
from swarm_consensus.core.ros.qos import latched_qos
import os, rclpy.executors, std_msgs.msg
from rclpy.impl.implementation_singleton import rclpy_implementation as native

init_ros()
node = ConsensusNode()
executor = make_executor()
assert type(executor) is rclpy.executors.SingleThreadedExecutor
assert native.Publisher.publish.__name__ == 'publish'
assert '__getattr__' not in vars(std_msgs.msg)
executor.add_node(node)
subscription = HiddenSubscription(node, std_msgs.msg.Empty, 'polled', latched_qos(1))
node.create_publisher(std_msgs.msg.Empty, 'polled', latched_qos(1)).publish(std_msgs.msg.Empty())
while subscription.take_message() is None:
    executor.spin_once(timeout_sec=1.0)
subscription.destroy()
os._exit(0)
"""
WITH_UNKNOWN_VERSION = """
from swarm_consensus.core.ros.node.consensus_node import main
from swarm_consensus.core.ros.patches import native

native.VERSION_MAX = (1, 0)
raise SystemExit(main())
"""


def test_swarm_decides_with_all_patches_off(processes):
    processes.environment[OFF_VARIABLE] = 'all'
    robots = RobotProcesses(processes, 2)
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        for robot in robots.names:
            probe.keep_believing(robot, 'cat')
        decisions = probe.wait_for_decision('animal')
        assert {decision.choice for decision in decisions.values()} == {'cat'}
        assert probe.proposed(probe.propose('robot_1', 'goal', 'dock')).status == DECIDED
        goal = probe.decide('robot_2', 'goal')
        probe.wait_for(lambda: goal.done)
        assert goal.decision.choice == 'dock'


def test_rclpy_is_unchanged_with_all_patches_off(processes):
    processes.environment[OFF_VARIABLE] = 'all'
    process = processes.start([sys.executable, '-c', UNPATCHED])
    assert process.wait() == 0, process.output


def test_node_rejects_an_unknown_patch(processes):
    processes.environment[OFF_VARIABLE] = 'everything'
    robot = RobotProcesses(processes, 1).start('robot_1')
    assert robot.wait() == 2
    assert f"cannot start: {OFF_VARIABLE} names the unknown patch 'everything'" in robot.output


def test_robot_reports_a_skipped_patch(processes, tmp_path, monkeypatch):
    if 'fastrtps' not in get_rmw_implementation_identifier():
        pytest.skip('only Fast DDS has native patches')
    (tmp_path / 'unknown_version.py').write_text(WITH_UNKNOWN_VERSION)
    monkeypatch.chdir(tmp_path)
    robot = RobotProcesses(processes, 1).start('robot_1', module='unknown_version')
    robot.wait_for_output('the patch listener-removal is off')
