"""Runs one robot with a detector while a source is played, without a swarm.yaml."""

from __future__ import annotations

from collections import deque
from contextlib import ExitStack
import os
from pathlib import Path
import tempfile
from typing import Self

import yaml

from swarm_consensus.cli._feed.source import FeedError
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.ros.processes.supervision import ProcessEvent, ProcessEventKind
from swarm_consensus.core.ros.processes.supervisor import Supervisor
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm

LOG_LINES = 5
LOG_FORMAT = {'RCUTILS_COLORIZED_OUTPUT': '0', 'RCUTILS_CONSOLE_OUTPUT_FORMAT': '{message}'}
ADVICE = 'to give a model labels or other settings, run it with `swarm up` (docs/detectors.md)'


class LocalRobot:
    """
    Context manager that runs the robot's processes and removes their files on exit.

    :ivar name: name of the robot and its swarm; unique, to avoid disturbing other swarms.
    """

    def __init__(self, model: Path) -> None:
        if not model.is_file():
            raise FeedError(f'{model}: no such file; --model takes an ONNX detector')
        self.name = f'feed_{os.getpid()}'
        self._model = model.absolute()
        self._log: dict[str, deque[str]] = {}
        self._failure = ''

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='swarm_')))
            # Images that wait for a slow detector must not be reported as missing.
            detector = {'task': 'detection', 'model': str(self._model), 'input_timeout': 0.0}
            # This computer is no robot, and its user waits for the video.
            detector['cpu_share'] = 1.0
            settings = {
                'swarm': self.name,
                'robots': [self.name],
                'inference': [detector],
                'storage': {'folder': str(directory / 'state')},
            }
            (directory / 'swarm.yaml').write_text(yaml.safe_dump(settings))
            try:
                specs = compose(load_swarm(directory / 'swarm.yaml'))
            except SwarmFileError as error:
                raise FeedError(f'{error}\n{ADVICE}') from error
            commands = node_commands(specs, directory, environment=LOG_FORMAT)
            supervisor = Supervisor(commands, on_line=self._on_line, on_event=self._on_event)
            stack.enter_context(supervisor).start()
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def check(self) -> None:
        """Raise FeedError if one of the robot's nodes has exited."""
        if self._failure:
            raise FeedError(self._failure)

    def _on_line(self, label: str, line: str) -> None:
        self._log.setdefault(label, deque(maxlen=LOG_LINES)).append(line)

    def _on_event(self, event: ProcessEvent) -> None:
        if event.kind in (ProcessEventKind.FAILED, ProcessEventKind.DIED):
            lines = [f'{event.label} has ended:', *self._log.get(event.label, ()), ADVICE]
            self._failure = '\n'.join(lines)
