"""Missions take the names of locations, and replay equally after the site has changed."""

import json

from swarm_testing.mission_play import Play

from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.missions import Interpreter

SITE = (Location('shelf_b4', 3.0, 4.0, 1.5),)


async def visit(mission, _):
    name = await mission.wait_signal('go')
    await mission.activity('face', (await mission.location(name)).heading)
    async with mission.robot(at=name):
        await mission.wait_signal('never')


def started(name):
    play = Play(visit)
    play.worker.locations = SITE
    play.signal('go', name)
    return play


def test_replay_uses_the_recorded_location_on_a_robot_with_another_site():
    play = started('shelf_b4')
    play.happen()
    play.settle()
    (search,) = play.open.values()
    assert play.effects == [('face', 1.5)] and json.loads(search.input)['at'] == [3.0, 4.0, 0.0]
    for site in ((), (Location('shelf_b4', 9.0, 9.0),)):
        other = Interpreter(visit, 'm')
        other.locations = site
        other.advance(play.history)
        assert other.problem is None and not other.pending
        other.close()


def test_misspelt_location_fails_the_mission_with_the_nearest_name():
    assert 'did you mean "shelf_b4"' in started('shelf_b5').run().message
