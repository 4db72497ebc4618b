"""launch_testing of `swarm.launch.py`: the default swarm starts and shuts down cleanly."""

from __future__ import annotations

import os
from pathlib import Path
import tempfile
import time
from typing import Any
import unittest

import pytest

REASON = 'comes only with a ROS 2 installation, which is not here'
# Import a submodule, because `launch` is also the name of one of our directories.
for name in ('launch.actions', 'launch_ros', 'launch_testing'):
    pytest.importorskip(name, reason=f'{name} {REASON}')

from launch import LaunchDescription  # noqa: E402
from launch.actions import IncludeLaunchDescription, SetEnvironmentVariable  # noqa: E402
from launch.launch_description_sources import PythonLaunchDescriptionSource  # noqa: E402
import launch_testing  # noqa: E402
from launch_testing.actions import ReadyToTest  # noqa: E402
import launch_testing.asserts  # noqa: E402
import rclpy  # noqa: E402
from swarm_testing.environment import loopback_variables  # noqa: E402
from swarm_testing.patience import WAIT_S  # noqa: E402

from swarm_consensus.core.ros.processes.domains import reserve_domain_id  # noqa: E402
from swarm_consensus.msg import SwarmStatus  # noqa: E402

ROBOTS = ('robot_1', 'robot_2', 'robot_3')


@pytest.mark.launch_test
@launch_testing.ready_to_test_action_timeout(WAIT_S)
def generate_test_description() -> tuple[LaunchDescription, dict[str, Any]]:
    """Launch config/swarm.yaml in a domain reserved for the lifetime of this module."""
    reservation = reserve_domain_id()
    domain_id = reservation.__enter__()
    folder = tempfile.TemporaryDirectory()
    variables = loopback_variables(domain_id, Path(folder.name))
    # The listener in this process joins the same domain.
    os.environ.update(variables)
    path = Path(__file__).resolve().parents[2] / 'launch' / 'swarm.launch.py'
    # By default, launch terminates a node 5 s after SIGINT, which is too early on a slow machine.
    arguments = [('sigterm_timeout', str(WAIT_S))]
    description = LaunchDescription(
        [
            *(SetEnvironmentVariable(name, value) for name, value in variables.items()),
            IncludeLaunchDescription(
                PythonLaunchDescriptionSource(str(path)), launch_arguments=arguments
            ),
            ReadyToTest(),
        ]
    )
    return description, {'reservation': reservation, 'folder': folder}


class WhileRunning(unittest.TestCase):
    """Tests that run while the launch file is active."""

    def test_all_robots_report_a_quorum_and_the_same_leader(self) -> None:
        rclpy.init()
        node = rclpy.create_node('listener')
        heard: dict[str, SwarmStatus] = {}
        for robot in ROBOTS:
            node.create_subscription(
                SwarmStatus,
                f'/{robot}/swarm_status',
                lambda status: heard.__setitem__(status.robot, status),
                1,
            )
        end = time.monotonic() + WAIT_S
        while time.monotonic() < end:
            rclpy.spin_once(node, timeout_sec=0.1)
            leaders = {status.leader for status in heard.values()}
            quorum = all(status.has_quorum for status in heard.values())
            if len(heard) == 3 and len(leaders) == 1 and '' not in leaders and quorum:
                break
        node.destroy_node()
        rclpy.shutdown()
        self.assertEqual(sorted(heard), sorted(ROBOTS))
        self.assertEqual(len({status.leader for status in heard.values()}), 1)
        self.assertTrue(all(status.has_quorum for status in heard.values()))


@launch_testing.post_shutdown_test()
class AfterShutdown(unittest.TestCase):
    """Tests that run after the launch file has shut down."""

    def test_all_nodes_exit_with_code_0(self, proc_info: Any) -> None:
        self.assertEqual(len(proc_info.process_names()), len(ROBOTS))
        launch_testing.asserts.assertExitCodes(proc_info)
