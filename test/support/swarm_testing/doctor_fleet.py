"""Real robots with faults, for the tests of `swarm doctor`."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
import subprocess
import time
from typing import Any

import numpy as np
import pytest

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.processes.node_commands import node_commands
from swarm_consensus.core.settings.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_testing.commands import swarm
from swarm_testing.doctor import DoctorOutput, doctor
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import linear_model
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.swarm_processes import IN_CONTACT

SUBJECTS = 'subjects: {sign: {labels: [stop, go]}}\n'


class Fleet:
    """Robots of a swarm.yaml, each of which may have a fault."""

    def __init__(self, processes: ProcessGroup, directory: Path) -> None:
        self._processes, self.directory = processes, directory
        self.file = directory / 'swarm.yaml'
        self.storage = directory / 'storage'
        self.nodes: dict[str, Process] = {}

    def write(
        self, robots: int | str, more: str = SUBJECTS, network: str = 'transport: udp'
    ) -> None:
        self.storage.mkdir(exist_ok=True)
        self.file.write_text(
            f'swarm: ward\nrobots: {robots}\nstorage: {{folder: storage}}\n'
            f'network: {{{network}}}\n{more}'
        )

    def model(self, weight: float = 1.0, name: str = 'm.onnx') -> None:
        weights = np.full((12, 2), weight, np.float32)
        linear_model(self.directory / name, [1, 3, 2, 2], weights)

    def start(
        self,
        *numbers: int,
        patch: str = '',
        mount: str = '',
        environment: dict[str, str] | None = None,
        use_sim_time: bool = False,
    ) -> None:
        """
        Start robots with the current file.

        :param patch: Python code to run in each node first.
        :param mount: arguments of a `mount` that only the nodes see.
        """
        for robot in (f'robot_{number}' for number in numbers):
            specs = compose(load_swarm(self.file), robot, use_sim_time=use_sim_time)
            for command in node_commands(specs, self.directory):
                python, _, module, *rest = words = list(command.arguments)
                if module.endswith('.consensus_node'):
                    # All releases have this module.
                    words[2] = 'swarm_consensus.nodes.consensus_node'
                if patch:
                    run = f'import runpy; runpy.run_module({module!r}, run_name="__main__")'
                    words = [python, '-c', f'{patch}\n{run}', *rest]
                if mount:
                    words = [*_mounted(mount), *words]
                variables = {**(self._processes.environment or {}), **command.environment}
                self.nodes[command.label] = self._processes.start(
                    words, command.label, variables | (environment or {})
                )

    def wait(self) -> None:
        for label, process in self.nodes.items():
            if label.endswith('/consensus_node'):
                process.wait_for_output(IN_CONTACT)

    def put(self) -> None:
        words = ('kv', 'put', 'goal', 'dock', '--robot', 'robot_1', '--timeout', str(WAIT_S))
        assert swarm(*words)[0] == 0

    def only(self, code: str, holds: Callable[[Finding], object] = bool) -> Finding:
        """Return the one finding of the doctor, once the fault has shown."""
        result = until(lambda x: x.codes == [code] and holds(x.findings[0]), self.file)
        return result.findings[0]


def _mounted(arguments: str) -> list[str]:
    prefix = ['unshare', '--mount', 'sh', '-c', f'mount {arguments} && exec "$@"', 'sh']
    if subprocess.run([*prefix, 'true'], capture_output=True).returncode:
        pytest.skip('a mount namespace needs root')
    return prefix


def until(holds: Callable[[DoctorOutput], object], *words: Any, **options: Any) -> DoctorOutput:
    """Repeat the doctor: on a loaded machine, nodes start late and elections happen."""
    deadline, timeout_s = time.monotonic() + WAIT_S, 11.0
    while not holds(result := doctor(*words, f'--timeout={timeout_s}', **options)):
        assert time.monotonic() < deadline, (result.findings, result.unexamined)
        timeout_s = min(2 * timeout_s, WAIT_S / 4)
    return result


def meanwhile(probe: NodeProbe, publish: Callable[[], object], work: Callable[[], Any]) -> Any:
    """Return the result of `work`, and publish ten times a second until then."""
    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(work)
        while not result.done():
            publish()
            probe.turn(0.1)
        return result.result()


def healthy(robots: int) -> Callable[[DoctorOutput], bool]:
    def holds(result: DoctorOutput) -> bool:
        gaps = [line for line in result.unexamined if line.startswith(('the clock', 'the sensors'))]
        return len(result.heard) == robots and not result.findings and not gaps

    return holds
