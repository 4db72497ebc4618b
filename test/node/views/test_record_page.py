"""The record of work on the page, and the shift that counts its orders."""

import csv
from datetime import UTC, datetime
from urllib.parse import parse_qs, quote, urlsplit

import pytest
from swarm_testing.browser import PHONE, assert_accessible, console_page, keep_screenshot
from swarm_testing.commands import swarm
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.depot import MAP
from swarm_testing.http_api import POINT, Api, instant_workers, ok
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes

SWARM = f"""
swarm: recorded
robots: 1
site:
  map: {MAP}
  robot_radius: 0.2
  locations: {{kitchen: [2.5, 2.0], ward: [11.5, 6.0]}}
consensus: {{tasks_duty: 10 min, tasks_silence: 10 min}}
"""
CANCELLED = [f'bulk_{number}' for number in range(50)]
TOTALS = {'done': 1, 'failed': 0, 'cancelled': len(CANCELLED) + 1, 'expired': 1}


@pytest.fixture(scope='module')
def api(tmp_path_factory):
    """A private dashboard of a swarm in which the orders of TOTALS have ended."""
    directory = tmp_path_factory.mktemp('record')
    with shared_processes(directory) as group:
        RobotProcesses.from_text(group, directory, SWARM).start_all()
        words = str(directory / 'swarm.yaml'), '--private'
        server = Served(group, directory / 'token', *words, patient=True)
        with Api(server.url, server.token) as client:
            client.wait_until_ready()
            client.swarm_file = words[0]
            client.processes = group
            place_orders(client)
            yield client
        assert 'Traceback' not in server.process.output


def place_orders(api):
    for name in (*CANCELLED, quote(EVIL, safe='')):
        wait_until(lambda name=name: api.put(f'tasks/{name}', json={'at': POINT}).is_success)
        wait_until(lambda name=name: api.post(f'tasks/{name}/cancel').is_success)
    ok(api.put('tasks/late', json={'at': 'ward', 'capabilities': ['crane'], 'deadline_in': 1}))
    with instant_workers(['robot_1']):
        ok(api.put('tasks/tray', json={'at': 'kitchen', 'to': 'ward'}))
        assert api.read('tasks/tray', wait=30)['status'] == 'DONE'
    wait_until(lambda: ok(api.get(f'{api.url}/api/history/work'))['totals'] == TOTALS)


@pytest.mark.soak
def test_shift_counts_the_ends_of_orders_without_figures_of_workers(api):
    shift = ok(api.get(f'{api.url}/api/shift'))
    period = {'since': shift['start_s'], 'until': shift['end_s']}
    recorded = ok(api.get(f'{api.url}/api/history/work', params=period))['totals']
    assert shift['total']['orders'] == recorded == TOTALS
    assert shift['robots'][0]['done'] == shift['total']['done'] == 1
    code, text, _ = swarm('report', api.swarm_file, '--shift', '--timeout', str(WAIT_S))
    assert code == 0 and '0 failed, 51 cancelled, 1 expired; 0 failed attempts' in text
    with console_page(api.url, 'shift', api.token) as page:
        page.wait_for_selector('.page-shift dd:text-is("0 failed, 51 cancelled, 1 expired")')
        keep_screenshot(page, 'shift_orders')


@pytest.mark.soak
def test_page_filters_pages_and_exports_the_record(api):
    with console_page(api.url, 'history', api.token) as page:
        rows = page.locator('#record-rows tbody tr')
        page.wait_for_selector('.page-history > .stack > .record:first-child')
        # Two days, in case midnight passes.
        today = page.input_value('#record-day')
        page.get_by_role('button', name='Yesterday').click()
        page.fill('#record-last-day', '2037-01-01')
        page.wait_for_selector('#record-totals:has-text("1 done0 failed51 cancelled1 expired")')
        cells = rows.filter(has_text='tray').locator('td').all_inner_texts()
        assert cells[1:3] + cells[5:7] == ['done', 'order', 'kitchen → ward', 'robot_1']
        assert all(cells[7:10]) and 'Kept since' in page.inner_text('.record')
        assert not page.locator('img[src="x"]').count()

        page.select_option('#record-kind', 'order')
        page.locator('.record').get_by_role('button', name='Older').click()
        page.wait_for_selector('.record :text("Page 2: 3 rows")')
        page.fill('#record-search', 'WARD')
        page.wait_for_selector('#record-rows:not([aria-busy]):has-text("tray")')
        assert rows.locator('a').all_inner_texts() in (['tray', 'late'], ['late', 'tray'])
        with page.expect_download() as download:
            page.get_by_role('button', name='Export CSV').click()
        with open(download.value.path(), encoding='utf-8-sig') as file:
            assert {row['name'] for row in csv.DictReader(file)} == {'tray', 'late'}

        rows.get_by_role('link', name='tray').click()
        sheet = page.locator('.detail-task .facts').filter(has_text='Ordered')
        assert all(text in sheet.inner_text() for text in ('Started', 'Ended', 'kitchen → ward'))
        keep_screenshot(page, 'record_sheet')
        page.keyboard.press('Escape')
        page.fill('#record-search', '')
        page.fill('#record-day', today)
        page.fill('#record-last-day', '2020-01-01')
        page.wait_for_selector('.record :text("The last day must not be before it")')
        page.get_by_role('button', name='Today').click()
        page.wait_for_selector('#record-rows:not([aria-busy]) #record-totals')
        keep_screenshot(page, 'record')
        page.set_viewport_size(PHONE)
        assert page.evaluate('document.documentElement.scrollWidth') == PHONE['width']
        keep_screenshot(page, 'record_phone')


@pytest.mark.soak
def test_page_asks_for_a_local_day_and_shows_gaps_and_late_times(api):
    history = ok(api.get(f'{api.url}/api/history/work', params={'text': 'tray'}))
    history['items'][0]['late'] = True
    history['gaps'] = [{'since': None, 'until': history['kept_since'], 'reason': 'all were off'}]
    with console_page(api.url, 'map', api.token) as page:
        session = page.context.new_cdp_session(page)
        session.send('Emulation.setTimezoneOverride', {'timezoneId': 'Europe/Berlin'})
        page.route('**/api/history/work?*', lambda route: route.fulfill(json=history))
        page.click('#tabs a:text-is("History")')
        page.wait_for_selector('#record-gaps:has-text("missing or wrong until"):has-text("off")')
        page.wait_for_selector('#record-totals:has-text("as far as recorded")')
        page.wait_for_selector('#record-rows td:has-text("or earlier")')
        assert_accessible(page)
        keep_screenshot(page, 'record_gaps')
        # Summer time begins on this day, so it has 23 hours.
        with page.expect_request('**/api/history/work?since=2026-03*') as asked:
            page.fill('#record-day', '2026-03-29')
        query = parse_qs(urlsplit(asked.value.url).query)
        assert [datetime.fromisoformat(query[limit][0]) for limit in ('since', 'until')] == [
            datetime(2026, 3, 28, 23, tzinfo=UTC),
            datetime(2026, 3, 29, 22, tzinfo=UTC),
        ]


@pytest.mark.soak
def test_new_dashboard_has_the_places_and_times_of_ended_tasks(api, tmp_path):
    server = Served(api.processes, tmp_path / 'token', api.swarm_file, patient=True)
    with Api(server.url, server.token) as new:

        def found():
            items = ok(new.get(f'{new.url}/api/tasks', params={'search': 'ward'}))['items']
            return [(x['task'], x['location']) for x in items if x['added_s'] and x['since_s']]

        wait_until(lambda: sorted(found()) == [('late', 'ward'), ('tray', 'kitchen')])
    # This test is the last one, since the others count the orders.
    ok(api.put('tasks/dated', json={'at': 'ward', 'opens_at': '2037-01-05T06:00:00Z'}))
    code, text, _ = swarm('tasks', 'list', '--robot', 'robot_1', '--timeout', str(WAIT_S))
    opens = datetime(2037, 1, 5, 6, tzinfo=UTC).astimezone()
    assert code == 0 and f'earliest start {opens:%F %H:%M}' in text
