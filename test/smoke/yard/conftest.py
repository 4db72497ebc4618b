"""Runs the swarm of this directory, and a station for it."""

from __future__ import annotations

from collections.abc import Iterator
import os
from pathlib import Path
import sys

import pytest
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import RobotProcesses, names
from swarm_testing.smoke_swarms import wait_until_ready
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.core.ros.processes.domains import reserve_domain_id


@pytest.fixture(scope='package')
def swarm_file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The swarm.yaml of the running robots. Their keys are in `keys` beside it."""
    return tmp_path_factory.mktemp('yard') / 'swarm.yaml'


@pytest.fixture(scope='package')
def group(swarm_file: Path) -> Iterator[ProcessGroup]:
    """The processes of the robots and the stations."""
    with shared_processes(swarm_file.parent) as processes:
        yield processes


@pytest.fixture(scope='package', autouse=True)
def swarm(group: ProcessGroup, swarm_file: Path) -> RobotProcesses:
    """The two robots."""
    content = Path(__file__).with_name('swarm.yaml').read_text()
    # A station has another domain in its environment, so the file must name that of the link.
    network = f'link: private, domain_id: {os.environ["ROS_DOMAIN_ID"]}'
    content = content.replace('link: private', network)
    content += write_keys_section(swarm_file.parent, 'yard', names(2))
    robots = RobotProcesses.from_text(group, swarm_file.parent, content)
    robots.start_all()
    wait_until_ready(robots)
    return robots


@pytest.fixture(scope='package')
def laptop_domain() -> Iterator[int]:
    """The ROS domain of the operator's laptop, in which no robot is."""
    with reserve_domain_id() as domain:
        yield domain


@pytest.fixture(scope='package')
def station(
    swarm: RobotProcesses, group: ProcessGroup, swarm_file: Path, laptop_domain: int
) -> Iterator[Process]:
    """The station on the laptop, which has the key of the operator."""
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'station', str(swarm_file)]
    process = group.start([*command, '--name', OPERATOR, '--domain', str(laptop_domain)], 'station')
    process.wait_for_output(f'mirrors {", ".join(swarm.names)}')
    yield process
    assert process.interrupt() == 0
    assert 'Traceback' not in process.output
