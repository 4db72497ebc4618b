"""Benchmark robots as real processes on loopback, in a private ROS domain."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
import os
from pathlib import Path
import signal
import subprocess
import sys
import tempfile
from types import TracebackType

from bench.clusters import wait_or_kill
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.core.ros.processes.middleware import FASTDDS_PROFILES, environment, files
from swarm_consensus.core.settings.network_parameters import NetworkSettings


@contextmanager
def loopback(hears_itself: bool = False, robots: int = 3) -> Iterator[Path]:
    """
    Put this process and its children into a private domain on loopback.

    :param hears_itself: same setting as in `swarm up`; False for consensus_nodes without missions.
    :param robots: number of robots that will run.
    :returns: a temporary directory for state and logs, removed on exit.
    """
    with reserve_domain_id() as domain, tempfile.TemporaryDirectory(prefix='swarm_bench_') as name:
        folder = Path(name)
        network = NetworkSettings(domain, 'localhost', (), '', 'default', 'default')
        for variable in FASTDDS_PROFILES:
            os.environ.pop(variable, None)
        for variable, text in files(network, hears_itself, robots).items():
            profile = folder / f'{variable.lower()}.xml'
            profile.write_text(text)
            os.environ[variable] = str(profile)
        os.environ.update(
            environment(network),
            XDG_STATE_HOME=str(folder / 'state'),
            ROS_LOG_DIR=str(folder / 'log'),
        )
        yield folder


class Robots:
    """
    Consensus nodes as processes.

    :param count: number of robots, named robot_1, robot_2 and so on.
    :param parameters: additional parameters for every consensus_node.
    """

    def __init__(self, count: int, parameters: Mapping[str, str]) -> None:
        self.names = [f'robot_{n + 1}' for n in range(count)]
        self._processes: list[subprocess.Popen[bytes]] = []
        everybody = '[' + ','.join(self.names) + ']'
        for name in self.names:
            settings = {
                'swarm': 'bench',
                'robot': name,
                'robots': everybody,
                'name_probe': '0.0',
                **parameters,
            }
            arguments = ['--ros-args', '-r', f'__ns:=/{name}', '--log-level', 'warn']
            for key, value in settings.items():
                arguments += ['-p', f'{key}:={value}']
            self.start('swarm_consensus.core.ros.node.consensus_node', arguments)

    def start(self, module: str, arguments: Sequence[str]) -> subprocess.Popen[bytes]:
        """Start one more process of this swarm."""
        process = subprocess.Popen([sys.executable, '-m', module, *arguments])
        self._processes.append(process)
        return process

    @property
    def pids(self) -> list[int]:
        """Process IDs in start order."""
        return [process.pid for process in self._processes]

    def __enter__(self) -> Robots:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        for process in self._processes:
            process.send_signal(signal.SIGINT)
        for process in self._processes:
            wait_or_kill(process)
