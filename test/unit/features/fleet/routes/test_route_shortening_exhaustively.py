"""
All interleavings of a real agent, its driver and its body, when goals change on the way.

Paths and confirmations are delivered late, and the body drives whatever path the driver has. The
route may be planned again or prepared for a next goal at any moment. The driver must never have a
point that the table does not hold. test_route_holding_exhaustively.py covers the other robots.
"""

from itertools import product
from random import Random

import pytest
from swarm_testing.route_faults import planner_of, site_of

from swarm_consensus.core.base.geometry.types import point_to_metres, point_to_mm
from swarm_consensus.features.fleet.routes.protocol.agent import RouteAgent
from swarm_consensus.features.fleet.routes.protocol.agent_effects import PlanWanted, Propose
from swarm_consensus.features.fleet.routes.protocol.agent_shortening import PathShortening
from swarm_consensus.features.fleet.routes.protocol.agent_state import ActiveRoute
from swarm_consensus.features.fleet.routes.protocol.clearance import ClearanceRule
from swarm_consensus.features.fleet.routes.protocol.ordering import propose_route
from swarm_consensus.features.fleet.routes.protocol.plans import FoundRoute
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable

START, EAST, NORTH, SOUTH = (0.0, 20.0), (3.0, 20.0), (0.0, 21.0), (0.0, 19.0)


class Run:
    """One order of events. Its routes are straight lines of six steps."""

    def __init__(self, goal):
        rule = ClearanceRule(900, 0.25, 0.25, 0.1)
        self.agent = RouteAgent('a', planner_of(site_of('door')), 0.5, Random(0), rule=rule)
        self.table, self.now_s, self.at = RouteTable(), 0.0, START
        self.goals, self.goal, self.number = [NORTH, SOUTH], goal, 0
        self.proposals, self.confirmation, self.path, self.was_cut = [], None, (), False
        self.agent.go_to(goal)
        self.play(['wait', 'wait', 'commit', 'commit', 'deliver', 'confirm', 'drive'])

    def play(self, events):
        for event in events:
            getattr(self, event)()
            self._step()
        return self

    def wait(self):
        self.now_s += 1.1

    def redirect(self):
        self.goal = self.goals[self.number % 2]
        self.number += 1
        self.agent.go_to(self.goal)

    def expect(self):
        self.agent.expect(NORTH)

    def withdraw(self):
        self.agent.expect(None)

    def deliver(self):
        self.path, self.confirmation = self.agent.path, self.number

    def confirm(self):
        if self.confirmation == self.number:
            self.agent.confirm_path()

    def drive(self):
        if len(self.path) > 1:
            self.path = self.path[1:]
            self.at = self.path[0]

    def commit(self):
        if self.proposals:
            proposal = self.proposals.pop(0)
            self.agent.on_result(proposal.ticket, self.table.execute(proposal.operation, 0))

    def _step(self):
        self.agent.set_pose(self.at)
        while effects := self.agent.step(self.now_s, self.table.view):
            for effect in effects:
                if isinstance(effect, Propose):
                    self.proposals.append(effect)
                elif isinstance(effect, PlanWanted):
                    self.agent.on_plan(effect.ticket, self._plan(effect.request))
        if row := self.table.view.routes.get('a'):
            assert {self.at, *self.path} <= set(map(point_to_metres, row.held_points)), 'not held'
        assert self.goal != START or not self.agent.path, 'it leaves its work'

    def _plan(self, query):
        row = self.table.view.routes['a']
        self.was_cut |= query.start + query.keep < row.held
        points = row.points[query.start : query.start + query.keep + 1]
        (x, y), (to_x, to_y) = points[-1], point_to_mm(query.goal)
        if (x, y) != (to_x, to_y):
            points += tuple((x + (to_x - x) * n // 6, y + (to_y - y) * n // 6) for n in range(1, 7))
        fields = {'start': query.start, 'keep': query.keep, 'tag': query.tag, 'pause': True}
        times = range(len(points))
        operation = propose_route(self.table.view, 'a', points, times, goal=times[-1], **fields)
        return FoundRoute(operation, points, 0.0)


def search_redirects(depth):
    orders = product(('deliver', 'confirm', 'drive', 'commit', 'wait', 'redirect'), repeat=depth)
    return {Run(EAST).play(['redirect', *order, 'commit']).was_cut for order in orders}


def search_preparations(depth):
    for order in product(('deliver', 'commit', 'withdraw', 'expect', 'redirect'), repeat=depth):
        Run(START).play(['expect', *order, 'commit'])


@pytest.mark.parametrize('depth', [3, pytest.param(5, marks=pytest.mark.soak)])
def test_driver_has_only_held_floor(depth):
    assert search_redirects(depth) == {True, False}
    search_preparations(depth)


def test_search_finds_floor_that_is_given_up_without_a_confirmation(monkeypatch):
    always = property(lambda _: True, lambda *_: None)
    monkeypatch.setattr(PathShortening, '_is_confirmed', always, raising=False)
    with pytest.raises(AssertionError, match='not held'):
        search_redirects(3)


def test_search_finds_a_prepared_leg_that_is_offered_too_early(monkeypatch):
    monkeypatch.setattr(ActiveRoute, 'take_up', lambda route, _: setattr(route, 'prepared', None))
    with pytest.raises(AssertionError, match='leaves its work'):
        search_preparations(3)
