"""The shift in the terminal and in the browser, from real processes and from the fast world."""

from __future__ import annotations

from collections import Counter
import json
import sys
from urllib.request import urlopen

import pytest
from swarm_testing.browser import PHONE, assert_accessible, console_page, keep_screenshot
from swarm_testing.commands import swarm
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.cli._support.simulation_dashboard import fleet_survey, watched_simulation
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.tasks.shift.protocol.figures import HOURS, ShiftFigures
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.fleet.shift import TransportShift
from swarm_consensus.simulation.in_process import START_S

# nav_worker, writing every 4 s instead of every minute.
WORKER = """
from swarm_consensus.features.fleet.tasks.shift.protocol import log
from swarm_consensus.features.fleet.tasks.worker.nav_worker import main
log.PERIOD_S = 4
main()
"""
FILE = """
swarm: depot
robots: 3
worker: {{type: nav2}}
schedules: {{round: {{every: 15 min, at: a}}}}
site:
  map: {map}
  robot_radius: 0.2
  right_of_way: true
  locations: {{a: [2.5, 2.0], b: [5.0, 6.0], dock: {{at: [0.6, 7.0], charger: true}}}}
simulation: {{seed: 1, battery_start: 0.2, battery_charge_time: 1 h}}
"""


@pytest.fixture
def floor(repository, tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))
    return repository / 'worlds' / 'two_rooms' / 'map.yaml'


@pytest.mark.soak
def test_verb_and_dashboard_read_what_a_worker_has_stored(processes, floor):
    RobotProcesses(processes, 1, {'site_map': str(floor)}).start_all()
    words = 'report', '--shift', '--hours', '1', '--timeout', str(WAIT_S)

    def report(wanted):
        return wait_until(lambda: swarm(*words), lambda found: wanted in ''.join(found[1:]))

    assert report('no figures')[:2] == (1, '')
    arguments = '--ros-args', '-r', '__ns:=/robot_1', '-p', f'site_map:={floor}'
    worker = processes.start([sys.executable, '-c', WORKER, *arguments], 'worker')
    report('0 done')
    worker.kill()
    code, text, _ = report('0 done')
    name, *shares = text.splitlines()[-2].split()
    # Without Nav2 and a pose, the robot is unavailable, not idle.
    assert (code, name, shares[:6]) == (0, 'robot_1', ['0', *['0%'] * 5])
    with console_page(Served(processes, None).url, 'shift') as page:
        page.wait_for_selector('.page-shift td:text-is("robot_1")')


@pytest.mark.parametrize('words', [('--hours', '2'), ('--shift', '-o', 'a.zip')])
def test_verb_refuses_flags_of_the_other_report(words):
    code, _, errors = swarm('report', *words)
    assert code == 2 and '--hours needs --shift' in errors


@pytest.mark.soak
def test_fast_world_shows_charging_schedules_the_shift_and_only_poor_links(floor):
    file = parse_swarm(FILE.format(map=floor), 'swarm.yaml')
    shift = TransportShift(file, site_settings(file).load())
    world = shift.swarm
    earlier = ShiftFigures(
        START_S - 3600,
        START_S,
        Counter(working=2000, waiting=400, queueing=200, charging=600, idle=300, unavailable=100),
        Counter(done=40, waiting=20, queueing=1),
        Counter(waiting=90, queueing=200),
        Counter({(5, 5): 200, (2, 2): 120, (3, 5): 50, (7, 3): 20, (1, 6): 6, (6, 1): 4}),
    )
    with watched_simulation(world, 0, 1e6, fleet_survey(shift.fleet)) as url:
        world.run(10.0)
        for name in ('robot_1', EVIL):
            put = Put(f'{HOURS}{name}/{START_S // 3600 - 1}', earlier.encoded())
            world.put(world.leader, KeyValueRequest(1, put, '', 2 * SECOND))
        world.run(70.0)
        with urlopen(f'{url}api/shift?hours=1', timeout=WAIT_S) as response:
            rows = {each['robot']: each['shares'] for each in json.load(response)['robots']}
        # These two have only their own figures, of a minute in which all needed the one charger.
        for shares in rows['robot_2'], rows['robot_3']:
            working, _, queueing, charging, idle, _, unknown = shares
            assert queueing + charging > 0.01 > working + idle and unknown > 0.97
        with console_page(url.rstrip('/')) as page:
            page.wait_for_selector('#robots li:has-text("charging"):has-text("battery")')
            page.wait_for_selector('.map-legend :text("Charger")')
            assert 'link' not in page.inner_text('.map-legend').lower()
            keep_screenshot(page, 'shift_map')
            world.radio.split([['robot_1'], ['robot_2', 'robot_3']])
            world.run(15.0)
            page.wait_for_selector('.map-legend :text("No link")')
            assert 'measured' not in page.inner_text('.map-legend')
            page.click('button:text-is("All links")')
            page.wait_for_selector('.map-legend :text-matches("Good link|not measured")')
            page.click('#tabs a:text-is("Schedules")')
            page.wait_for_selector('tr:has-text("every 15 min") .nowrap >> nth=2')
            assert page.is_disabled('button:text-is("Pause")')
            page.click('#tabs a:text-is("Shift")')
            page.wait_for_selector('li:has-text("at 5, 5 (1 m from b)")')
            page.wait_for_function('() => document.querySelector(".shift-map img").naturalWidth')
            assert page.locator('.shift-map span').count() >= 6
            assert page.locator('img[src=x]').count() == 0
            assert_accessible(page)
            keep_screenshot(page, 'shift')
            with page.expect_response('**/api/shift?hours=24'):
                page.select_option('.page-shift select', '24')
            page.set_viewport_size(PHONE)
            assert page.evaluate('document.documentElement.scrollWidth') == PHONE['width']
            keep_screenshot(page, 'shift_phone')
