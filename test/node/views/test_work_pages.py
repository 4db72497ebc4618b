"""The pages of work in a browser, on a recorded state."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
import json
from types import SimpleNamespace

import msgspec
from msgspec.inspect import BoolType, StrType, UnionType, VarTupleType, type_info
import pytest
from swarm_testing.browser import PHONE, console_page, keep_screenshot
from swarm_testing.depot import Depot
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.polling import wait_until
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.controls.listing import FleetListing, TaskOutlook
from swarm_consensus.features.fleet.dispatch.client import WorkReading
from swarm_consensus.features.fleet.dispatch.documents import PlaceDocument, TaskDocument, TaskPage
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.missions import Registry
from swarm_consensus.views.console.panel import PanelContext
from swarm_consensus.views.console.work_record import ServedWorkRecord
from swarm_consensus.views.fleet import FleetView
from swarm_consensus.views.fleet_map.floor import floor_of_walls
from swarm_consensus.views.fleet_map.state import FleetMapOptions
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.server import Dashboard, Settings
from swarm_consensus.views.live.serving import served_in_thread
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.right_of_way import RightOfWayView
from swarm_consensus.views.values import MissionLine, TaskLine
from swarm_consensus.views.work import MissionCopy, TaskCopy, work_view
from swarm_consensus.views.work_record.documents import HistoryRow, OrderTotals, WorkHistory

TOKEN = 'correct horse battery'
LONG = 'breakfast_for_room_12_on_the_second_floor_of_the_east_wing_with_coffee'
REASON = 'bay:12#3 is `wet`'
ORDERED = datetime(2026, 5, 1, 10, tzinfo=UTC)
ENDED = datetime(2026, 5, 1, 10, 2, 30, tzinfo=UTC)
# The dashboard has started after the first task ended.
TASKS = (
    TaskLine('old', 'CANCELLED', ('robot_1',), REASON, (9.0, 2.0, 0.0), index=7),
    TaskLine('tray', 'OPEN', ('robot_1',), 'bay:12#3', (1.0, 2.0, 0.0), index=8),
    TaskLine(LONG, 'STARTED', ('robot_1',), '', location=LONG, index=9),
)
ROW = HistoryRow(
    time=ENDED,
    kind='order',
    name='old',
    status='CANCELLED',
    ordered_at=ORDERED,
    ended_at=ENDED,
    reason=REASON,
)
POINT = {'id': 'object_1', 'label': LONG, 'probability': 0.9, 'x': 1.0, 'y': 2.0}
ORDERS = {'failed': 0, 'cancelled': 1, 'expired': 0}
FIGURES = {'done': 3, 'failed': 0, 'orders': ORDERS, 'shares': [1 / 7] * 7, 'person': 0.1}
LISTINGS = {
    'schedules': {
        'schedules': [
            {
                'name': LONG,
                'when': 'every 15 min',
                'action': f'mission {LONG}',
                'upcoming': [ENDED.timestamp()],
                'last': f'{LONG}@2026-05-01T10:00:00Z',
                'problem': '',
            }
        ]
    },
    'searches': {
        'searches': [
            {'name': LONG, 'label': LONG, 'phase': 1, 'seconds': 9, 'area': 50, 'share': 1}
            | {'found': [POINT], 'gaps': [], 'notes': [], 'robots': []}
        ],
        'questions': [{'name': 'question_1', 'phase': 1, 'about': POINT, 'reason': LONG}],
    },
    'shift?*': {
        'notes': [],
        'start_s': ORDERED.timestamp(),
        'end_s': ENDED.timestamp(),
        'per_hour': 3,
        'total': FIGURES | {'robot': 'all'},
        'robots': [FIGURES | {'robot': LONG}],
        'hours': [[ORDERED.timestamp(), 3, 0.0]],
        'orders_by_hour': [ORDERS],
        'waits': [],
        'places': [],
    },
}
# Returns the texts that are clipped, or reach beyond the screen.
CUT_OFF = """(part) => [...document.querySelectorAll(`${part} *`)].filter((each) => {
  if (each.closest('.visually-hidden') || !each.getClientRects().length) return false;
  const isClipped = each.clientWidth > 0 && each.scrollWidth > each.clientWidth + 1;
  return isClipped && each.nodeName !== 'INPUT' || each.getBoundingClientRect().right > innerWidth;
}).map((each) => each.textContent)"""
HAS_RIGHT_OF_WAY = "async () => (await import('/page/store.js')).collection('right_of_way').size"


def document(line: TaskLine) -> TaskDocument:
    """Return what a robot knows of a task: each is a transport, and has a deadline."""
    types = {x.name: getattr(x.type, 'type', x.type) for x in type_info(TaskDocument).fields}
    empty = {StrType: '', BoolType: False, VarTupleType: (), UnionType: None}
    fields = {name: empty.get(type(kind), 0) for name, kind in types.items()}
    places = {'at': PlaceDocument('kitchen', 1, 2, 0), 'to': PlaceDocument('ward', 9, 2, 0)}
    known = {'name': line.task, 'status': line.status, 'index': line.index, 'deadline_in': 600.0}
    return TaskDocument(**fields | places | known)


class RecordedWork:
    """A `ViewSource`, and the robot that the dashboard asks."""

    def __init__(self) -> None:
        self.url = ''
        self.reads: list[str] = []
        self.view = Picture().look(0)
        self.set_tasks(*TASKS)

    def set_tasks(self, *lines: TaskLine) -> None:
        tasks, missions = TaskCopy(), MissionCopy()
        tasks.end_read(lines)
        missions.end_read([MissionLine(LONG, LONG, 'CANCELLED', '', (), REASON)])
        listing = FleetListing(Status.DECIDED, '', tasks=(TaskOutlook('tray', -1.0, 'pickup'),))
        work = replace(
            work_view('robot_1', tasks, missions),
            fleet=FleetView(listing),
            locations=(Location('kitchen', 1.0, 1.0),),
        )
        self.view = replace(self.view, swarm='hotel', work=work)

    def look(self):
        return self.view

    def namespace_of(self, robot):
        return ''

    async def ask(self, robot, question):
        return robot, await question(SimpleNamespace(dispatch=self))

    async def read(self, kind, name, **_):
        self.reads.append(name)
        items = [document(line) for line in self.view.work.tasks if line.task == name]
        page = msgspec.json.encode(TaskPage(items, False, '', True))
        return WorkReading(Status.DECIDED, '', page.decode())

    async def orders(self, changes):
        return [ROW if name == ROW.name else None for name, _ in changes]

    async def history(self, *period):
        return work_history(ROW, msgspec.structs.replace(ROW, status='OUT_OF_SERVICE'))


@pytest.fixture
def source(monkeypatch):
    recorded = RecordedWork()
    monkeypatch.setattr(PanelContext, 'ask', recorded.ask)
    monkeypatch.setattr(ServedWorkRecord, 'orders', recorded.orders)
    monkeypatch.setattr(ServedWorkRecord, 'history', recorded.history)
    floor = FleetMapOptions(floor_of_walls([(0.0, 0.0, 0.2, 8.0), (9.8, 0.0, 10.0, 8.0)]))
    dashboard = Dashboard(recorded, Access(TOKEN), Settings(period_s=0.1, map_options=floor))
    with served_in_thread(dashboard.app(), '127.0.0.1', 0) as url:
        recorded.url = url.rstrip('/')
        yield recorded


def record_listings(page, record):
    listings = LISTINGS | {'history/work?*': json.loads(msgspec.json.encode(record))}
    for path, listing in listings.items():
        page.route(f'**/api/{path}', lambda route, *, x=listing: route.fulfill(json=x))


def work_history(*rows):
    return WorkHistory(
        items=list(rows), totals=OrderTotals(), gaps=[], kept_since=None, read_from=[]
    )


def see_work_from_before_a_restart(page, source):
    old = page.locator('tbody tr[data-key=old]')
    old.filter(has_text='kitchen → ward').filter(has_text='2 min 30 s').wait_for()
    assert REASON in old.inner_text() and 'bay:12#3' in page.inner_text('tr[data-key=tray]')
    page.fill('.work-search', 'WARD')
    page.wait_for_selector('text=1–1 of 1 matches among 3')
    assert old.is_visible() and source.reads == ['old']
    page.fill('.work-search', '')


def double_click(page, sent):
    page.dblclick('tbody >> text=Confirm the pickup', delay=40)
    page.wait_for_selector('dialog', state='detached')
    page.click('tbody a:text-is("tray")')
    page.wait_for_selector('.detail-task dt:text-is("Latest end")')
    page.click('text=Cancel this task')
    page.fill('.detail-task [name=reason]', REASON)
    page.dblclick('text="Cancel task"', delay=40)
    page.wait_for_selector('text=The cancellation is recorded')
    assert [each.post_data_json for each in sent] == [{'step': 'pickup'}, {'reason': REASON}]
    page.click('#sheet-close')
    page.evaluate("location.hash = '#/schedules'")
    page.dblclick('text=Trigger', delay=40)
    page.wait_for_selector('output:has-text("accepted")')
    assert len(sent) == 3
    sent.clear()


def enter_bad_input(page, sent):
    def submit(**texts):
        for name, text in texts.items():
            page.fill(f'dialog [name={name}]', text)
        page.click('dialog [type=submit]')

    page.click('text="Create a schedule"')
    submit(name='  ', every='15', at='400, 1')
    assert page.locator('dialog [name=name]:invalid').count() == 1
    submit(name='round ')
    page.wait_for_selector('text=Not sent: give the interval with a unit, such as 15 min or 15 s')
    submit(every='15 min')
    page.wait_for_selector('text=Not sent: 400, 1 is outside the map')
    submit(at='', mission='inspekt')
    page.wait_for_selector('dialog >> text=But no robot has it')
    page.click('dialog >> text="Close"')
    page.evaluate("location.hash = '#/tasks'")
    page.click('text="Add a task"')
    submit(task='job ', at='1, -400')
    page.wait_for_selector('text=Not sent: 1, -400 is outside the map')
    submit(at='1, 1')
    page.wait_for_selector('.detail-task h2:text-is("job")')
    assert [each.url.partition('/v1/')[2] for each in sent] == ['schedules/round', 'tasks/job']
    page.evaluate("location.hash = '#/consensus'")
    page.wait_for_selector('#subject', state='attached')
    blank = "(input) => { input.value = ' '; return input.validity.valid; }"
    assert not page.locator('#subject').evaluate(blank)


def see_the_setting_of_a_control(page, source):
    page.evaluate("location.hash = '#/map'")
    page.wait_for_selector('.map-empty[hidden]', state='attached')
    page.click('.map-stage canvas', position={'x': 60, 'y': 200})
    page.wait_for_selector(
        '.map-offer:has-text("Closing an area needs site: {right_of_way: true}")'
    )
    page.click('.map-stage canvas', position={'x': 400, 'y': 400})
    source.view = replace(source.view, right_of_way=RightOfWayView(denied=('close_area',)))
    wait_until(lambda: page.evaluate(HAS_RIGHT_OF_WAY))
    page.click('.map-stage canvas', position={'x': 60, 'y': 200})
    page.wait_for_selector('.map-offer:has-text("needs the right close_area")')


def keep_the_focus(page, source):
    page.evaluate("location.hash = '#/tasks'")
    page.click(f'tbody a:text-is("{LONG}")')
    page.focus('.detail-task .facts a')
    source.set_tasks(*TASKS[:2], replace(TASKS[2], status='DONE', index=10))
    page.wait_for_selector('.detail-task .chip:text-is("Done")')
    assert page.evaluate('document.activeElement.textContent') == 'robot_1'
    assert not page.evaluate(CUT_OFF, '.detail-task')
    page.click('#sheet-close')
    page.focus('tbody a:text-is("tray")')
    source.set_tasks(TASKS[0], replace(TASKS[1], status='DONE', index=3), TASKS[2])
    page.wait_for_selector('tbody tr:last-child[data-key=tray]')
    assert page.evaluate('document.activeElement.textContent') == 'tray'


def search_the_record(page):
    page.unroute('**/api/history/work?*')
    page.evaluate("location.hash = '#/history'")
    page.wait_for_selector('#record-rows:not([aria-busy]) tbody tr >> nth=1')
    page.fill('#record-search', 'out of service')
    page.wait_for_selector('#record-rows tbody tr >> nth=1', state='detached')
    assert 'out of service' in page.inner_text('#record-rows tbody')


def fit_on_a_phone(page):
    for name in ('tasks', 'missions', 'schedules', 'searches', 'shift', 'history'):
        page.evaluate(f"location.hash = '#/{name}'")
        part = '.record' if name == 'history' else f'.page-{name}'
        page.wait_for_selector(f'{part} tbody tr')
        keep_screenshot(page, f'work_phone_{name}')
        assert not page.evaluate(CUT_OFF, part), name
    assert REASON in page.inner_text('#record-rows')


def test_pages_of_work(source):
    sent = []

    def answer(route):
        # The swarm refuses to repeat a change.
        is_repeated = any(each.url == route.request.url for each in sent)
        sent.append(route.request)
        if is_repeated:
            route.fulfill(status=409, json={'code': 'wrong-state', 'detail': 'it is done'})
        else:
            warning = 'no robot has it' if 'inspekt' in route.request.post_data else ''
            route.fulfill(status=201, json={'warning': warning})

    with console_page(source.url, 'tasks', TOKEN) as page:
        page.route('**/v1/{tasks,schedules}/**', answer)
        record_listings(page, work_history(ROW, msgspec.structs.replace(ROW, name=LONG, at=LONG)))
        see_work_from_before_a_restart(page, source)
        double_click(page, sent)
        enter_bad_input(page, sent)
        see_the_setting_of_a_control(page, source)
        page.set_viewport_size(PHONE)
        keep_the_focus(page, source)
        fit_on_a_phone(page)
        search_the_record(page)


def show_the_work_of(source, **fields):
    source.view = replace(source.view, work=replace(source.view.work, **fields))


def cancel_a_mission_without_code(page, source):
    swarm = VirtualSwarm(missions=lambda robot: Registry())
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'round', 'inspekt')

    def show():
        swarm.run(2)
        row = missions.row('round')
        line = MissionLine('round', row.name, missions.status_of('round').name, '', (), '')
        show_the_work_of(source, missions=(line,), mission_counts={line.status: 1})

    show()
    page.evaluate("location.hash = '#/missions'")
    page.wait_for_selector('tr[data-key=round] .chip:text-is("Running")')
    missions.cancel('r2', 'round')
    missions.finish('round', 10)
    show()
    page.wait_for_selector('tr[data-key=round] .chip:text-is("Cancelled")')


def confirm_only_while_the_robot_is_there(page, source):
    depot = Depot(1)
    depot.add('tray', 'west_1', 'west_3', confirm_pickup=True)

    def show_when(is_offered):
        assert depot.run(90, lambda: any(x.confirm for x in depot.listing().tasks) == is_offered)
        show_the_work_of(source, fleet=FleetView(depot.listing()))

    page.evaluate("location.hash = '#/tasks'")
    show_when(True)
    page.wait_for_selector('tr[data-key=tray] >> text=Confirm the pickup')
    depot.park_all()
    show_when(False)
    page.wait_for_selector('text=Confirm the pickup', state='detached')


def test_pages_offer_only_what_real_runtimes_can_do(source):
    with console_page(source.url, 'tasks', TOKEN) as page:
        cancel_a_mission_without_code(page, source)
        confirm_only_while_the_robot_is_there(page, source)
