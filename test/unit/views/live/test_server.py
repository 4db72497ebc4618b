"""Tests of the dashboard's HTTP server on a fake swarm: access control and errors."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from operator import attrgetter
from types import SimpleNamespace
from typing import Any
from unittest.mock import ANY, AsyncMock, call

from aiohttp import WSServerHandshakeError
from aiohttp.test_utils import TestClient, TestServer
import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.client import (
    ClientClosedError,
    ControlOutcome,
    FleetMotion,
    Leadership,
    LoadResolution,
    Motion,
    RobotMotion,
    RobotNotFoundError,
    Status,
)
from swarm_consensus.core.client.values import with_stamp
from swarm_consensus.core.decide.values.types import Decision, Level
from swarm_consensus.views.console import feed
from swarm_consensus.views.http.api import PAGE_HEADER
from swarm_consensus.views.live import server
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.server import HEADERS, PAGE, Dashboard, Settings, plotly_file
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.values import RobotDecision, SubjectView, SwarmView

TOKEN = 'correct horse battery'
WITH_TOKEN = {'Authorization': f'Bearer {TOKEN}'}
FROM_PAGE = WITH_TOKEN | {PAGE_HEADER: '1'}
PROPOSAL = {'choice': 'dock'}
STOP = '/v1/fleet/stop?person=true'
DECIDED = Decision(
    'goal', 1, 'dock', b'', 1.0, Level.COMMITTED, Status.DECIDED, 7, 1, 'r1', (), 0.0, ''
)
AT_REST = (RobotMotion('r1', Motion.AT_REST),)


class MadeUp:
    """Fake that replaces both the listener and a robot's client."""

    def __init__(self) -> None:
        swarm = VirtualSwarm(3)
        swarm.elect()
        swarm.run(2.0)
        self.leader = swarm.leader
        picture = Picture()
        for robot in swarm.robots:
            picture.tell_status(swarm.status(robot).status, 0)
        self.snapshot = picture.look(0)
        self.asked: list[tuple[Any, ...]] = []
        self.missing: set[str] = set()
        self.fleet: Any = None
        self.dashboard: Any = None
        self.connected: list[str] = []
        self.client: Any = self

    def look(self) -> SwarmView:
        return self.snapshot

    def namespace_of(self, robot: str) -> str:
        return f'/{robot}' if robot in {row.robot for row in self.snapshot.robots} else ''

    async def propose(self, *values: object, **more: object) -> Any:
        self.asked.append((*values, more['expected_revision']))
        return with_stamp(DECIDED)

    async def transfer_leadership(self, target: str, timeout: float) -> Leadership:
        self.asked.append((target,))
        return Leadership(Status.REFUSED, 'no voter', self.leader)


def talk(
    question: Callable[[TestClient, MadeUp], Awaitable[None]],
    token: str = TOKEN,
    settings: Settings = Settings(period_s=0.02),  # noqa: B008
) -> None:
    """Start the dashboard and run `question` against it with a test client."""
    made_up = MadeUp()
    dashboard = Dashboard(made_up, Access(token), settings)  # type: ignore[arg-type]

    async def ask(namespace: str, asked: Callable[[Any], Awaitable[Any]]) -> Any:
        made_up.asked.append((namespace,))
        if namespace in made_up.missing:
            raise RobotNotFoundError('the robot is not found')
        return await asked(made_up.client)

    dashboard._context.clients.ask = ask  # type: ignore[method-assign]
    dashboard._context.stop_clients.ask = ask  # type: ignore[method-assign]
    dashboard._context.stop_clients.connect = made_up.connected.append  # type: ignore[method-assign]
    made_up.dashboard = dashboard

    async def run() -> None:
        async with TestClient(TestServer(dashboard.app())) as client:
            await asyncio.wait_for(question(client, made_up), 30.0)

    asyncio.run(run())


@pytest.mark.slow
def test_page_and_assets_are_served_without_external_links() -> None:
    async def question(client: TestClient, _: MadeUp) -> None:
        for path in ('/', *(f'/page/{each.name}' for each in PAGE.iterdir())):
            async with client.get(path) as response:
                assert response.status == 200, path
                assert (
                    response.headers['Content-Security-Policy']
                    == (HEADERS['Content-Security-Policy'])
                )
                text = await response.text()
                links = text.replace('http://www.w3.org/2000/svg', '')
                assert 'http://' not in links and 'https://' not in links, path
        for path in ('/page/../server.py', '/page/%2e%2e/server.py', '/nowhere'):
            async with client.get(path) as response:
                assert response.status in (403, 404), path

    talk(question)


def test_plotly_script_is_served_from_its_package_and_is_cacheable() -> None:
    path = plotly_file()
    assert path is not None

    async def question(client: TestClient, _: MadeUp) -> None:
        async with client.get('/plotly.js') as response:
            assert (response.status, await response.read()) == (200, path.read_bytes())
            assert (
                response.headers['Content-Security-Policy'] == (HEADERS['Content-Security-Policy'])
            )
            assert response.headers['X-Content-Type-Options'] == 'nosniff'
            assert response.headers['Cache-Control'] == 'no-cache'
            known = {'If-None-Match': response.headers['ETag']}
        async with client.get('/plotly.js', headers=known) as response:
            assert response.status == 304
        async with client.get('/api/tasks') as response:
            assert response.headers['Cache-Control'] == 'no-store'

    talk(question)


def test_server_reports_plots_as_unavailable_without_plotly(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(server, 'find_spec', lambda _: None)

    async def question(client: TestClient, _: MadeUp) -> None:
        async with client.get('/api/access') as response:
            assert (await response.json())['plots'] is False
        async with client.get('/plotly.js') as response:
            assert response.status == 404

    talk(question)


def test_content_security_policy_allows_only_same_origin() -> None:
    policy = dict(
        part.strip().split(' ', 1) for part in HEADERS['Content-Security-Policy'].split(';')
    )
    assert policy.pop('default-src') == "'none'"
    assert set(policy.values()) == {"'self'", "'none'"}


def test_changes_are_streamed_to_all_viewers() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        one, two = await client.ws_connect('/api/changes'), await client.ws_connect('/api/changes')
        resets = [(await x.receive_json(timeout=WAIT_S))['reset'] for x in (one, two, one, two)]
        assert resets == [True, True, False, False]
        await one.close()
        await two.receive_json(timeout=WAIT_S)
        await two.close()
        # A viewer that connects after all others have left is served too.
        three = await client.ws_connect('/api/changes')
        first = await three.receive_json(timeout=WAIT_S)
        assert first['changes']['swarm']['set']['']['swarm'] == 'zoo'

    talk(question)


def test_consensus_page_gets_full_lists_once_and_then_only_changes() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        answer = RobotDecision('r1', 'dock', 1.0, 1, 'committed', 'DECIDED', ('r1', 'r2'))
        subject = SubjectView('goal', (), (), (), (answer,), answer, True)
        view = made_up.snapshot = replace(made_up.snapshot, subjects=(subject,))
        other = await client.ws_connect('/api/changes')
        viewer = await client.ws_connect('/api/changes/consensus')
        assert 'summary' not in (await other.receive_json(timeout=WAIT_S))['changes']
        first = (await viewer.receive_json(timeout=WAIT_S))['changes']
        assert first['summary']['set']['']['leader'] == made_up.leader
        assert [row['robot'] for row in first['robots']['set'].values()] == ['r1', 'r2', 'r3']
        assert first['links']['set']['0'] == {'first': 'r1', 'second': 'r2', 'hearing': 'both'}
        assert first['subjects']['set']['0']['answers'][0]['voters'] == []

        made_up.snapshot = replace(view, robots=view.robots[:2])
        while not (changes := (await viewer.receive_json(timeout=WAIT_S))['changes']):
            pass
        assert changes == {'robots': {'set': {}, 'remove': ['2']}}

    talk(question)


def test_viewer_count_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(feed, 'VIEWERS_MAX', 2)

    async def question(client: TestClient, _: MadeUp) -> None:
        await client.ws_connect('/api/changes')
        await client.ws_connect('/api/changes')
        with pytest.raises(WSServerHandshakeError) as caught:
            await client.ws_connect('/api/changes')
        assert caught.value.status == 503

    talk(question)


def test_foreign_origin_and_host_headers_are_rejected() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        here = f'127.0.0.1:{client.port}'
        for headers, status in (
            ({'Origin': f'http://{here}'}, 200),
            ({'Origin': 'http://evil.example'}, 403),
            ({'Origin': f'http://{here}.evil.example'}, 403),
            ({'Origin': 'null'}, 403),
            ({'Host': 'evil.example', 'Origin': 'http://evil.example'}, 403),
            ({'Host': f'localhost:{client.port}'}, 200),
            ({'Host': f'[::1]:{client.port}'}, 200),
        ):
            async with client.get('/api/tasks', headers=headers) as response:
                assert response.status == status, headers
        with pytest.raises(WSServerHandshakeError):
            await client.ws_connect('/api/changes', headers={'Origin': 'http://evil.example'})
        headers = WITH_TOKEN | {'Origin': 'http://evil.example'}
        async with client.post('/v1/decisions/goal', json=PROPOSAL, headers=headers) as response:
            assert response.status == 403
        assert made_up.asked == []

    talk(question)


@pytest.mark.slow
@pytest.mark.parametrize(
    ('token', 'headers', 'status'),
    [
        ('', {}, 403),
        ('', WITH_TOKEN, 403),
        (TOKEN, {}, 401),
        (TOKEN, {'Authorization': 'Bearer wrong'}, 401),
    ],
)
def test_requests_without_the_token_are_not_forwarded(
    token: str, headers: dict[str, str], status: int
) -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        async with client.post('/api/token', headers=headers) as response:
            assert response.status == status
            assert (await response.json())['error']
        for method, path in (('POST', STOP), ('GET', '/v1/approvals')):
            response = await client.request(method, path, headers=headers | {PAGE_HEADER: '1'})
            assert response.status in (401, 403)
        async with client.get('/api/access') as response:
            assert (await response.json()) == {'read_only': not token, 'plots': True}
        assert made_up.asked == []

    talk(question, token)


@pytest.mark.parametrize(
    ('request_line', 'body', 'status', 'why'),
    [
        ('POST decisions/model%2Fsigns', PROPOSAL, 403, "uses 'model/signs' internally"),
        ('PUT tasks/-?name=swarm_consensus/1', {}, 403, 'internally'),
        ('POST tasks/-/cancel?name=swarm_consensus/1', {}, 403, 'internally'),
        ('POST decisions/goal?robot=r9', PROPOSAL, 404, "there is no robot 'r9'"),
        ('POST areas/a', {'corners': [0, 0, 1, None]}, 400, 'corners'),
        ('POST areas/a', {'corners': [0, 0, 1, 10**400]}, 400, 'corners'),
        ('POST areas/a', {}, 400, 'corners'),
        ('POST robots/r2/clear', {}, 400, 'removed'),
        ('POST robots/r2/clear', {'removed': False}, 422, 'removed'),
        ('POST chargers/dock/free', {}, 409, 'no silent robot'),
        ('POST questions/q/answer', {'label': '', 'operator': ' '}, 400, 'operator'),
        ('POST fleet/stop/release', {'stops': [], 'all': True}, 400, 'stops'),
    ],
)
def test_invalid_change_of_the_page_reaches_no_robot(
    request_line: str, body: object, status: int, why: str
) -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        method, path = request_line.split()
        response = await client.request(method, f'/v1/{path}', json=body, headers=FROM_PAGE)
        assert response.status == status and why in (await response.json())['detail']
        assert made_up.asked == []

    talk(question)


def test_authorized_request_goes_to_the_leader_or_the_named_robot() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        for query, robot in (('', made_up.leader), ('?robot=r3', 'r3')):
            path = f'/v1/decisions/goal{query}'
            async with client.post(path, json=PROPOSAL, headers=FROM_PAGE) as response:
                assert (await response.json())['index'] == 7
            assert made_up.asked[:2] == [(f'/{robot}',), ('goal', 'dock', b'', -1)]
            made_up.asked.clear()
        async with client.post('/v1/leader', json={'target': 'r2'}, headers=FROM_PAGE) as response:
            assert (response.status, (await response.json())['detail']) == (422, 'no voter')
        assert made_up.asked == [(f'/{made_up.leader}',), ('r2',)]

    talk(question)


CHANGES = {
    'POST robots/r/out-of-service': (
        {'reason': 'w'},
        call.controls.out_of_service('r', hand_back=False, why='w'),
    ),
    'POST robots/r/go-to': (
        {'at': {'x': 3, 'y': 0.5}},
        call.controls.go_to('r', (3, 0.5, 0), hand_back=False, why=''),
    ),
    'POST robots/r/in-service': ({}, call.controls.in_service('r')),
    'POST robots/r/charge': ({'hand_back': True}, call.controls.charge('r', hand_back=True)),
    'POST robots/r/manual': ({'manual': False}, call.routes.set_manual('r', False)),
    'POST robots/r/clear': ({'removed': True}, call.routes.clear('r')),
    'POST locations/n/move?force=true': (
        {'x': 1, 'y': 2, 'heading': 3},
        call.controls.move_location('n', (1, 2), heading=3, force=True),
    ),
    'DELETE locations/-?name=..': ({}, call.controls.remove_location('..', force=False)),
    'POST areas/a': ({'corners': [0, 0, 1, 1.5]}, call.routes.close('a', (0, 0, 1, 1.5), why='')),
    'DELETE areas/-': ({}, call.routes.reopen('-')),
    'POST tasks/t/resolve': (
        {'load': 'AT_PLACE', 'at': 'dock'},
        call.tasks.resolve('t', LoadResolution.AT_PLACE, 'dock', why=''),
    ),
    'POST missions/m/signals/-?signal=.': ({'payload': [1]}, call.signal_mission('m', '.', [1])),
    'POST schedules/s': ({'definition': {'at': 'a'}}, call.schedules.create('s', {'at': 'a'})),
    'DELETE schedules/s': ({}, call.schedules.delete('s')),
    'POST schedules/s/pause': ({}, call.schedules.pause('s')),
    'POST schedules/s/resume': ({}, call.schedules.resume('s')),
    'POST schedules/s/trigger': ({}, call.schedules.trigger('s')),
    'POST findings/c/acknowledge': ({'event': 2}, call.acknowledge('c', event=2)),
}


def test_change_passes_a_leader_that_is_not_found() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        made_up.missing = {f'/{made_up.leader}'}
        for request_line, (body, (name, arguments, options)) in CHANGES.items():
            made_up.client = AsyncMock()
            attrgetter(name)(made_up.client).return_value = ControlOutcome(Status.DECIDED, 'late')
            method, path = request_line.split()
            response = await client.request(method, f'/v1/{path}', json=body, headers=FROM_PAGE)
            assert await response.json() == {'warning': 'late'}, request_line
            sent = (name, arguments, {**options, 'request_id': '', 'timeout': ANY})
            assert made_up.client.mock_calls == [sent]

    talk(question)


def test_change_goes_to_no_further_robot_if_it_names_one_or_may_have_arrived() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        async def acknowledge(query: str) -> tuple[int, int]:
            made_up.asked.clear()
            response = await client.post(f'/v1/findings/c/acknowledge{query}', headers=FROM_PAGE)
            return response.status, len(made_up.asked)

        made_up.client = AsyncMock()
        made_up.client.acknowledge.side_effect = ClientClosedError('the client is closed')
        assert await acknowledge('') == (504, 1)
        made_up.missing = {'/r1', '/r2', '/r3'}
        assert await acknowledge('?robot=r2') == (503, 1)
        assert await acknowledge('') == (503, 3)

    talk(question)


def test_a_stop_goes_to_the_next_robot_if_one_does_not_answer() -> None:
    """A stop is retried at another robot, since a crashed leader may still appear alive."""

    async def question(client: TestClient, made_up: MadeUp) -> None:
        answers = [FleetMotion(False, 'no answer'), FleetMotion(True, robots=AT_REST)]

        async def stop(timeout: float, owner: str) -> FleetMotion:
            assert owner == ''
            return answers.pop(0)

        made_up.fleet = SimpleNamespace(stop=stop)
        async with client.post(STOP, headers=FROM_PAGE) as response:
            assert (await response.json())['at_rest']
        asked = [namespace for (namespace,) in made_up.asked]
        assert len(asked) == 2 and asked[0] == f'/{made_up.leader}' != asked[1]

    talk(question)


def test_stop_client_connects_early_and_is_independent_of_other_clients() -> None:
    async def stop(timeout: float, owner: str) -> FleetMotion:
        return FleetMotion(True, robots=AT_REST)

    def broken(*_: object) -> Any:
        raise RuntimeError('broken')

    async def question(client: TestClient, made_up: MadeUp) -> None:
        async with client.ws_connect('/api/changes') as viewer:
            await viewer.receive_json()
        await made_up.dashboard._feed._feeding
        assert set(made_up.connected) == {f'/{made_up.leader}'}
        made_up.fleet = SimpleNamespace(stop=stop)
        made_up.dashboard._context.clients.ask = made_up.look = broken  # type: ignore[method-assign]
        async with client.post(STOP, headers=FROM_PAGE) as response:
            assert (await response.json())['at_rest']

    talk(question)
