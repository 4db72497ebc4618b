"""The public address of a dashboard, and one that is private."""

import asyncio
from contextlib import contextmanager

import aiohttp
import httpx
import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.views.http.public_address import public_address
from swarm_consensus.views.http.settings import HttpSettings
from swarm_consensus.views.live.access import Access, RoleToken
from swarm_consensus.views.live.server import Dashboard, Settings
from swarm_consensus.views.live.serving import served_in_thread
from swarm_consensus.views.picture import Picture

TOKEN = 'the token of an operator'
AUTHORIZED = {'Authorization': f'Bearer {TOKEN}'}
KITCHEN = RoleToken('the token of the kitchen', 'kitchen', ('read_tasks',))
PUBLIC = 'https://fleet.example'
OPEN_PATHS = ('/', '/plotly.js', '/api/access', '/api/forget', '/v1/openapi.json')


class NoSwarm:
    def look(self):
        return Picture().look(0)

    def namespace_of(self, robot):
        return ''


def new_app(url='', private=False):
    settings = Settings(private=private, http=HttpSettings(public_url=url))
    return Dashboard(NoSwarm(), Access(TOKEN, [KITCHEN]), settings).app()


@contextmanager
def client_of(app):
    with served_in_thread(app, '127.0.0.1', 0) as url:
        with httpx.Client(base_url=url, trust_env=False) as client:
            yield client


@pytest.fixture(scope='module')
def proxied():
    with client_of(new_app(f'{PUBLIC}/ward/fleet/')) as client:
        yield client


@pytest.mark.parametrize(
    ('url', 'normal'),
    [
        ('HTTPS://Fleet.Example:443/', 'https://fleet.example'),
        ('http://[::1]:8080/a/b', 'http://[::1]:8080/a/b'),
        ('https://bücher.example', 'https://xn--bcher-kva.example'),
    ],
)
def test_public_url_is_written_as_a_browser_does(url, normal):
    assert public_address(url).url == normal


@pytest.mark.parametrize(
    'url',
    [
        *('fleet.example', 'ftp://a', 'https://', 'https://a:b', 'https://u@a', 'https://a/?b'),
        *('https://a/..', 'https://a/{b}', 'https://a/api', 'https://a..b'),
    ],
)
def test_invalid_public_url_is_refused(url):
    with pytest.raises(ValueError, match='public URL'):
        public_address(url)


@pytest.mark.parametrize(
    ('host', 'origin', 'status'),
    [
        ('127.0.0.1:8420', PUBLIC, 200),
        ('fleet.example', PUBLIC, 200),
        ('localhost:8420', 'http://localhost:8420', 200),
        ('fleet.example', 'http://fleet.example', 403),
        ('fleet.example', 'https://fleet.example:8443', 403),
        ('127.0.0.1:8420', 'https://other.example', 403),
        ('127.0.0.1:8420', 'null', 403),
        ('other.example', PUBLIC, 403),
        ('other.example', 'https://other.example', 403),
    ],
)
def test_only_the_public_host_and_origin_are_added(proxied, host, origin, status):
    headers = {'Host': host, 'Origin': origin, **AUTHORIZED}
    assert proxied.post('api/token', headers=headers).status_code == status


@pytest.mark.parametrize('prefix', ['', 'ward/fleet/'])
def test_proxy_may_keep_or_remove_the_path(proxied, prefix):
    assert proxied.get(f'{prefix}page/main.js').is_success
    assert proxied.get(f'{prefix}v1/nowhere').json()['code'] == 'unknown-path'
    document = proxied.get(f'{prefix}v1/openapi.json').json()
    assert document['servers'] == [{'url': f'{PUBLIC}/ward/fleet'}]
    assert proxied.get('ward/fleet').headers['Location'] == '/ward/fleet/'


def test_private_dashboard_serves_nothing_of_the_swarm_without_a_token(monkeypatch):
    monkeypatch.setattr('swarm_consensus.views.console.panel.WRONG_TOKEN_S', 0)
    app = new_app('http://localhost/fleet', private=True)
    routes = {(each.method, each.resource.canonical) for each in app.router.routes()}
    with client_of(app) as client:
        for method, path in sorted(routes):
            own = path.removeprefix('/fleet') or '/'
            if own not in (*OPEN_PATHS, '/page'):
                assert client.request(method, path).status_code == 401, (method, path)
        kitchen = {'Authorization': f'Bearer {KITCHEN.secret}'}
        assert client.get('api/tasks', headers=kitchen).status_code == 401
        assert client.get('v1/missions', headers=kitchen).status_code == 403


def test_cookie_of_a_private_dashboard_allows_only_reads():
    with client_of(new_app(private=True)) as client:
        cookie = client.post('api/token', headers=AUTHORIZED).headers['Set-Cookie']
        assert TOKEN not in cookie and 'HttpOnly' in cookie and 'SameSite=Strict' in cookie
        assert client.get('api/tasks').is_success
        assert client.post('v1/fleet/stop', json={}).status_code == 401
        assert client.post('api/forget', json={}).is_success
        assert client.get('api/tasks').status_code == 401
        copied = {'Cookie': cookie.partition(';')[0]}
        assert client.get('api/tasks', headers=copied).status_code == 401


async def log_in(browser):
    async with browser.post('/api/token', headers=AUTHORIZED) as response:
        assert response.ok


def new_browser(url):
    # By default the jar refuses the cookies of an IP address.
    return aiohttp.ClientSession(url, cookie_jar=aiohttp.CookieJar(unsafe=True))


def test_forgetting_closes_all_live_data_of_that_browser_only():
    async def use(url):
        async with new_browser(url) as leaving, new_browser(url) as staying:
            await log_in(staying)
            kept = await staying.ws_connect('/api/changes')
            tabs = []
            for path in ('/api/changes', '/api/changes/consensus'):
                await log_in(leaving)
                tabs.append(await leaving.ws_connect(path))
            assert (await leaving.post('/api/forget', json={})).ok
            for tab in tabs:
                async for _ in tab:
                    pass
            assert (await staying.get('/api/tasks')).ok
            await kept.ping()
            assert 'changes' in await kept.receive_json()

    with served_in_thread(new_app(private=True), '127.0.0.1', 0) as url:
        asyncio.run(asyncio.wait_for(use(url), WAIT_S))


def test_a_login_beyond_the_limit_ends_the_oldest_session(monkeypatch):
    monkeypatch.setattr('swarm_consensus.views.live.gatekeeper.SESSIONS_MAX', 2)
    with client_of(new_app(private=True)) as client:
        cookies = []
        for _ in range(3):
            cookies.append(client.post('api/token', headers=AUTHORIZED).headers['Set-Cookie'])
            client.cookies.clear()
        reads = [client.get('api/tasks', headers={'Cookie': x.split(';')[0]}) for x in cookies]
        assert [each.status_code for each in reads] == [401, 200, 200]
