"""The Python client while its robots stall, die and restart."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.client import AsyncioSwarmClient, Status, SwarmClient

YAML = """
swarm: client_test
robots: 3
# A leader stays in office on a busy machine.
consensus: {election_ticks: 100}
"""


@pytest.fixture
def swarm(processes: ProcessGroup, tmp_path: Path) -> RobotProcesses:
    """Three robots for a single test, which may kill them."""
    robots = RobotProcesses.from_text(processes, tmp_path / 'swarm', YAML)
    robots.start_all()
    robots.wait_for_quorum()
    return robots


def with_client(work: Callable[[AsyncioSwarmClient], Awaitable[Any]]) -> Any:
    """Run a coroutine function with a connected client in a new event loop."""

    async def main() -> Any:
        async with SwarmClient.connect('robot_1') as client:
            return await work(client)

    return asyncio.run(asyncio.wait_for(main(), WAIT_S))


async def answered(ask: Callable[[], Awaitable[Any]]) -> Any:
    """Retry a request that times out in the client, as can happen on a loaded machine."""
    return await until(ask, lambda answer: answer.status is not Status.UNKNOWN)


def test_requests_without_quorum_return_no_quorum_or_unknown(swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        kept = await client.propose('kept', 'yes')
        for robot in ('robot_2', 'robot_3'):
            swarm.kill([robot])
        while (await client.status()).has_quorum:
            await asyncio.sleep(0.2)
        proposed = await client.propose('lost', 'no', timeout=1.0)
        assert proposed.status in (Status.NO_QUORUM, Status.UNKNOWN) and proposed.reason
        read = await answered(lambda: client.read('kept', timeout=1.0))
        decided = await answered(lambda: client.decide('lost', timeout=1.0))
        assert read.status is decided.status is Status.NO_QUORUM
        at_once = await client.read('kept', linearizable=False)
        assert at_once.decision.index == kept.index
        swarm.start('robot_2')
        swarm.wait_for_quorum(['robot_2'])
        assert (await client.propose('again', 'yes', timeout=WAIT_S)).answered

    with_client(work)


async def retry_at_a_stalled_robot(client: AsyncioSwarmClient, swarm: RobotProcesses) -> None:
    await client.propose('warm', 'up')
    swarm['robot_1'].suspend()
    waiting = asyncio.create_task(client.propose('stalled', 'a', timeout=WAIT_S))
    await asyncio.sleep(2.5)  # By now the request has been retried twice.
    swarm['robot_1'].resume()
    assert (await waiting).answered
    await asyncio.sleep(0.5)
    log = (await client.read_log(timeout=WAIT_S)).raise_for_status()
    assert [each.subject for each in log.decisions].count('stalled') == 1


async def ask_and_watch_through_a_restart(
    client: AsyncioSwarmClient, swarm: RobotProcesses
) -> None:
    watch = client.decisions('watched')
    await client.propose('watched/a', '1')
    assert (await anext(watch)).choice == '1'
    late = client.decisions('watched', past=False)
    # This read completes after the watch's own initial request.
    await client.read('watched/a')
    swarm.kill(['robot_1'])
    dead = await client.propose('during', '2', timeout=1.0)
    assert dead.status is Status.UNKNOWN and 'no answer within 1 s' in dead.reason
    waiting = asyncio.create_task(client.read('watched/a', timeout=WAIT_S))
    swarm.start('robot_1')
    assert (await waiting).raise_for_status().decision.choice == '1'
    # A response to this new action client shows that the robot has matched the watches too.
    assert (await client.decide('watched/a')).answered
    assert (await client.propose('watched/b', '2', timeout=WAIT_S)).answered
    # The robot has republished its log, but the watches deliver only new decisions.
    assert (await anext(watch)).choice == '2'
    assert (await anext(late)).choice == '2'


def test_requests_and_watches_outlive_a_stall_and_a_restart(swarm: RobotProcesses) -> None:
    with_client(lambda client: retry_at_a_stalled_robot(client, swarm))
    with_client(lambda client: ask_and_watch_through_a_restart(client, swarm))
