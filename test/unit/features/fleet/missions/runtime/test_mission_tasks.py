"""Tests of `mission.task()` in virtual time."""

from __future__ import annotations

from contextlib import closing

import pytest
from swarm_testing.carriers import Carriers

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.founding import found_generation
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.core.storage.generation import restored_generation
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.missions.engine.payload import pack, unpack
from swarm_consensus.features.fleet.missions.messages import (
    MissionRequest,
    MissionsRequest,
    MissionsResponse,
)
from swarm_consensus.features.fleet.missions.protocol import bounds
from swarm_consensus.features.fleet.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    ForgetMission,
    Signal,
)
from swarm_consensus.features.fleet.missions.runtime.requests import view
from swarm_consensus.features.fleet.tasks.protocol import book
from swarm_consensus.features.fleet.tasks.protocol.itinerary import LoadResolution, ResolveTransport
from swarm_consensus.features.fleet.tasks.protocol.operations import CancelTask, ReportKind
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus, data_key
from swarm_consensus.missions import Registry, TaskError

TRANSPORT = {'at': [1, 0], 'to': [9, 0]}
IMPOSSIBLE = {'at': [1, 0], 'capabilities': ['fly']}
TASK = 'm/1.1'


async def job(mission, given):
    try:
        done = await mission.task(**given)
    except TaskError as error:
        return [error.kind, str(error)]
    return [done.task, *done.robots]


async def raw(mission, given):
    await mission.activity('swarm_consensus.task', given, robot='*')


class Site:
    """Carriers, and the mission 'm' that gives them work."""

    def __init__(self, given, name='job', coded=('r1', 'r2'), **settings):
        code = {'job': job, 'raw': raw}
        self.carriers = Carriers(
            missions=lambda x: Registry(code if x in coded else {}), **settings
        )
        self.swarm = self.carriers.swarm
        self.carriers.loads.at[TASK] = 'inbound'
        self.change(BeginMission('m', name, pack(given, 'the input')))
        self.until(lambda: self.row.commands)

    def change(self, operation):
        self.swarm.request('r3', MissionRequest, operation, '', 2 * SECOND)
        self.carriers.work(0.5)

    @property
    def row(self):
        return self.carriers.state.missions.get('m')

    def until(self, condition):
        for _ in range(160):
            if condition():
                return
            self.carriers.work(0.25)
        raise AssertionError(view(self.row))

    def end(self):
        self.until(lambda: self.row.status.closed)
        seen = view(self.row)
        return unpack(seen.result, 'the result') if seen.result else seen.reason

    def reason(self):
        key = self.swarm.request('r3', MissionsRequest, 'm', '', 0, 1)
        return self.swarm.response(key, MissionsResponse).missions[0].reason


@pytest.mark.slow
def test_transport_runs_once_through_a_failover_and_a_snapshot():
    site = Site({**TRANSPORT, 'priority': 7, 'data': 'pallet', 'opens_in': 10})
    assert site.carriers.state.tasks.itineraries[TASK].priority == 7
    assert site.carriers.state.keyvalue.get(data_key(TASK)).value == b'pallet'
    site.carriers.power_off(first := site.row.worker)
    site.carriers.state.restore(site.carriers.state.image())
    task, robot = site.end()
    assert task == TASK and robot != first != site.row.worker
    assert [each.name for each in site.carriers.state.tasks.records()] == [TASK]
    assert site.carriers.loads.at[TASK] == 'shelf'
    site.swarm.world.start(first)
    site.carriers.work(3)
    states = [site.swarm.world.runtime(each).state for each in site.swarm.robots]
    assert all(each.missions.image() == site.carriers.state.missions.image() for each in states)


@pytest.mark.slow
def test_locations_keep_their_names_and_headings():
    locations = 'inbound 1 0', 'shelf 9 0 heading 1'
    site = Site({'at': 'inbound', 'to': 'shelf', 'name': TASK}, site_locations=locations)
    assert site.end()[0] == TASK
    places = site.carriers.state.tasks.itineraries[TASK].places
    found = [(each.location, each.x, each.has_heading, each.heading) for each in places]
    assert found == [('inbound', 1, False, 0), ('shelf', 9, True, 1)]


@pytest.mark.slow
def test_restored_mission_waits_for_the_same_transport_and_says_why():
    site = Site({**TRANSPORT, 'opens_in': 3})
    backup, robots = encode_state(site.carriers.state), site.swarm.robots
    for name in robots:
        site.carriers.power_off(name)
        site.swarm.world.replace_disk(name, clock_ms=100_000)
        restore_state(state := FleetState(), backup)
        with closing(site.swarm.world.disk(name).open()) as storage:
            found_generation(storage, state, restored_generation(b'a'), Membership(tuple(robots)))
    for name in robots:
        site.swarm.world.start(name)
    site.carriers.work(12)
    assert not site.row.status.closed and 'swarm tasks resolve' in site.reason()
    site.carriers.ask(ResolveTransport(TASK, LoadResolution.AT_PICKUP))
    assert site.end()[0] == TASK and [
        each.name for each in site.carriers.state.tasks.records()
    ] == [TASK]


@pytest.mark.slow
def test_result_survives_retention_while_no_robot_runs_the_mission(monkeypatch):
    monkeypatch.setattr(book, 'ENDED_MAX', 0)
    site = Site({**TRANSPORT, 'opens_in': 3}, coded=['r1'])
    site.carriers.power_off('r1')
    site.until(lambda: site.carriers.state.tasks.record(TASK) is None)
    assert not site.row.status.closed
    site.swarm.world.start('r1')
    assert site.end()[0] == TASK and not site.carriers.state.tasks.records()


@pytest.mark.slow
def test_ends_other_than_done_raise_and_names_are_not_confused():
    site = Site({**IMPOSSIBLE, 'data': 'x'})
    assert TASK not in site.carriers.state.tasks.itineraries
    site.carriers.ask(CancelTask(TASK, 'not today'))
    assert site.end() == ['TaskCancelled', "task 'm/1.1' ended CANCELLED: not today"]
    for given, kind, text in (
        ({'closes_in': 1}, 'TaskExpired', "task 'm/1.1@"),
        ({'name': TASK}, 'TaskRefused', 'there is a task of this name already'),
    ):
        site.change(ForgetMission('m'))
        site.change(BeginMission('m', 'job', pack(IMPOSSIBLE | given, 'the input')))
        assert text in site.end()[1] and site.end()[0] == kind


def test_failed_task_raises():
    site = Site({**TRANSPORT, 'attempts_max': 1, 'opens_in': 2})

    def fail():
        for worker in site.carriers.workers.values():
            if worker.go:
                worker.end(ReportKind.FAILED)
        return site.row.status.closed

    site.until(fail)
    assert site.end()[0] == 'TaskFailed'


@pytest.mark.parametrize('terminated', [False, True])
def test_task_is_cancelled_with_its_mission(terminated, monkeypatch):
    site = Site({**IMPOSSIBLE, 'data': 'x'})
    if terminated:
        monkeypatch.setattr(bounds, 'HISTORY_EVENTS_LIMIT', len(site.row.history))
    site.change(Signal('m', 'one too many', b'0') if terminated else CancelMission('m', 'enough'))
    site.end()
    assert site.row.status.name == ('FAILED' if terminated else 'CANCELLED')
    record = site.carriers.state.tasks.record(TASK)
    assert record.status is TaskStatus.CANCELLED and "its mission 'm'" in record.reason
    assert site.carriers.state.keyvalue.get(data_key(TASK)) is None


@pytest.mark.slow
def test_cancelled_mission_waits_until_the_load_is_resolved():
    site = Site(TRANSPORT)
    for worker in site.carriers.workers.values():
        worker.frozen = 'dropoff'
    site.until(lambda: site.carriers.state.tasks.step_of(TASK) == 'dropoff')
    site.change(CancelMission('m', 'enough'))
    site.carriers.work(5)
    assert not any(each.go for each in site.carriers.workers.values())
    assert not site.row.status.closed and 'swarm tasks resolve' in site.reason()
    site.carriers.ask(ResolveTransport(TASK, LoadResolution.GIVE_UP))
    assert site.end() == 'enough' and site.row.status.name == 'CANCELLED'


@pytest.mark.parametrize(
    ('name', 'given', 'text'),
    [
        ('job', {'at': 'nowhere'}, 'nowhere'),
        ('job', {**TRANSPORT, 'priority': 10}, 'priority'),
        ('job', {**TRANSPORT, 'attempts_max': 0}, 'attempts_max'),
        ('job', {**TRANSPORT, 'capabilities': 'lift'}, 'type list'),
        ('job', {**TRANSPORT, 'prio': 1}, "no option 'prio'"),
        ('job', {**TRANSPORT, 'name': 'a\0b'}, 'NUL'),
        ('raw', {'places': 3}, 'the task is invalid'),
    ],
)
def test_invalid_task_fails_only_its_mission(name, given, text):
    site = Site(given, name)
    assert text in site.end() and not site.carriers.state.tasks.records()
