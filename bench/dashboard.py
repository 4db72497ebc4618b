"""
The dashboard in headless Chromium: its speed with a large fleet, and its traffic with a quiet one.

bench/results/network.md describes the method. The traffic needs root, `ip` and `nft`.
"""

from __future__ import annotations

from collections.abc import Callable
import json
from pathlib import Path
import re
import subprocess
import sys
import tempfile
import time
from typing import Any
from urllib.request import urlopen

from swarm_testing.browser import browser_page
from swarm_testing.dashboard import Served
from swarm_testing.namespaces import Namespaces, NamespacesUnavailable

from bench.as_tested import process_group
from bench.dashboard_fleet import OBJECTS, ROBOTS, TASKS
from bench.radio_hosts import swarm_up
from bench.rows import row

FLEET_S = 600.0
ROUTES = ('map', 'map/robot/robot_7', 'tasks', 'decisions', 'consensus')
ROUTE_S = 5.0
QUIET_ROBOTS = 5
SETTLE_S, TRAFFIC_S = 10.0, 15.0
# Browsers report only tasks of 50 ms or more.
WATCH_TASKS = """
  window.longTasks = [];
  new PerformanceObserver((list) => longTasks.push(...list.getEntries().map((x) => x.duration)))
    .observe({ type: 'longtask' });
"""
# Resolves in the frame after the one in which the page has drawn the whole first state. A worker
# paints the map later; the count of hidden labels appears together with its first crowded frame.
PAINTED = """async (crowded) => {
  const store = await import('/page/store.js');
  await new Promise((done) => store.watch('connection', () => store.connected && done()));
  while (crowded && !document.querySelector('.map-crowd:not([hidden])')) {
    await new Promise(requestAnimationFrame);
  }
  await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  return [performance.now(), store.collection('poses').size, store.collection('objects').size];
}"""
HEARD = """async () => {
  const store = await import('/page/store.js');
  return [...store.collection('robots').values()].filter((row) => row.heard).length;
}"""


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    with process_group() as group:
        fleet = group.start([sys.executable, '-m', 'bench.dashboard_fleet'])
        found = speed(fleet.wait_for_output('http://', FLEET_S).strip())
    try:
        return found + traffic()
    except NamespacesUnavailable as error:
        print(f'the traffic is not measured: {error}', file=sys.stderr)
        return found


def speed(address: str) -> list[dict[str, Any]]:
    """Measure the first paint and the longest main-thread tasks on the page of the large fleet."""
    counts, began_s = _task_counts(address), time.monotonic()
    tasks = sum(counts.values())
    found = []
    with browser_page() as page:
        page.add_init_script(WATCH_TASKS)
        for route in ROUTES:
            page.goto(f'{address}#/{route}')
            if route == ROUTES[0]:
                painted_ms, *shown = page.evaluate(PAINTED, True)
                if [*shown, tasks] != [ROBOTS, OBJECTS, TASKS]:
                    raise RuntimeError(f'the page has {shown} robots and objects, {tasks} tasks')
                first_ms = page.evaluate(
                    "performance.getEntriesByName('first-contentful-paint')[0].startTime"
                )
                found.append(row('100 robots: first paint', first_ms / 1e3, 's', goal=2.0))
                found.append(row('100 robots: with all data', painted_ms / 1e3, 's', goal=2.0))
                _pan_and_zoom(page)
            page.wait_for_timeout(ROUTE_S * 1e3)
            longest_ms = page.evaluate('Math.max(0, ...longTasks.splice(0))')
            name = f'100 robots: longest task (0: under 50 ms), {route}'
            found.append(row(name, longest_ms, 'ms', goal=100.0))
    # A slow simulation leaves the page less to do, so its pace belongs to the result.
    done = _task_counts(address).get('DONE', 0) - counts.get('DONE', 0)
    rate = done / (time.monotonic() - began_s)
    return [*found, row('100 robots: tasks done meanwhile', rate, 'per s', 'higher')]


def _task_counts(address: str) -> dict[str, int]:
    with urlopen(f'{address}api/tasks') as response:
        return dict(json.load(response)['counts'])


def _pan_and_zoom(page: Any) -> None:
    page.mouse.move(500, 450)
    for turn in (-300, -300, 300, 300):
        page.mouse.wheel(0, turn)
    page.mouse.down()
    page.mouse.move(600, 500, steps=10)
    page.mouse.up()


def traffic() -> list[dict[str, Any]]:
    """Measure the traffic of a dashboard on its own host, beside five robots on theirs."""
    hosts = Namespaces(QUIET_ROBOTS + 1)
    with (
        swarm_up(hosts, spare_hosts=1, robots=QUIET_ROBOTS) as group,
        hosts.entered(QUIET_ROBOTS),
        tempfile.TemporaryDirectory() as folder,
    ):
        # The rules end with the namespace.
        _nft(
            'add table ip bench; '
            'add chain ip bench counted { type filter hook postrouting priority 0; }; '
            'add rule ip bench counted oif lo ip protocol tcp counter'
        )
        idle, _ = _rates(time.sleep)
        served = Served(group, Path(folder) / 'token')
        listening, _ = _rates(time.sleep)
        with browser_page() as page:
            page.goto(f'{served.url}/#token={served.token}')
            page.evaluate(PAINTED)
            watched, browser = _rates(lambda seconds: page.wait_for_timeout(seconds * 1e3))
            heard = page.evaluate(HEARD)
    if heard != QUIET_ROBOTS:
        raise RuntimeError(f'the page shows {heard} of {QUIET_ROBOTS} robots as heard')
    return [
        row('5 quiet robots: server and browser', browser, 'kB/s', goal=5.0),
        row('5 quiet robots: added by an open page', watched - listening, 'kB/s', goal=5.0),
        row('5 quiet robots: listening without a page', listening - idle, 'kB/s'),
    ]


def _nft(command: str) -> str:
    return subprocess.run(['nft', command], capture_output=True, text=True, check=True).stdout


def _rates(wait: Callable[[float], None]) -> tuple[float, float]:
    """Return the kB/s of this host's radio and of its local TCP: both directions, with headers."""

    def counted() -> tuple[float, int, int]:
        lines = Path('/proc/thread-self/net/dev').read_text().splitlines()
        (fields,) = (line.split() for line in lines if f'{Namespaces.INTERFACE}:' in line)
        (tcp,) = re.findall(r'bytes (\d+)', _nft('list table ip bench'))
        return time.monotonic(), int(fields[1]) + int(fields[9]), int(tcp)

    wait(SETTLE_S)
    before = counted()
    wait(TRAFFIC_S)
    seconds, radio, tcp = (new - old for old, new in zip(before, counted(), strict=True))
    return radio / seconds / 1e3, tcp / seconds / 1e3
