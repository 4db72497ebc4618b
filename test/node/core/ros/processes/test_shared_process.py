"""`processes: {shared: true}`: inference_node in the process of consensus_node."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
import os
from pathlib import Path
import re
import signal
import sys

from diagnostic_msgs.msg import DiagnosticStatus
import pytest
from sensor_msgs.msg import Image
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.swarm_probe import LATCHED

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.ros.processes.supervision import Patience, ProcessEvent, Respawn
from swarm_consensus.core.ros.processes.supervisor import Supervisor
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.msg import Decision

FILE = """\
swarm: small
robots: [a]
processes: {shared: true}
storage: {folder: state}
consensus: {name_probe: 0.0}
topics: {decision: answer}
inference:
- {subject: colour, subject_from: frame_id, model: model.onnx, topic: eye, input_timeout: 1.0}
subjects:
  colour: {labels: [red, green, blue]}
"""
# Runs the process with a faulty inference_node: an image's frame_id makes it raise or hang.
FAULTY = """\
import sys
from swarm_consensus.core.ros.node.shared_process import main
from swarm_consensus.inference.node.inference_node import InferenceNode
process = InferenceNode.process
def faulty(node, arrival):
    assert arrival.frame_id != 'fail'
    while arrival.frame_id == 'hang':
        pass
    process(node, arrival)
InferenceNode.process = faulty
sys.exit(main())
"""


@pytest.fixture
def file(tmp_path: Path) -> Path:
    mean_colour_model(tmp_path / 'model.onnx', [1, 3, 2, 2])
    (tmp_path / 'swarm.yaml').write_text(FILE)
    return tmp_path / 'swarm.yaml'


class Camera(NodeProbe):
    """Shows red images to the robot."""

    def __init__(self) -> None:
        super().__init__('/a')
        self._images = self.publisher(Image, 'eye')
        # A restarted robot may decide before it has matched this subscription.
        self._decisions = self.collect(Decision, 'answer', LATCHED)

    def show(self, name: str) -> None:
        image = Image(width=2, height=2, step=6, encoding='rgb8', data=[255, 0, 0] * 4)
        image.header.frame_id = name
        self._images.publish(image)
        self.turn(0.05)

    def decided(self, name: str) -> bool:
        self.show(name)
        return any((x.subject, x.choice) == (f'colour/{name}', 'red') for x in self._decisions)


@pytest.fixture
def camera(ros_environment: dict[str, str]) -> Iterator[Camera]:
    with Camera() as probe:
        yield probe


def up(processes: ProcessGroup, file: Path, *arguments: str) -> Process:
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'up', str(file), *arguments]
    return processes.start([*command, '--stop-timeout', str(WAIT_S)], name='swarm up')


def test_nodes_in_one_process_keep_their_names_parameters_logs_and_restarts(
    processes: ProcessGroup, file: Path, camera: Camera
) -> None:
    swarm = up(processes, file)
    swarm.wait_for_output('ready after')
    started = dict(re.findall(r'a/(\w+) started, process (\d+)', swarm.output))
    assert started['consensus_node'] == started['inference_node']
    assert swarm.wait_for_output('a/inference_node | [INFO] model.onnx').endswith(' a run')
    swarm.wait_for_output('a/consensus_node | [INFO] a leads')
    assert camera.get_parameter('inference_node', 'topic') == 'eye'
    assert camera.get_parameter('consensus_node', 'swarm') == 'small'
    camera.wait_for(lambda: camera.decided('first'))
    os.kill(int(started['consensus_node']), signal.SIGKILL)
    for node in started:
        swarm.wait_for_output(f'a/{node} died (SIGKILL); restart in 0.5 s')
    camera.wait_for(lambda: camera.decided('second'))
    assert swarm.interrupt() == 0
    assert swarm.output.count('_node ended (exit code 0)') == 2


@pytest.mark.soak
def test_invalid_model_is_reported_and_consensus_node_keeps_running(
    processes: ProcessGroup, file: Path
) -> None:
    file.with_name('model.onnx').write_text('no model')
    swarm = up(processes, file, '--log-level', 'fatal')
    line = swarm.wait_for_output('a/inference_node not restarted, fix its configuration')
    assert 'model.onnx' in line
    swarm.wait_for_output('not ready: a/inference_node has ended')
    assert swarm.interrupt() == 1
    assert swarm.output.count('ended (exit code 0)') == 1
    assert not re.search(r'ready after|\[(INFO|ERROR)\]', swarm.output)


def test_a_failing_or_hanging_model_is_reported_and_does_not_stop_consensus_node(
    file: Path, camera: Camera
) -> None:
    (command,) = node_commands(compose(load_swarm(file)), file.parent)
    command = replace(command, arguments=(sys.executable, '-c', FAULTY, *command.arguments[3:]))
    events: list[ProcessEvent] = []
    lines: list[tuple[str, str]] = []
    statuses = camera.collect(DiagnosticStatus, 'inference_status')

    def texts(node: str) -> list[str]:
        return [event.text.partition(',')[0] for event in events if event.label == f'a/{node}']

    def after(name: str, holds: object) -> bool:
        camera.show(name)
        return bool(holds)

    with Supervisor(
        [command],
        respawn=Respawn(),
        patience=Patience.lasting(WAIT_S),
        on_line=lambda label, line: lines.append((label, line)),
        on_event=events.append,
    ) as supervisor:
        supervisor.start()
        camera.wait_for(lambda: after('fail', len(texts('inference_node')) > 1))
        camera.wait_for(lambda: camera.decided('first'))
        assert texts('inference_node')[1:3] == [
            'died (AssertionError); restart in 0.5 s',
            'started',
        ]
        assert ('a/inference_node', 'AssertionError') in lines
        camera.wait_for(lambda: after('hang', any('one frame' in x.message for x in statuses)))
        assert camera.state('consensus_node') == 'active'
    assert texts('consensus_node') == ['started', 'ended (exit code 0)']
    assert any('still busy' in line for _, line in lines)
