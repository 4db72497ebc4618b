"""The events of tasks and missions."""

from __future__ import annotations

import asyncio
from http import HTTPStatus
import math
import time
from typing import Annotated, Literal

from aiohttp import web
import msgspec
from msgspec import Meta

from swarm_consensus.core.radio.keys.rights import covers
from swarm_consensus.features.fleet.dispatch.documents import EventPage, about
from swarm_consensus.features.fleet.dispatch.messages import PAGE_ITEMS_MAX
from swarm_consensus.features.fleet.dispatch.protocol.journal import EVENT_ID_PATTERN
from swarm_consensus.views.http.call import ApiCall, WaitSeconds
from swarm_consensus.views.http.limits import TRANSFER_S
from swarm_consensus.views.http.operation import operation, parsed
from swarm_consensus.views.http.problems import ProblemError

STREAM_TYPE = 'text/event-stream'
LAST_EVENT_HEADER = 'Last-Event-ID'
KEEP_ALIVE_S = 5.0
RETRY_MS = 1000
_TEMPORARY = (HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE)

EventId = Annotated[
    str,
    Meta(pattern=f'^$|{EVENT_ID_PATTERN}'),
    about('The id of the last event that you have; 0 for all that are kept, empty for new ones.'),
]


@operation('GET', '/changes', 'read_tasks')
async def list_events(call: ApiCall, after: EventId = '', wait: WaitSeconds = 0) -> EventPage:
    """
    Read events as JSON, for a client that cannot stream. With `wait`, wait for the first.

    The events of missions are left out without the right `read_missions`.
    """
    deadline_s = time.monotonic() + wait
    page = await call.swarm.page(EventPage, after=after, count_max=PAGE_ITEMS_MAX)
    while not _permitted(call, page).items and call.may_wait(deadline_s):
        page = await call.events.after(page.last_event_id)
    return _permitted(call, page)


@operation('GET', '/events', 'read_tasks')
async def stream_events(
    call: ApiCall,
    after: EventId = '',
    duration: Annotated[float, Meta(ge=0), about('Seconds until it ends; 0 for never.')] = 0,
) -> web.StreamResponse:
    """
    Stream server-sent events. Last-Event-ID replaces `after`, and works at any server.

    The data of the events `task`, `mission` and `gap` is a WorkEvent. `current` says that you have
    all events so far. `stale` has a ProblemDocument, and says that events are delayed.
    The events of missions are left out without the right `read_missions`.
    """
    after = parsed(LAST_EVENT_HEADER, call.request.headers.get(LAST_EVENT_HEADER) or after, EventId)
    deadline_s = time.monotonic() + (duration or math.inf)
    page = await call.swarm.page(EventPage, after=after, count_max=PAGE_ITEMS_MAX)
    response = stream_response()
    stream = _Stream(response)
    try:
        await response.prepare(call.request)
        await stream.send_page(_permitted(call, page))
        while call.may_wait(deadline_s):
            after = page.last_event_id
            try:
                if page.more and not stream.is_stale:
                    page = await call.swarm.page(EventPage, after=after, count_max=PAGE_ITEMS_MAX)
                else:
                    page = await call.events.after(after)
            except ProblemError as error:
                await stream.send_problem(error)
            else:
                await stream.send_page(_permitted(call, page))
    except (ConnectionError, TimeoutError):
        # The caller is gone or does not read. It loses nothing, since it can resume.
        if call.request.transport is not None:
            call.request.transport.abort()
    return response


def stream_response() -> web.StreamResponse:
    """Return a response for server-sent events."""
    # The second header keeps nginx from buffering the stream.
    return web.StreamResponse(headers={'Content-Type': STREAM_TYPE, 'X-Accel-Buffering': 'no'})


def must_retry_in_stream(request: web.Request, error: ProblemError) -> bool:
    """Return whether an error is temporary, and the caller would give up on its status."""
    # An EventSource reconnects after the end of a stream, but after no status other than 200.
    return STREAM_TYPE in request.headers.get('Accept', '') and error.code.status in _TEMPORARY


def retry_response(error: ProblemError) -> web.Response:
    """Return a stream that reports an error, and ends so that the caller reconnects."""
    body = f'retry: {RETRY_MS}\n'.encode() + event_message('stale', error.document())
    return web.Response(body=body, content_type=STREAM_TYPE)


def _permitted(call: ApiCall, page: EventPage) -> EventPage:
    if covers(call.rights, 'read_missions', ''):
        return page
    items = [each for each in page.items if each.kind != 'mission']
    return msgspec.structs.replace(page, items=items)


class _Stream:
    """Writes events, and `current` or `stale` whenever that state changes."""

    def __init__(self, response: web.StreamResponse) -> None:
        self._response = response
        self._state: Literal['behind', 'current', 'stale'] = 'behind'
        self._written_s = time.monotonic()

    @property
    def is_stale(self) -> bool:
        return self._state == 'stale'

    async def send_page(self, page: EventPage) -> None:
        messages = [event_message(each.kind, each, each.id) for each in page.items]
        if not page.more and self._state != 'current':
            messages.append(event_message('current', {'kind': 'current'}, page.last_event_id))
        self._state = 'behind' if page.more else 'current'
        await self._write(b''.join(messages))

    async def send_problem(self, error: ProblemError) -> None:
        await self._write(b'' if self.is_stale else event_message('stale', error.document()))
        self._state = 'stale'

    async def _write(self, content: bytes) -> None:
        if content or time.monotonic() - self._written_s >= KEEP_ALIVE_S:
            async with asyncio.timeout(TRANSFER_S):
                await self._response.write(content or b':\n\n')
            self._written_s = time.monotonic()


def event_message(kind: str, data: object, event_id: str = '') -> bytes:
    """Return one server-sent event."""
    id_line = f'id: {event_id}\n' if event_id else ''
    return f'{id_line}event: {kind}\ndata: '.encode() + msgspec.json.encode(data) + b'\n\n'
