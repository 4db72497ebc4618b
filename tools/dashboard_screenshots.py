"""
Take the manual's screenshots of the dashboard while a demo runs.

    swarm sim --gazebo --seed 3 --dashboard
    python tools/dashboard_screenshots.py URL  # in a second terminal; the demo prints the URL

For dashboard-evidence.png, run the README's example with `swarm dashboard` instead.
Runs differ, so the script saves a series of screenshots until the demo ends. Copy the best ones
to docs/. It needs Chromium (`apt install chromium`, or CHROMIUM=program).
"""

from __future__ import annotations

import argparse
from itertools import count
import os
from pathlib import Path
import shutil

from playwright.sync_api import Browser, Error, Page, ViewportSize, sync_playwright

DESKTOP = ViewportSize(width=1440, height=900)
PHONE = ViewportSize(width=390, height=844)
FIRST_DECISION_TIMEOUT_MS = 300_000
# A web worker paints the map some time after the layout has changed.
PAINT_MS = 2000


def open_dashboard(browser: Browser, url: str, size: ViewportSize) -> Page:
    """Open the first screen, and wait until it lists a decision."""
    page = browser.new_page(viewport=size)
    page.goto(url)
    page.get_by_text('why?').filter(visible=True).first.wait_for(timeout=FIRST_DECISION_TIMEOUT_MS)
    return page


def is_serving(page: Page) -> bool:
    """Return whether the page's server still responds."""
    try:
        return page.request.get(page.url).ok
    except Error:
        return False


def take_screenshots(desktop: Page, phone: Page, folder: Path) -> None:
    """Save the first screen in both sizes, and the evidence of the newest decision."""
    desktop.wait_for_timeout(PAINT_MS)
    desktop.screenshot(path=folder / 'dashboard.png')
    phone.screenshot(path=folder / 'dashboard-phone.png')
    desktop.get_by_text('why?').filter(visible=True).first.click()
    desktop.wait_for_timeout(PAINT_MS)
    desktop.screenshot(path=folder / 'dashboard-evidence.png')
    desktop.go_back()


def main() -> None:
    """Save each set of screenshots in a numbered folder."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument('url', help='the address of the dashboard, with its token')
    parser.add_argument(
        '--output', type=Path, default='build/screenshots/manual', help='default: %(default)s'
    )
    arguments = parser.parse_args()
    chromium = shutil.which(os.environ.get('CHROMIUM', 'chromium'))
    if chromium is None:
        parser.error('Chromium was not found: apt install chromium, or set CHROMIUM')
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium, args=['--disable-gpu'])
        desktop = open_dashboard(browser, arguments.url, DESKTOP)
        phone = open_dashboard(browser, arguments.url, PHONE)
        for number in count(1):
            if not is_serving(desktop):
                break
            folder = arguments.output / f'{number:02}'
            take_screenshots(desktop, phone, folder)
            print(folder, flush=True)


if __name__ == '__main__':
    main()
