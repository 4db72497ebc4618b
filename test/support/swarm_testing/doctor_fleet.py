"""Real robots with faults, for the tests of `swarm doctor`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cached_property, partial
from pathlib import Path
import subprocess
import time
from typing import Any

import numpy as np
import pytest

from swarm_testing.commands import swarm
from swarm_testing.doctor import DoctorOutput, doctor
from swarm_testing.doctor_recorder import ViewRecorder
from swarm_testing.doctor_verdict import FaultNotShown, Verdict, require
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import linear_model
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import RobotProcesses

SUBJECTS = 'subjects: {sign: {labels: [stop, go]}}\n'


class Fleet:
    """Robots of a swarm.yaml, each of which may have a fault."""

    def __init__(self, processes: ProcessGroup, directory: Path) -> None:
        self._processes = processes
        self.directory = directory
        self.file = directory / 'swarm.yaml'
        self.storage = directory / 'storage'

    @cached_property
    def robots(self) -> RobotProcesses:
        """The processes of the robots; the file must exist."""
        return RobotProcesses.from_file(self._processes, self.file)

    @property
    def nodes(self) -> dict[str, Process]:
        return self.robots.nodes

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
        for number in numbers:
            self.robots.start(
                f'robot_{number}',
                {'use_sim_time': use_sim_time},
                environment,
                wrapper=_mounted(mount) if mount else (),
                patch=patch,
            )

    def wait(self) -> None:
        self.robots.wait_for_quorum()

    def put(self) -> None:
        words = ('kv', 'put', 'goal', 'dock', '--robot', 'robot_1', '--timeout', str(WAIT_S))
        assert swarm(*words)[0] == 0

    def expect(
        self,
        verdict: Verdict,
        variant: str = '',
        *,
        words: Sequence[str | Path] | None = None,
        **options: Any,
    ) -> DoctorOutput:
        """
        Check a verdict on the first run of the doctor that shows the fault.

        :param words: the arguments of the command; None gives it the file.
        :param options: see `doctor`.
        """
        recorder = ViewRecorder(self.directory)
        run = partial(recorder.run, *([self.file] if words is None else words), **options)
        return _repeat(run, lambda output: recorder.check(output, verdict, variant))


def _mounted(arguments: str) -> list[str]:
    prefix = ['unshare', '--mount', 'sh', '-c', f'mount {arguments} && exec "$@"', 'sh']
    if subprocess.run([*prefix, 'true'], capture_output=True).returncode:
        pytest.skip('a mount namespace needs root')
    return prefix


def until(holds: Callable[[DoctorOutput], object], *words: Any, **options: Any) -> DoctorOutput:
    """Repeat the doctor until its output meets a condition."""
    return _repeat(partial(doctor, *words, **options), lambda x: require(holds(x), x))


def _repeat(
    run: Callable[[str], DoctorOutput], check: Callable[[DoctorOutput], None]
) -> DoctorOutput:
    """Repeat the doctor: on a loaded machine, nodes start late and elections happen."""
    deadline = time.monotonic() + WAIT_S
    timeout_s = 11.0
    while True:
        output = run(f'--timeout={timeout_s}')
        try:
            check(output)
        except FaultNotShown:
            if time.monotonic() >= deadline:
                raise
            timeout_s = min(2 * timeout_s, WAIT_S / 4)
        else:
            return output


def meanwhile(probe: NodeProbe, publish: Callable[[], object], work: Callable[[], Any]) -> Any:
    """Return the result of `work`, and publish ten times a second until then."""
    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(work)
        while not result.done():
            publish()
            probe.turn(0.1)
        return result.result()
