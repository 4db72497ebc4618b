"""The routes and collections of tasks and missions, on a fake swarm."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer
import pytest

from swarm_consensus.client import MissionEntry, MissionList, Status
from swarm_consensus.views.console.panel import PanelContext
from swarm_consensus.views.console.panels.work import TASKS_SENT, WorkPanel
from swarm_consensus.views.console.task_details import TaskDetails
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.values import MissionLine, TaskLine
from swarm_consensus.views.work import MissionCopy, TaskCopy, work_view

TOKEN = 'correct horse battery'


@pytest.fixture
def panel(monkeypatch):
    tasks, missions = TaskCopy(), MissionCopy()
    tasks.end_read(
        [
            *(TaskLine(f'open{n:03}', 'OPEN', (), '') for n in range(600)),
            TaskLine('done', 'DONE', ('r2',), ''),
            TaskLine('z/Ü', 'STARTED', ('r2',), ''),
        ]
    )
    missions.end_read([MissionLine('m', 'code', 'RUNNING', 'r1', (), '')])
    view = replace(Picture().look(0), work=work_view('r1', tasks, missions))
    source = SimpleNamespace(look=lambda: view, namespace_of=lambda robot: f'/{robot}')
    monkeypatch.setattr(TaskDetails, 'read', AsyncMock())
    return WorkPanel(PanelContext(source, Access(TOKEN)))


def call(panel, path):
    """Return the status and the JSON of a GET."""

    async def talk():
        app = web.Application()
        app.add_routes(panel.routes())
        async with TestClient(TestServer(app)) as client:
            response = await client.get(path)
            return response.status, await response.json()

    return asyncio.run(talk())


def test_collections_are_bounded_report_truncation_and_are_stable(panel):
    view = panel.context.source.look()
    found = panel.collections(view)
    assert len(found['tasks']) == TASKS_SENT
    assert found['tasks']['z/Ü']['status'] == 'STARTED'
    assert found['work']['']['tasks_left_out'] == 601 - TASKS_SENT
    assert panel.collections(view) == found


@pytest.mark.parametrize(
    ('query', 'matching', 'first'),
    [
        ('', 602, 'z/Ü'),
        ('page=2', 602, 'open049'),
        ('page=999', 602, 'open599'),
        ('search=Z/ü', 1, 'z/Ü'),
        ('search=r2&status=DONE,FAILED', 1, 'done'),
    ],
)
def test_tasks_are_searched_filtered_and_paged(panel, query, matching, first):
    _, found = call(panel, f'/api/tasks?{query}')
    assert (found['total'], found['matching'], found['items'][0]['task']) == (602, matching, first)
    assert len(found['items']) <= 50


@pytest.mark.parametrize(
    ('path', 'reason'),
    [('/api/tasks?page=0', 'a number from 1'), ('/api/missions?status=OPEN', "no status 'OPEN'")],
)
def test_bad_input_gets_a_clear_error(panel, path, reason):
    code, found = call(panel, path)
    assert code == 400
    assert reason in found['error']


def test_a_robot_is_asked_about_a_task_that_the_view_lacks(panel):
    tasks = []

    async def ask(robot, question):
        return robot, tasks

    panel.context.ask = ask
    code, found = call(panel, '/api/task?name=x')
    assert code == 404
    assert "r1 has no task 'x'" in found['error']
    tasks.append(TaskLine('x', 'OPEN', (), ''))
    assert call(panel, '/api/task?name=x')[1]['status'] == 'OPEN'


def test_mission_history_is_cached_and_reloaded_after_a_new_run(panel):
    history = [MissionEntry(n, float(n), 'SignalReceived', f's{n}') for n in range(1, 1501)]
    sent = []

    async def mission(name, history_from, timeout):
        rest = tuple(history[history_from - 1 :])
        sent.append(len(rest[:1000]))
        report = SimpleNamespace(result=None)
        return MissionList(Status.DECIDED, '', (report,), rest[:1000], len(rest) > 1000)

    panel.context.clients.ask = lambda _, question: question(SimpleNamespace(mission=mission))
    _, found = call(panel, '/api/mission?name=m')
    assert (found['matching'], found['items'][-1]['text']) == (1500, 's1500')
    _, found = call(panel, '/api/mission?name=m&page=2')
    assert (found['items'][-1]['text'], sent) == ('s1450', [1000, 501, 1])
    history[:] = [MissionEntry(1, 2000.0, 'MissionStarted', 'run 2')]
    assert [step['text'] for step in call(panel, '/api/mission?name=m')[1]['items']] == ['run 2']
