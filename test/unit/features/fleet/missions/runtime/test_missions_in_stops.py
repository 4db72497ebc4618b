"""Tests of missions during a fleet stop, on virtual time."""

import pytest
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.missions.engine.registry import RegistryError
from swarm_consensus.features.fleet.missions.messages import MissionsRequest, MissionsResponse
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.stop.messages import ReleaseRequest, StopRequest
from swarm_consensus.missions import Delivery, Registry, Retry


async def step(mission, options):
    await mission.activity('move', retry=Retry(attempts_max=1), **options)


async def once(mission, _):
    await mission.activity('move', delivery=Delivery.AT_MOST_ONCE)


async def parent(mission, _):
    await mission.within(8, mission.child('step', {}))


async def chat(mission, _):
    moving = mission.activity('move')
    await mission.sleep(2)
    await mission.activity('say')
    await moving


def code(_robot):
    missions = {each.__name__: each for each in (step, once, parent, chat)}
    return Registry(missions, dict.fromkeys(('move', 'say'), lambda context, given: None))


class Fleet:
    def __init__(self, takes_ms=3000, **changes):
        self.swarm = VirtualSwarm(missions=code, harmless_activities=('say',), **changes)
        self.missions = MissionDriver(self.swarm, takes_ms=takes_ms)
        self.first, self.second, self.third = self.swarm.robots
        self.swarm.run(7)

    def start(self, name, given=None):
        self.missions.begin(self.first, 'm', name, given)
        self.swarm.run_until(lambda: self.missions.jobs)

    def stop(self, seconds):
        self.swarm.request(self.third, StopRequest, True, 0)
        self.swarm.run(seconds)

    def release(self):
        self.swarm.request(self.third, ReleaseRequest, (), '', 2 * SECOND)


@pytest.mark.slow
@pytest.mark.parametrize('limit', ['start_to_close', 'schedule_to_close', 'heartbeat', 'within'])
def test_stop_interrupts_step_without_consuming_timeout_or_retries(limit):
    fleet = Fleet(snapshot_entries=10, trailing_entries=2)
    fleet.start(
        *(('parent',) if limit == 'within' else ('step', {limit: 6, 'robot': fleet.second}))
    )
    fleet.stop(8)
    # This robot catches up from a snapshot that contains a pause.
    idle = next(each for each in (fleet.third, fleet.second) if each != fleet.missions.jobs[0][1])
    fleet.swarm.world.crash(idle)
    fleet.swarm.run(4)
    fleet.swarm.world.start(idle)
    fleet.swarm.run(8)
    assert len(fleet.missions.jobs) == len(fleet.missions.stops) == 1
    fleet.release()
    assert fleet.missions.finish('m') is MissionStatus.COMPLETED
    before, after = (job for _, _, job in fleet.missions.jobs)
    assert after.token == before.token and after.repeated and not before.repeated


@pytest.mark.slow
def test_step_timeout_resumes_after_stop_release():
    fleet = Fleet(takes_ms=100_000)
    fleet.start('step', {'start_to_close': 6})
    fleet.stop(10)
    fleet.release()
    assert fleet.missions.finish('m', seconds=11) is MissionStatus.FAILED


@pytest.mark.slow
@pytest.mark.parametrize(('name', 'given'), [('once', None), ('step', {'schedule_to_start': 2})])
def test_no_step_starts_during_a_stop(name, given):
    fleet = Fleet()
    fleet.stop(1)
    fleet.missions.begin(fleet.first, 'm', name, given)
    fleet.swarm.run(10)
    fleet.swarm.world.put(fleet.second, MissionsRequest(5, 'm', '', 0, 1))
    (answer,) = fleet.swarm.outputs(fleet.second, MissionsResponse)
    assert not fleet.missions.jobs and answer.missions[0].reason.startswith(
        f'paused, stopped: {fleet.third}'
    )
    fleet.release()
    assert fleet.missions.finish('m') is MissionStatus.COMPLETED


@pytest.mark.slow
def test_stop_fails_at_most_once_step_with_fleet_stop_error():
    fleet = Fleet()
    fleet.start('once')
    fleet.stop(5)
    fleet.release()
    assert fleet.missions.finish('m') is MissionStatus.FAILED and len(fleet.missions.jobs) == 1
    end = fleet.missions.events('m')[-1]
    assert end.kind == 'FleetStop' and f'stopped: {fleet.third}:' in end.message


@pytest.mark.slow
def test_sleeps_and_harmless_steps_continue_during_stop():
    fleet = Fleet(mission_activities_max=1)
    fleet.start('chat')
    fleet.stop(10)
    assert [job.name for _, _, job in fleet.missions.jobs] == ['move', 'say'] and len(
        fleet.missions.stops
    ) == 1


@pytest.mark.slow
def test_a_paused_mission_can_be_cancelled():
    fleet = Fleet()
    fleet.start('step', {})
    fleet.stop(2)
    fleet.missions.cancel(fleet.second, 'm')
    assert fleet.missions.finish('m') is MissionStatus.CANCELLED and len(fleet.missions.jobs) == 1


def test_a_misspelt_harmless_activity_is_refused():
    with pytest.raises(RegistryError, match="no activity 'sya'; known: move, say"):
        code('').check_harmless(['sya'])
