"""The collections of the map show no more than is known."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations
import math

import numpy as np
import pytest

from swarm_consensus.views.fleet_map.items import ellipse, link_qualities, object_item
from swarm_consensus.views.fleet_map.state import FRESH_S, LINKS_MAX, ROUTE_POINTS_MAX, FleetMap
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.values import (
    LinkDirection,
    LinkRow,
    LinkView,
    ObjectLine,
    RobotRow,
    SwarmView,
    TaskLine,
    WorkView,
)

LATER_S = FRESH_S + 1
CUP = ObjectLine('object_1', 'cup', 0.998, (1.0, 2.0, 0.0), (0, 0, 0), (0, 0, 0), ())


def view_of(names='ab', **fields) -> SwarmView:
    rows = [
        RobotRow(name, True, 0, 'alive', '', '', '', 0, 0, 0, True, 0, (), 0, False, 0)
        for name in names
    ]
    return replace(Picture().look(0), robots=tuple(rows), **fields)


def test_stale_heading_is_kept_only_while_the_position_is_unchanged():
    fleet = FleetMap()
    fleet.tell_pose('a', (1.0, 2.0), 0.5, 0.0)
    fleet.tell_pose('b', (math.nan, 2.0), 0.5, 0.0)

    def pose(now_s: float, **places) -> tuple:
        (found,) = fleet.collections(view_of(places=places), now_s)['poses'].values()
        return found['x'], found['yaw'], found['stale']

    assert pose(1.0) == (1.0, 0.5, False)
    assert pose(LATER_S, a=(1.1, 2.0, 0.0)) == (1.1, 0.5, False)
    assert pose(LATER_S, a=(4.0, 2.0, 0.0)) == (4.0, None, False)
    assert pose(LATER_S) == (4.0, None, True)
    fleet.forget_pose('a')
    assert pose(LATER_S, a=(1.0, 2.0, 0.0)) == (1.0, None, False)


def test_route_starts_at_the_robot_and_a_stale_route_needs_a_matching_task():
    fleet = FleetMap()
    fleet.tell_route('a', [(step / 20, 0.0) for step in range(2001)], 0.0)

    def routes(now_s: float, task_x: float) -> dict:
        work = WorkView(tasks=(TaskLine('t', 'STARTED', ('a',), '', (task_x, 0.0, 0.0)),))
        return fleet.collections(view_of(places={'a': (40.0, 0.0, 0.0)}, work=work), now_s)[
            'routes'
        ]

    points = routes(1.0, 7.0)['a']['points']
    assert 40 < points[0][0] < 42 and points[-1] == (100, 0) and len(points) < ROUTE_POINTS_MAX
    assert routes(LATER_S, 100.0) == {'a': {'points': points}}
    assert routes(LATER_S, 7.0) == {}


@pytest.mark.parametrize('seed', range(5))
def test_uncertainty_ellipse_covers_95_percent(seed):
    random = np.random.default_rng(seed)
    shape = random.normal(size=(3, 3))
    major, minor, angle = ellipse((shape @ shape.T).reshape(-1).tolist())
    x, y, _ = shape @ random.normal(size=(3, 20_000))
    cos, sin = math.cos(angle), math.sin(angle)
    inside = np.hypot((cos * x + sin * y) / major, (cos * y - sin * x) / minor) <= 1
    assert inside.mean() == pytest.approx(0.95, abs=0.01)


def test_map_item_does_not_overstate_object_certainty():
    assert [ellipse(each) for each in ((), [0.0] * 9, [math.nan] * 9)] == [None] * 3
    assert object_item(CUP)['probability'] == 0.99
    assert object_item(replace(CUP, probability=0.29))['probability'] == 0.29


def test_objects_of_another_frame_are_left_out_with_a_note():
    view = view_of(objects=(replace(CUP, frame='site'),))
    assert FleetMap().frame(view) == 'site' and FleetMap().collections(view, 0)['objects']
    found = FleetMap('map').collections(view, 0)
    assert not found['objects'] and "'site', not 'map'" in found['map']['']['notes'][0]


def test_link_is_rated_good_only_when_measured():
    hearing = dict.fromkeys('bcdg', LinkDirection.BOTH) | {
        'e': LinkDirection.ONE_WAY,
        'f': LinkDirection.NONE,
    }
    view = view_of(
        links=tuple(LinkView('a', peer, each) for peer, each in hearing.items()),
        link_rows=(
            LinkRow('a', 'b', 0.0, None, None, None, ''),
            LinkRow('a', 'c', 0.0, 0.0, None, None, ''),
            LinkRow('c', 'a', 0.3, 0.0, None, None, ''),
            LinkRow('a', 'd', None, None, None, None, ''),
        ),
    )
    found = [each[1:] for each in link_qualities(view, 'abcdef')]
    assert found == [('e', 'one_way'), ('c', 'weak'), ('b', 'good'), ('d', 'heard'), ('f', 'lost')]


def test_excess_links_are_truncated_with_a_note():
    names = [f'r{number:02}' for number in range(30)]
    links = tuple(LinkView(*pair, LinkDirection.BOTH) for pair in combinations(names, 2))
    view = view_of(names, links=links, places=dict.fromkeys(names, (0.0, 0.0, 0.0)))
    found = FleetMap().collections(view, 0)
    assert len(found['links']) == LINKS_MAX
    assert found['map']['']['notes'][0].startswith(f'{435 - LINKS_MAX} of 435 links')
