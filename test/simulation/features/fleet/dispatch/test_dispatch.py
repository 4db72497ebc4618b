"""Dispatch on a fleet in virtual time: through kills, a restore, and an update."""

from datetime import UTC, datetime
import json

import pytest
from swarm_testing.depot import TIMEOUT_NS, Depot

from swarm_consensus.features.fleet.controls.messages import ControlRequest
from swarm_consensus.features.fleet.dispatch.messages import (
    NAME_IN_USE,
    DispatchRequest,
    PageKind,
    WorkReadRequest,
)
from swarm_consensus.features.fleet.dispatch.protocol.table import DispatchTable
from swarm_consensus.features.fleet.missions.messages import MissionRequest
from swarm_consensus.features.fleet.missions.protocol.operations import Signal
from swarm_consensus.features.fleet.site.object_places import ObjectPlace
from swarm_consensus.features.fleet.tasks.protocol.control_values import SetLocation
from swarm_consensus.features.mapping.objects.messages import ObjectPlacesUpdate
from swarm_consensus.simulation.in_process import START_S


def dispatch(depot, name, content, code='', robot=''):
    return depot.ask(DispatchRequest, name, code, json.dumps(content), '', TIMEOUT_NS, robot=robot)


def events(depot, after='0', robot=''):
    answer = depot.ask(WorkReadRequest, PageKind.EVENTS, TIMEOUT_NS, '', '', after, robot=robot)
    return json.loads(answer.page)['items']


def test_robot_that_was_away_has_the_same_events_and_receipts():
    depot = Depot(3, consensus='snapshot_entries: 16')
    depot.shut_down('robot_3')
    depot.run(10)
    tray = {'at': 'west_1', 'to': 'west_2', 'confirm_dropoff': True}
    first = dispatch(depot, 'tray', tray)
    assert depot.run(150, lambda: events(depot)[-1]['awaits'] == ['dropoff'])
    assert depot.confirm('tray') and depot.finishes('tray')
    assert depot.change(ControlRequest, SetLocation('west_2', None))
    depot.fleet.power_on('robot_3')
    depot.run(20)
    seen = events(depot, robot='robot_1')
    assert events(depot, seen[2]['id'], 'robot_3') == seen[3:]
    assert [(x['status'], x['load']) for x in seen if x['ended']] == [('DONE', 'DELIVERED')]
    again = dispatch(depot, 'tray', tray, robot='robot_3')
    assert (again.repeated, again.index) == (True, first.index)
    assert 'west_2' in dispatch(depot, 'next', tray).reason


def test_events_of_a_mission_name_its_signal_and_a_restore_is_a_gap():
    depot = Depot(1, consensus='missions: [swarm_testing.depot:room_service]')
    assert dispatch(depot, 'lunch', 'west_1', 'room_service').index
    assert depot.run(30, lambda: events(depot)[-1]['awaits'] == ['ready'])
    backup = depot.backup()
    assert depot.change(MissionRequest, Signal('lunch', 'ready', b'null'))
    assert depot.run(30, lambda: events(depot)[-1]['status'] == 'COMPLETED')
    last_id = events(depot)[-1]['id']
    depot.restore(backup)
    depot.run(20)
    assert [each['kind'] for each in events(depot, last_id)] == ['gap']
    assert dispatch(depot, 'lunch', 'west_1', 'room_service').repeated
    assert dispatch(depot, 'lunch', 'west_2', 'room_service').reason == NAME_IN_USE


def test_task_at_an_object_can_be_repeated_after_the_object_is_gone():
    depot = Depot(1, consensus='objects: true')
    depot.swarm.put('robot_1', ObjectPlacesUpdate((ObjectPlace('object_1', (), 3.0, 4.0, 0.0),)))
    assert dispatch(depot, 'visit', {'object': 'object_1'}).index
    (task,) = json.loads(depot.ask(WorkReadRequest, PageKind.TASKS, TIMEOUT_NS).page)['items']
    assert (task['object'], task['at']['x']) == ('object_1', 3.0)
    depot.swarm.put('robot_1', ObjectPlacesUpdate(()))
    assert dispatch(depot, 'visit', {'object': 'object_1'}).repeated
    assert 'is empty' in dispatch(depot, 'next', {'object': 'object_1'}).reason


def dated(depot, **ahead_s):
    """Return an order whose dates lie some seconds ahead."""
    times_s = {
        name: START_S + depot.swarm.now_s + x for name, x in (ahead_s | {'sent_at': 0}).items()
    }
    dates = {name: datetime.fromtimestamp(x, UTC).isoformat() for name, x in times_s.items()}
    return {'at': 'west_1', **dates}


def test_dates_hold_although_the_fleet_was_off_and_one_clock_is_wrong():
    depot = Depot(3, consensus='snapshot_entries: 16')
    depot.swarm.clock_errors_s['robot_1'] = 3600
    opens_s = depot.swarm.now_s + 400
    dispatch(depot, 'morning', dated(depot, opens_at=400))
    dispatch(depot, 'missed', dated(depot, opens_at=100, deadline_at=200))
    dispatch(depot, 'mixed', dated(depot, closes_at=200) | {'opens_in': 100})
    dispatch(depot, 'relative', {'at': 'west_1', 'opens_in': 400})
    depot.run(10)
    for robot in depot.running:
        depot.fleet.power_off(robot)
    depot.run(300)
    for robot in depot.swarm.robots:
        depot.fleet.power_on(robot)
    assert depot.finishes('morning', 200)
    assert 0 < depot.swarm.now_s - opens_s < 60
    assert [depot.status(x) for x in ('missed', 'mixed', 'relative')] == [*['EXPIRED'] * 2, 'OPEN']
    assert not depot.state.of(DispatchTable).dated


def test_clocks_that_are_behind_delay_no_date():
    depot = Depot(1)
    depot.swarm.clock_errors_s['robot_1'] = -86400
    dispatch(depot, 'a', dated(depot, opens_at=20))
    assert depot.finishes('a', 80)


def test_absolute_times_count_from_the_clock_of_the_first_request():
    depot = Depot(1)
    times = {'opens_at': '2026-01-05T07:01:00+01:00', 'deadline_at': '2026-01-05T06:10:00Z'}
    order = {'at': 'west_1', **times, 'sent_at': '2026-01-05T06:00:00Z'}
    first = dispatch(depot, 'a', order)

    def listed():
        return json.loads(depot.ask(WorkReadRequest, PageKind.TASKS, TIMEOUT_NS).page)['items'][0]

    assert (listed()['opens_in'], listed()['deadline_in']) == pytest.approx((60, 600), abs=2)
    late = order | {'opens_at': '2026-01-05T06:01:00Z', 'sent_at': '2026-01-06T06:00:00Z'}
    again = dispatch(depot, 'a', late)
    assert (again.repeated, again.index) == (True, first.index)
    assert dispatch(depot, 'a', order | {'opens_at': '2026-01-05T06:02:00Z'}).reason == NAME_IN_USE
    for change, reason in (
        (late, '`deadline_at` (2026-01-05T06:10:00+00:00) has passed'),
        ({'opens_in': 5}, 'either `opens_in` or `opens_at`'),
        ({'closes_at': '2026-01-05T06:00:30Z'}, 'before the earliest start'),
        ({'opens_at': '9999-12-31T23:59:59-12:00'}, 'days ahead'),
        ({'sent_at': None}, 'needs `sent_at`'),
    ):
        assert reason in dispatch(depot, 'b', order | change).reason
    assert dispatch(depot, 'b', order | {'opens_at': '0001-01-01T00:00:00+12:00'}).index
    assert depot.finishes('b')
