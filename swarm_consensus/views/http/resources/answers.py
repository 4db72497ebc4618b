"""The stream of the answers on a subject. They expire by the server's clock, as in any watch."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import suppress
import math
import time
from typing import Annotated

from aiohttp import web
from msgspec import Meta, Struct

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.core.client.values import Decision
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.features.fleet.dispatch.documents import about
from swarm_consensus.views.http.call import ApiCall, LongName
from swarm_consensus.views.http.limits import TRANSFER_S
from swarm_consensus.views.http.operation import operation
from swarm_consensus.views.http.resources.decisions import EstimateDocument, estimates_of
from swarm_consensus.views.http.resources.events import event_message, stream_response

ALIVE_PERIOD_S = 1.0


class AnswerEvent(Struct):
    """An answer, or its end; the fields are those of a DecisionDocument."""

    subject: str
    choice: str
    value: bytes
    revision: int
    level: str
    status: str
    reason: str
    confidence: float
    numbers: dict[str, EstimateDocument]
    expired: bool


@operation('GET', '/answers/{subject}', 'read_decisions:{subject}')
async def stream_answers(
    call: ApiCall,
    subject: LongName,
    duration: Annotated[float, Meta(ge=0), about('Seconds until it ends; 0 for never.')] = 0,
) -> web.StreamResponse:
    """
    Stream the present answers on a subject and its instances, and each change.

    The server-sent event `answer` has a decision, or its expiry. `alive` comes each second. If the
    stream ends, or is silent for 3 s, drop all answers and connect again.
    """
    deadline_s = time.monotonic() + (duration or math.inf)
    session = await call.swarm.connect()
    response = stream_response()

    async def follow(client: AsyncioSwarmClient) -> None:
        decisions = client.decisions(subject, answered_only=False)
        forwarding = asyncio.create_task(_forward(decisions, response))
        try:
            while call.may_wait(deadline_s) and await _is_heard(call, session.robot):
                await _write(response, event_message('alive', {'robot': session.robot}))
                wait_s = min(ALIVE_PERIOD_S, deadline_s - time.monotonic())
                if (await asyncio.wait([forwarding], timeout=wait_s))[0]:
                    return forwarding.result()
        finally:
            forwarding.cancel()

    # The end of the stream withdraws all answers, whether the caller or the robot is gone.
    with suppress(ConnectionError, TimeoutError, SwarmClientError):
        await response.prepare(call.request)
        await session.clients.ask(session.namespace, follow)
    return response


async def _is_heard(call: ApiCall, robot: str) -> bool:
    view = await call.swarm.view()
    return any(row.robot == robot and row.heard for row in view.robots)


async def _forward(decisions: AsyncIterator[Decision], response: web.StreamResponse) -> None:
    async for decision in decisions:
        event = AnswerEvent(
            subject=decision.subject,
            choice=decision.choice,
            value=decision.value,
            revision=decision.revision,
            level=decision.level.name.lower(),
            status=decision.status.name,
            reason=decision.reason,
            confidence=decision.confidence,
            numbers=estimates_of(decision),
            expired=decision.expired,
        )
        await _write(response, event_message('answer', event))


async def _write(response: web.StreamResponse, content: bytes) -> None:
    async with asyncio.timeout(TRANSFER_S):
        await response.write(content)
