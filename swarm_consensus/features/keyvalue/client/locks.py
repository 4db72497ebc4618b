"""
Locks and elections, implemented as a key that one client holds under a lease.

The holder detects a lost lock in time: the lease expires by committed time, never before its ttl
has passed, and the holder measures from when it sent the request. `index` increases with each
holder, so the protected resource can reject a stale holder.

The lease is renewed in the executor of the client's node. In an asyncio program that is a separate
thread, so blocking code keeps the lock. A heartbeat in the user's loop detects code that hangs.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import aclosing, suppress
import logging
import math
import os
import socket
import time
from types import TracebackType
from typing import Any, Protocol, Self
import uuid

from swarm_consensus.core.client.loops import (
    Deadline,
    Interruption,
    Job,
    Loop,
    race,
    wait_for_all,
    wait_for_first,
)
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import (
    LockLostError,
    OverrunError,
    SwarmClientError,
)
from swarm_consensus.features.keyvalue.client.values import KeyChange, KeyEventKind, KeyRange
from swarm_consensus.features.keyvalue.protocol.operations import ResultStatus

# Number of renewals per ttl.
RENEWALS = 3
# Fraction of the ttl that the holder relies on, to allow for clock drift.
SURE_SHARE = 0.9
# Retry a lock after this long, even if no release event has arrived.
RETRY_S = 10.0
PAUSE_S = 0.2
# The default of Kafka's max.poll.interval.ms, which has the same purpose.
HANG_TIMEOUT_S = 300.0
_NOT_RENEWED = 'its lease could not be renewed in time'

Renewal = Callable[['KeyCalls', Loop], Coroutine[Any, Any, None]]


class KeyCalls(Protocol):
    """The client methods that a lock needs."""

    def grant(self, ttl: float, *, request_id: str = '') -> Awaitable[KeyChange]: ...
    def keep_alive(self, lease: int, *, timeout: float = 2.0) -> Awaitable[KeyChange]: ...
    def revoke(self, lease: int) -> Awaitable[KeyChange]: ...
    def put(
        self, key: str, value: str, *, lease: int, expected_version: int, request_id: str
    ) -> Awaitable[KeyChange]: ...
    def get(self, key: str, *, linearizable: bool = True) -> Awaitable[KeyRange]: ...
    def key_events(self, prefix: str = '', *, from_index: int = 1) -> Any: ...
    def _spawn_on_node(self, renewal: Renewal) -> Job[None]: ...


class Lock:
    """
    A single-use lock on a key: `async with swarm.lock('shelf/A'):`.

    If the lock is lost while the block runs, the block is cancelled at its current await and
    `LockLostError` is raised. In an rclpy node, this works only in coroutines that the client runs,
    such as task handlers; other code must check `held`.

    :ivar index: log index at which the lock was acquired; 0 if it was not.
    """

    def __init__(
        self,
        calls: KeyCalls,
        loop: Loop,
        key: str,
        owner: str,
        ttl: float,
        hang_timeout: float = HANG_TIMEOUT_S,
    ) -> None:
        if not (ttl > 0 and math.isfinite(ttl)):
            raise ValueError(f'ttl is {ttl} s, must be greater than 0')
        if not hang_timeout > 0:
            raise ValueError(f'hang_timeout is {hang_timeout} s, must be greater than 0')
        self.key = key
        self.owner = owner or f'{socket.gethostname()}:{os.getpid()}'
        self.index = 0
        self._calls = calls
        self._loop = loop
        self._ttl = ttl
        self._lease = 0
        self._sure = Deadline(0.0)
        self._hang_timeout = max(hang_timeout, ttl)
        self._responsive = Deadline(0.0)
        self._expiry_reason = _NOT_RENEWED
        # Non-empty while the block runs.
        self._jobs: list[Job[None]] = []
        self._interruption: Interruption | None = None
        self._lost = ''

    @property
    def held(self) -> bool:
        """Whether the lock is guaranteed to be held."""
        return bool(self._jobs) and not self._lost and self._sure.remaining_s > 0

    async def __aenter__(self) -> Self:
        if self.index:
            raise RuntimeError(f"the lock on '{self.key}' was used already; make another one")
        try:
            while not await self._try():
                pass
        except GeneratorExit:
            # Awaiting is no longer possible; the lock is freed when its lease expires.
            raise
        except BaseException:
            await self._give_back()
            raise
        self._interruption = self._loop.interruption()
        self._responsive.reset(self._hang_timeout)
        parts = [
            self._calls._spawn_on_node(self._renew),
            self._loop.spawn(self._heartbeat()),
            self._loop.spawn(self._sure.wait(self._loop)),
        ]
        self._jobs = [self._loop.spawn(self._interrupt_on_loss(parts)), *parts]
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        jobs, self._jobs = self._jobs, []
        assert self._interruption is not None
        for job in jobs:
            job.cancel()
        if not self._sure.remaining_s:
            # The block may end without an await, before any job has noticed the expiry.
            self._lost = self._lost or self._expiry_reason
        cancelled = self._interruption.end(error)
        if self._lost:
            if error is None or cancelled:
                raise LockLostError(self.key, self._lost) from error
            return
        if kind is not GeneratorExit:
            await wait_for_all(self._loop, *jobs)
            await self._give_back()

    # -- acquiring ---------------------------------------------------------------------------------

    async def _try(self) -> bool:
        """Acquire the lock if it is free; otherwise wait until it may be."""
        if not self._sure.remaining_s and not await self._renew_lease():
            return False
        if self.index:
            return True
        request_id = uuid.uuid4().hex
        while True:
            claim = await self._calls.put(
                self.key, self.owner, lease=self._lease, expected_version=0, request_id=request_id
            )
            if claim.status in (Status.DECIDED, Status.REFUSED):
                break
            # The put may have succeeded; only a retry with the same id can tell.
            await self._loop.sleep(PAUSE_S)
        if claim.done:
            self.index = claim.index
            # Renew the lease if the put took too long.
            return bool(self._sure.remaining_s) or await self._renew_lease()
        if claim.result is ResultStatus.LEASE_NOT_FOUND:
            self._lease_ended()
            return False
        if claim.result is not ResultStatus.CONFLICT:
            claim.raise_for_status()
        await self._freed(claim.index)
        return False

    async def _renew_lease(self) -> bool:
        """Renew the lease or obtain a new one; return whether that succeeded."""
        asked_s = time.monotonic()
        if self._lease:
            answer = await self._calls.keep_alive(self._lease)
        else:
            answer = await self._calls.grant(self._ttl)
        if answer.done:
            self._lease = answer.lease
            self._sure.reset(asked_s + SURE_SHARE * self._ttl - time.monotonic())
            return True
        if answer.result is ResultStatus.LEASE_NOT_FOUND:
            self._lease_ended()
        elif answer.status is Status.REFUSED:
            answer.raise_for_status()
        else:
            await self._loop.sleep(PAUSE_S)
        return False

    def _lease_ended(self) -> None:
        """Force a new lease before the next attempt; without one the lock would never expire."""
        self._lease = self.index = 0
        self._sure.reset(0.0)

    async def _freed(self, index: int) -> None:
        """Wait until the key is deleted after a log index, or until the retry timeout."""

        async def taken_away() -> None:
            async with aclosing(self._calls.key_events(self.key, from_index=index + 1)) as events:
                with suppress(OverrunError):
                    async for event in events:
                        if event.kind is KeyEventKind.COMPACTED or (
                            event.key == self.key and event.kind is not KeyEventKind.PUT
                        ):
                            return

        async def keep_lease() -> None:
            # Keep the lease alive, so that the lock can be acquired immediately.
            until = Deadline(RETRY_S)
            while until.remaining_s:
                await self._loop.sleep(min(until.remaining_s, self._ttl / RENEWALS))
                await self._renew_lease()

        await race(self._loop, taken_away(), keep_lease())

    # -- holding -----------------------------------------------------------------------------------

    async def _interrupt_on_loss(self, parts: list[Job[None]]) -> None:
        """Cancel the block as soon as any job that maintains the lock ends."""
        try:
            await wait_for_first(self._loop, parts)
            self._lost = self._lost or self._expiry_reason
        except SwarmClientError as error:
            self._lost = str(error)
        finally:
            for part in parts:
                part.cancel()
        if self._jobs and self._interruption is not None:
            self._interruption.interrupt()

    async def _heartbeat(self) -> None:
        """Signal to the renewal job that the user's loop is still running."""
        while True:
            self._responsive.reset(self._hang_timeout)
            await self._loop.sleep(self._ttl / RENEWALS)

    async def _renew(self, calls: KeyCalls, loop: Loop) -> None:
        """Renew the lease until the lock is lost; may run in a different thread than the block."""
        lease = self._lease
        while True:
            await loop.sleep(self._ttl / RENEWALS)
            while not self._responsive.remaining_s:
                self._expiry_reason = (
                    f'the program was blocked for more than {self._hang_timeout:g} s (hang_timeout)'
                )
                if not self._sure.remaining_s:
                    return
                await loop.sleep(PAUSE_S)
            asked_s = time.monotonic()
            answer = await calls.keep_alive(lease, timeout=self._ttl / RENEWALS)
            if answer.result is ResultStatus.LEASE_NOT_FOUND:
                self._lost = 'its lease has ended'
                return
            if not answer.done:
                continue
            self._sure.reset(asked_s + SURE_SHARE * self._ttl - time.monotonic())
            self._expiry_reason = _NOT_RENEWED
            found = await calls.get(self.key, linearizable=False)
            taken = found.status is Status.DECIDED and found.applied_index >= self.index
            if taken and (found.item is None or found.item.modified_index != self.index):
                self._lost = 'another client deleted or changed its key'
                return

    async def _give_back(self) -> None:
        lease, self._lease = self._lease, 0
        if not lease:
            return
        try:
            answer = await self._calls.revoke(lease)
            reason = '' if answer.done else answer.reason
        except SwarmClientError as error:
            reason = str(error)
        if reason:
            logging.getLogger(__name__).warning(
                "the lock on '%s' is free only when its lease has ended: %s", self.key, reason
            )


class Election(Lock):
    """
    Leader election: `async with` waits for leadership and holds it during the block.

    An election is a `Lock` whose owner is the candidate.
    """

    async def leader(self) -> str:
        """
        Return the name of the leader, or '' if there is none.

        :raises NoAnswerError: there is no quorum.
        """
        found = (await self._calls.get(self.key)).raise_for_status()
        return '' if found.value is None else found.value.decode(errors='replace')

    async def leaders(self) -> AsyncIterator[str]:
        """Yield the current leader's name and each later one; '' means no leader."""
        leader: str | None = None
        while True:
            found = (await self._calls.get(self.key)).raise_for_status()
            now = '' if found.value is None else found.value.decode(errors='replace')
            if now != leader:
                yield now
                leader = now
            events = self._calls.key_events(self.key, from_index=found.applied_index + 1)
            async with aclosing(events):
                async for event in events:
                    if event.kind is KeyEventKind.COMPACTED:
                        break
                    if event.key == self.key:
                        leader = event.value.decode(errors='replace')
                        yield leader
