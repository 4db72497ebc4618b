"""A swarm for tests that need no more than three robots."""

from __future__ import annotations

from collections.abc import Iterator
import inspect
import math

import pytest
from swarm_testing.client_attributes import attribute_classes
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe
from swarm_testing.swarm_processes import SHARED

from swarm_consensus.client import AsyncioSwarmClient, SwarmClient

# To find a robot, and for its answer.
LIMITS = ('timeout', 'begin_timeout', 'discovery_timeout')


@pytest.fixture(scope='module', autouse=True)
def patient_clients() -> Iterator[None]:
    """Calls of the Python client that name no timeout wait as long as tests do for all else."""
    features = [methods for methods, _ in attribute_classes().values()]
    with pytest.MonkeyPatch.context() as patch:
        for kind in (SwarmClient, AsyncioSwarmClient, *features):
            for _, method in inspect.getmembers(kind, inspect.isfunction):
                given = method.__kwdefaults__ or {}
                finite = [name for name in LIMITS if math.isfinite(given.get(name, math.inf))]
                longer = given | dict.fromkeys(finite, WAIT_S)
                patch.setattr(method, '__kwdefaults__', longer or None)
        yield


@pytest.fixture(autouse=True)
def shared_output() -> Iterator[None]:
    """A test that fails shows what the robots of its module have printed."""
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
    """Who listens to the robots of `swarm`, which are ready."""
    with SwarmProbe(swarm.names) as it:
        it.wait_until_ready()
        yield it
