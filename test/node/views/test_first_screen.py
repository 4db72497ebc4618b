"""The first screen in a browser: of a real robot, and of snapshots that are hard to bring about."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
import io
from typing import Any

import msgspec
from PIL import Image
import pytest
from swarm_testing.browser import (
    PHONE,
    SIZE,
    assert_accessible,
    console_page,
    is_reachable,
    keep_screenshot,
)
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.http_api import Api, ok
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses, names
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.features.fleet.controls.listing import FleetListing, RobotSummary, TaskOutlook
from swarm_consensus.features.stop.protocol.messages import Motion
from swarm_consensus.views.detectors import DetectorRow, DetectorState
from swarm_consensus.views.evidence import explanation
from swarm_consensus.views.fleet import FleetView
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.server import Dashboard, Settings
from swarm_consensus.views.live.serving import served_in_thread
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.timelines import Span, SpanState, Timeline
from swarm_consensus.views.values import (
    BeliefRow,
    DutyRow,
    RobotDecision,
    RobotRow,
    SubjectView,
    SwarmView,
    TaskLine,
    WorkerDuty,
    WorkView,
)

TOKEN = 'correct horse battery'
ROBOTS = names(20)
STOP = 'robot_2:1700000000000#1'
LONG = 'waits for a confirmation of breakfast_for_room_12 at the kitchen on the second floor'
TOTALS = '**/api/history/totals?*'
NO_ENDS = {'done': 0, 'failed': 0, 'cancelled': 0, 'expired': 0, 'complete': True, 'notes': []}
# Returns the texts that are clipped, or reach beyond the screen.
CUT_OFF = """() => [
  ...document.querySelectorAll(':is(#identity, #overview, .page, #sheet) *'),
].filter((each) => {
  if (each.closest('.visually-hidden') || !each.getClientRects().length) return false;
  const isClipped = each.clientWidth > 0 && each.scrollWidth > each.clientWidth + 1;
  return isClipped || each.getBoundingClientRect().right > innerWidth;
}).map((each) => each.textContent)"""


def robot_row(robot: str) -> RobotRow:
    return RobotRow(
        robot=robot,
        heard=True,
        age_s=0.1,
        state='alive',
        role='follower',
        part='voter',
        leader='robot_1',
        term=1,
        commit_index=1,
        applied_index=1,
        has_quorum=True,
        bytes_per_second=0,
        classes=(),
        refused_frames=0,
        lost=False,
        health=0,
        diagnosed=True,
    )


def subject(name: str, dissenter: str = '', **fields: Any) -> SubjectView:
    """Return a subject on which all robots but the last one have a belief."""
    beliefs = tuple(
        BeliefRow(x, (0.9, 0.1), 'dog' if x == dissenter else 'cat', 0.9, 0.2, True, x == dissenter)
        for x in ROBOTS[:-1]
    )
    answer = RobotDecision('robot_1', 'cat', 0.98, 1, 'committed', 'DECIDED', ('robot_1',), 0.4)
    answer = replace(answer, **fields)
    return SubjectView(name, ('cat', 'dog'), beliefs, (), (answer,), answer, True)


class Snapshots:
    """A `ViewSource` with 20 healthy robots, whose snapshot a test changes."""

    def __init__(self) -> None:
        self.url = ''
        self._view = Picture().look(0)
        self.change(swarm='hotel', has_quorum=True, robots=tuple(map(robot_row, ROBOTS)))

    def change(self, **fields: Any) -> None:
        self._view = replace(self._view, **fields)

    def look(self) -> SwarmView:
        return self._view

    def namespace_of(self, robot: str) -> str:
        return ''


@pytest.fixture
def source() -> Iterator[Snapshots]:
    snapshots = Snapshots()
    app = Dashboard(snapshots, Access(TOKEN), Settings(period_s=0.1)).app()
    with served_in_thread(app, '127.0.0.1', 0) as url:
        snapshots.url = url.rstrip('/')
        yield snapshots


@pytest.fixture
def fleet(source: Snapshots) -> Snapshots:
    """Six orders wait, one needs a confirmation, and there is a finding."""
    tasks = [TaskLine('tray', 'STARTED', ('robot_1',), '')]
    tasks += [
        TaskLine(f'order_{at}', 'OPEN', (), '', location='kitchen', why=f'all are busy {EVIL}')
        for at in range(6)
    ]
    robots = (RobotSummary('robot_1', 'awaits_confirmation', LONG),)
    outlooks = (TaskOutlook('tray', -1.0, 'pickup'),)
    listing = FleetView(FleetListing(Status.DECIDED, '', robots=robots, tasks=outlooks))
    finding = Finding(
        code='of-a-later-release',
        severity=Severity.WARNING,
        text=f'the key `site.map` names {EVIL}',
        fix='run `swarm check`',
        robots=('robot_1',),
    )
    source.change(
        work=WorkView(
            'robot_1', tuple(tasks), task_counts={'STARTED': 1, 'OPEN': 6}, fleet=listing
        ),
        duties=dict.fromkeys(ROBOTS, DutyRow(WorkerDuty.ON, battery=0.8)),
        findings=(finding,),
    )
    return source


def wait_for_tabs(page: Any, *wanted: str) -> None:
    script = "() => [...document.querySelectorAll('#tabs a')].map((tab) => tab.dataset.key)"
    wait_until(lambda: page.evaluate(script), lambda found: found == list(wanted))


def wait_for_tile(page: Any, key: str, figure: str) -> None:
    tile = page.locator(f'.tile[data-key={key}] b')
    wait_until(tile.all_inner_texts, lambda found: found == [figure])


def assert_nothing_is_cut_off(page: Any, name: str) -> None:
    for kind, size in (('phone', PHONE), ('desktop', SIZE)):
        page.set_viewport_size(size)
        keep_screenshot(page, f'first_screen_{name}_{kind}')
        assert page.evaluate(CUT_OFF) == []
        assert_accessible(page)
    assert page.locator('img[src=x]').count() == 0


@pytest.mark.soak
def test_tabs_and_first_screen_follow_the_features_that_a_real_swarm_uses(processes, tmp_path):
    RobotProcesses(processes, 1).start_all()
    served = Served(processes, tmp_path / 'token', patient=True)
    api = Api(served.url, served.token)
    with SwarmProbe(['robot_1']) as probe, console_page(served.url, '', served.token) as page:
        probe.wait_until_ready()
        page.wait_for_selector('.page-answers :text("No subject has a belief")')
        wait_for_tabs(page, 'answers', 'history', 'consensus')

        def current_card() -> list[str]:
            probe.believe('robot_1', 'fox', probability=0.99)
            return page.locator('.answer-card:has(.answer b)').all_inner_texts()

        (card,) = wait_until(current_card)
        assert all(text in card for text in ('animal', 'fox', ' s old', 'robot_1 99'))
        wait_for_tabs(page, 'answers', 'decisions', 'history', 'consensus')
        assert page.is_hidden('#summary') and page.is_hidden('#park')

        # A hidden page is reached by its address, also in a new page.
        page.goto(f'{served.url}/#/schedules')
        page.reload()
        page.wait_for_selector('.page-schedules :text("There are no schedules")')
        page.wait_for_selector('#tabs a[aria-current]:text-is("Schedules")')
        page.goto(f'{served.url}/#/')
        wait_for_tabs(page, 'answers', 'decisions', 'history', 'consensus')

        ok(api.put('tasks/pump', json={'at': {'x': 1.0, 'y': 2.0}}))
        page.wait_for_selector('.page-map')
        page.wait_for_selector('#queue li:has-text("pump at 1.0, 2.0 m") .muted')
        wait_for_tile(page, 'waiting', '1')
        wait_for_tabs(page, 'map', 'tasks', 'decisions', 'history', 'consensus')
        page.click('#tabs button:text-is("More")')
        page.wait_for_selector('#tabs a:text-is("Missions")')
        page.click('#tabs button:text-is("Fewer")')
        api.change('tasks/pump/cancel')
        api.change('schedules/round', definition={'every': '1 h', 'at': '1, 2'})
        wait_for_tabs(page, 'map', 'tasks', 'schedules', 'decisions', 'history', 'consensus')
        page.wait_for_selector('#summary p:has-text("1 cancelled")')
        wait_for_tile(page, 'waiting', '0')


@pytest.mark.soak
def test_fleet_shows_what_needs_a_person_and_what_waits(fleet: Snapshots) -> None:
    with console_page(fleet.url, '', TOKEN) as page:
        wait_for_tile(page, 'needs', '2')
        wait_for_tile(page, 'waiting', '6')
        page.wait_for_selector('#waiting button:text-is("Confirm the pickup")')
        assert page.locator('#queue li:has-text("at kitchen"):has-text("busy")').count() == 4
        assert page.inner_text('#queue > a') == '2 more'
        assert page.locator('#findings code').all_inner_texts() == ['site.map', 'swarm check']
        assert LONG in page.inner_text('#robots [data-key=robot_1]')
        assert_nothing_is_cut_off(page, 'fleet')

        fleet.change(stops=(STOP,), duties={'robot_1': DutyRow(WorkerDuty.ON, stops=(STOP,))})
        page.wait_for_selector('#stops:text-is("Stop in force, via robot_2")')
        page.click('#findings a:text-is("robot_1")')
        page.wait_for_selector('#sheet code:text-is("swarm check")')
        page.wait_for_selector('#sheet dd:has-text("released: the stop via robot_2")')
        assert '`' not in page.inner_text('body') and STOP not in page.inner_text('body')

        # A count that is not current is unknown.
        fleet.change(work=replace(fleet.look().work, problem='robot_1 does not answer'))
        wait_for_tile(page, 'waiting', '?')
        page.wait_for_selector('#queue h3:has-text("as last known")')
        fleet.change(robots=tuple(replace(row, heard=False) for row in fleet.look().robots))
        wait_for_tile(page, 'needs', '?')


@pytest.mark.soak
def test_work_of_today_is_read_rarely_and_only_while_it_is_shown(fleet: Snapshots) -> None:
    asked: list[str] = []
    response: dict[str, Any] = {'json': NO_ENDS | {'done': 1204, 'failed': 2}}

    def answer(route: Any) -> None:
        asked.append(route.request.url)
        route.fulfill(**response)

    def skip(seconds: float) -> None:
        """Advance the clock of the polls, and wait for two of their checks."""
        page.evaluate('(ms) => { window.skipped += ms; }', 1000 * seconds)
        page.wait_for_timeout(1100)

    with console_page(fleet.url, 'tasks') as page:
        page.route(TOTALS, answer)
        page.evaluate('() => { window.skipped = 0; performance.now = () => window.skipped; }')
        page.wait_for_selector('.work-list tbody tr')
        skip(60)
        assert asked == []
        midnight = datetime.now().replace(hour=0, minute=0, second=0, microsecond=0)
        page.click('#tabs a[data-key=map]')
        wait_for_tile(page, 'done', '1,204')
        assert page.inner_text('#summary p') == 'Also today: 2 failed.'
        page.click('.tile[data-key=done]')
        page.wait_for_selector('.page-history', state='attached')
        page.go_back()
        skip(14)
        assert [url.partition('?')[2] for url in asked] == [f'since={midnight.timestamp():.0f}']

        response['json'] = NO_ENDS | {'done': 3, 'complete': False, 'notes': ['a gap at noon']}
        skip(1)
        wait_for_tile(page, 'done', 'at least 3')
        assert page.inner_text('#summary p') == 'a gap at noon'
        response.update(status=503, json={'error': 'no robot answers'})
        skip(15)
        wait_for_tile(page, 'done', '?')
        assert 'no robot answers' in page.inner_text('#summary p')


def test_only_a_current_answer_is_shown_as_one(source: Snapshots) -> None:
    doubts = {
        'no recent evidence': {'oldest_age_s': 300.0},
        'age unknown': {'oldest_age_s': None},
        'robot not heard': {'robot': 'robot_2'},
        'no quorum': {'robot': 'robot_3', 'proposed': True},
    }
    first, unheard, cut_off, *others = source.look().robots
    source.change(
        robots=(first, replace(unheard, heard=False), replace(cut_off, has_quorum=False), *others),
        subjects=(
            subject('current'),
            subject('expired', expired=True, choice='', status='UNDECIDED'),
            *(subject(name, **fields) for name, fields in doubts.items()),
        ),
    )
    with console_page(source.url, '') as page:
        page.wait_for_selector('.answer-card[data-key=current]:has-text("evidence 1 s old")')
        assert page.locator('.answer b, .answer-card .good').all_inner_texts() == ['cat', 'decided']
        assert page.inner_text('[data-key=expired] .answer') == 'Expired: no answer now'
        for name in doubts:
            assert page.inner_text(f'[data-key="{name}"] .answer') == 'Last known: cat'
            assert page.inner_text(f'[data-key="{name}"] .toolbar') == name
        assert '5 min old' in page.inner_text('[data-key="no recent evidence"] .answer-age')

        page.route('**/api/answers?*', lambda route: route.abort())
        page.wait_for_selector('.page-answers .notice:has-text("Not up to date")')
        assert page.locator('.answer b, .answer-card .good').count() == 0
        assert ' s old' not in page.inner_text('.page-answers')
        page.unroute('**/api/answers?*')
        page.wait_for_selector('.answer b')


@pytest.mark.soak
def test_twenty_robots_and_many_subjects_stay_readable(source: Snapshots) -> None:
    subjects = [subject(f'aisle_{at:02}/{"shelf_" * 10}') for at in range(39)]
    detectors = [
        DetectorRow(robot, 'n', 'm', 't', DetectorState.WORKING, '', 5.0, '2 cats', None)
        for robot in ROBOTS
    ]
    source.change(subjects=(*subjects, subject(EVIL, 'robot_17')), detectors=tuple(detectors))
    with console_page(source.url, '') as page:
        # The subject with a dissenting robot is not among those that are left out.
        first = page.locator('.answer-card').first
        assert first.locator('h3').inner_text() == EVIL
        lines = [' '.join(text.split()) for text in first.locator('li').all_inner_texts()]
        assert lines[0].startswith('dog robot_17 90') and lines[2] == 'no report robot_20'
        assert lines[1].startswith('cat robot_1 90') and lines[1].endswith('14 more')
        assert page.locator('.answer-card').count() == 12
        assert first.bounding_box()['height'] < SIZE['height'] / 3
        assert page.locator('.answer-detectors li:has-text("2 cats")').count() == 10
        assert_nothing_is_cut_off(page, 'answers')
        for count in (36, 40):
            page.click('.page-answers button:has-text("subjects left")')
            page.wait_for_selector(f'.answer-card >> nth={count - 1}')
        page.locator('.answer-card a:text-is("15 more")').first.click()
        page.wait_for_selector('#sheet .evidence-robots li >> nth=18')


@pytest.mark.soak
def test_header_and_three_banners_take_at_most_a_third_of_a_phone(fleet: Snapshots) -> None:
    robots = tuple(RobotSummary(x, 'parking', '', LONG, progress='failed') for x in ROBOTS)
    parked = FleetView(FleetListing(Status.DECIDED, '', True, 'fire drill', robots))
    fleet.change(
        stops=tuple(f'{robot}:1700000000000#1' for robot in ROBOTS),
        work=replace(fleet.look().work, fleet=parked),
        robots=tuple(replace(row, heard=False) for row in fleet.look().robots),
    )
    with console_page(fleet.url, '', TOKEN) as page:
        page.click('#stop')
        page.wait_for_selector('#motion:has-text("Stop not confirmed")')
        page.click('#tabs button:text-is("More")')
        for width, height in (PHONE.values(), (360, 640), (844, 390)):
            page.set_viewport_size({'width': width, 'height': height})
            keep_screenshot(page, f'first_screen_banners_{width}')
            bottom = page.locator('#workspace').bounding_box()['y']
            assert bottom <= height / 3
            for control in page.locator('#stop, #park, #tabs > *').all():
                assert control.bounding_box()['height'] >= 44
            assert page.evaluate('document.documentElement.scrollWidth') == width
            # Only on a phone that lies on its side does the last banner need scrolling.
            last = ['#unpark'] if height > width else []
            result = '#motion .chip:text-is("Stop not confirmed")'
            for selector in ['#stop', '#stop-note', '#outage', result, '#release', *last]:
                assert is_reachable(page, selector), (selector, width)
        page.set_viewport_size(PHONE)
        assert_accessible(page)
        # The rest of a long banner is reached by scrolling.
        page.hover('#parked')
        page.mouse.wheel(0, 5000)
        page.wait_for_function("""() => {
          const { scrollTop, clientHeight, scrollHeight } = document.getElementById('parked');
          return scrollTop > 0 && scrollTop + clientHeight >= scrollHeight - 1;
        }""")


def with_robot(source: Snapshots, robot: str, **fields: Any) -> None:
    rows = source.look().robots
    source.change(robots=tuple(replace(x, **fields) if x.robot == robot else x for x in rows))


def test_stop_bar_follows_the_robots_also_in_a_page_that_did_not_stop_them(source) -> None:
    resting = DutyRow(stops=(STOP,), motion=Motion.AT_REST, has_gate=True)
    duties = dict.fromkeys(ROBOTS, resting)
    source.change(stops=(STOP,), duties=duties)
    with console_page(source.url, '', TOKEN) as page:
        page.wait_for_selector('#motion .good:text-is("All robots at rest")')
        with_robot(source, 'robot_3', heard=False)
        page.wait_for_selector('#motion:has-text("Not all at rest"):has-text("robot_3 NOT HEARD")')
        assert page.locator('#motion .good').count() == 0
        unknown = replace(resting, motion=Motion.UNKNOWN)
        others = {
            'robot_4': unknown,
            'robot_5': replace(unknown, has_gate=False),
            'robot_6': DutyRow(motion=Motion.RELEASED),
        }
        source.change(duties=duties | others)
        page.reload()
        for text in (
            'robot_4 UNKNOWN (its velocity_gate lacks usable odometry',
            'robot_5 UNKNOWN (it runs no velocity_gate)',
            'robot_6 NOT STOPPED',
        ):
            page.wait_for_selector(f'#motion:has-text("{text}")')
        keep_screenshot(page, 'first_screen_stop_bar')
        source.change(stops=())
        page.wait_for_selector('#stopping', state='hidden')


def test_no_screen_hides_a_robot_or_shows_an_old_answer_as_current(source) -> None:
    source.change(subjects=(subject('door'),))
    with console_page(source.url, 'answers') as page:
        page.wait_for_selector('#headline.good:has-text("20 of 20 robots online")')
        page.wait_for_selector('.answer-card b:text-is("cat")')

        with_robot(source, 'robot_2', apart=('door',))
        page.wait_for_selector('#robots [data-key=robot_2]:has-text("disagrees on door")')
        page.wait_for_selector('#headline.warn')
        with_robot(source, 'robot_2', apart=(), heard=False, state='left')
        page.wait_for_selector('#robots [data-key=robot_2]:has-text("shut down")')
        page.wait_for_selector('#headline.warn:has-text("19 of 20 robots online")')

        with_robot(source, 'robot_1', has_quorum=False)
        for route, selector in (
            ('decisions', '.evidence-answers tr:has-text("Last known: cat")'),
            ('consensus', '.subject h3:has-text("door: last known cat")'),
            ('answers', '.answer-card:has-text("Last known: cat")'),
        ):
            page.goto(f'{source.url}/#/{route}')
            page.wait_for_selector(f'{selector}:has-text("no quorum")')


def timeline(robot: str, *spans: tuple[float, str, str]) -> Timeline:
    """Return a line of 200 s; each span has the time at which it begins."""
    made = tuple(Span(round(at * SECOND), SpanState(state), text) for at, state, text in spans)
    return Timeline(robot, made, 200 * SECOND)


def test_card_has_time_lines_and_a_swarm_that_only_decides_fits_a_phone(source) -> None:
    answer = timeline(
        '',
        *((0, 'known', 'cat'), (50, 'withdrawn', ''), (50.1, 'known', 'dog')),
        *((90, 'outage', 'no quorum'), (120, 'guess', 'cat'), (150, 'known', 'cat')),
    )
    lines = [timeline(robot, (0, 'known', 'cat')) for robot in ROBOTS[:-1]]
    lines.append(timeline('robot_20', (0, 'known', 'cat'), (60, 'outage', 'no report')))
    door = replace(subject('door_of_the_second_hall_on_the_left'), timelines=(answer, *lines))
    gate = subject('gate', expired=True, choice='', status='UNDECIDED', reason='robot_2 sees a dog')
    detector = DetectorRow('robot_1', 'n', 'm', 't', DetectorState.WORKING, '', 5.0, 'cat', None, 1)
    name = 'the_swarm_of_the_hotel_by_the_lake'
    source.change(swarm=name, subjects=(door, gate), detectors=(detector,))
    with console_page(source.url, '', TOKEN) as page:
        caption = page.inner_text('.timelines figcaption')
        assert caption == 'Answer in the last 3 min 20 s: 2 changes, 1 withdrawal, 1 outage'
        assert page.locator('.timelines li > svg').count() == 5
        assert page.locator('svg[aria-label="robot_20: 1 outage"]').count() == 1
        assert page.locator('.timelines li .span-withdrawn').bounding_box()['width'] >= 1
        assert 'robot_2 sees a dog' in page.inner_text('[data-key=gate]')
        assert page.inner_text('.answer-detectors li > span') == 'cat, 1 s ago'
        assert_nothing_is_cut_off(page, 'timelines')

        # The link moves to another group of the card.
        page.focus(f'[data-key={door.subject}] .answer-seen a:text-is("robot_2")')
        source.change(subjects=(replace(door, beliefs=subject('', 'robot_2').beliefs), gate))
        page.wait_for_selector('.answer-seen li:has-text("dog") a:text-is("robot_2"):focus')
        page.keyboard.press('Enter')
        page.wait_for_selector('.detail-robot h3')
        assert page.locator('#tabs button, #park:visible, #sheet .work-actions *').count() == 0

        page.set_viewport_size(PHONE)
        assert page.locator('#stop').bounding_box()['height'] >= 44
        assert page.locator('#tabs a').first.bounding_box()['height'] >= 44
        for route, selector in (
            (f'answers/subject/{door.subject}', '#sheet .timelines li > svg >> nth=20'),
            ('decisions', '.evidence-answers tbody tr'),
            ('consensus', '.subject h3'),
        ):
            page.goto(f'{source.url}/#/{route}')
            page.wait_for_selector(selector)
            keep_screenshot(page, f'first_screen_phone_{route.partition("/")[0]}')
            assert page.evaluate(CUT_OFF) == []


def test_why_fetches_each_image_once_and_only_with_the_token(source) -> None:
    said = [explanation.Testimony(x, explanation.Stance.AGREES, 'cat', 0.9, '', '') for x in ROBOTS]
    why = explanation.Explanation(
        *('door: cat', '', explanation.EvidenceQuality.EXACT, ''),
        testimonies=tuple(said),
        origin=explanation.RecordOrigin('door', 'robot_1', 1.8e9),
    )
    jpeg = io.BytesIO()
    Image.new('RGB', (320, 180)).save(jpeg, 'JPEG')
    asked = []

    def send_image(route: Any) -> None:
        asked.append(route.request.url.partition('?')[2])
        if asked[-1].startswith('robot=robot_2&'):
            route.fulfill(status=404, json={'error': 'robot_2 is not heard'})
        else:
            route.fulfill(body=jpeg.getvalue(), headers={'Swarm-Image': '{"lead_s": 0.42}'})

    with console_page(source.url, '') as page:
        assert page.request.get(f'{source.url}/api/evidence/image').status == 401
        page.route('**/evidence/decision?*', lambda x: x.fulfill(json=msgspec.to_builtins(why)))
        page.route('**/evidence/image?*', send_image)
        page.goto(f'{source.url}/#/answers/decision/1')
        page.wait_for_selector('#sheet :text("Camera images are private")')
        assert asked == []
        page.fill('#token', TOKEN)
        page.keyboard.press('Enter')
        page.wait_for_selector('.evidence-image canvas >> nth=4')
        page.wait_for_selector('.evidence-image:has-text("No image: robot_2 is not heard")')
        assert '0.4 s before the decision' in page.inner_text('.evidence-image')
        page.click('#sheet [data-key=robot_20] button')
        page.wait_for_selector('#sheet [data-key=robot_20] canvas')
        # The sheet asks for the explanation again, since it is not settled.
        with page.expect_response('**/evidence/decision?*'):
            assert len(asked) == 7
        assert page.locator('.evidence-image canvas').count() == 6
        assert asked[-1] == (
            'robot=robot_20&subject=door&label=cat&recorder=robot_1&recorded_s=1800000000'
        )
