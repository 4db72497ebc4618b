"""Zones in a snapshot, on the map, in RViz and in `swarm top`."""

from __future__ import annotations

from dataclasses import replace
import io
import math

import numpy as np
import pytest
from rich.console import Console
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.geometry.polygons import depth_inside
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.zones import encode_cells, zone_grid
from swarm_consensus.core.loop.values.events import RobotStatus
from swarm_consensus.views.evidence.current_answers import current_answers
from swarm_consensus.views.fleet_map.state import FleetMap
from swarm_consensus.views.markers import AMBER, GREEN, RED, markers
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.top.report import render
from swarm_consensus.views.values import RobotDecision, SwarmView
from swarm_consensus.views.zones.cameras import CAMERAS_MAX, ReportedView
from swarm_consensus.views.zones.shown import shown_zones, unseen_crosses

ZONE = (4.0, 1.0, 7.0, 1.0, 7.0, 3.0, 4.0, 3.0)
GRID = zone_grid(ZONE)
IS_WEST = GRID.rectangles[:, 0] < 5.5
WEST = np.where(IS_WEST, -3.0, 0.0)
EAST = np.where(IS_WEST, 0.0, -3.0)
NOTHING = np.zeros(GRID.cells)
# The robots' clocks are this far ahead of the observer's.
AHEAD_NS = 1_000 * SECOND


@pytest.fixture(scope='module')
def statuses() -> list[RobotStatus]:
    swarm = VirtualSwarm(3)
    swarm.elect()
    return [swarm.status(robot).status for robot in ('r1', 'r2', 'r3')]


class Cameras:
    """Feeds views into a picture."""

    def __init__(self, statuses: list[RobotStatus]) -> None:
        self.picture = Picture()
        self.statuses = statuses
        self.now_ns = 0
        self.wait(0)

    def wait(self, seconds: int) -> None:
        self.now_ns += seconds * SECOND
        for status in self.statuses:
            self.picture.tell_status(status, self.now_ns, self.now_ns + AHEAD_NS)

    def see(self, robot: str, log_odds: np.ndarray, **changes: object) -> None:
        view = ReportedView('crossing', ZONE, encode_cells(log_odds), self.now_ns + AHEAD_NS)
        self.picture.tell_zone_view(robot, replace(view, **changes), self.now_ns)

    def look(self, choice: str = '', at_one: bool = True, **changes: object) -> SwarmView:
        view = self.picture.look(self.now_ns)
        if not choice:
            return view
        answer = RobotDecision('r1', choice, 0.95, 1, 'fused', 'DECIDED', ('r1',), 0.5)
        subject = replace(view.subjects[0], answer=replace(answer, **changes), at_one=at_one)
        return replace(view, subjects=(subject,))

    def unseen(self) -> int:
        return len(self.look().subjects[0].zone.unseen)


@pytest.fixture
def cameras(statuses: list[RobotStatus]) -> Cameras:
    return Cameras(statuses)


def test_robots_cover_a_zone_together_until_a_view_expires(cameras: Cameras) -> None:
    cameras.see('r1', WEST)
    cameras.see('r3', NOTHING)
    assert cameras.unseen() == (~IS_WEST).sum()
    cameras.wait(2)
    cameras.see('r2', EAST)
    assert cameras.unseen() == 0
    cameras.wait(2)
    assert cameras.unseen() == IS_WEST.sum()
    assert [row.fresh for row in cameras.look().subjects[0].beliefs] == [False, True, False]


def test_view_with_an_old_stamp_or_of_a_silent_robot_covers_nothing(cameras: Cameras) -> None:
    cameras.see('r1', WEST, stamp_ns=AHEAD_NS - 4 * SECOND)
    assert cameras.unseen() == GRID.cells
    cameras.statuses = cameras.statuses[1:]
    cameras.wait(4)
    cameras.see('r1', WEST)
    assert cameras.unseen() == GRID.cells


def test_card_and_top_say_what_each_robot_sees(cameras: Cameras) -> None:
    cameras.see('r1', WEST)
    cameras.see('r2', NOTHING)
    cameras.see('r3', -WEST)
    view = cameras.look()
    (card,) = current_answers(view, 10)['subjects']
    said = [(each['label'], each['sure'], each['apart']) for each in card['sightings']]
    assert said == [
        ('absent in 60 % of it', '95.3 %', False),
        ('not in view', '', False),
        ('present', '95.3 %', False),
    ]
    assert card['unseen'] == 'no robot sees 40 % of the zone, within x 5.8 to 7.0 and y 1.0 to 3.0'
    output = io.StringIO()
    Console(file=output, width=200).print(render(view))
    assert all(text in output.getvalue() for text in (card['unseen'], 'not in view', '60 % of it'))


def test_cameras_of_one_robot_are_one_row_and_are_bounded(cameras: Cameras) -> None:
    cameras.see('r1', WEST, subject='crossing@front')
    cameras.see('r1', EAST, subject='crossing@rear')
    (subject,) = cameras.look().subjects
    assert (subject.subject, [row.choice for row in subject.beliefs]) == ('crossing', ['absent'])
    for number in range(CAMERAS_MAX):
        cameras.see('r2', NOTHING, subject=f'crossing@{number}')
    assert [row.robot for row in cameras.look().subjects[0].beliefs] == ['r2']


def test_view_with_other_corners_covers_nothing(cameras: Cameras) -> None:
    cameras.see('r1', WEST)
    cameras.see('r2', WEST)
    cameras.see('r3', EAST, zone=tuple(each + 1.0 for each in ZONE))
    assert cameras.unseen() == (~IS_WEST).sum()
    assert cameras.look().subjects[0].beliefs[2].choice == 'has other corners'


@pytest.mark.parametrize(
    'changes',
    [
        {'zone': ()},
        {'zone': ZONE[:-1]},
        {'zone': (math.nan, *ZONE[1:])},
        {'zone': (0.0, 0.0, 1.0, 1.0, 1.0, 0.0, 0.0, 1.0)},
        {'zone': tuple(1e5 * each for each in ZONE)},
        {'cells': b''},
        {'cells': bytes(GRID.cells + 1)},
    ],
)
def test_invalid_view_is_only_counted(cameras: Cameras, changes: dict[str, object]) -> None:
    cameras.see('r1', WEST, **changes)
    view = cameras.look()
    assert view.subjects == ()
    assert '1 beliefs were invalid' in view.alarms


@pytest.mark.parametrize(
    ('seen', 'choice', 'changes', 'answer', 'note'),
    [
        (WEST + EAST, '', {}, 'no answer', ''),
        (WEST + EAST, 'absent', {}, 'absent', ''),
        (WEST + EAST, 'absent', {'oldest_age_s': None}, 'no answer', 'last known: absent'),
        (WEST + EAST, 'absent', {'expired': True}, 'no answer', ''),
        (WEST + EAST, 'absent', {'oldest_age_s': 11.0}, 'no answer', 'last known: absent'),
        (WEST + EAST, 'absent', {'robot': 'gone'}, 'no answer', 'last known: absent'),
        (WEST + EAST, 'absent', {'status': 'LOW_CONFIDENCE'}, 'no answer', 'best guess: absent'),
        (WEST + EAST, 'absent', {'proposed': True}, 'no answer', 'proposed: absent'),
        (WEST + EAST, 'absent', {'at_one': False}, 'no answer', 'robots have different'),
        (WEST + EAST, 'present', {'oldest_age_s': None}, 'no answer', 'last known: present'),
        (WEST, 'absent', {}, 'no answer', 'last known: absent; no robot sees 40 %'),
        (-WEST, 'present', {}, 'present', 'no robot sees 40 %'),
    ],
)
def test_only_a_current_answer_is_drawn(cameras, seen, choice, changes, answer, note) -> None:
    cameras.see('r1', seen)
    view = cameras.look(choice, **changes)
    item = FleetMap().collections(view, 0.0)['zones']['crossing']
    assert item['answer'] == answer and item['note'].startswith(note)
    drawn = markers(view, {}, 0.5)
    outline, text = (each for each in drawn if each.layer == 'zones')
    assert text.text.split('\n')[:2] == ['crossing', answer]
    assert outline.color == {'absent': GREEN, 'present': RED, 'no answer': AMBER}[answer]
    assert (len(outline.points) > len(ZONE)) == (answer == 'no answer')
    crosses = sum(len(each.points) for each in drawn if each.layer == 'unseen')
    assert crosses == 4 * len(item['unseen']) == 4 * (seen == 0).sum()


def test_zones_are_not_drawn_in_another_frame(cameras: Cameras) -> None:
    cameras.see('r1', WEST)
    view = cameras.look()
    shown = FleetMap('site').collections(view, 0.0)
    assert shown['zones'] == {}
    assert "its frame is 'map', not 'site'" in shown['map']['']['notes'][0]
    assert not {'zones', 'unseen'} & {x.layer for x in markers(view, {}, 0.5, frame_id='site')}


def test_label_and_crosses_stay_in_a_zone_that_is_no_rectangle(cameras: Cameras) -> None:
    corner = (0.0, 0.0, 9.0, 0.0, 9.0, 1.0, 1.0, 1.0, 1.0, 9.0, 0.0, 9.0)
    grid = zone_grid(corner)
    cameras.see('r1', np.zeros(grid.cells), zone=corner)
    (shown,) = shown_zones(cameras.look())
    points = np.array([shown.zone.middle, *unseen_crosses(shown.zone)])
    assert depth_inside(grid.polygon, points).min() > -0.3
