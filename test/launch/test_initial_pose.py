"""The sender of the initial pose repeats it until AMCL answers, and then exits."""

from __future__ import annotations

import math
import subprocess
import sys

from geometry_msgs.msg import PoseWithCovarianceStamped
import pytest
import rclpy
from rclpy.executors import SingleThreadedExecutor

from swarm_consensus.cli._support import launch_pose
from swarm_consensus.core.ros.qos import latched_qos

ARGUMENTS = ['/a/initialpose', '/a/amcl_pose', 'site', '-1.5', '2.0', '3.0']
pytestmark = pytest.mark.usefixtures('ros_environment')


def test_the_pose_is_repeated_until_amcl_answers() -> None:
    context = rclpy.Context()
    rclpy.init(context=context)
    amcl = rclpy.create_node('amcl', namespace='/a', context=context)
    executor = SingleThreadedExecutor(context=context)
    executor.add_node(amcl)
    received = []
    amcl.create_subscription(PoseWithCovarianceStamped, 'initialpose', received.append, 1)
    answer = amcl.create_publisher(PoseWithCovarianceStamped, 'amcl_pose', latched_qos(1))
    with subprocess.Popen([sys.executable, '-m', launch_pose.__name__, *ARGUMENTS]) as sender:
        while len(received) < 2 and sender.poll() is None:
            executor.spin_once(timeout_sec=0.1)
        message = received[1]
        answer.publish(message)
    context.shutdown()
    assert sender.returncode == 0
    pose = message.pose.pose
    assert (message.header.frame_id, pose.position.x, pose.position.y) == ('site', -1.5, 2.0)
    assert 2 * math.atan2(pose.orientation.z, pose.orientation.w) == pytest.approx(3.0)


def test_a_silent_amcl_is_an_error() -> None:
    script = f'import {launch_pose.__name__} as m; m.TIMEOUT_S = 1; exit(m.main({ARGUMENTS}))'
    result = subprocess.run(
        [sys.executable, '-c', script], capture_output=True, text=True, check=False
    )
    assert result.returncode == 1
    assert 'no pose on /a/amcl_pose' in result.stderr
