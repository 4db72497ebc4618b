"""
Human approval of changes that an assistant requests.

Each question is a key in the key-value store, so any computer in the swarm can answer it, and the
store decides whether the answer or the timeout came first. An answer repeats the question byte for
byte, so it cannot approve anything else.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import suppress
import json
import os
import socket
from typing import Any
import uuid

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.features.agents.manifest import APPROVALS, NO, YES
from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods
from swarm_consensus.features.keyvalue.client.values import KeyChange, KeyRange
from swarm_consensus.features.keyvalue.protocol.operations import Item, ResultStatus

# A person must read the whole request, so it has to fit on one screen.
CHARACTERS_MAX = 2000
TOO_LATE = 'too late: the question is no longer pending'
REQUEST_S = 10.0
# Lease margin: a question expires if its assistant dies, but not before its timeout.
SPARE_S = 2 * REQUEST_S


@value
class PendingApproval:
    """
    A change awaiting human approval.

    :param asked: the request as JSON; an answer repeats it.
    :param index: log index at which it was asked.
    :param tool: name of the tool to call.
    :param arguments: arguments of the call, each as JSON without control characters.
    :param asker: host and process ID of the requesting `swarm mcp`.
    """

    key: str
    asked: bytes
    index: int
    lease: int
    tool: str
    arguments: tuple[tuple[str, str], ...]
    asker: str


class Approvals:
    """
    Requests human approval through the swarm.

    :param wait_s: timeout for an answer.
    """

    def __init__(self, swarm: AsyncioKeyValueMethods, wait_s: float) -> None:
        self._swarm = swarm
        self._wait_s = wait_s
        self._asker = f'{socket.gethostname()}:{os.getpid()}'
        self._ending: set[asyncio.Task[KeyChange]] = set()

    async def refusal(self, tool: str, arguments: Mapping[str, Any]) -> str:
        """Request approval; return the reason for refusal, worded for a model, or ''."""
        given = {name: each for name, each in arguments.items() if each is not None}
        asked = json.dumps({'tool': tool, 'arguments': given, 'asker': self._asker}).encode()
        if len(asked) > CHARACTERS_MAX:
            return (
                'NOT ASKED, and nothing has changed: a person has to confirm this, and these '
                f'arguments are longer than the {CHARACTERS_MAX} characters that one can check'
            )
        try:
            answer = await self._answer(asked)
        except SwarmClientError as error:
            return (
                'NOT ASKED, and nothing has changed: a person has to confirm this, and the swarm '
                f'does not take the question ({escaped(str(error))})'
            )
        if answer == YES + asked:
            return ''
        if answer == NO + asked:
            return 'A PERSON HAS SAID NO, and nothing has changed'
        return (
            'NOT CONFIRMED, and nothing has changed: a person has to say yes to this, and nobody '
            f'has answered within {self._wait_s:g} s. People answer by `swarm approve` while the '
            'tool waits'
        )

    async def _answer(self, asked: bytes) -> bytes:
        """
        Return the answer to a question, or b'' on timeout.

        :raises SwarmClientError: the swarm does not accept the question.
        """
        lease = await self._swarm.grant(self._wait_s + SPARE_S, timeout=REQUEST_S)
        lease.raise_for_status()
        key = f'{APPROVALS}{uuid.uuid4().hex}'
        try:
            put = await self._swarm.put(
                key, asked, lease=lease.lease, expected_version=0, timeout=REQUEST_S
            )
            put.raise_for_status()
            with suppress(TimeoutError):
                async with asyncio.timeout(self._wait_s):
                    await self._changed(key, put.modified_index)
            return await self._take_back(key, put.modified_index)
        finally:
            # Not awaited, because the caller may have been cancelled.
            ending = asyncio.create_task(self._swarm.revoke(lease.lease, timeout=REQUEST_S))
            self._ending.add(ending)
            ending.add_done_callback(self._ended)

    def _ended(self, ending: asyncio.Task[KeyChange]) -> None:
        self._ending.discard(ending)
        if not ending.cancelled():
            # Retrieve the exception so asyncio does not log it; the lease expires anyway.
            ending.exception()

    async def _changed(self, key: str, index: int) -> None:
        """Wait until a key has changed since a log index."""
        # The client returns a generator, which must be closed here.
        events: Any = self._swarm.key_events(key, from_index=index + 1)
        try:
            async for _ in events:
                # The event may only report missed changes, so read the key.
                found = await self._swarm.get(key, timeout=REQUEST_S)
                known = found.status is Status.DECIDED
                if known and (found.item is None or found.item.modified_index != index):
                    return
        finally:
            await events.aclose()

    async def _take_back(self, key: str, index: int) -> bytes:
        """Withdraw a question; return its answer, or b'' if it was not answered."""
        taken = await self._swarm.delete(key, expected_index=index, timeout=REQUEST_S)
        if taken.result is not ResultStatus.CONFLICT:
            return b''
        found = await self._swarm.get(key, timeout=REQUEST_S)
        return (found.value or b'') if found else b''


async def open_questions(swarm: AsyncioKeyValueMethods) -> AsyncIterator[list[PendingApproval]]:
    """
    Yield all pending questions, initially and after each change.

    :raises NoAnswerError: the robot does not answer.
    """
    found = await _read(swarm)
    yield questions_in(found.items)
    async for _ in swarm.key_events(APPROVALS, from_index=found.applied_index + 1):
        yield await questions_now(swarm)


async def questions_now(swarm: AsyncioKeyValueMethods) -> list[PendingApproval]:
    """Return the pending questions; see `open_questions`."""
    return questions_in((await _read(swarm)).items)


async def _read(swarm: AsyncioKeyValueMethods) -> KeyRange:
    found = await swarm.range(APPROVALS, linearizable=False, timeout=REQUEST_S)
    return found.raise_for_status()


def questions_in(items: tuple[Item, ...]) -> list[PendingApproval]:
    """Return the unanswered questions among the items, oldest first."""
    found = [_question(item) for item in items]
    return sorted((each for each in found if each is not None), key=lambda each: each.index)


async def put_answer(
    swarm: AsyncioKeyValueMethods, question: PendingApproval, yes: bool, timeout: float
) -> KeyChange:
    """Store an answer, on condition that the question is unchanged."""
    return await swarm.put(
        question.key,
        (YES if yes else NO) + question.asked,
        lease=question.lease,
        expected_index=question.index,
        timeout=timeout,
    )


async def answer(
    swarm: AsyncioKeyValueMethods, question: PendingApproval, yes: bool, timeout: float = REQUEST_S
) -> str:
    """Answer a question if it is unchanged; return the reason for failure, or ''."""
    put = await put_answer(swarm, question, yes, timeout)
    if put.done:
        return ''
    if put.result in (ResultStatus.CONFLICT, ResultStatus.LEASE_NOT_FOUND):
        return TOO_LATE
    return f'{put.status.name}: {put.reason}'


def _question(item: Item) -> PendingApproval | None:
    """Parse a question; return None for an answer or a value not written by `swarm mcp`."""
    try:
        asked = json.loads(item.value)
        tool, arguments, asker = asked['tool'], asked['arguments'], asked['asker']
        shown = tuple((escaped(name), _shown(each)) for name, each in arguments.items())
        return PendingApproval(
            item.key,
            item.value,
            item.modified_index,
            item.lease,
            escaped(tool),
            shown,
            escaped(asker),
        )
    except (ValueError, KeyError, TypeError, AttributeError, RecursionError):
        return None


def _shown(given: Any) -> str:
    # Quote the value on one line, so that it cannot pose as another field.
    return escaped(json.dumps(given, ensure_ascii=False))
