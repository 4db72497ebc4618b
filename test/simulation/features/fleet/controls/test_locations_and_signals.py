"""Locations that change at run time, and the work that uses them."""

from swarm_testing.depot import TIMEOUT_NS, Depot

from swarm_consensus.features.fleet.controls.messages import ControlRequest
from swarm_consensus.features.fleet.dispatch.messages import DispatchRequest
from swarm_consensus.features.fleet.missions.messages import MissionRequest
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission, Signal
from swarm_consensus.features.fleet.routes.messages import RouteRequest
from swarm_consensus.features.fleet.routes.protocol.operations import CloseFloor, FloorClosure
from swarm_consensus.features.fleet.schedules.definition import spec_of
from swarm_consensus.features.fleet.schedules.entry import ScheduleSettings
from swarm_consensus.features.fleet.schedules.messages import ScheduleRequest
from swarm_consensus.features.fleet.schedules.protocol.table import (
    DefineSchedule,
    ScheduleAction,
    UpdateSchedule,
)
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.control_values import SetLocation
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TaskPlace


def locate(depot, name, at, is_new=False, force=False):
    """Return why a change is refused, or ''."""
    change = SetLocation(name, at and TaskPlace(*at, location=name))
    return depot.ask(ControlRequest, change, '', TIMEOUT_NS, is_new, force).reason


def test_users_of_a_location_are_named_and_a_schedule_follows_its_move():
    depot = Depot(
        1,
        locations='dock: {at: [0.7, 7.0], charger: true}',
        more='schedules: {round: {every: 1 h, at: west_1}}',
    )
    assert 'duplicate' in locate(depot, 'west_1', (3.0, 3.0), is_new=True)
    assert 'did you mean' in locate(depot, 'west_9', None)
    assert 'swarm.yaml' in locate(depot, 'dock', None, force=True)
    assert depot.add('job', 'west_1', work=100)
    assert 'used by schedule round, task job' in locate(depot, 'west_1', None)
    assert 'used by task job' in locate(depot, 'west_1', (3.0, 3.0))
    assert not locate(depot, 'west_1', (3.0, 3.0), force=True)
    assert depot.change(ScheduleRequest, UpdateSchedule('round', ScheduleAction.TRIGGER))
    assert [each.task.x_m for each in depot.state.tasks.live.values()] == [2.5, 3.0]
    assert not locate(depot, 'west_1', None, force=True)
    assert not locate(depot, 'west_1', (4.0, 3.0), is_new=True)


def test_blank_names_are_refused_and_a_schedule_outside_the_map_warns():
    depot = Depot(1)
    for name in (' ', '\N{ZERO WIDTH SPACE}', 'job ', '\tjob'):
        assert not depot.add(name, 'west_1') and not depot.add(name, 'west_1', robot='robot_1')
        order = depot.ask(DispatchRequest, name, '', '{"at": "west_1"}', '', TIMEOUT_NS)
        assert order.reason.startswith('the name ')
    area = CloseFloor(FloorClosure('spill ', (1000, 1000), (2000, 2000), area=True))
    assert 'with a space' in depot.ask(RouteRequest, area, '', TIMEOUT_NS).reason
    settings = ScheduleSettings(every=60.0, at='400, 2')
    schedule = DefineSchedule('far', spec_of('far', settings, SiteSettings()))
    response = depot.ask(ScheduleRequest, schedule, '', TIMEOUT_NS)
    assert response.status.answered and response.reason.endswith('outside the map of the site')


def test_mission_names_its_signal_and_finds_a_new_location_after_a_restore():
    depot = Depot(2, consensus='missions: [swarm_testing.depot:room_service]')
    assert depot.change(MissionRequest, BeginMission('m', 'room_service', b'"suite"'))
    assert depot.run(10, lambda: depot.listing().missions)
    assert not locate(depot, 'suite', (4.0, 3.0), is_new=True)
    assert depot.order('robot_2', 'OUT_OF_SERVICE')
    depot.restore(depot.backup())
    depot.run(40)
    assert [each.activity for each in depot.listing().robots] == ['free', 'out_of_service']
    assert depot.listing().missions[0].awaited == ('ready',)
    wrong, right = (
        depot.ask(MissionRequest, Signal('m', name, b'null'), '', TIMEOUT_NS)
        for name in ('redy', 'ready')
    )
    assert wrong.status.answered and wrong.reason.endswith('it waits for the signal ready')
    assert right.status.answered and not right.reason
    assert depot.run(20, lambda: not depot.state.missions.running)
    assert depot.state.missions.get('m').history[-1].event.result == b'4.0'
