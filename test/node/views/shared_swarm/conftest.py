"""
Runs the swarm of this directory.

The tests share it in any order, so each proposes its own subject and choice. Only test_bag.py
publishes beliefs.
"""

from __future__ import annotations

from collections.abc import Iterator
import os

import pytest
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes


@pytest.fixture(scope='package')
def swarm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RobotProcesses]:
    """Three robots."""
    with shared_processes(tmp_path_factory.mktemp('views')) as group:
        robots = RobotProcesses(group, 3)
        robots.start_all()
        yield robots


@pytest.fixture
def processes(swarm: RobotProcesses) -> Iterator[ProcessGroup]:
    """A group for the views of one test, in the domain of the swarm."""
    group = ProcessGroup(dict(os.environ))
    yield group
    # A killed node would stay in the ROS graph of the next test until its lease expires.
    group.end()
    print(group.report())
