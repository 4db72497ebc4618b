"""
The files in which `swarm up` keeps its recent output.

The log files of ROS lack what matters after a crash: tracebacks, and how a process ended.
"""

from __future__ import annotations

from pathlib import Path

from swarm_consensus.core.ros.processes.ros_home import log_folder

BYTES_MAX = 1_000_000


def log_files(swarm: str) -> list[Path]:
    """Return the log files of a swarm on this machine; a robot's older file comes first."""
    files = _folder(swarm).glob('*.log*')
    return sorted(files, key=lambda path: (path.name.partition('.')[0], path.suffix == '.log'))


def _folder(swarm: str) -> Path:
    return log_folder() / f'swarm_{swarm}'


class LogFile:
    """`<name>.log`, which becomes `<name>.log.1` when it is full."""

    def __init__(self, swarm: str, name: str) -> None:
        self.path = _folder(swarm) / f'{name}.log'

    def write(self, line: str) -> None:
        """
        Append a line. The file is opened each time, so it may be deleted meanwhile.

        :raises OSError: the line cannot be written.
        """
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.open('ab') as file:
            file.write(f'{line}\n'.encode(errors='backslashreplace'))
            full = file.tell() >= BYTES_MAX
        if full:
            self.path.replace(f'{self.path}.1')
