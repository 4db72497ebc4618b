"""
Panel for tasks and missions.

The collections hold only unfinished work, up to a limit. The page fetches lists a page at a time,
and again when the version in the collection `work` changes.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Sequence
from itertools import islice, takewhile
from typing import Any

from aiohttp import web
import msgspec

from swarm_consensus.client import (
    AsyncioSwarmClient,
    MissionEntry,
    MissionReport,
    MissionStatus,
    TaskStatus,
)
from swarm_consensus.core.base.values import replace
from swarm_consensus.views.console.panel import Collections, Panel, PanelContext
from swarm_consensus.views.console.responses import json_response, refusal, refusal_reason
from swarm_consensus.views.console.task_details import TaskDetails
from swarm_consensus.views.live.work_follower import mission_line, task_line
from swarm_consensus.views.mission_timeline import timeline
from swarm_consensus.views.values import MissionLine, SwarmView, TaskLine, WorkView
from swarm_consensus.views.work import Line
from swarm_consensus.views.work_record.documents import HistoryRow

# Maximum number of items in the collections.
TASKS_SENT = 500
MISSIONS_SENT = 50
PAGE_SIZE = 50
# Number of missions whose history is cached, so that only new events are read.
HISTORIES_MAX = 8
ANSWER_S = 10.0
_RECORDED_FIELDS = (
    'at',
    'to',
    'asked_by',
    'through',
    'ordered_at',
    'started_at',
    'ended_at',
    'late',
)


class WorkPanel(Panel):
    """Serves tasks and missions."""

    def __init__(self, context: PanelContext) -> None:
        super().__init__(context)
        self._work = WorkView()
        self._versions = {'tasks': 0, 'missions': 0}
        self._histories: dict[str, list[MissionEntry]] = {}
        self._details = TaskDetails(context)

    def collections(self, view: SwarmView) -> Collections:
        """Return the counts, and the first unfinished tasks and missions."""
        work = view.work
        before = self._work
        self._work = work
        self._versions['tasks'] += work.tasks is not before.tasks
        self._versions['missions'] += work.missions is not before.missions
        tasks = {
            line.task: {
                'x': round(line.place_m[0], 2),
                'y': round(line.place_m[1], 2),
                'status': line.status,
                'robots': () if line.status == 'OPEN' else line.robots,
                **({'to': line.to_m, 'carrier': line.carrier} if line.to_m else {}),
            }
            for line in _unfinished(work.tasks, TASKS_SENT)
        }
        missions = {
            line.mission: {'status': line.status, 'under_way': line.under_way}
            for line in _unfinished(work.missions, MISSIONS_SENT)
        }
        live = sum(n for status, n in work.task_counts.items() if not TaskStatus[status].ended)
        summary = {
            'robot': work.robot,
            'problem': work.problem,
            'tasks': dict(work.task_counts),
            'missions': dict(work.mission_counts),
            'tasks_left_out': max(0, live - len(tasks)),
            'versions': dict(self._versions),
        }
        locations = {
            each.name: {'x': each.x, 'y': each.y, 'yaw': each.heading, 'charger': each.charger}
            for each in work.locations
        }
        return {'work': {'': summary}, 'tasks': tasks, 'missions': missions, 'locations': locations}

    def routes(self) -> list[web.RouteDef]:
        """Return the routes; names are parameters, since they may contain slashes."""
        return [
            web.get('/api/tasks', self._tasks),
            web.get('/api/task', self._task),
            web.get('/api/missions', self._missions),
            web.get('/api/mission', self._mission),
        ]

    async def _current(self) -> WorkView:
        view = self.context.last_view if self.context.watched else None
        return (view or await self.context.look()).work

    async def _tasks(self, request: web.Request) -> web.StreamResponse:
        work = await self._current()
        details = self._details
        searched = work.tasks if request.query.get('search', '').strip() else ()
        await details.read(work, list(filter(details.lacks_places, searched)))
        lines = list(map(details.with_places, searched)) or work.tasks
        found = _listing(request, work, lines, TaskStatus.__members__, _task_words)
        shown = found['items']
        await details.read(work, list(filter(details.lacks_places, shown)))
        unseen = [(x.task, x.index) for x in shown if x.added_s is None or x.since_s is None]
        rows = await self.context.work_record.orders(unseen) if unseen else []
        recorded = {row.name: row for row in rows if row and not row.late}
        found['items'] = [_timed(details.with_places(x), recorded.get(x.task)) for x in shown]
        found['unplaced'] = sum(map(details.lacks_places, searched or shown))
        return json_response(found)

    async def _missions(self, request: web.Request) -> web.StreamResponse:
        work = await self._current()
        statuses = MissionStatus.__members__
        return json_response(_listing(request, work, work.missions, statuses, _mission_words))

    async def _task(self, request: web.Request) -> web.StreamResponse:
        name = request.query.get('name', '')
        work = await self._current()
        line = await self._find(work, 'task', work.tasks, name, _read_task)
        (row,) = await self.context.work_record.orders([(name, line.index)])
        recorded = {key: getattr(row, key) for key in _RECORDED_FIELDS} if row else {}
        await self._details.read(work, [line])
        line = self._details.with_places(line)
        return json_response(msgspec.to_builtins(line) | recorded | self._details.dates(line))

    async def _mission(self, request: web.Request) -> web.StreamResponse:
        name = request.query.get('name', '')
        work = await self._current()
        page = _page_number(request)
        line = await self._find(work, 'mission', work.missions, name, _read_mission)
        try:
            _, (report, history) = await self.context.ask(
                work.robot, lambda client: self._read_history(client, name)
            )
        except web.HTTPServiceUnavailable as error:
            # The last known state is still worth showing.
            return json_response({'line': line, 'problem': refusal_reason(error)})
        # The first page has the newest steps.
        steps = (await asyncio.to_thread(timeline, history))[::-1]
        found = _page(steps, page)
        found['items'].reverse()
        last_s = round(history[-1].time - history[0].time, 3) if history else 0.0
        return json_response({'line': line, 'result': report.result, 'last_s': last_s, **found})

    async def _find(
        self,
        work: WorkView,
        kind: str,
        lines: Sequence[Line],
        name: str,
        read: Callable[[AsyncioSwarmClient, str], Awaitable[list[Line]]],
    ) -> Line:
        """Return a line of the view. That lags, so only a robot can say that there is none."""

        async def read_current(client: AsyncioSwarmClient) -> list[Line]:
            # After a linearizable read, the robot has every acknowledged change.
            (await client.read_log(count_max=1, timeout=ANSWER_S)).raise_for_status()
            return await read(client, name)

        found = [line for line in lines if getattr(line, kind) == name]
        if not found and (not work.robot or work.problem):
            why = work.problem or 'no robot has answered yet'
            raise refusal(web.HTTPServiceUnavailable, f"{kind} '{name}' is unknown here: {why}")
        if not found and name and self.context.source.namespace_of(work.robot):
            _, found = await self.context.ask(work.robot, read_current)
        if not found:
            reason = f"{work.robot} has no {kind} '{name}', or has forgotten it"
            raise refusal(web.HTTPNotFound, reason)
        return found[0]

    async def _read_history(
        self, client: AsyncioSwarmClient, name: str
    ) -> tuple[MissionReport, list[MissionEntry]]:
        history = self._histories.get(name, [])
        while True:
            # Read the last known event again: it differs after a new run or a reuse of the name.
            page = await client.mission(name, history_from=len(history) or 1, timeout=ANSWER_S)
            page.raise_for_status()
            if history and page.history[:1] != (history[-1],):
                history = []
                continue
            history = [*history[:-1], *page.history]
            if not page.more:
                break
        self._histories.pop(name, None)
        self._histories[name] = history
        if len(self._histories) > HISTORIES_MAX:
            del self._histories[next(iter(self._histories))]
        return page.missions[0], history


def _unfinished(lines: Sequence[Line], count_max: int) -> list[Line]:
    return list(takewhile(lambda line: not line.ended, islice(lines, count_max)))


def _timed(line: TaskLine, row: HistoryRow | None) -> TaskLine:
    """Add the times that the record of work has, and that the dashboard did not see."""
    if row and row.ordered_at and line.added_s is None:
        line = replace(line, added_s=row.ordered_at.timestamp())
    if row and row.ended_at and line.since_s is None:
        line = replace(line, since_s=row.ended_at.timestamp())
    return line


def _task_words(line: TaskLine) -> tuple[str, ...]:
    return line.task, line.why, line.reason, ' → '.join(line.place_names), *line.robots


def _mission_words(line: MissionLine) -> tuple[str, ...]:
    return line.mission, line.name, line.worker, line.reason, *line.under_way


async def _read_task(client: AsyncioSwarmClient, name: str) -> list[TaskLine]:
    page = await client.tasks.list(name, timeout=ANSWER_S)
    return [task_line(each) for each in page.raise_for_status().tasks]


async def _read_mission(client: AsyncioSwarmClient, name: str) -> list[MissionLine]:
    page = await client.missions(name, count_max=1, timeout=ANSWER_S)
    return [mission_line(each) for each in page.raise_for_status().missions if each.mission == name]


def _page_number(request: web.Request) -> int:
    given = request.query.get('page', '1')
    if not (given.isdecimal() and len(given) < 10 and int(given) >= 1):
        raise refusal(web.HTTPBadRequest, f"'page' is '{given}'; give a number from 1")
    return int(given)


def _page(items: Sequence[object], page: int) -> dict[str, Any]:
    """Return a page; past the end it is the last page, since a list may shrink."""
    pages = max(1, -(-len(items) // PAGE_SIZE))
    page = min(page, pages)
    first = (page - 1) * PAGE_SIZE
    shown = list(items[first : first + PAGE_SIZE])
    return {'items': shown, 'page': page, 'pages': pages, 'first': first, 'matching': len(items)}


def _listing(
    request: web.Request,
    work: WorkView,
    lines: Sequence[Line],
    statuses: Collection[str],
    words: Callable[[Line], tuple[str, ...]],
) -> dict[str, Any]:
    wanted = set(filter(None, request.query.get('status', '').split(',')))
    if unknown := wanted - set(statuses):
        reason = f"there is no status '{min(unknown)}'; use {', '.join(statuses)}"
        raise refusal(web.HTTPBadRequest, reason)
    found = [line for line in lines if line.status in wanted] if wanted else lines
    if search := request.query.get('search', '').strip().casefold():
        found = [line for line in found if search in '\n'.join(words(line)).casefold()]
    counts = dict(Counter(line.status for line in lines))
    source = {'robot': work.robot, 'problem': work.problem, 'total': len(lines), 'counts': counts}
    return {**source, **_page(found, _page_number(request))}
