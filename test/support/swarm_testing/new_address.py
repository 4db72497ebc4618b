"""A scenario for any launcher: a stopped robot gets a new IP address."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
import re
import sys

from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.polling import wait_until
from swarm_testing.processes import ProcessGroup

SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']
FILE = """\
swarm: field
robots: [robot_1, robot_2]
storage: {folder: state}
network: {discovery: subnet, open: true}
velocity_gate: {enabled: true, message: twist, silence: 0 s}
subjects:
  sign: {labels: [a, b, c]}
inference: [{subject: sign, model: mean.onnx, topic: image}]
"""
# The user's node: a controller that always commands motion, a base and a camera.
DRIVER = """
import rclpy
from geometry_msgs.msg import Twist, Vector3
from nav_msgs.msg import Odometry
from sensor_msgs.msg import Image

rclpy.init()
node = rclpy.create_node('driver', namespace='robot_2')
commands = node.create_publisher(Twist, 'cmd_vel_in', 1)
odometry = node.create_publisher(Odometry, 'odom', 1)
images = node.create_publisher(Image, 'image', 1)
node.create_subscription(
    Twist, 'cmd_vel', lambda twist: print('drives' if twist.linear.x else 'stands', flush=True), 9
)

def publish():
    commands.publish(Twist(linear=Vector3(x=1.0)))
    image = Image(height=8, width=8, step=24, encoding='rgb8', data=bytes(192))
    image.header.stamp = node.get_clock().now().to_msg()
    images.publish(image)
    odometry.publish(Odometry(header=image.header))

node.create_timer(0.1, publish)
rclpy.spin(node)
"""


def check_new_address(
    processes: ProcessGroup,
    folder: Path,
    launcher: Callable[[Path, str], list[str]],
    fixed_address: bool,
) -> None:
    """
    Check that the robot's nodes all recover, and that it stays still until the stop is released.

    :param launcher: returns the command that runs one robot of a swarm file.
    :param fixed_address: the robot keeps a second, fixed address, so its driver needs no restart.
    """
    mean_colour_model(folder / 'mean.onnx', ['n', 3, 8, 8])
    file = folder / 'swarm.yaml'
    file.write_text(FILE)
    with on_hosts(processes, Namespaces(2)) as hosts:

        def start(host, name, command):
            with hosts.entered(host):
                return processes.start(command, name)

        def repeat_until(pattern, *words):
            """Repeat a command on the other host until its output matches."""

            def output():
                command = start(0, words[0], [*SWARM, *words])
                command.wait()
                return command.output

            wait_until(output, re.compile(pattern).search)

        if fixed_address:
            hosts.wire(1, '10.78.0.1')
        other = start(0, 'robot_1', launcher(file, 'robot_1'))
        robot = start(1, 'robot_2', launcher(file, 'robot_2'))
        robot.wait_for_output('in contact with a quorum')
        robot.wait_for_output(' a run')
        repeat_until('stops in force', 'stop', '--robot', 'robot_2', '--timeout', '2')
        old = driver = start(1, 'driver', [sys.executable, '-c', DRIVER])
        driver.wait_for_output('stands')

        hosts.take_address(1)
        hosts.give_address(1, '10.77.0.33')
        reason = robot.wait_for_output('no other robot is heard: this node restarts')
        assert ('your own ROS nodes' in reason) is not fixed_address
        if not fixed_address:
            old.kill()
            driver = start(1, 'restarted driver', [sys.executable, '-c', DRIVER])
        # These answers need the driver, the gate, inference_node and consensus_node.
        repeat_until(r'robot_2 +at rest', 'stop', '--look', '--robot', 'robot_1', '--timeout', '2')
        repeat_until(r'robot_2 .*alive.*sees: yes', 'members', '--robot', 'robot_2')
        assert 'drives' not in old.output + driver.output
        repeat_until('released', 'stop', '--release', '--robot', 'robot_2')
        driver.wait_for_output('drives')
        assert 'node restarts' not in other.output
        assert 'Traceback' not in robot.output
