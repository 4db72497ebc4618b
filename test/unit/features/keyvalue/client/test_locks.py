"""Locks and elections on the state machine of the key-value store, without robots."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from typing import Any

import pytest
from swarm_testing.local_keys import LocalKeys
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.client.loops import AsyncioLoop
from swarm_consensus.core.loop.values.client_errors import LockLostError
from swarm_consensus.features.keyvalue.client import locks
from swarm_consensus.features.keyvalue.client.locks import Election, Lock
from swarm_consensus.features.keyvalue.protocol.operations import Delete

# The TTL must outlast any stall on a busy machine, or a lock would be lost.
TTL_S = 2.0


def lock(calls: LocalKeys, owner: str) -> Lock:
    return Lock(calls, AsyncioLoop(), 'shelf', owner, TTL_S)


def run(play: Coroutine[Any, Any, None]) -> None:
    asyncio.run(asyncio.wait_for(play, WAIT_S))


@pytest.mark.slow
def test_lock_is_exclusive_and_every_waiter_acquires_it() -> None:
    calls = LocalKeys()
    inside: list[str] = []
    indexes: list[int] = []

    async def work(owner: str) -> None:
        async with lock(calls, owner) as held:
            assert held.held and not inside
            inside.append(owner)
            indexes.append(held.index)
            item = calls.store.get('shelf')
            assert item is not None and item.value == owner.encode()
            # Hold the lock for longer than its TTL, so that the lease must be renewed.
            await asyncio.sleep(1.5 * TTL_S if owner == 'a' else 0.01)
            assert held.held
            inside.remove(owner)
        assert not held.held

    async def play() -> None:
        await asyncio.gather(*[work(owner) for owner in 'abcd'])

    run(play())
    assert len(indexes) == 4 and indexes == sorted(indexes)
    assert calls.store.get('shelf') is None and not calls.store.image().leases


@pytest.mark.parametrize(
    ('loss', 'reason'),
    [('cut off', 'in time'), ('expired', 'has ended'), ('deleted', 'another client deleted')],
)
def test_lock_loss_cancels_block_and_raises_lock_lost_error(loss: str, reason: str) -> None:
    calls = LocalKeys()
    cancelled: list[bool] = []

    async def play() -> None:
        with pytest.raises(LockLostError, match=reason):
            async with lock(calls, 'a'):
                if loss == 'cut off':
                    calls.cut_off = True
                elif loss == 'expired':
                    calls.pass_time(TTL_S)
                else:
                    calls.apply(Delete('shelf'))
                try:
                    await asyncio.sleep(WAIT_S)
                except asyncio.CancelledError:
                    cancelled.append(True)
                    raise
        # No pending cancellation remains on the task.
        await asyncio.sleep(0.01)
        task = asyncio.current_task()
        assert task is not None and not task.cancelling()

    run(play())
    assert cancelled == [True]


@pytest.mark.parametrize('hang_timeout', [0.0, -1.0, float('nan')])
def test_an_invalid_hang_timeout_is_refused(hang_timeout: float) -> None:
    with pytest.raises(ValueError, match='hang_timeout is'):
        LocalKeys().lock('shelf', ttl=TTL_S, hang_timeout=hang_timeout)


def test_lock_propagates_user_errors_and_cancellation_and_is_released() -> None:
    calls = LocalKeys()

    async def play() -> None:
        with pytest.raises(KeyError):
            async with lock(calls, 'a'):
                raise KeyError('mine')
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.01), lock(calls, 'a'):
                await asyncio.sleep(WAIT_S)
        async with lock(calls, 'b'):
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0.05):
                    async with lock(calls, 'c'):
                        raise AssertionError('b has it')
        assert calls.store.get('shelf') is None and not calls.store.image().leases

    run(play())


def test_election_has_one_leader_and_notifies_observers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(locks, 'RETRY_S', 20.0)
    calls = LocalKeys()
    seen: list[str] = []

    def candidate(name: str) -> Election:
        return Election(calls, AsyncioLoop(), 'shelf', name, TTL_S)

    async def follow() -> None:
        async for leader in candidate('watcher').leaders():
            seen.append(leader)

    async def lead(name: str) -> None:
        async with candidate(name) as election:
            assert await election.leader() == name
            await asyncio.sleep(0.02)

    async def play() -> None:
        following = asyncio.create_task(follow())
        await asyncio.sleep(0.01)
        await asyncio.gather(lead('a'), lead('b'))
        while len(seen) < 5:
            await asyncio.sleep(0.001)
        following.cancel()

    run(play())
    assert seen[0] == seen[2] == seen[4] == '' and {seen[1], seen[3]} == {'a', 'b'}


def test_waiter_with_expired_lease_acquires_lock_with_new_lease() -> None:
    """A waiter never takes a lock without a lease, since it would not expire after a crash."""
    calls = LocalKeys()

    async def play() -> None:
        late = lock(calls, 'b')

        async def wait() -> None:
            async with late:
                item = calls.store.get('shelf')
                assert item is not None and item.value == b'b' and item.lease

        async with lock(calls, 'a'):
            waiting = asyncio.create_task(wait())
            while not late._lease:
                await asyncio.sleep(0.001)
            await calls.revoke(late._lease)
            while late._lease:
                await asyncio.sleep(0.001)
        await waiting

    run(play())


def test_coroutine_holding_or_awaiting_lock_can_be_closed() -> None:
    """Closing a coroutine, as Python does after the loop ends, awaits nothing in the lock."""
    calls = LocalKeys()
    begun: list[str] = []

    async def hold(owner: str) -> None:
        begun.append(owner)
        async with lock(calls, owner):
            begun.append(f'{owner} has it')
            await asyncio.sleep(60)

    async def play() -> None:
        users = [hold('a'), hold('b')]
        jobs = []
        for user, state in zip(users, ['a has it', 'b'], strict=True):
            jobs.append(asyncio.create_task(user))
            while state not in begun:
                await asyncio.sleep(0.01)
        await asyncio.sleep(0.05)
        for user, job in zip(users, jobs, strict=True):
            user.close()
            job.cancel()
        await asyncio.gather(*jobs, return_exceptions=True)

    run(play())
