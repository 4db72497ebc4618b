"""Starts the swarms of test/smoke, and runs commands against them."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
import shlex

from swarm_testing import commands
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes


@contextmanager
def ready_swarm(directory: Path, content: str) -> Iterator[RobotProcesses]:
    """
    Run the robots of a swarm.yaml in a domain of their own, which this process joins.

    :param directory: for swarm.yaml and the robots' storage.
    :param content: text of swarm.yaml.
    """
    with shared_processes(directory) as group:
        robots = RobotProcesses.from_text(group, directory, content)
        robots.start_all()
        wait_until_ready(robots)
        yield robots


def wait_until_ready(robots: RobotProcesses) -> None:
    """Wait until the robots have a quorum and accept the requests of every feature."""
    robots.wait_for_quorum()


def run_command(line: str, expected_code: int = 0) -> str:
    """Run a line such as `swarm kv list`; return its output, or its errors if it is to fail."""
    program, *words = shlex.split(line)
    assert program == 'swarm'
    code, output, errors = commands.swarm(*words, '--timeout', str(WAIT_S))
    assert code == expected_code, f'{line}: exit code {code}\n{output}{errors}'
    return errors if code else output
