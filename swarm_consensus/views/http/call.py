"""One request, as an operation sees it, and the types that several operations share."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection
from dataclasses import dataclass
from http import HTTPStatus
import time
from typing import Annotated, Any

from aiohttp import web
from msgspec import Meta, Struct

from swarm_consensus.client.asyncio_client import AsyncioSwarmClient
from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.features.fleet.dispatch.documents import (
    WITHOUT_NUL,
    InputDocument,
    OptionalName,
    about,
)
from swarm_consensus.features.fleet.dispatch.messages import PAGE_ITEMS_MAX
from swarm_consensus.features.fleet.tasks.protocol.operations import REASON_CHARACTERS_MAX
from swarm_consensus.views.http.backend import SWARM_TIMEOUT_S, SwarmBackend
from swarm_consensus.views.http.polling import EventPolls

KEY_HEADER = 'Idempotency-Key'
WAIT_S_MAX = 300

AllowStale = Annotated[bool, about("Answer from one robot's state, also without a quorum.")]
WaitSeconds = Annotated[float, Meta(ge=0, le=WAIT_S_MAX), about('The longest wait, in s.')]
RobotToAsk = Annotated[OptionalName, about('The robot that gets the request. Empty: any.')]
PageSize = Annotated[int, Meta(ge=1, le=PAGE_ITEMS_MAX)]
OptionalLongName = Annotated[str, Meta(max_length=TEXT_CHARACTERS_MAX), WITHOUT_NUL]
LongName = Annotated[OptionalLongName, Meta(min_length=1)]
ReasonText = Annotated[str, Meta(max_length=REASON_CHARACTERS_MAX), WITHOUT_NUL]


class ReasonInput(InputDocument):
    """Why a change is made; the views show it."""

    reason: ReasonText = ''


class AppliedChange(Struct):
    """The change is in the swarm's log. That does not say that a robot has moved."""

    warning: str


@dataclass
class ApiCall:
    """
    An authorized request.

    :param closing: is set when the server shuts down.
    :param request_id: is the same for the retries of a request with an Idempotency-Key.
    :param from_page: whether the dashboard's page has sent it.
    :param status: the HTTP status of a success; an operation may change it.
    """

    request: web.Request
    swarm: SwarmBackend
    events: EventPolls
    closing: asyncio.Event
    rights: Collection[str]
    request_id: str
    from_page: bool
    status: int = HTTPStatus.OK

    def may_wait(self, deadline_s: float) -> bool:
        """Return whether time is left, the caller is still connected, and the server runs."""
        is_open = self.request.transport is not None and not self.closing.is_set()
        return is_open and time.monotonic() < deadline_s

    async def apply(
        self,
        method_of: Callable[[AsyncioSwarmClient], Callable[..., Awaitable[Any]]],
        *arguments: Any,
        **options: Any,
    ) -> AppliedChange:
        """Call a method of the Python client that changes something, with this request's id."""
        options |= {'request_id': self.request_id, 'timeout': SWARM_TIMEOUT_S}
        outcome = await self.swarm.change(lambda client: method_of(client)(*arguments, **options))
        return AppliedChange(outcome.reason)
