"""From the log to the rows, through crashes, partitions, snapshots and wrong clocks."""

from contextlib import closing
from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm
from swarm_testing.work_records import WorkRecords

from swarm_consensus.core.base.units import HOUR_S, SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.fleet.controls.messages import ControlRequest
from swarm_consensus.features.fleet.missions.messages import MissionRequest
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission, CancelMission
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    OrderRobot,
    ParkAll,
    RobotAction,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, CancelTask
from swarm_consensus.features.stop.messages import ReleaseRequest, StopRequest
from swarm_consensus.views.history.reader import EventLogError
from swarm_consensus.views.work_record import gaps, reader, stream
from swarm_consensus.views.work_record.documents import OrderTotals

PLACES = TaskPlace(1.0, 2.0, location='kitchen'), TaskPlace(3.0, 4.0)
SNAPSHOTS = {'snapshot_entries': 8, 'trailing_entries': 2}


class Site:
    """A swarm without workers, so that orders end only when they are cancelled or expire."""

    def __init__(self, robots=3, seed=1, settings=StreamSettings(), **changes):  # noqa: B008
        self.swarm = VirtualSwarm(robots, seed, record=False, **changes)
        self.world = self.swarm.world
        self.record = WorkRecords(self.world, settings)
        self.swarm.elect()
        self.swarm.run(2)

    def close(self):
        self.record.close()

    def change(self, operation, kind=TaskRequest, robot=''):
        """Return the time of a change, or None if it may have failed."""
        key = self.swarm.request(robot or self.swarm.elect(), kind, operation, '', 3 * SECOND)
        response = self.swarm.wait_for(key, TaskResponse)
        return self.record.now_s if response.status is Status.DECIDED else None

    def add(self, name, robot='', **fields):
        return self.change(
            AddTaskWithPlaces(AddTask(Task(name, 0.0, 0.0, **fields)), PLACES), robot=robot
        )

    def cancel(self, name, robot=''):
        return self.change(CancelTask(name, 'not needed'), robot=robot)

    def orders(self, *period):
        self.swarm.run(2)
        history = self.record.history(*period)
        rows = [row for row in history.items if row.kind == 'order']
        assert len({(row.name, row.ordered_at) for row in rows}) == len(rows)
        return {row.name: row for row in rows}, [gap.reason for gap in history.gaps]

    def restart(self, *robots, off_s=1):
        for robot in robots:
            self.world.crash(robot)
        self.swarm.run(off_s)
        for robot in robots:
            self.world.start(robot)
        self.swarm.run(8)


@pytest.fixture
def site_of():
    sites = []

    def make(*arguments, **options):
        sites.append(Site(*arguments, **options))
        return sites[-1]

    yield make
    for site in sites:
        site.close()


def near(time, expected_s):
    return abs(time.timestamp() - expected_s) < 1


def test_orders_controls_missions_and_stops_are_listed_once_after_a_restart(site_of):
    site = site_of()
    ordered_s = site.add('tray')
    site.add('late', deadline_ms=3000)
    site.swarm.run(20)
    site.change(ParkAll(True, 'fire drill'), ControlRequest)
    site.change(OrderRobot('r2', RobotAction.OUT_OF_SERVICE, why='worn wheel'), ControlRequest)
    ended_s = site.cancel('tray')
    for kind, *fields in (
        (StopRequest, True, 0),
        (ReleaseRequest, (), '', SECOND),
        (MissionRequest, BeginMission('round', 'patrol', b'null'), '', SECOND),
        (MissionRequest, CancelMission('round', 'closing'), '', SECOND),
    ):
        site.swarm.request('r1', kind, *fields)
        site.swarm.run(1)
    # The cancelled mission ends, since no robot has its code.
    site.swarm.run(6)
    before = site.record.history()
    sizes = [each.end for each in site.record.streams.values()]
    site.restart('r1', 'r2', 'r3', off_s=60)

    assert [each.end for each in site.record.streams.values()] == sizes
    history = site.record.history()
    assert history.items == before.items and not history.gaps
    assert history.totals == OrderTotals(cancelled=1, expired=1)
    events = {(row.kind, row.status, row.reason) for row in history.items}
    assert events >= {
        ('control', 'PARK_ALL', 'fire drill'),
        ('control', 'OUT_OF_SERVICE', 'worn wheel'),
        ('control', 'CANCEL_TASK', 'not needed'),
        ('control', 'CANCEL_MISSION', 'closing'),
        ('stop', 'STOPPED', ''),
        ('stop', 'RELEASED', ''),
    }
    assert any(row.kind == 'mission' and row.name == 'round' for row in history.items)
    tray = site.orders()[0]['tray']
    assert (tray.at, tray.to, tray.started_at, tray.late) == ('kitchen', '(3.0, 4.0)', None, False)
    assert near(tray.ordered_at, ordered_s) and near(tray.ended_at, ended_s)


def test_order_belongs_to_the_period_of_its_end_and_keeps_its_earlier_times(site_of, monkeypatch):
    monkeypatch.setattr(stream, 'BLOCK_RECORDS', 4)
    monkeypatch.setattr(stream, 'NOTE_RECORDS', 1)
    site = site_of(1)
    ordered_s = site.add('slow')
    for number in range(100):
        site.add(f'other_{number}')
    site.swarm.run(30)
    midnight_s = site.record.now_s
    site.swarm.run(30)
    site.cancel('slow')

    site.record.reads = 0
    (slow,) = site.orders(midnight_s)[0].values()
    assert slow.status == 'CANCELLED' and near(slow.ordered_at, ordered_s)
    assert site.record.reads < 15, 'the 25 blocks in between are not needed'
    yesterday = site.orders(0, midnight_s)[0]['slow']
    assert (yesterday.status, yesterday.ended_at) == ('OPEN', None)


def test_lookup_asks_no_robot_for_a_change_that_it_has_read(site_of):
    site = site_of()
    ordered_s = site.add('a')
    index = site.swarm.runtime(site.swarm.leader).state.tasks.record('a').changed_index
    assert near(site.record.order('a', index).ordered_at, ordered_s)
    site.record.reads = 0
    assert site.record.order('a', index) and not site.record.reads
    assert site.record.order('a', index + 1000) is None


def test_lookup_asks_a_robot_that_has_refused_again_only_after_its_restart(site_of, monkeypatch):
    monkeypatch.setattr(reader, 'RETRY_S', 0)
    site = site_of(1)
    site.add('a')
    index = site.swarm.runtime('r1').state.tasks.record('a').changed_index
    site.record.refusing.add('r1')
    assert [site.record.order('a', index) for _ in range(3)] == [None] * 3
    assert site.record.reads == 1
    site.record.refusing.clear()
    site.restart('r1')
    assert site.record.order('a', index).ordered_at


@pytest.mark.slow
@pytest.mark.parametrize('changes', [{}, SNAPSHOTS], ids=['log', 'snapshot'])
def test_robot_that_was_off_is_corrected_by_another_and_reports_it_when_alone(site_of, changes):
    site = site_of(**changes)
    site.add('before')
    site.swarm.run(1)
    site.world.crash('r3')
    site.swarm.run(20)
    since_s = site.record.now_s
    times_s = {f'missed_{n}': site.add(f'missed_{n}') for n in range(12)}
    site.swarm.run(30)
    until_s = site.record.now_s
    site.swarm.run(30)
    site.world.start('r3')
    site.swarm.run(8)

    site.world.crash('r1')
    site.swarm.run(8)
    rows, reasons = site.orders(since_s, until_s)
    assert not reasons and rows.keys() == times_s.keys()
    assert all(near(rows[name].ordered_at, times_s[name]) for name in rows)
    assert site.orders(until_s) == ({}, [])

    site.world.crash('r2')
    site.swarm.run(8)
    assert site.orders(since_s, until_s) == (
        {},
        [gaps.NOT_RECORDED if changes else gaps.DATED_LATER],
    )
    rows, reasons = site.orders(until_s)
    assert gaps.BEHIND in reasons and all(row.late for row in rows.values())


@pytest.mark.parametrize('ahead_s', [-50 * 365 * 24 * HOUR_S, -HOUR_S, HOUR_S])
def test_one_wrong_clock_changes_no_time_and_no_period(site_of, ahead_s):
    site = site_of()
    site.record.ahead_s[site.swarm.leader] = ahead_s
    ordered_s = site.add('a')
    rows, reasons = site.orders(ordered_s - 60, ordered_s + 60)
    assert near(rows['a'].ordered_at, ordered_s) and not reasons
    assert site.orders(ordered_s + ahead_s - 60, ordered_s + ahead_s + 60)[0] == {}


@pytest.mark.parametrize('wrong_s', [400 * 24 * HOUR_S, -400 * 24 * HOUR_S])
def test_wrong_date_of_all_clocks_hides_no_other_entry(site_of, wrong_s, monkeypatch):
    site = site_of(1)
    times_s = {}
    for name in ('a', 'misdated', 'b', 'c', 'd', 'e'):
        site.record.ahead_s['r1'] = int(wrong_s) if name == 'misdated' else 0
        times_s[name] = site.add(name) + site.record.ahead_s['r1']
        site.swarm.run(15)
    assert set(site.orders(times_s['a'] - 1, times_s['c'] + 1)[0]) == {'a', 'b', 'c'}
    # The entries since the wrong date do not count as part of a later period.
    monkeypatch.setattr(stream, 'PERIOD_RECORDS_MAX', 3)
    assert 'e' in site.orders(times_s['e'] - 1)[0]
    for name, time_s in times_s.items():
        rows, reasons = site.orders(time_s - 1, time_s + 1)
        assert set(rows) == {name} and not reasons


def test_expired_entries_are_a_gap_only_in_periods_that_reach_them(site_of):
    site = site_of(1, settings=StreamSettings(bytes_max=40_000))
    for number in range(150):
        site.add(f'order_{number}')
        site.swarm.run(0.2)
    history = site.record.history()
    (gap,) = history.gaps
    assert (gap.since, gap.until, gap.reason) == (None, history.kept_since, gaps.EXPIRED)
    assert 0 < len(history.items) < 150
    assert site.orders(site.record.now_s - 2)[1] == []


def test_robot_that_begins_a_record_in_a_used_swarm_reports_a_gap(site_of):
    site = site_of(1, **SNAPSHOTS)
    for number in range(12):
        site.add(f'old_{number}')
    site.record.replace_disk('r1')
    site.restart('r1')
    site.cancel('old_0')
    rows, reasons = site.orders()
    assert reasons == [gaps.NOT_RECORDED]
    assert rows['old_0'].ended_at and rows['old_0'].ordered_at is None


def test_period_fails_if_it_is_too_long_or_no_robot_answers(site_of, monkeypatch):
    site = site_of(1)
    site.add('a')
    site.cancel('a')
    monkeypatch.setattr(stream, 'PERIOD_RECORDS_MAX', 2)
    with pytest.raises(stream.PeriodTooLongError, match='choose a shorter one'):
        site.record.history()
    site.world.crash('r1')
    with pytest.raises(EventLogError, match='no robot is heard'):
        site.record.history()


@pytest.mark.slow
@seeds(16)
def test_record_is_complete_and_in_time_after_faults_and_the_loss_of_a_robot(seed):
    random = Random(seed)
    with closing(
        Site(random.choice((3, 5)), seed, snapshot_entries=50, trailing_entries=5)
    ) as site:
        robots = site.swarm.robots
        ordered_s = {}
        ended_s = {}
        for number in range(12):
            victim = random.choice(robots)
            others = [robot for robot in robots if robot != victim]
            fault = random.choice(('crash', 'partition', 'everything', 'none'))
            if fault == 'crash':
                site.world.crash(victim)
            elif fault == 'partition':
                site.world.network.split([[victim], others])
            elif fault == 'everything':
                site.restart(*robots, off_s=random.choice((1, 30)))
            site.swarm.run(4)
            name = f'order_{number}'
            ordered_s[name] = site.add(name, random.choice(others))
            if (name := random.choice(list(ordered_s))) not in ended_s:
                ended_s[name] = site.cancel(name, random.choice(others))
            # The shared reader has a cache, which must not hide later entries.
            site.record.history(reader=site.record.reader)
            site.swarm.run(random.choice((6, 12)))
            site.world.network.heal()
            if fault == 'crash':
                site.world.start(victim)
            site.swarm.run(3)
        site.world.crash(random.choice(robots))
        site.swarm.run(8)
        rows, reasons = site.orders()
        assert not reasons and rows.keys() == ordered_s.keys()
        for name, row in rows.items():
            assert near(row.ordered_at, ordered_s[name]) and not row.late, row
            assert near(row.ended_at, ended_s[name]) if name in ended_s else not row.ended_at, row
        cached = site.record.history(reader=site.record.reader)
        assert cached.totals == OrderTotals(cancelled=len(ended_s)) and not cached.gaps
