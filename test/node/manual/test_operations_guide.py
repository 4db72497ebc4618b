"""
Runs the commands of docs/operations.md on three robots and a laptop, each with its own network
namespace and directory. No systemd runs here, so the test starts the command of each unit itself.
"""

from __future__ import annotations

from contextlib import chdir
from pathlib import Path
import re
import shlex
import shutil
import sys
import time

import numpy as np
from PIL import Image
import pytest
from swarm_testing.fleet import on_hosts
from swarm_testing.manual import examples
from swarm_testing.namespaces import Namespaces
from swarm_testing.onnx_models import linear_model
from swarm_testing.patience import WAIT_S
import yaml

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.swarm_file import load_swarm

GUIDE = Path(__file__).resolve().parents[3] / 'docs' / 'operations.md'
ROBOTS = ('robot_1', 'robot_2', 'robot_3')
LAPTOP = 'the laptop'
MACHINES = (*ROBOTS, LAPTOP)
# An operator repeats these until the robots have started.
REPEATED = ('swarm doctor', 'swarm kv', 'curl')
CAMERA = """
import sys, time, rclpy
from sensor_msgs.msg import Image
rclpy.init()
node = rclpy.create_node('camera', namespace=sys.argv[1])
publisher = node.create_publisher(Image, 'camera/image_raw', 1)
while True:
    image = Image(height=8, width=8, encoding='rgb8', step=24, data=bytes([255, 0, 0]) * 64)
    image.header.stamp = node.get_clock().now().to_msg()
    publisher.publish(image)
    time.sleep(0.2)
"""


class Depot:
    def __init__(self, processes, hosts, root):
        self.processes, self.hosts, self.root = processes, hosts, root
        self.blocks = []
        self.services = {}
        self.key = ''
        for machine in MACHINES:
            self.directory(machine).mkdir(parents=True)

    def directory(self, machine):
        return self.root / machine / 'depot'

    def start(self, machine, command, variables=()):
        home = self.root / machine
        environment = {
            **self.processes.environment,
            'XDG_STATE_HOME': str(home / 'state'),
            'ROS_LOG_DIR': str(home / 'log'),
            **dict(variables),
        }
        with self.hosts.entered(MACHINES.index(machine)), chdir(self.directory(machine)):
            name = f'{machine}: {shlex.join(command)}'[:99]
            return self.processes.start(command, name, environment)

    def copy(self, *names, to=ROBOTS):
        for robot in to:
            for name in (each.format(robot) for each in names):
                target = self.directory(robot) / name
                target.parent.mkdir(exist_ok=True)
                shutil.copy(self.directory(LAPTOP) / name, target)

    def edit(self, machine, change):
        file = self.directory(machine) / 'swarm.yaml'
        content = yaml.safe_load(file.read_text())
        change(content)
        file.write_text(yaml.safe_dump(content))

    def follow(self):
        """Run the next block of the guide, and return the output of its last command."""
        where, *lines = self.blocks.pop(0).splitlines()
        where = where.removeprefix('# On ')
        outputs = [
            self.run(machine, line.replace('$ROBOT', machine).replace('$KEY', self.key))
            for machine in (ROBOTS if where == 'each robot' else [where])
            for line in lines
        ]
        return outputs[-1]

    def run(self, machine, line):
        words = shlex.split(line)
        if words[:2] == ['sudo', 'systemctl']:
            return self.systemctl(machine, words[2], words[-1])
        if words[:3] == ['swarm', 'service', 'install']:
            words += ['--output', 'units']
        if words[:2] == ['swarm', 'doctor']:
            words += ['--timeout', '60']  # for a busy machine
        if words[0] == 'swarm':
            words[:1] = sys.executable, '-m', 'swarm_consensus.cli.main'
        deadline = time.monotonic() + WAIT_S
        while (process := self.start(machine, words)).wait():
            assert line.startswith(REPEATED) and time.monotonic() < deadline, process.output
        return process.output

    def systemctl(self, machine, action, unit):
        assert action in ('daemon-reload', 'enable', 'start', 'restart', 'stop')
        if action in ('stop', 'restart'):
            self.stop(machine)
        if action in ('enable', 'start', 'restart'):
            text = (self.directory(machine) / 'units' / f'{unit}.service').read_text()
            command = shlex.split(re.search('^ExecStart=(.*)', text, re.MULTILINE)[1])
            command[0] = command[0].removeprefix(':')
            self.services[machine] = self.start(machine, command)
            self.services[machine].wait_for_output('consensus_node started')
        return ''

    def stop(self, robot):
        service = self.services.pop(robot)
        service.ask_to_end()
        assert service.wait() == 0, service.output

    def start_cameras(self):
        for robot in ROBOTS:
            swarm = load_swarm(self.directory(robot) / 'swarm.yaml', robots=[robot])
            graph = node_commands(compose(swarm, robot), self.root / robot)[0].environment
            self.start(robot, [sys.executable, '-c', CAMERA, robot], graph)


def write_model(path, scale):
    weights = np.zeros((3, 64, 2), np.float32)
    weights[0, :, 0] = weights[1, :, 1] = scale
    linear_model(path, [1, 3, 8, 8], weights.reshape(-1, 2))


def set_up(depot):
    laptop = depot.directory(LAPTOP)
    write_model(laptop / 'sign.onnx', 0.1)
    depot.follow()
    depot.copy('swarm.yaml', 'sign.onnx', 'keys/public.yaml', 'keys/{}.key')
    for robot in ROBOTS:
        (laptop / 'keys' / f'{robot}.key').unlink()
    depot.start_cameras()
    depot.follow()
    depot.follow()


def change_file_and_monitor(depot):
    (added,) = examples(GUIDE, 'yaml')
    depot.edit(LAPTOP, lambda content: content.update(yaml.safe_load(added)))
    depot.copy('swarm.yaml')
    assert 'north' in depot.follow()
    depot.follow()
    assert (depot.directory('robot_1') / 'monitoring' / 'alerts.yml').is_file()


def roll_out_model(depot):
    laptop = depot.directory(LAPTOP)
    write_model(laptop / 'sign2.onnx', 0.2)
    Image.new('RGB', (8, 8), 'red').save(laptop / 'stop.png')
    depot.edit(LAPTOP, lambda content: content['inference'][0].update(model='sign2.onnx'))
    depot.copy('swarm.yaml', 'sign2.onnx', 'stop.png')
    assert 'north' in depot.follow()


def back_up(depot):
    archive = depot.follow()
    assert all(robot in archive for robot in ROBOTS)


def update(depot):
    assert 'north' in depot.follow()


def replace_robot(depot):
    depot.stop('robot_3')
    shutil.rmtree(depot.root / 'robot_3' / 'state')
    (depot.directory('robot_3') / 'keys' / 'robot_3.key').unlink()
    depot.key = re.search('[0-9a-f]{64}', depot.follow())[0]
    depot.follow()
    member = {'robot_3': {'key': depot.key, 'role': 'robot'}}
    depot.edit(LAPTOP, lambda content: content['members'].update(member))
    depot.copy('swarm.yaml')
    assert 'north' in depot.follow()
    depot.copy('swarm.yaml')


def recover(depot):
    """Recover from a survivor, and then from the backup."""
    depot.stop('robot_2')
    depot.stop('robot_3')
    assert 'north' in depot.follow()
    depot.stop('robot_1')
    for robot in ROBOTS:
        shutil.rmtree(depot.root / robot / 'state')
    depot.copy('depot.tar')
    depot.follow()
    depot.follow()


# Each procedure of the guide, in order, and how many shell code blocks it has.
PROCEDURES = {
    set_up: 3,
    change_file_and_monitor: 2,
    roll_out_model: 1,
    back_up: 1,
    update: 1,
    replace_robot: 3,
    recover: 3,
}


@pytest.mark.soak
def test_the_commands_of_the_guide_work_in_order(processes, tmp_path):
    blocks = examples(GUIDE, 'sh')
    assert len(blocks) == sum(PROCEDURES.values())
    with on_hosts(processes, Namespaces(len(MACHINES))) as hosts:
        depot = Depot(processes, hosts, tmp_path)
        for procedure, count in PROCEDURES.items():
            depot.blocks = [blocks.pop(0) for _ in range(count)]
            procedure(depot)
            assert not depot.blocks
