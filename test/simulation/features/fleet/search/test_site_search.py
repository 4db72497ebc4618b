"""A search reports only floor that a camera has seen, and robots fill each other's gaps."""

from contextlib import closing

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak
from swarm_testing.simulations.search import Pillar, Searchers, scripted

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.founding import found_generation
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.core.storage.generation import restored_generation
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.routes.areas import closure_of
from swarm_consensus.features.fleet.routes.messages import RouteRequest, RouteResponse
from swarm_consensus.features.fleet.routes.protocol.operations import CloseFloor, ReopenFloor
from swarm_consensus.features.fleet.search.messages import SearchOrder
from swarm_consensus.features.fleet.search.protocol.operations import EndSearch
from swarm_consensus.features.fleet.search.protocol.rows import SearchPhase

ROOM = {'side': 6.0, 'walls': ()}


@pytest.mark.slow
@pytest.mark.parametrize('right_of_way', rest_in_soak([True, False]))
def test_search_finds_its_label_and_names_a_closed_room(tmp_path, right_of_way):
    detector = scripted((1, 5, lambda _: {'crate': 0.95}), (5, 1, lambda _: {'ball': 0.95}))
    closet = [(4, 4, 6, 4.2), (4, 4, 4.2, 6)]
    searchers = Searchers(tmp_path, detector, 1, side=6.0, walls=closet, right_of_way=right_of_way)
    result = searchers.wait(searchers.start(label='crate'))
    assert (result.phase, result.notes) == (SearchPhase.FINISHED, ())
    assert 0.85 < result.share <= searchers.true_share + 0.01 < 0.93
    (crate,) = result.found
    assert (crate.label, round(crate.x), round(crate.y)) == ('crate', 1, 5)
    gap = result.gaps[0]
    assert (round(gap.x), round(gap.y), gap.area) == (5, 5, pytest.approx(1.8**2))
    # The next search starts from nothing.
    assert searchers.listing(searchers.start()).searches[0].share < 0.5


@pytest.mark.slow
def test_one_robot_fills_the_gaps_of_a_dead_camera_and_a_lost_leader(tmp_path):
    searchers = Searchers(tmp_path, side=7.0, walls=[(3.4, 0, 3.6, 4)])
    name, leader = searchers.start(), searchers.simulation.leader
    searchers.until(lambda: len(searchers.table().looks) == 3)
    searchers.blind.add(next(each for each in searchers.swarm.robots if each != leader))
    searchers.fleet.power_off(leader)
    result = searchers.wait(name)
    assert result.phase is SearchPhase.FINISHED
    assert 0.93 < result.share <= searchers.true_share + 0.01


@pytest.mark.slow
@pytest.mark.parametrize('scanning', [True, False])
def test_floor_behind_an_unknown_obstacle_is_unseen_or_the_result_warns(tmp_path, scanning):
    searchers = Searchers(tmp_path, robots=1, **ROOM)
    searchers.place('robot_1', 0.5, 3.0)
    searchers.fleet.robots['robot_1'].body.move = lambda *_: None
    searchers.fleet.floor.bodies.append(Pillar(1.3, 3.0))
    searchers.scanning = scanning
    result = searchers.wait(searchers.start(limit_s=6.0))
    assert result.phase is SearchPhase.TIMED_OUT
    assert (0.1 < result.share <= searchers.true_share + 0.01) == scanning
    assert any('robot_1 had no scan' in each for each in result.notes) != scanning


@pytest.mark.slow
@produces('search-stalled')
def test_search_without_a_camera_is_reported_and_sees_nothing(tmp_path):
    searchers = Searchers(tmp_path, robots=1, **ROOM)
    searchers.blind.add('robot_1')
    name = searchers.start(limit_s=100.0)
    searchers.until(searchers.fleet.findings, 95)
    assert [each.code for each in searchers.fleet.findings()] == ['search-stalled']
    result = searchers.wait(name)
    assert (result.phase, result.share) == (SearchPhase.TIMED_OUT, 0.0)


def test_retry_starts_one_search_and_cancel_ends_its_tasks(tmp_path):
    searchers = Searchers(tmp_path, robots=1, **ROOM)
    (name,) = {
        searchers.change(SearchOrder(area=(3, 6, -5, 0)), 'a:1').outcome.name for _ in range(2)
    }
    assert [each.area for each in searchers.listing().searches] == [pytest.approx(18.0)]
    searchers.until(lambda: searchers.state().tasks.live)
    assert searchers.change(EndSearch(name)).status is Status.DECIDED
    assert searchers.change(EndSearch(name)).reason == 'the search has ended'
    searchers.until(lambda: not searchers.state().tasks.live, 5)
    for order, reason in (
        (SearchOrder(name=name), 'exists'),
        (SearchOrder(name='question_1'), 'does not begin'),
        (SearchOrder(area=(7, 7, 9, 9)), 'the site is from 0.0, 0.0 to 6.0, 6.0'),
        (SearchOrder(area=(1, 2, float('nan'), 4)), 'opposite corners'),
        (SearchOrder(limit_s=float('inf')), '24 h'),
        (SearchOrder(label='x' * 300), 'label'),
    ):
        answer = searchers.change(order)
        assert answer.status is Status.REFUSED and reason in answer.reason


@pytest.mark.slow
def test_object_that_a_restart_has_lost_is_found_again(tmp_path):
    searchers = Searchers(tmp_path, scripted((5.5, 3, lambda _: {'crate': 0.95})), 1, **ROOM)
    searchers.place('robot_1', 3.0, 3.0)
    name = searchers.start()
    searchers.until(lambda: searchers.listing().searches[0].share > 0.98)
    assert searchers.listing().searches[0].found
    searchers.fleet.power_off('robot_1')
    searchers.place('robot_1', 1.0, 3.0, 3.0)
    searchers.fleet.power_on('robot_1')
    assert [each.label for each in searchers.wait(name).found] == ['crate']


@pytest.mark.slow
def test_search_continues_from_a_backup(tmp_path):
    searchers = Searchers(tmp_path, robots=1, **ROOM)
    name = searchers.start()
    searchers.until(lambda: any(searchers.table().search(name).seen) and searchers.table().looks)
    restore_state(state := FleetState(), encode_state(searchers.state()))
    searchers.fleet.power_off('robot_1')
    searchers.swarm.world.replace_disk('robot_1', clock_ms=100)
    with closing(searchers.swarm.world.disk('robot_1').open()) as storage:
        found_generation(
            storage, state, restored_generation(b'a'), Membership(searchers.swarm.robots)
        )
    searchers.fleet.power_on('robot_1')
    assert searchers.wait(name).share > 0.95


@pytest.mark.slow
@pytest.mark.soak
def test_search_leaves_a_closed_room_until_it_is_reopened(tmp_path):
    world = Searchers(tmp_path, robots=2, right_of_way=True)
    room = closure_of(world.site, 'room', (0, 0, 5.8, 5.8), 1.0, '')
    world.ask(RouteRequest, RouteResponse, CloseFloor(room), '', 5 * SECOND)
    name = world.start()
    world.until(lambda: any("closed area 'room'" in x.text for x in world.fleet.findings()), 400)
    (waiting,) = world.listing(name).searches
    assert waiting.phase is SearchPhase.RUNNING and waiting.share > 0.6 and not waiting.robots
    world.ask(RouteRequest, RouteResponse, ReopenFloor('room'), '', 5 * SECOND)
    done = world.wait(name)
    assert done.phase is SearchPhase.FINISHED and done.share > max(0.9, waiting.share)
