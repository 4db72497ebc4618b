"""A browser uses the dashboard through nginx, with the manual's configuration."""

import re
import shutil

import httpx
import pytest
from swarm_testing.browser import browser_page, keep_screenshot
from swarm_testing.dashboard import Served
from swarm_testing.http_api import POINT, Api
from swarm_testing.monitoring import free_ports
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import wait_until_ready

pytestmark = pytest.mark.skipif(not shutil.which('nginx'), reason='needs nginx')
SWARM = 'swarm: proxied\nrobots: 3\nconsensus: {election_ticks: 100}\n'
NGINX = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    scgi_temp_path scgi;
    uwsgi_temp_path uwsgi;
    server {{
        listen 127.0.0.1:{port};
        {locations}
    }}
}}
"""
FOLLOW = """() => {
  window.seen = { ends: [], current: 0, stale: 0, errors: 0 };
  const source = new EventSource('v1/events');
  source.onerror = () => seen.errors++;
  for (const kind of ['current', 'stale']) source.addEventListener(kind, () => seen[kind]++);
  source.addEventListener('task', ({ data }) => {
    const { name, ended } = JSON.parse(data);
    if (ended) seen.ends.push(name);
  });
}"""
ORDERS = [f'ward/order_{number}' for number in range(60)]


class Proxy:
    """nginx before a dashboard; `url` is the public one."""

    def __init__(self, processes, directory, locations):
        port = free_ports(2)
        self.url = f'http://localhost:{port}/fleet'
        self.upstream_port = port + 1
        self._processes = processes
        self._directory = directory
        locations = locations.replace('8420', str(self.upstream_port))
        configuration = directory / 'nginx.conf'
        configuration.write_text(NGINX.format(port=port, locations=locations))
        command = ['nginx', '-e', 'stderr', '-p', str(directory), '-c', str(configuration)]
        processes.start(command, 'nginx')
        wait_until(self._answers)

    def _answers(self):
        try:
            return httpx.get(self.url, trust_env=False).status_code
        except httpx.TransportError:
            return False

    def serve(self, *words):
        port = '--port', str(self.upstream_port)
        return Served(self._processes, self._directory / 'token', *port, *words, patient=True)


@pytest.fixture
def locations(repository):
    manual = (repository / 'docs' / 'dashboard.md').read_text()
    return re.search(r'```nginx\n(.*?)```', manual, re.DOTALL)[1]


def add_and_cancel(api, names):
    for name in names:
        path = f'tasks/{name.replace("/", "%2F")}'
        key = {'Idempotency-Key': name}
        wait_until(lambda path=path: api.put(path, json={'at': POINT}).is_success)
        wait_until(lambda path=path, key=key: api.post(f'{path}/cancel', headers=key).is_success)


@pytest.mark.soak
def test_stop_works_and_each_end_is_seen_once_through_a_restart(processes, tmp_path, locations):
    swarm = RobotProcesses.from_text(processes, tmp_path, SWARM)
    swarm.start_all()
    proxy = Proxy(processes, tmp_path, locations)
    # An EventSource cannot send a token.
    served = proxy.serve('--public-url', proxy.url, '--public')
    wait_until_ready(swarm)
    api = Api(proxy.url, served.token)
    api.wait_until_ready()
    with browser_page() as page:

        def seen(name):
            return page.evaluate('seen')[name]

        page.goto(f'{proxy.url}#token={served.token}')
        page.wait_for_selector('#connection:text-is("Live")')
        page.evaluate(FOLLOW)
        wait_until(lambda: seen('current'))
        add_and_cancel(api, ORDERS[:30])

        served.process.kill()
        swarm.kill(list(swarm.running))
        # The second error is nginx's own answer.
        wait_until(lambda: seen('errors') >= 2)
        stale = seen('stale')
        proxy.serve('--public-url', proxy.url, '--public')
        wait_until(lambda: seen('stale') > stale)
        swarm.start_all()
        add_and_cancel(api, ORDERS[30:])
        wait_until(lambda: ORDERS[-1] in seen('ends'))
        assert seen('ends') == ORDERS

        page.click('#tabs a:text-is("History")')
        with page.expect_download() as download:
            page.get_by_role('button', name='Export CSV').click()
        assert download.value.path().read_text('utf-8-sig').startswith('time,kind,name')

        page.click('#stop')
        page.wait_for_selector('#stops:has-text("Stop in force")')


def test_page_says_what_a_proxy_lacks_and_a_private_one_asks_for_the_token(
    processes, tmp_path, locations
):
    bare = 'location /bare/ { proxy_pass http://127.0.0.1:8420/; }'
    proxy = Proxy(processes, tmp_path, locations + bare)
    bare_url = proxy.url.replace('/fleet', '/bare/')
    with browser_page() as page:
        served = proxy.serve()
        page.goto(bare_url)
        page.wait_for_selector('#unloaded')
        assert page.is_disabled('#stop') and page.is_disabled('#park')
        keep_screenshot(page, 'script-not-loaded')
        served.process.kill()

        served = proxy.serve('--public-url', proxy.url)
        page.goto(f'{bare_url}?again#token={served.token}')
        page.wait_for_selector('#outage:has-text("A proxy must forward WebSockets")')
        assert page.is_enabled('#stop') and not page.query_selector('#unloaded')

        page.goto(f'{proxy.url}/')
        page.wait_for_selector('#connection:text-is("No robots")')
        page.click('#forget')
        page.wait_for_selector('#connection:text-is("Locked")')
        keep_screenshot(page, 'private')
        assert page.evaluate("fetch('api/tasks').then(({ status }) => status)") == 401
