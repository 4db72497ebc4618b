"""The record of work."""

from __future__ import annotations

import asyncio
import time
from typing import Annotated, Literal

from aiohttp import web
from msgspec import Meta

from swarm_consensus.core.radio.keys.rights import covers
from swarm_consensus.features.fleet.dispatch.documents import about
from swarm_consensus.views.history.reader import EventLogError
from swarm_consensus.views.http.call import ApiCall, OptionalLongName, PageSize
from swarm_consensus.views.http.operation import operation
from swarm_consensus.views.http.problems import ProblemCode, ProblemError
from swarm_consensus.views.work_record.csv_export import CSV_TYPE, csv_file
from swarm_consensus.views.work_record.documents import RowKind, WorkHistory
from swarm_consensus.views.work_record.period import parse_period
from swarm_consensus.views.work_record.selection import filtered, page_of
from swarm_consensus.views.work_record.stream import PeriodTooLongError

_RIGHTS: dict[RowKind, str] = {
    'order': 'read_tasks',
    'mission': 'read_missions',
    'control': 'read_fleet',
    'stop': 'read_status',
    'finding': 'read_status',
}
_TIME = 'RFC 3339, a date (its start in UTC), or seconds since 1970.'
_Since = Annotated[str, Meta(max_length=64), about(f'{_TIME} Empty: 24 hours before `until`.')]
_Until = Annotated[str, Meta(max_length=64), about(f'{_TIME} It is left out. Empty: now.')]
_Kind = Annotated[Literal[''] | RowKind, about('Empty: all kinds that the token may read.')]
_Text = Annotated[OptionalLongName, about('Only rows that contain it.')]


@operation('GET', '/history', 'read_tasks')
async def list_history(
    call: ApiCall,
    since: _Since = '',
    until: _Until = '',
    kind: _Kind = '',
    text: _Text = '',
    after: OptionalLongName = '',
    limit: PageSize = 100,
) -> WorkHistory:
    """
    List the orders, missions, controls, stops and findings of a period. It needs no quorum.

    Missions need the right `read_missions`, controls `read_fleet`, and the others `read_status`.
    """
    return page_of(await _read(call, since, until, kind, text), after, limit)


@operation('GET', '/history.csv', 'read_tasks')
async def export_history(
    call: ApiCall, since: _Since = '', until: _Until = '', kind: _Kind = '', text: _Text = ''
) -> web.StreamResponse:
    """Export all rows of a period as CSV, oldest first. Gaps come first, with the kind `gap`."""
    return await csv_response(await _read(call, since, until, kind, text))


async def csv_response(history: WorkHistory) -> web.Response:
    """Return a file that a browser saves."""
    return web.Response(
        body=await asyncio.to_thread(csv_file, history),
        content_type=CSV_TYPE,
        charset='utf-8',
        headers={'Content-Disposition': 'attachment; filename="history.csv"'},
    )


async def _read(call: ApiCall, since: str, until: str, kind: str, text: str) -> WorkHistory:
    kinds = [each for each, right in _RIGHTS.items() if covers(call.rights, right)]
    if kind and kind not in kinds:
        right = next(right for each, right in _RIGHTS.items() if each == kind)
        raise ProblemError(ProblemCode.FORBIDDEN, f'the token lacks the right `{right}`')
    try:
        since_s, until_s = parse_period(since, until, time.time())
    except ValueError as error:
        raise ProblemError(ProblemCode.INVALID_REQUEST, str(error)) from None
    try:
        history = await call.swarm.context.work_record.history(since_s, until_s)
    except PeriodTooLongError as error:
        raise ProblemError(ProblemCode.REFUSED, str(error)) from None
    except EventLogError as error:
        raise ProblemError(ProblemCode.UNAVAILABLE, str(error)) from None
    return filtered(history, [kind] if kind else kinds, text)
