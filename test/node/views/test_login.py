"""Logging in to the dashboard and out of it, in a browser."""

from dataclasses import replace

import httpx
from swarm_testing.browser import PHONE, browser_page, is_reachable
from swarm_testing.dashboard import Served
from swarm_testing.monitoring import free_ports

from swarm_consensus.views.live.access import Access, login_link
from swarm_consensus.views.live.server import Dashboard, Settings
from swarm_consensus.views.live.serving import served_in_thread
from swarm_consensus.views.picture import Picture

TOKEN = 'a+b & 100% of ü in a token'
SWARM = 'night_shift'
SHOWN = f'#swarm-name:text-is("{SWARM}")'
LOCKED = '#connection:text-is("Locked")'
READ = "fetch('api/tasks').then(({ status }) => status)"


class NamedSwarm:
    def look(self):
        return replace(Picture().look(0), swarm=SWARM)

    def namespace_of(self, robot):
        return ''


def served(access, port=0, **settings):
    app = Dashboard(NamedSwarm(), access, Settings(period_s=0.1, **settings)).app()
    return served_in_thread(app, '127.0.0.1', port)


def new_tab(page, url):
    tab = page.context.new_page()
    tab.goto(url)
    return tab


def test_printed_link_logs_in_and_no_request_has_the_token_in_an_address(processes):
    port = free_ports()
    url = f'http://localhost:{port}/'
    server = Served(processes, None, '--port', str(port), '--public-url', url)
    assert server.login == f'{url}#token={server.token}'
    for path in ('api/tasks', 'v1/tasks', 'v1/events'):
        assert httpx.get(url + path, trust_env=False).status_code == 401
    with browser_page() as page:
        requests = []
        page.on('request', lambda request: requests.append(request))
        page.goto(server.login)
        page.wait_for_selector('#connection:text-is("No robots")')
        assert page.url == f'{url}#/' and page.is_visible('#forget')
        sent = [each.url.partition('#')[0] + each.headers.get('referer', '') for each in requests]
        assert server.token not in ' '.join(sent)


def test_forgetting_the_token_clears_and_locks_every_tab():
    with served(Access(TOKEN), private=True) as url, browser_page() as page:
        page.goto(login_link(url, TOKEN))
        page.wait_for_selector(SHOWN)
        with_token = new_tab(page, login_link(url, TOKEN))
        away = new_tab(page, login_link(url, TOKEN))
        with_cookie = new_tab(page, url)
        for tab in (with_token, away, with_cookie):
            tab.wait_for_selector(SHOWN)
        # Like a tab that is closed and restored, it keeps its token and hears nothing.
        away.goto('about:blank')

        with_cookie.set_viewport_size(PHONE)
        with_cookie.wait_for_selector('#forget')
        assert is_reachable(with_cookie, '#stop')
        with_cookie.click('#forget')
        with_cookie.wait_for_selector(LOCKED)
        away.go_back()
        for tab in (page, with_token, away, with_cookie):
            tab.wait_for_selector(LOCKED)
            assert SWARM not in tab.content()
            assert tab.evaluate(READ) == 401

        page.goto(login_link(url, TOKEN))
        page.wait_for_selector(SHOWN)
        page.reload()
        page.wait_for_selector(SHOWN)


def test_tab_logs_in_again_after_a_restart_but_not_if_the_token_was_forgotten():
    port = free_ports()
    with browser_page() as page:
        with served(Access(TOKEN), port, private=True) as url:
            page.goto(login_link(url, TOKEN))
            page.wait_for_selector(SHOWN)
        page.wait_for_selector('#connection:text-is("Offline")')
        with served(Access(TOKEN), port, private=True):
            page.wait_for_selector('#connection:text-is("No robots")')
            page.route('**/api/forget', lambda route: route.abort())
            page.click('#forget')
            page.wait_for_selector('#access-state:text-is("This browser may still read")')
            assert SWARM not in page.content()
            page.unroute('**/api/forget')
            page.wait_for_selector(LOCKED)
            assert page.evaluate(READ) == 401


def test_page_of_a_simulation_has_no_token_and_is_read_only():
    with served(Access()) as url, browser_page() as page:
        page.goto(f'{url}#/consensus')
        page.wait_for_selector('#access-state:text-is("Read only")')
        assert page.is_disabled('#stop') and page.is_hidden('#propose')
