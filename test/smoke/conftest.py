"""
The node tests of `make test`: a tour of the product, with real processes over real DDS.

Each directory has one swarm.yaml. Its robots start with the directory's first test and stop after
its last one. The tests share them in any order, so each uses keys and names of its own, and none
kills or reconfigures a robot. Tests that do belong in test/node.

A test may be a coroutine. The fixtures `robot_1` to `robot_3` are clients of those robots.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
import inspect

import pytest
from swarm_testing.node_fixtures import patient_clients, shared_output  # noqa: F401
from swarm_testing.patience import WAIT_S

from swarm_consensus.client import AsyncioSwarmClient, SwarmClient


@pytest.fixture(autouse=True)
def runner() -> Iterator[asyncio.Runner]:
    """The event loop of a test and of its clients."""
    with asyncio.Runner() as it:
        yield it


def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    """Run a test that is a coroutine, and leave the others to pytest."""
    test = pyfuncitem.obj
    if not inspect.iscoroutinefunction(test):
        return None
    fixtures = pyfuncitem.funcargs
    arguments = {name: fixtures[name] for name in inspect.signature(test).parameters}
    # The waits within the test expire first, since they report more than a cancellation does.
    fixtures['runner'].run(asyncio.wait_for(test(**arguments), 2 * WAIT_S))
    return True


@contextmanager
def connected(runner: asyncio.Runner, robot: str) -> Iterator[AsyncioSwarmClient]:
    """Do what `async with SwarmClient.connect(robot)` does, outside a coroutine."""
    connection = SwarmClient.connect(robot)
    client = runner.run(connection.__aenter__())
    try:
        yield client
    finally:
        runner.run(connection.__aexit__(None, None, None))


@pytest.fixture
def robot_1(runner: asyncio.Runner) -> Iterator[AsyncioSwarmClient]:
    """A client of robot_1."""
    with connected(runner, 'robot_1') as client:
        yield client


@pytest.fixture
def robot_2(runner: asyncio.Runner) -> Iterator[AsyncioSwarmClient]:
    """A client of robot_2."""
    with connected(runner, 'robot_2') as client:
        yield client


@pytest.fixture
def robot_3(runner: asyncio.Runner) -> Iterator[AsyncioSwarmClient]:
    """A client of robot_3."""
    with connected(runner, 'robot_3') as client:
        yield client
