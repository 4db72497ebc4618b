"""Tests of the dashboard's HTTP server on a fake swarm: access control and errors."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
import json
from types import SimpleNamespace
from typing import Any

from aiohttp import WSServerHandshakeError
from aiohttp.test_utils import TestClient, TestServer
import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.client import (
    FleetMotion,
    Leadership,
    Motion,
    ReleasedStops,
    RobotMotion,
    RobotNotFoundError,
    Status,
)
from swarm_consensus.core.client.values import with_stamp
from swarm_consensus.core.decide.values.types import Decision, Level
from swarm_consensus.views.console import feed
from swarm_consensus.views.live import server
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.server import HEADERS, PAGE, Dashboard, Settings, plotly_file
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.values import RobotDecision, SubjectView, SwarmView

TOKEN = 'correct horse battery'
WITH_TOKEN = {'Authorization': f'Bearer {TOKEN}'}
PROPOSAL = {'subject': 'goal', 'choice': 'dock'}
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
        self.missing = False
        self.fleet: Any = None
        self.dashboard: Any = None
        self.connected: list[str] = []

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
        if made_up.missing:
            raise RobotNotFoundError('nobody answers')
        return await asked(made_up)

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
        async with client.get('/api/picture') as response:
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


def test_snapshot_is_served_as_json() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        async with client.get('/api/picture') as response:
            picture = await response.json()
        assert picture['leader'] == made_up.leader
        assert [row['robot'] for row in picture['robots']] == ['r1', 'r2', 'r3']
        assert picture['links'][0] == {'first': 'r1', 'second': 'r2', 'hearing': 'both'}

    talk(question)


def test_snapshots_are_streamed_to_all_viewers() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        one, two = await client.ws_connect('/api/live'), await client.ws_connect('/api/live')
        for viewer in (one, two, one, two):
            assert (await viewer.receive_json(timeout=WAIT_S))['swarm'] == 'zoo'
        await one.close()
        assert (await two.receive_json(timeout=WAIT_S))['swarm'] == 'zoo'
        await two.close()
        # A viewer that connects after all others have left is served too.
        three = await client.ws_connect('/api/live')
        assert (await three.receive_json(timeout=WAIT_S))['swarm'] == 'zoo'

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
        assert first['subjects']['set']['0']['answers'][0]['voters'] == []

        made_up.snapshot = replace(view, robots=view.robots[:2])
        while not (changes := (await viewer.receive_json(timeout=WAIT_S))['changes']):
            pass
        assert changes == {'robots': {'set': {}, 'remove': ['2']}}

    talk(question)


def test_viewer_count_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(feed, 'VIEWERS_MAX', 2)

    async def question(client: TestClient, _: MadeUp) -> None:
        await client.ws_connect('/api/live')
        await client.ws_connect('/api/live')
        with pytest.raises(WSServerHandshakeError) as caught:
            await client.ws_connect('/api/live')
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
            async with client.get('/api/picture', headers=headers) as response:
                assert response.status == status, headers
        with pytest.raises(WSServerHandshakeError):
            await client.ws_connect('/api/live', headers={'Origin': 'http://evil.example'})
        headers = WITH_TOKEN | {'Origin': 'http://evil.example'}
        async with client.post('/api/propose', json=PROPOSAL, headers=headers) as response:
            assert response.status == 403
        assert made_up.asked == []

    talk(question)


@pytest.mark.slow
@pytest.mark.parametrize('path', ['/api/propose', '/api/transfer', '/api/questions', '/api/answer'])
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
    path: str, token: str, headers: dict[str, str], status: int
) -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        async with client.post(path, json=PROPOSAL, headers=headers) as response:
            assert response.status == status
            assert (await response.json())['error']
        async with client.get('/api/access') as response:
            assert (await response.json()) == {'read_only': not token, 'plots': True}
        assert made_up.asked == []

    talk(question, token)


def test_the_token_does_not_allow_a_proposal_on_a_shared_model() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        fields = PROPOSAL | {'subject': 'model/signs'}
        async with client.post('/api/propose', json=fields, headers=WITH_TOKEN) as response:
            assert response.status == 403 and 'model/signs' in (await response.json())['error']
        assert made_up.asked == []

    talk(question)


def test_authorized_request_goes_to_the_leader_or_the_named_robot() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        async with client.post('/api/propose', json=PROPOSAL, headers=WITH_TOKEN) as response:
            answer = await response.json()
        assert (response.status, answer['status'], answer['index']) == (200, 'DECIDED', 7)
        assert made_up.asked == [(f'/{made_up.leader}',), ('goal', 'dock', -1)]
        made_up.asked.clear()
        fields = PROPOSAL | {'robot': 'r3', 'expected_revision': 0}
        async with client.post('/api/propose', json=fields, headers=WITH_TOKEN) as response:
            assert (await response.json())['robot'] == 'r3'
        assert made_up.asked == [('/r3',), ('goal', 'dock', 0)]
        made_up.asked.clear()
        fields = {'target': 'r2'}
        async with client.post('/api/transfer', json=fields, headers=WITH_TOKEN) as response:
            answer = await response.json()
        assert (answer['status'], answer['reason']) == ('REFUSED', 'no voter')
        assert made_up.asked == [(f'/{made_up.leader}',), ('r2',)]

    talk(question)


@pytest.mark.parametrize(
    ('body', 'kind', 'status', 'why'),
    [
        (b'{', 'application/json', 400, 'invalid JSON'),
        (b'\xff', 'application/json', 400, 'invalid JSON'),
        (b'[]', 'application/json', 400, 'send a JSON object'),
        (b'{}', 'text/plain', 415, 'must be application/json'),
        (b'{}', 'application/json', 400, 'must not be empty'),
        (b'{"choice": 3}', 'application/json', 400, "'choice' must be of type str"),
        (b'{"expected_revision": true}', 'application/json', 400, 'must be of type int'),
        (b'{"colour": ""}', 'application/json', 400, "there is no field 'colour'; use subject"),
        (
            json.dumps(PROPOSAL | {'robot': 'r9'}).encode(),
            'application/json',
            404,
            "there is no robot 'r9'",
        ),
    ],
)
def test_invalid_request_gets_an_error_with_the_reason(
    body: bytes, kind: str, status: int, why: str
) -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        headers = WITH_TOKEN | {'Content-Type': kind}
        async with client.post('/api/propose', data=body, headers=headers) as response:
            assert response.status == status
            assert why in (await response.json())['error']
        assert made_up.asked == []

    talk(question)


def test_oversized_request_and_unreachable_robot_give_http_errors() -> None:
    async def question(client: TestClient, made_up: MadeUp) -> None:
        large = PROPOSAL | {'choice': 'x' * server.BODY_BYTES_MAX}
        async with client.post('/api/propose', json=large, headers=WITH_TOKEN) as response:
            assert response.status == 413
        made_up.missing = True
        async with client.post('/api/propose', json=PROPOSAL, headers=WITH_TOKEN) as response:
            assert response.status == 503
            assert (await response.json())['error'] == 'nobody answers'
        made_up.snapshot = Picture().look(0)
        async with client.post('/api/transfer', json={}, headers=WITH_TOKEN) as response:
            assert (response.status, await response.json()) == (
                503,
                {'error': 'no robot is heard on a swarm_status topic'},
            )

    talk(question)


def test_a_stop_goes_to_the_next_robot_if_one_does_not_answer() -> None:
    """A stop is retried at another robot, since a crashed leader may still appear alive."""

    async def question(client: TestClient, made_up: MadeUp) -> None:
        answers = [FleetMotion(False, 'no answer'), FleetMotion(True, robots=AT_REST)]

        async def stop(timeout: float, owner: str) -> FleetMotion:
            assert owner == ''
            return answers.pop(0)

        made_up.fleet = SimpleNamespace(stop=stop)
        async with client.post('/api/stop', json={}, headers=WITH_TOKEN) as response:
            assert (await response.json())['status'] == 'DECIDED'
        asked = [namespace for (namespace,) in made_up.asked]
        assert len(asked) == 2 and asked[0] == f'/{made_up.leader}' != asked[1]

    talk(question)


def test_stop_client_connects_early_and_is_independent_of_other_clients() -> None:
    async def stop(timeout: float, owner: str) -> FleetMotion:
        return FleetMotion(True, robots=AT_REST)

    def broken(*_: object) -> Any:
        raise RuntimeError('broken')

    async def question(client: TestClient, made_up: MadeUp) -> None:
        async with client.ws_connect('/api/live') as viewer:
            await viewer.receive_json()
        await made_up.dashboard._feed._feeding
        assert set(made_up.connected) == {f'/{made_up.leader}'}
        made_up.fleet = SimpleNamespace(stop=stop)
        made_up.dashboard._context.clients.ask = made_up.look = broken  # type: ignore[method-assign]
        async with client.post('/api/stop', json={}, headers=WITH_TOKEN) as response:
            assert (await response.json())['status'] == 'DECIDED'

    talk(question)


def test_release_ends_only_the_named_stops() -> None:
    """A release ends only the stops that the page displayed."""

    async def question(client: TestClient, made_up: MadeUp) -> None:
        released: list[Any] = []

        async def release(stops: list[str], all: bool, timeout: float) -> ReleasedStops:
            assert all
            released.append(stops)
            return ReleasedStops(Status.DECIDED, '', tuple(stops))

        made_up.fleet = SimpleNamespace(release=release)

        async def ask(fields: dict[str, Any]) -> dict[str, Any]:
            async with client.post('/api/release', json=fields, headers=WITH_TOKEN) as response:
                return dict(await response.json())

        assert (await ask({'stops': ['r1:7#1']}))['stops'] == ['r1:7#1']
        assert (await ask({}))['status'] == 'DECIDED'
        assert released == [['r1:7#1'], ()]
        assert await ask({'stops': []}) == {'error': 'the dashboard knows of no stop to release'}
        assert 'names of stops' in (await ask({'stops': [7]}))['error']
        assert len(released) == 2

    talk(question)
