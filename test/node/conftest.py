"""Fixtures that provide a swarm of three robots."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from swarm_testing.node_fixtures import patient_clients, shared_output  # noqa: F401
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe


@pytest.fixture
def swarm(processes: ProcessGroup) -> RobotProcesses:
    """Three robots."""
    robots = RobotProcesses(processes, 3)
    robots.start_all()
    return robots


@pytest.fixture
def probe(swarm: RobotProcesses) -> Iterator[SwarmProbe]:
    """A probe connected to the robots of `swarm`, once they are ready."""
    with SwarmProbe(swarm.names) as it:
        it.wait_until_ready()
        yield it
