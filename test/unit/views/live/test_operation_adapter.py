"""The routes of /api/ that run an operation of /v1/ have the form that the page uses."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock, call

from aiohttp.test_utils import TestClient, TestServer
import pytest

from swarm_consensus.client import ControlOutcome, LoadResolution, RobotNotFoundError, Status
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.server import Dashboard, Settings

TOKEN = 'correct horse battery'
CANCELLED = 'cancelled in the dashboard'
# /v1/ rejects a name of this length before it asks a robot.
LONG = 'x' * 1000
CASES = {
    'robot/out_of_service': (
        {'robot': 'r', 'why': 'w'},
        call.controls.out_of_service('r', hand_back=False, why='w'),
    ),
    'robot/in_service': ({'robot': LONG}, call.controls.in_service(LONG)),
    'robot/charge': ({'robot': 'r', 'hand_back': True}, call.controls.charge('r', hand_back=True)),
    'robot/go_to': (
        {'robot': 'r', 'at': '3 m, 50 cm'},
        call.controls.go_to('r', (3, 0.5, 0), hand_back=False, why=''),
    ),
    'robot/manual': ({'robot': 'r', 'manual': False}, call.routes.set_manual('r', False)),
    'park': ({'why': 'w'}, call.controls.park_all('w')),
    'park/release': ({}, call.controls.release()),
    'location/add': (
        {'name': 'n', 'x': 0, 'y': 2},
        call.controls.add_location('n', (0, 2), heading=None),
    ),
    'location/move': (
        {'name': 'n', 'x': 1, 'y': 2, 'heading': 3, 'force': True},
        call.controls.move_location('n', (1, 2), heading=3, force=True),
    ),
    'location/remove': ({'name': '..'}, call.controls.remove_location('..', force=False)),
    'task/cancel': ({'task': 't', 'reason': ''}, call.tasks.cancel('t', CANCELLED)),
    'task/confirm': ({'task': 't'}, call.tasks.confirm('t', '')),
    'task/resolve': (
        {'task': 't', 'load': 'AT_PLACE', 'at': 'dock'},
        call.tasks.resolve('t', LoadResolution.AT_PLACE, 'dock', why=''),
    ),
    'mission/signal': (
        {'mission': 'm', 'name': 'go', 'payload': '[1]'},
        call.signal_mission('m', 'go', [1]),
    ),
    'mission/cancel': ({'mission': 'm'}, call.cancel_mission('m', CANCELLED)),
}


@pytest.mark.parametrize('path', CASES)
def test_change_passes_an_unreachable_leader_and_returns_the_status_of_the_swarm(path):
    fields, (method, arguments, options) = CASES[path]
    view = SimpleNamespace(to_ask='leader', robots=[SimpleNamespace(robot='other', heard=True)])
    source = SimpleNamespace(look=lambda: view, namespace_of=str)
    dashboard = Dashboard(source, Access(TOKEN), Settings())
    client = AsyncMock()

    async def ask(namespace, request):
        if namespace == 'leader':
            raise RobotNotFoundError('the leader is gone')
        await request(client)
        return ControlOutcome(Status.REFUSED, 'not now')

    async def post():
        headers = {'Authorization': f'Bearer {TOKEN}'}
        async with TestClient(TestServer(dashboard.app()), headers=headers) as http:
            response = await http.post(f'/api/{path}', json={**fields, 'request_id': 'id'})
            return response.status, await response.json()

    dashboard._context.clients.ask = ask
    assert asyncio.run(post()) == (200, {'status': 'REFUSED', 'reason': 'not now'})
    assert client.mock_calls == [
        (method, arguments, {**options, 'request_id': 'id', 'timeout': 10})
    ]
