"""The frame of the dashboard in a browser: overview, token, stop, connection and keyboard."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlsplit

from generated_files import finding_kinds
import pytest
from swarm_testing.browser import (
    PHONE,
    assert_accessible,
    console_page,
    find_browser,
    is_reachable,
    keep_screenshot,
)
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.polling import wait_until
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe
from swarm_testing.swarm_processes import shared_processes

PAGES = ('map', 'tasks', 'missions', 'decisions', 'history', 'consensus')


@dataclass
class Console:
    """Two robots and their dashboard. A subject and its choice are `EVIL`."""

    processes: ProcessGroup
    robots: RobotProcesses
    token_file: Path
    served: Served

    def restart(self) -> None:
        """Start the dashboard again on the same port, after it has ended."""
        port = str(urlsplit(self.served.url).port)
        self.served = Served(self.processes, self.token_file, '--port', port, patient=True)


@pytest.fixture(scope='module')
def console(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Console]:
    find_browser()
    directory = tmp_path_factory.mktemp('console')
    with shared_processes(directory) as processes:
        robots = RobotProcesses(processes, 2)
        robots.start_all()
        served = Served(processes, directory / 'token', patient=True)
        with SwarmProbe(robots.names) as probe:
            probe.wait_until_ready()
            probe.proposed(probe.propose('robot_1', EVIL, EVIL))
        yield Console(processes, robots, directory / 'token', served)


def wait_until_live(page: Any) -> None:
    page.wait_for_selector('#robots li[data-state=alive] >> nth=1', state='attached')
    page.wait_for_selector('#connection:text-is("Live")')
    page.wait_for_selector('#outage', state='hidden')


def test_stop_and_release_work_on_every_page_of_a_phone(console: Console) -> None:
    with console_page(console.served.url) as page:
        page.set_viewport_size(PHONE)
        wait_until_live(page)
        page.click('#stop')
        page.wait_for_selector('#motion:has-text("Stop not sent")')
        page.keyboard.type('not the token\n')
        page.wait_for_selector('#access-state:text-is("Wrong token")')
        # A click on the button is enough to submit the token.
        page.fill('#token', console.served.token)
        page.click('#stop')
        # The robots have no gates, so it is unknown whether they are at rest.
        page.wait_for_selector('#motion:has-text("Not all at rest"):has-text("robot_1")')
        page.wait_for_selector('#motion:has-text("UNKNOWN (it runs no velocity_gate)")')
        page.wait_for_selector('#headline:has-text("a stop is in force")')
        keep_screenshot(page, 'dashboard_stop_phone')
        assert_accessible(page)
        for route in (*PAGES, 'schedules', 'map/robot/robot_1'):
            page.goto(f'{console.served.url}/#/{route}')
            page.wait_for_selector(f'.page-{route.split("/")[0]}', state='attached')
            assert all(is_reachable(page, each) for each in ('#stop', '#stop-note', '#release'))
            assert page.evaluate('document.documentElement.scrollWidth') == PHONE['width'], route
        # The token and the stop survive a reload.
        page.reload()
        page.click('#release')
        page.wait_for_selector('#motion:has-text("Released")')
        page.wait_for_selector('#release', state='hidden')
        with page.expect_navigation():
            page.click('#forget')
        wait_until_live(page)
        page.click('#stop')
        page.wait_for_selector('#motion:has-text("Stop not sent")')


def test_pages_and_sheets_are_accessible_and_escape_html(console: Console) -> None:
    with console_page(console.served.url, token=console.served.token) as page:
        wait_until_live(page)
        page.wait_for_selector(f'#newest b:text-is("{EVIL}")')
        decision = page.get_attribute('#newest a:text-is("why?")', 'href').removeprefix('#/map/')
        sheets = ['robot/robot_1', decision]
        sheets += [f'{kind}/{quote(EVIL, safe="")}' for kind in ('task', 'mission', 'object')]
        # Each page is checked with one of the sheets beside it.
        for name, sheet in zip(PAGES, [*sheets, ''], strict=True):
            page.goto(f'{console.served.url}/#/{name}/{sheet}')
            page.wait_for_selector(f'.page-{name} > *')
            page.wait_for_selector(f'.detail-{sheet.split("/")[0]} h2' if sheet else '#log b')
            assert_accessible(page)
            assert page.locator('img[src=x]').count() == 0
            keep_screenshot(page, f'dashboard_{name}')


def test_each_finding_that_needs_an_operator_has_a_button(console: Console) -> None:
    script = """async (codes) => {
        const { findingButtons } = await import('/page/finding_actions.js');
        const { collection } = await import('/page/store.js');
        // Some buttons appear only in a fleet with a site.
        collection('fleet').set('', {});
        collection('right_of_way').set('', { manual: [], denied: [] });
        collection('locations').set('dock', { charger: true });
        collection('areas').set('spill', {});
        const shown = codes.filter((code) => [findingButtons({ code, about: 'a', robots: ['b'] })]
            .flat().some((element) => element instanceof HTMLButtonElement));
        for (const name of ['fleet', 'right_of_way', 'locations', 'areas']) {
            collection(name).clear();
        }
        return shown;
    }"""
    with console_page(console.served.url, token=console.served.token) as page:
        wait_until_live(page)
        wait_until(lambda: page.evaluate("import('/page/api.js').then((api) => api.mayChange())"))
        kinds = finding_kinds()
        shown = page.evaluate(script, [*kinds, 'of-a-later-release', 'constructor'])
        assert shown == [code for code, kind in kinds.items() if kind.button]


@pytest.mark.soak
def test_the_keyboard_opens_and_closes_a_sheet_and_updates_keep_the_focus(console: Console) -> None:
    with console_page(console.served.url) as page, SwarmProbe(console.robots.names) as probe:
        wait_until_live(page)
        page.keyboard.press('Tab')
        page.wait_for_selector('#stop:focus-visible')
        page.focus('#newest a:text-is("why?")')
        probe.wait_until_ready()
        probe.proposed(probe.propose('robot_1', 'goal', 'dock'))
        page.wait_for_selector('#newest li:first-child b:text-is("dock")')
        page.wait_for_selector('#newest li:nth-child(2) a:focus')
        page.focus('#robots a:text-is("robot_2")')
        page.keyboard.press('Enter')
        page.wait_for_selector('#sheet:focus:has-text("robot_2")')
        page.keyboard.press('Escape')
        page.wait_for_selector('#sheet', state='hidden')
        page.wait_for_selector('#robots a:text-is("robot_2"):focus')


def test_each_kind_of_lost_connection_is_shown_and_the_page_recovers(console: Console) -> None:
    with console_page(console.served.url) as page:
        page.goto(f'{console.served.url}/#token={console.served.token}')
        page.wait_for_selector('#forget')
        assert page.url.endswith('/#/')

        def wait_for_outage(text: str, headline: str) -> None:
            page.wait_for_selector(f'#outage:has-text("{text}")')
            page.wait_for_selector(f'#workspace.old #headline:text-is("{headline}")')

        unknown = 'The state of the swarm is unknown.'
        wait_until_live(page)
        # A suspended process keeps its sockets open.
        console.served.process.suspend()
        try:
            wait_for_outage('No connection to the dashboard', unknown)
        finally:
            console.served.process.resume()
        wait_until_live(page)

        for robot in console.robots.names:
            console.robots[robot].suspend()
        try:
            wait_for_outage('hears no robot', 'No robot is heard.')
        finally:
            for robot in console.robots.names:
                console.robots[robot].resume()
        wait_until_live(page)

        assert console.served.process.interrupt() == 0
        wait_for_outage('No connection to the dashboard', unknown)
        page.click('#stop')
        page.wait_for_selector('#motion:has-text("Stop not confirmed")')
        keep_screenshot(page, 'dashboard_offline')
        assert_accessible(page)
        console.restart()
        wait_until_live(page)
        page.wait_for_selector('#workspace.old', state='detached')
