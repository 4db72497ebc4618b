"""Requests of the dashboard do not delay or break each other."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.client import RobotNotFoundError
from swarm_consensus.views.live import client_pool
from swarm_consensus.views.live.client_pool import CLIENTS_MAX, ClientPool


def run(scenario: Callable[[ClientPool], Awaitable[None]]) -> None:
    """Run a scenario with fake clients, all of which must be closed in the end."""
    made = []

    class Client:
        def __init__(self, namespace: str, ros_arguments: list[str]) -> None:
            self.namespace, self.is_open = namespace, True
            made.append(self)

        async def __aenter__(self) -> Client:
            if self.namespace == '/absent':
                await asyncio.Event().wait()
            return self

        async def close(self) -> None:
            self.is_open = False

    async def main() -> None:
        pool = ClientPool()
        await asyncio.wait_for(scenario(pool), WAIT_S)
        await pool.close()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(client_pool, 'AsyncioSwarmClient', Client)
        asyncio.run(main())
    assert not any(each.is_open for each in made)


async def itself(client: Any) -> Any:
    return client


def test_discovery_of_one_robot_does_not_delay_requests_to_another() -> None:
    async def scenario(pool: ClientPool) -> None:
        waiting = asyncio.create_task(pool.ask('/absent', itself))
        await asyncio.sleep(0)
        await pool.ask('/r', itself)
        assert waiting.cancel()

    run(scenario)


def test_a_client_is_reused_until_its_thread_fails() -> None:
    async def scenario(pool: ClientPool) -> None:
        first = await pool.ask('/r', itself)
        assert await pool.ask('/r', itself) is first
        first.is_open = False
        assert (await pool.ask('/r', itself)).is_open

    run(scenario)


def test_a_client_in_use_survives_eviction_and_the_failure_of_another_request() -> None:
    async def missing(_: Any) -> None:
        raise RobotNotFoundError('no such service')

    async def scenario(pool: ClientPool) -> None:
        async def slow(client: Any) -> None:
            others = [await pool.ask(f'/r{n}', itself) for n in range(CLIENTS_MAX)]
            with pytest.raises(RobotNotFoundError):
                await pool.ask('/r', missing)
            await asyncio.gather(*pool._closing)
            assert client.is_open and not others[0].is_open

        await pool.ask('/r', slow)

    run(scenario)
