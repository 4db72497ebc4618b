"""A headless browser for web page tests, which are skipped if none is installed."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
import os
from pathlib import Path
import shutil
from typing import Any
from urllib.parse import urlsplit

import pytest

from swarm_testing.patience import WAIT_S

# This environment variable overrides the usual Debian and Ubuntu executable names.
VARIABLE = 'CHROMIUM'
NAMES = ('chromium', 'chromium-browser', 'google-chrome')
SIZE = {'width': 1440, 'height': 900}
PHONE = {'width': 390, 'height': 844}


def find_browser() -> str:
    """Return the Chromium executable, or skip the test if there is none."""
    named = os.environ.get(VARIABLE, '')
    found = shutil.which(named) if named else next(filter(None, map(shutil.which, NAMES)), None)
    if not found:
        pytest.skip(f'there is no {named or "Chromium"}: apt install chromium, or set {VARIABLE}')
    return found


@contextmanager
def browser_page() -> Iterator[Any]:
    """
    Open an empty page in the network namespace of the calling thread.

    Any script error or content security policy violation fails the test, except for the one style
    sheet that plotly adds for maps.
    """
    api = pytest.importorskip('playwright.sync_api', reason='playwright is not installed')
    program = find_browser()
    # The sandbox is unavailable as root, and the page is trusted.
    arguments = ['--no-sandbox'] if os.geteuid() == 0 else []
    with api.sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=arguments)
        try:
            # A context of its own lets a test open further tabs.
            context = browser.new_context(viewport=SIZE)
            context.set_default_timeout(WAIT_S * 1000.0)
            page = context.new_page()
            wrong: list[str] = []
            page.on('pageerror', lambda error: wrong.append(str(error)))
            refused: list[str] = []

            def hear(said: Any) -> None:
                if 'Content Security' in said.text:
                    plotly = urlsplit(said.location.get('url', '')).path == '/plotly.js'
                    (refused if plotly and 'inline style' in said.text else wrong).append(said.text)

            page.on('console', hear)
            page.on('dialog', lambda dialog: (wrong.append(dialog.message), dialog.dismiss()))
            try:
                yield page
            except Exception as error:
                error.add_note(f'script errors of the page: {wrong}')
                raise
            assert not wrong, wrong
            # The style sheet is blocked once when the script loads, not once per plot.
            assert len(refused) <= 1, refused
        finally:
            browser.close()


@contextmanager
def console_page(url: str, route: str = 'map', token: str = '') -> Iterator[Any]:
    """Open a route of a dashboard, such as 'map/robot/robot_1', and enter the token."""
    with browser_page() as page:
        page.goto(f'{url}/#/{route}')
        page.wait_for_selector('#tabs a')
        if token:
            page.fill('#token', token)
            page.press('#token', 'Enter')
        yield page


def assert_accessible(page: Any) -> None:
    """Fail if axe-core finds a serious or critical violation, in the light or the dark scheme."""
    axe = pytest.importorskip('axe_playwright_python.base', reason='axe-core is not installed')
    if not page.evaluate("'axe' in window"):
        page.evaluate(axe.AXE_SCRIPT)
    found = []
    # Only the colours differ between the schemes.
    for scheme, rules in (('dark', {'runOnly': ['color-contrast']}), ('light', {})):
        page.emulate_media(color_scheme=scheme)
        violations = page.evaluate(
            'async (options) => (await axe.run(options)).violations',
            {'resultTypes': ['violations'], **rules},
        )
        found += [
            f'{scheme}: {each["id"]}: {node["html"]}: {node["failureSummary"]}'
            for each in violations
            if each['impact'] in ('serious', 'critical')
            for node in each['nodes']
        ]
    assert not found, '\n'.join([page.url, *found])


def is_reachable(page: Any, selector: str) -> bool:
    """Return whether an element is in the viewport without scrolling, and not covered."""
    script = """(element) => {
        const { x, y, right, bottom } = element.getBoundingClientRect();
        return [[x + 4, y + 4], [right - 4, bottom - 4]]
            .every((point) => document.elementFromPoint(...point) === element);
    }"""
    return bool(page.locator(selector).evaluate(script))


def keep_screenshot(page: Any, name: str) -> Path:
    """Save a screenshot of the page in build/screenshots/ and return its path."""
    folder = Path(__file__).resolve().parents[3] / 'build' / 'screenshots'
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f'{name}.png'
    page.screenshot(path=path, full_page=True)
    return path
