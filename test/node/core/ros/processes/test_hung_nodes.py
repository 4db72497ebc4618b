"""Real nodes that hang are replaced, and those that are only slow or idle are not."""

from __future__ import annotations

from dataclasses import replace
import os
from pathlib import Path
import queue
import re
import signal
import sys

import pytest
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import ProcessGroup

from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.ros.processes.supervision import Patience, Phase, ProcessEvent, Respawn
from swarm_consensus.core.ros.processes.supervisor import Supervisor
from swarm_consensus.core.settings.swarm_file import load_swarm

FILE = """\
swarm: hung
robots: [a]
storage: {folder: state}
consensus: {name_probe: 0.0}
"""
SHARED = """\
processes: {shared: true, hang_timeout: 3 s}
inference: [{subject: colour, model: model.onnx}]
subjects: {colour: {labels: [red, green, blue]}}
"""
# Runs the shared process. At its first start, the model loads for twice the timeout with the GIL
# held, and then the runtime deadlocks. At the second, the executor of inference_node does.
FAULTY = """\
import ctypes, pathlib, sys, threading
import onnxruntime
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.node.shared_process import main
from swarm_consensus.inference.node.inference_node import InferenceNode
def deadlock(*_):
    threading.Event().wait()
session = onnxruntime.InferenceSession
def load_slowly(*arguments, **options):
    ctypes.PyDLL(None).sleep(6)
    print('loaded', flush=True)
    Driver._take_inputs = deadlock
    return session(*arguments, **options)
marker = pathlib.Path(sys.argv[1]).with_name('started')
if marker.exists():
    InferenceNode._publish_diagnostics = deadlock
else:
    onnxruntime.InferenceSession = load_slowly
    marker.touch()
sys.exit(main())
"""
FROZEN = """\
import ctypes
from swarm_consensus.core.ros.processes.progress import PROGRESS
def freeze():
    while True:
        ctypes.PyDLL(None).pause()
PROGRESS.connect()
with PROGRESS.watching('main', lambda: 0):
    freeze()
"""


def test_a_hang_with_the_gil_prints_stacks_and_a_process_without_reports_stays() -> None:
    commands = [
        ProcessCommand(label, 'a', (sys.executable, '-c', code), hang_timeout_s=1.0)
        for label, code in (('own', 'import signal; signal.pause()'), ('frozen', FROZEN))
    ]
    lines: list[str] = []
    with Supervisor(commands, on_line=lambda label, line: lines.append(line)) as supervisor:
        supervisor.start()
        assert supervisor.wait(lambda states: states['frozen'].phase is Phase.ENDED, WAIT_S)
        assert supervisor.states()['own'].phase is Phase.RUNNING
    assert any(line.endswith(' in freeze') for line in lines)


@pytest.mark.soak
def test_a_deadlocked_thread_restarts_the_process_and_a_loading_model_does_not(
    ros_environment: dict[str, str], tmp_path: Path
) -> None:
    mean_colour_model(tmp_path / 'model.onnx', [1, 3, 2, 2])
    (tmp_path / 'swarm.yaml').write_text(FILE + SHARED)
    # Without /clock, the simulated time stands still.
    specs = compose(load_swarm(tmp_path / 'swarm.yaml'), use_sim_time=True)
    (command,) = node_commands(specs, tmp_path)
    command = replace(command, arguments=(sys.executable, '-c', FAULTY, *command.arguments[3:]))
    deaths: queue.SimpleQueue[str] = queue.SimpleQueue()
    lines: list[str] = []

    def on_event(event: ProcessEvent) -> None:
        if event.label == command.label and event.text.startswith('died'):
            deaths.put(event.text)

    with Supervisor(
        [command],
        respawn=Respawn(),
        patience=Patience.lasting(WAIT_S),
        on_line=lambda label, line: lines.append(line),
        on_event=on_event,
    ) as supervisor:
        supervisor.start()
        assert 'in the runtime thread); restart' in deaths.get(timeout=WAIT_S)
        assert 'loaded' in lines
        assert any(line.endswith(' in deadlock') for line in lines)
        assert 'in the inference_node executor thread' in deaths.get(timeout=WAIT_S)
        supervisor.kill()


def test_a_stopped_relay_is_replaced_alone_and_a_stopped_node_is_replaced(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    file = tmp_path / 'swarm.yaml'
    file.write_text(FILE + 'processes: {hang_timeout: 3 s}\nnetwork: {link: private}\n')
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'up', str(file)]
    swarm = processes.start([*command, '--stop-timeout', str(WAIT_S)], name='swarm up')
    swarm.wait_for_output('ready after')

    def nodes() -> list[str]:
        return re.findall(r'consensus_node started, process (\d+)', swarm.output)

    (node,) = nodes()
    children = Path('/proc', node, 'task').glob('*/children')
    (relay,) = ' '.join(each.read_text() for each in children).split()
    os.kill(int(relay), signal.SIGSTOP)
    swarm.wait_for_output('its process hung: no progress for')
    assert nodes() == [node]

    os.kill(int(node), signal.SIGSTOP)
    swarm.wait_for_output('stopped by a signal); restart in 0.5 s')
    wait_until(lambda: len(nodes()) == 2)
    assert not Path('/proc', node).exists()
    assert swarm.interrupt() == 0
