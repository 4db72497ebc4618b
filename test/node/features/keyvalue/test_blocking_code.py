"""Locks, elections and consumers while the program blocks its event loop, against a real robot."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
import time

import pytest
from rclpy.node import Node
from swarm_testing.patience import WAIT_S
from swarm_testing.swarm_processes import shared_swarm

from swarm_consensus.client import AsyncioSwarmClient, LockLostError, SwarmClient
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node

YAML = """
swarm: blocking_test
robots: 1
streams: {orders: {bytes_max: 50 MB}}
"""
# The TTL is longer than any stall of this process on a busy machine.
TTL_S = 3.0


@pytest.fixture(scope='module', autouse=True)
def swarm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    with shared_swarm(tmp_path_factory.mktemp('swarm'), YAML):
        yield


def run(work: Callable[[AsyncioSwarmClient], Awaitable[None]]) -> None:
    async def main() -> None:
        async with SwarmClient.connect('robot_1') as client:
            await work(client)

    asyncio.run(asyncio.wait_for(main(), WAIT_S))


def test_consumer_lock_and_election_survive_a_call_that_blocks_beyond_the_ttl() -> None:
    # Renewals must be in time even if the robot or this process stalls.
    ttl = 2 * TTL_S

    async def play(client: AsyncioSwarmClient) -> None:
        assert (await client.log.append('orders', ['slow', 'quick'])).done
        async with client.log.consume('orders', 'billing', ['robot_1'], ttl=ttl) as orders:
            assert (await anext(orders)).offset == 0
            async with (
                client.election('supervisor', candidate='me', ttl=ttl) as election,
                client.lock('shelf', ttl=ttl) as lock,
            ):
                # There is no await before this call, so the renewal must already be running.
                time.sleep(1.5 * ttl)
                assert lock.held and await election.leader() == 'me'
            await orders.done()
            assert (await anext(orders)).offset == 1
        assert (await client.get('shelf')).item is None

    run(play)


def test_hung_program_loses_its_lock_with_a_hang_timeout_error() -> None:
    async def take_over(client: AsyncioSwarmClient) -> None:
        async with client.lock('gate'):
            pass

    async def hang(client: AsyncioSwarmClient) -> None:
        with pytest.raises(LockLostError, match='hang_timeout'):
            async with client.lock('gate', ttl=TTL_S, hang_timeout=TTL_S) as lock:
                with ThreadPoolExecutor() as other:
                    other.submit(run, take_over).result()
                assert not lock.held

    run(hang)


def test_lock_is_renewed_by_the_rclpy_executor_and_lost_when_it_blocks() -> None:
    async def hold(client: SwarmClient) -> None:
        async with client.lock('door', ttl=TTL_S) as lock:
            end = time.monotonic() + 1.2 * TTL_S
            while time.monotonic() < end:
                await client.get('door')
            assert lock.held
        assert (await client.get('door')).item is None
        with pytest.raises(LockLostError, match='could not be renewed in time'):
            async with client.lock('door', ttl=TTL_S):
                time.sleep(TTL_S)

    context = make_context()
    node, executor = Node('holder', context=context), make_executor(context)
    executor.add_node(node)
    client = SwarmClient(node, robot='robot_1')
    try:
        task = executor.create_task(hold, client)
        executor.spin_until_future_complete(task, timeout_sec=WAIT_S)
        assert task.done()
        task.result()
    finally:
        client.close()
        executor.shutdown()
        destroy_last_node(node)
        context.try_shutdown()
