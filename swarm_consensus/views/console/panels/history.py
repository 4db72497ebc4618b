"""Panel for the history from the event log; it reads only while a page asks."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping
import math
import re
import time
from typing import TYPE_CHECKING

from aiohttp import web
from diagnostic_msgs.msg import DiagnosticArray
import msgspec
from rclpy.qos import QoSProfile, ReliabilityPolicy
from rclpy.serialization import deserialize_message

from swarm_consensus.core.health.machine import MACHINE, MachineReport
from swarm_consensus.core.ros.node.consensus_diagnostics import parse_diagnostic_extras
from swarm_consensus.features.fleet.dispatch.messages import PAGE_ITEMS_MAX
from swarm_consensus.views.console.panel import NO_EVENT_LOG, Panel, PanelContext
from swarm_consensus.views.console.responses import json_response, refusal
from swarm_consensus.views.history.events import LISTED_STREAMS, event_page
from swarm_consensus.views.history.moment import poses_at, shared_layer_at
from swarm_consensus.views.history.reader import EventLogError, EventLogReader
from swarm_consensus.views.history.sources import HistoryNote, HistorySource, RobotClocks
from swarm_consensus.views.http.resources.history import csv_response
from swarm_consensus.views.text import NO_ROBOT
from swarm_consensus.views.work_record.documents import ROW_KINDS, WorkHistory
from swarm_consensus.views.work_record.period import parse_period
from swarm_consensus.views.work_record.selection import filtered, page_of

if TYPE_CHECKING:
    from rclpy.node import Node

ROWS_DEFAULT = 100
_DIAGNOSTICS = QoSProfile(depth=200, reliability=ReliabilityPolicy.BEST_EFFORT)
# Only a consensus_node's diagnostics contain this field of `MachineReport`.
_CLOCK = b'"time_ns":'
_OFFSET = re.compile(r'(\w+):([0-9]{1,18})')


class HistoryPanel(Panel):
    """Serves the beginnings of the streams, pages of events, and the map at a time."""

    def __init__(self, context: PanelContext) -> None:
        super().__init__(context)
        self._reader = EventLogReader(context.read_stream)
        self._clocks = RobotClocks()

    def listen(self, node: Node) -> None:
        """Follow the robots' wall clocks."""
        node.create_subscription(
            DiagnosticArray, '/diagnostics', self._on_diagnostics, _DIAGNOSTICS, raw=True
        )

    def _on_diagnostics(self, serialized: bytes) -> None:
        if _CLOCK not in serialized:
            return
        now_s = time.time()
        for status in deserialize_message(serialized, DiagnosticArray).status:
            text = next((pair.value for pair in status.values if pair.key == MACHINE), '')
            try:
                report = msgspec.json.decode(text, type=MachineReport)
            except msgspec.DecodeError:
                # Any node may publish diagnostics.
                continue
            if (seen := parse_diagnostic_extras(status)) is not None:
                self._clocks.tell(seen.swarm, seen.robot, report.time_ns / 1e9 - now_s)

    def routes(self) -> list[web.RouteDef]:
        """Return the routes; the first three take `robot`, whose event log is preferred."""
        return [
            web.get('/api/history', self._streams),
            web.get('/api/history/events', self._events),
            web.get('/api/history/map', self._map),
            web.get('/api/history/work', self._work),
            web.get('/api/history/work.csv', self._work_csv),
            web.get('/api/history/totals', self._totals),
        ]

    async def _sources(self, request: web.Request) -> list[HistorySource]:
        """Return all robots: the requested one or the leader first, and those not heard last."""
        if self.context.in_process:
            raise refusal(web.HTTPServiceUnavailable, NO_EVENT_LOG)
        view = await self.context.look()
        first = request.query.get('robot') or view.to_ask
        if not first:
            raise refusal(web.HTTPServiceUnavailable, NO_ROBOT)
        if not any(row.robot == first for row in view.robots):
            raise refusal(web.HTTPNotFound, f"there is no robot '{first}'")
        return [
            HistorySource(row.robot, self._clocks.ahead_s(view.swarm, row.robot), row.incarnation)
            for row in sorted(view.robots, key=lambda row: (row.robot != first, not row.heard))
        ]

    async def _streams(self, request: web.Request) -> web.StreamResponse:
        source = (await self._sources(request))[0]

        async def beginning(stream: str) -> dict[str, object]:
            offset = 0
            time_s = None
            problem = ''
            try:
                offset, time_s = await self._reader.oldest(source.robot, stream)
            except EventLogError as error:
                problem = str(error)
            begins_s = None if time_s is None else source.shown_time(time_s)
            return {'stream': stream, 'begins_s': begins_s, 'cut': offset > 0, 'problem': problem}

        streams = await asyncio.gather(*map(beginning, (*LISTED_STREAMS, 'positions')))
        notes = _clock_notes([source])
        return json_response(
            {'robot': source.robot, 'now_s': time.time(), 'streams': streams, 'notes': notes}
        )

    async def _events(self, request: web.Request) -> web.StreamResponse:
        query = request.query
        streams = dict.fromkeys(filter(None, query.get('streams', '').split(','))) or LISTED_STREAMS
        if unknown := [stream for stream in streams if stream not in LISTED_STREAMS]:
            reason = f"'{unknown[0]}' is not listed here; give some of {', '.join(LISTED_STREAMS)}"
            raise refusal(web.HTTPBadRequest, reason)
        until_s = _time(query['until'], 'until') if 'until' in query else None
        before = _offsets(query['before']) if 'before' in query else None
        source = (await self._sources(request))[0]
        return json_response(
            await event_page(self._reader, source, streams, query.get('text', ''), until_s, before)
        )

    async def _map(self, request: web.Request) -> web.StreamResponse:
        time_s = _time(request.query.get('time', ''), 'time')
        sources = await self._sources(request)
        poses = await poses_at(self._reader, sources, time_s)
        # A robot with a position was running then, so its objects and tasks are the most reliable.
        sources.sort(key=lambda source: source.robot not in poses.items)
        objects, tasks = await asyncio.gather(
            shared_layer_at(self._reader, sources, 'objects', time_s),
            shared_layer_at(self._reader, sources, 'tasks', time_s),
        )
        used = {*poses.items, objects.robot, tasks.robot}
        clocks = _clock_notes(each for each in sources if each.robot in used)
        return json_response(
            {
                'time_s': time_s,
                'poses': poses.items,
                'objects': objects.items,
                'tasks': tasks.items,
                'known_to': {'objects': objects.robot, 'tasks': tasks.robot},
                'notes': [*poses.notes, *objects.notes, *tasks.notes, *clocks],
            }
        )

    async def _work(self, request: web.Request) -> web.StreamResponse:
        limit = request.query.get('limit', '') or str(ROWS_DEFAULT)
        if limit not in map(str, range(1, PAGE_ITEMS_MAX + 1)):
            raise refusal(web.HTTPBadRequest, f"'limit' must be 1 to {PAGE_ITEMS_MAX}")
        history = await self._selected_work(request)
        return json_response(page_of(history, request.query.get('after', ''), int(limit)))

    async def _work_csv(self, request: web.Request) -> web.StreamResponse:
        return await csv_response(await self._selected_work(request))

    async def _totals(self, request: web.Request) -> web.StreamResponse:
        # An in-process simulation has a clock of its own, and counts from its start.
        history = await self._read_work(
            {'since': '0'} if self.context.in_process else request.query
        )
        notes = list(dict.fromkeys(gap.reason for gap in history.gaps))
        totals = msgspec.structs.asdict(history.totals)
        return json_response({**totals, 'complete': not notes, 'notes': notes})

    async def _selected_work(self, request: web.Request) -> WorkHistory:
        if self.context.in_process:
            raise refusal(web.HTTPServiceUnavailable, NO_EVENT_LOG)
        kind = request.query.get('kind', '')
        if kind and kind not in ROW_KINDS:
            raise refusal(web.HTTPBadRequest, f"'kind' must be one of {', '.join(ROW_KINDS)}")
        history = await self._read_work(request.query)
        return filtered(history, [kind] if kind else ROW_KINDS, request.query.get('text', ''))

    async def _read_work(self, query: Mapping[str, str]) -> WorkHistory:
        try:
            period = parse_period(query.get('since', ''), query.get('until', ''), time.time())
            return await self.context.work_record.history(*period)
        except ValueError as error:
            raise refusal(web.HTTPBadRequest, str(error)) from None
        except EventLogError as error:
            raise refusal(web.HTTPServiceUnavailable, str(error)) from None


def _clock_notes(sources: Iterable[HistorySource]) -> list[HistoryNote]:
    notes = []
    for source in sources:
        if source.ahead_s is None:
            text = "its clock has not been compared with the dashboard's, so its times may be off"
            notes.append(HistoryNote(source.robot, text))
        elif source.ahead_s:
            way = 'ahead of' if source.ahead_s > 0 else 'behind'
            text = (
                f"its clock is now {abs(source.ahead_s):,} s {way} the dashboard's; its records "
                'are shifted by that, which is wrong for those from before the clock was last set'
            )
            notes.append(HistoryNote(source.robot, text))
    return notes


def _time(text: str, name: str) -> float:
    """Return the time in a query, or now if it is later."""
    try:
        time_s = float(text)
    except ValueError:
        time_s = math.nan
    if not 0 <= time_s < math.inf:
        raise refusal(web.HTTPBadRequest, f"'{name}' must be a time in seconds since 1970")
    return min(time_s, time.time())


def _offsets(text: str) -> dict[str, int]:
    found = [_OFFSET.fullmatch(each) for each in text.split(',')]
    if not all(found):
        raise refusal(web.HTTPBadRequest, "'before' must have the form STREAM:OFFSET,...")
    return {each[1]: int(each[2]) for each in found if each}
