"""Routes and closed areas in the views: the polling, the markers, the words and the requests."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.client import RobotNotFoundError, Status
from swarm_consensus.core.base.reasons import LACKS_RIGHT
from swarm_consensus.features.admin.stations.status_values import LACKED_RIGHTS
from swarm_consensus.features.fleet.routes.client import RouteList
from swarm_consensus.features.fleet.routes.listing import ClosedArea, RouteState
from swarm_consensus.views.activities import activities
from swarm_consensus.views.live.route_follower import REFUSED_S, RouteFollower
from swarm_consensus.views.live.work_follower import WorkFollower
from swarm_consensus.views.markers import GREY, RED, markers
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.right_of_way import RightOfWayView

LOST = RouteState('r2', 'lost', (3.0, 4.0, 5.0), (0.0, 0.0, 0.0), 1, 2, 0.7, '', (), 9.0)
WAITING = replace(LOST, robot='r1', state='waiting', x=(1.0,), y=(0.0,), held=0, waits_for=('r2',))
AREAS = (
    ClosedArea('spill', False, (1.0, 2.0, 3.0, 6.0), 'oil'),
    ClosedArea('e', True, (0.0, 0.0, 1.0, 1.0), ''),
)
LISTING = RightOfWayView((replace(WAITING, waits_at='door'), LOST), AREAS)


@pytest.fixture(scope='module')
def view():
    swarm, picture = VirtualSwarm(3), Picture()
    swarm.elect()
    swarm.run(2.0)
    for robot in swarm.robots:
        picture.tell_status(swarm.status(robot).status, 0)
    return replace(picture.look(0), right_of_way=LISTING)


def test_listing_ages_without_answers_and_names_a_missing_quorum_or_right():
    now = [0.0]
    follower = RouteFollower(lambda: now[0])

    def read(answer, after_s=1.0):
        async def listed(timeout):
            if answer is None:
                raise RobotNotFoundError('gone')
            return answer

        now[0] += after_s
        assert follower.start_read(True) and not follower.start_read(True)
        asyncio.run(follower.read(SimpleNamespace(routes=SimpleNamespace(list=listed)), 'r1'))
        return follower.view()

    good = RouteList(Status.DECIDED, '', 1, LISTING.routes, AREAS)
    assert read(None) is None
    assert read(good) == read(None) == LISTING
    old = read(RouteList(Status.UNKNOWN, 'timeout'), 6.0)
    assert old == replace(LISTING, problem='the last listing is 7 s old')
    assert read(replace(good, status=Status.NO_QUORUM)).problem == 'r1 has no quorum'
    assert read(RouteList(Status.REFUSED, 'right of way is off')) is None
    denied = LACKS_RIGHT.format(name='laptop', role='viewer', right='`read_routes`')
    assert read(RouteList(Status.REFUSED, denied), REFUSED_S).warnings
    follower.on_station({LACKED_RIGHTS: 'propose clear_robot'})
    assert read(good, REFUSED_S) == replace(LISTING, denied=('clear_robot',))
    now[0] += 1.0
    assert follower.start_read(None)
    assert not follower.start_read(False) and follower.view() is None


@pytest.mark.parametrize('site', [Status.DECIDED, Status.REFUSED, Status.UNKNOWN])
def test_only_a_robot_with_a_site_is_asked_for_routes(site):
    async def locations(timeout):
        return SimpleNamespace(status=site, locations=())

    tasks = []
    executor = SimpleNamespace(create_task=lambda *call: tasks.append(call))
    follower = WorkFollower(SimpleNamespace(executor=executor), print)
    follower.client = SimpleNamespace(site=SimpleNamespace(locations=locations))
    follower.step()
    asyncio.run(tasks[-1][0](follower.client))
    follower.step()
    assert (tasks[-1][0] == follower.routes.read) == (site is Status.DECIDED)


def test_markers_and_activities_show_the_listing_and_its_age(view):
    def drawn(view):
        return {(each.layer, *each.key): each for each in markers(view, {}, 0.4)}

    found = drawn(view)
    band, area = found['held', 'band', 'r2'], found['closed', 'area', 'spill']
    assert ([x for x, _, _ in band.points], band.size_m[0]) == ([3, 4], 0.7)
    assert (len(found['routes', 'r2'].points), found['routes', 'r2'].color) == (3, RED)
    assert (area.at[:2], area.size_m[:2]) == ((2, 4), (2, 4))
    assert [found['waits', 'line', 'r1'].points[end][0] for end in (0, -1)] == [1, 3]
    assert found['waits', 'text', 'r1'].text == 'r1 waits for r2 at door'
    assert activities(view)['r1'].text.endswith('; waits for r2 at door')

    old = replace(view, right_of_way=replace(LISTING, problem='no quorum', manual=('r2', 'r3')))
    found = drawn(old)
    assert found['routes', 'r2'].color == found['closed', 'area', 'e'].color == GREY
    assert 'out of date: no quorum' in found['headline', 'alarm', '0'].text
    assert found['headline', 'alarm', '1'].text == 'Driven by hand, position unknown: r2, r3'
    assert 'waits' not in activities(old)['r1'].text
