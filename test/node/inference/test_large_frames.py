"""Raw 720p images from a best-effort driver in another process, over real DDS."""

from __future__ import annotations

import shlex
import sys

from diagnostic_msgs.msg import DiagnosticArray
import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.core.health.finding import Finding, findings_from_text
from swarm_consensus.core.ros.patches.receive_buffers import granted_buffer_bytes
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.middleware import FASTDDS_PROFILES, RECEIVE_BUFFER_BYTES
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.swarm_file import load_swarm

# The node is suspended while each frame is sent, so that only the buffers decide whether it
# arrives, and not the speed of the machine.
DRIVER = """
import os, signal, sys, time
import rclpy
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import Image
from swarm_consensus.core.ros.processes.hang_watch import process_activity
rclpy.init()
publisher = rclpy.create_node('camera').create_publisher(
    Image, '/robot_1/image', qos_profile_sensor_data
)
image = Image(height=720, width=1280, step=3840, encoding='rgb8', data=bytes(720 * 3840))
while rclpy.ok():
    os.kill(int(sys.argv[1]), signal.SIGSTOP)
    try:
        # On a busy machine, some threads go on reading for a while after the signal.
        while set(process_activity(int(sys.argv[1])).states) - {'T', 'Z'}:
            time.sleep(0.001)
        publisher.publish(image)
    finally:
        os.kill(int(sys.argv[1]), signal.SIGCONT)
    time.sleep(0.1)
"""
LOCALHOST = 'ROS_AUTOMATIC_DISCOVERY_RANGE=LOCALHOST'
# The restart with UDP would end the loss before the user does.
NO_RESTART = """
from swarm_consensus.core.ros.managed import ManagedNode
ManagedNode.restartable = False
"""


class Robot:
    """An inference_node as `swarm up` configures it, and its diagnostics."""

    def __init__(self, processes, probe, tmp_path, settings: str, patch: str = '') -> None:
        model = mean_colour_model(tmp_path / 'mean.onnx', ['n', 3, 8, 8])
        entry = f'{{subject: sign, model: {model}, blind_camera: ignore, {settings}}}'
        subjects = '{sign: {labels: [red, green, blue]}}'
        file = tmp_path / 'swarm.yaml'
        file.write_text(
            f'swarm: s\nrobots: 1\nsubjects: {subjects}\ninference: [{entry}]\n'
            'network: {discovery: localhost}'
        )
        self._processes = processes
        self._diagnostics = probe.collect(DiagnosticArray, '/diagnostics')
        nodes = node_commands(compose(load_swarm(file)), tmp_path)
        robots = RobotProcesses.from_commands(processes, ['robot_1'], nodes)
        self.node = robots.start('robot_1/inference_node', patch=patch)
        self.node.wait_for_output(' a run')

    def start_driver(self, *assignments: str):
        unset = [word for name in FASTDDS_PROFILES for word in ('-u', name)]
        driver = [sys.executable, '-c', DRIVER, str(self.node.pid)]
        return self._processes.start(['env', *unset, LOCALHOST, *assignments, *driver], 'camera')

    def values(self) -> dict[str, str]:
        statuses = [each for array in self._diagnostics for each in array.status]
        newest = [each for each in statuses if 'inference of' in each.name][-1:]
        return {pair.key: pair.value for status in newest for pair in status.values}

    def count(self, name: str) -> int:
        return int(self.values().get(name, 0))

    def loss(self) -> Finding | None:
        findings = findings_from_text(self.values().get('findings', '[]'))
        return next((each for each in findings if each.code == 'frames-lost'), None)


@pytest.fixture
def probe(ros_environment, monkeypatch):
    with NodeProbe('/robot_1') as it:
        # The profile of the tests would replace that of `swarm up`.
        for name in FASTDDS_PROFILES:
            monkeypatch.delenv(name, raising=False)
        yield it


def test_node_moves_to_udp_for_a_driver_with_default_settings(processes, probe, tmp_path):
    if granted_buffer_bytes() < RECEIVE_BUFFER_BYTES:
        pytest.skip('net.core.rmem_max is too small for a frame')
    robot = Robot(processes, probe, tmp_path, 'rate_max: 0.0')
    robot.start_driver()
    robot.node.wait_for_output('this node restarts with UDP')
    probe.wait_for(lambda: robot.count('published') >= 5 and robot.loss() is None)
    assert robot.node.output.count('too small for large frames') == 1


@produces('frames-lost')
def test_advised_profile_ends_the_loss_and_skipped_frames_are_not_lost(processes, probe, tmp_path):
    robot = Robot(processes, probe, tmp_path, 'rate_max: 0.5', patch=NO_RESTART)
    driver = robot.start_driver()
    finding = probe.wait_for(robot.loss)
    robot.node.wait_for_output(finding.fix)
    assert robot.count('received') == 0
    driver.end()
    probe.wait_for(lambda: robot.loss() is None)
    lost = robot.count('lost')

    robot.start_driver(*shlex.split(finding.fix.split('`')[1]))
    probe.wait_for(lambda: robot.count('superseded') >= 30 and robot.count('published') >= 2)
    assert robot.loss() is None
    assert robot.count('lost') - lost < robot.count('published')
