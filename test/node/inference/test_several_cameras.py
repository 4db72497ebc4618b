"""Two cameras of a robot share a process and a model, which a still scene does not run."""

import os
import re
import subprocess
import sys

from diagnostic_msgs.msg import DiagnosticArray
import numpy as np
from sensor_msgs.msg import Image
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import mean_colour_model, with_ballast
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.swarm_probe import LATCHED

from swarm_consensus.inference.node.cpu.budget import NICE
from swarm_consensus.msg import Decision

FILE = """\
swarm: small
robots: [a]
storage: {folder: state}
inference:
- {name: front, subject: colour/front, model: slow.onnx, topic: front}
- {name: back, subject: colour/back, model: slow.onnx, topic: back}
subjects:
  colour: {labels: [red, green, blue], confidence: 0.4, expires_after: 0}
"""
SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']
WITHOUT_ROS = """\
import sys
sys.modules['rclpy'] = sys.modules['numpy'] = None
from swarm_consensus.cli.main import main
sys.exit(main())
"""


class Cameras(NodeProbe):
    """Shows images of one colour, with a sensor's noise."""

    def __init__(self):
        super().__init__('/a')
        self._publishers = {name: self.publisher(Image, name) for name in ('front', 'back')}
        self._decisions = self.collect(Decision, 'decision', LATCHED)
        self._diagnostics = self.collect(DiagnosticArray, '/diagnostics', 100)
        self._noise = np.random.default_rng(1)

    def show_until(self, condition, **channels):
        def show():
            stamp = self.node.get_clock().now().to_msg()
            for name, publisher in self._publishers.items():
                pixels = self._noise.integers(0, 4, (16, 16, 3), np.uint8)
                pixels[..., channels[name]] += 250
                image = Image(width=16, height=16, step=48, encoding='rgb8', data=pixels.tobytes())
                image.header.stamp = stamp
                publisher.publish(image)
            self.turn(0.05)
            return condition()

        self.wait_for(show)

    def answers(self):
        return {each.subject.removeprefix('colour/'): each.choice for each in self._decisions}

    def skipping_nodes(self):
        statuses = (status for array in self._diagnostics for status in array.status)
        pairs = ((status.name, pair) for status in statuses for pair in status.values)
        return {name for name, pair in pairs if pair.key == 'unchanged' and int(pair.value) > 5}


def test_cameras_share_a_process_and_skip_unchanged_images(processes, tmp_path, ros_environment):
    model = mean_colour_model(tmp_path / 'model.onnx', [1, 3, 16, 16])
    with_ballast(model, tmp_path / 'slow.onnx', loops=10_000)
    (tmp_path / 'swarm.yaml').write_text(FILE)
    command = [*SWARM, 'up', str(tmp_path / 'swarm.yaml'), '--stop-timeout', str(WAIT_S)]
    swarm = processes.start(command, name='swarm up')
    swarm.wait_for_output('ready after')
    started = {
        x: int(pid) for x, pid in re.findall(r'a/(\w+) started, process (\d+)', swarm.output)
    }
    assert started['front'] == started['back'] != started['consensus_node']
    assert os.getpriority(os.PRIO_PROCESS, started['front']) >= NICE

    with Cameras() as cameras:
        cameras.show_until(lambda: len(cameras.skipping_nodes()) == 2, front=0, back=2)
        wanted = {'front': 'green', 'back': 'blue'}
        cameras.show_until(lambda: cameras.answers() == wanted, front=1, back=2)

    def decide_without_ros():
        ask = [sys.executable, '-c', WITHOUT_ROS, 'decide', 'colour/front']
        return subprocess.run(ask, capture_output=True, text=True, env=processes.environment)

    # A robot that responds late is asked through ROS, which fails here.
    done = wait_until(decide_without_ros, lambda each: each.returncode == 0)
    assert done.stdout.startswith('colour/front: DECIDED green')
    assert done.stderr == 'asking a; --robot chooses another\n'
    assert swarm.interrupt() == 0
    assert swarm.output.count('ended (exit code 0)') == 4
