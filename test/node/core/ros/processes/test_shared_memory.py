"""A robot in its own /dev/shm and TMPDIR, which are emptied as logind and systemd-tmpfiles do."""

import os
from pathlib import Path
import re
import shutil
import signal
import subprocess
import sys

import pytest
from swarm_testing.environment import UNWANTED
from swarm_testing.onnx_models import mean_colour_model

FILE = """
swarm: eyes
robots: 1
subjects: {colour: {labels: [red, green, blue]}}
inference:
  - {subject: colour, model: colour.onnx, topic: image}
"""
# Shows the colour whose channel a file names, and prints each colour that the model has seen.
CAMERA = """
import pathlib, sys, rclpy
from sensor_msgs.msg import Image
from swarm_consensus.msg import Belief
rclpy.init()
node = rclpy.create_node('camera', namespace='robot_1')
publisher = node.create_publisher(Image, 'image', 5)
def shoot():
    pixel = bytearray(3)
    pixel[int(pathlib.Path(sys.argv[1]).read_text() or 0)] = 255
    image = Image(height=8, width=8, encoding='rgb8', step=24, data=bytes(pixel) * 64)
    image.header.stamp = node.get_clock().now().to_msg()
    publisher.publish(image)
def seen(belief):
    scores = list(belief.log_likelihood)
    print('seen', scores.index(max(scores)), flush=True)
node.create_timer(0.2, shoot)
node.create_subscription(Belief, 'belief', seen, rclpy.qos.qos_profile_sensor_data)
rclpy.spin(node)
"""
OWN_MEMORY = ['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs x /dev/shm && exec "$@"', 'sh']


def test_images_arrive_after_shared_memory_cleanup_and_a_later_crash(processes, tmp_path):
    if os.environ.get('RMW_IMPLEMENTATION', 'rmw_fastrtps_cpp') != 'rmw_fastrtps_cpp':
        pytest.skip('only Fast DDS uses shared memory')
    if subprocess.run([*OWN_MEMORY, 'true'], capture_output=True).returncode:
        pytest.skip('needs a mount namespace')
    mean_colour_model(tmp_path / 'colour.onnx', [1, 3, 8, 8])
    (file := tmp_path / 'swarm.yaml').write_text(FILE)
    (channel := tmp_path / 'channel').write_text('0')
    (temporary := tmp_path / 'tmp').mkdir()
    environment = {name: x for name, x in processes.environment.items() if name not in UNWANTED}
    environment |= {'ROS_AUTOMATIC_DISCOVERY_RANGE': 'LOCALHOST', 'TMPDIR': str(temporary)}
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'up', str(file)]
    robot = processes.start([*OWN_MEMORY, *command], 'robot', environment)
    robot.wait_for_output('inference_node started')
    beside = ['nsenter', '--mount', f'--target={robot.pid}', sys.executable, '-c', CAMERA]
    camera = processes.start([*beside, str(channel)], 'camera', environment)
    camera.wait_for_output('seen 0')

    memory = Path(f'/proc/{robot.pid}/root/dev/shm')
    assert memory.stat().st_dev != Path('/dev/shm').stat().st_dev
    for segment in memory.iterdir():
        # A process that exits or restarts meanwhile removes its own files.
        segment.unlink(missing_ok=True)
    robot.wait_for_output('shared memory of DDS in /dev/shm was deleted')
    channel.write_text('1')
    camera.wait_for_output('seen 1')

    # The camera still has its deleted segment, so the next process must use UDP too.
    shutil.rmtree(temporary)
    node = re.search(r'inference_node started, process (\d+)', robot.output)[1]
    os.kill(int(node), signal.SIGKILL)
    robot.wait_for_output('inference_node died')
    channel.write_text('2')
    camera.wait_for_output('seen 2')
    assert robot.output.count('was deleted') == 1
