"""Fixtures that provide a swarm of three robots."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from swarm_testing.client_paths import PATHS, only_path
from swarm_testing.patient import longer_defaults
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe
from swarm_testing.swarm_processes import SHARED


@pytest.fixture(scope='module', autouse=True)
def patient_clients() -> Iterator[None]:
    """Raise the default timeouts of the Python client to the tests' `WAIT_S`."""
    with pytest.MonkeyPatch.context() as patch:
        for method, defaults in longer_defaults():
            patch.setattr(method, '__kwdefaults__', defaults)
        yield


@pytest.fixture(scope='module', params=PATHS)
def client_path(request: pytest.FixtureRequest) -> str:
    """Each path of the client. Robots that a module shares depend on it, to start anew."""
    path: str = request.param
    return path


@pytest.fixture
def each_path(client_path: str) -> Iterator[None]:
    """Run a test on the local channel and on the services; test/long_tests.txt has the latter."""
    with only_path(client_path):
        yield


@pytest.fixture(autouse=True)
def shared_output() -> Iterator[None]:
    """Print the output of the module's shared robots when a test fails."""
    yield
    for group in SHARED:
        print(group.report())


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
