"""Runs the swarm of this directory."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from swarm_testing.monitoring import free_ports
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import ready_swarm
from swarm_testing.swarm_probe import SwarmProbe


@pytest.fixture(scope='package')
def swarm_file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The swarm.yaml of the running robots."""
    return tmp_path_factory.mktemp('depot') / 'swarm.yaml'


@pytest.fixture(scope='package')
def metrics_port() -> int:
    """The metrics port of robot_1. The other robots have the next ones."""
    return free_ports(3)


@pytest.fixture(scope='package', autouse=True)
def swarm(swarm_file: Path, metrics_port: int) -> Iterator[RobotProcesses]:
    """The three robots."""
    content = Path(__file__).with_name('swarm.yaml').read_text()
    content += f'metrics: {{first_port: {metrics_port}}}\n'
    with ready_swarm(swarm_file.parent, content) as robots:
        yield robots


@pytest.fixture
def probe(swarm: RobotProcesses) -> Iterator[SwarmProbe]:
    """A plain ROS node that uses the robots' topics and services."""
    with SwarmProbe(swarm.names) as it:
        it.wait_until_ready()
        yield it
