"""The route table: order, holding, lost robots, claims, closures, bad input and images."""

from dataclasses import replace
import random
import subprocess
import sys

import numpy as np
import pytest
from swarm_testing.route_world import all_waits

from swarm_consensus.core.base.geometry.segments import close_pairs
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.operations import RouteStatus as Status
from swarm_consensus.features.fleet.routes.protocol.ordering import propose_route
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable

CODEC = Codec({1: RouteTable.command, 2: RouteTable.image})


def line(*corners):
    """Return points 1 m apart through corners that are given in m."""
    points = [corners[0]]
    for x, y in corners[1:]:
        while (at := points[-1]) != (x, y):
            points.append((at[0] + (x > at[0]) - (x < at[0]), at[1] + (y > at[1]) - (y < at[1])))
    return [(1000 * x, 1000 * y) for x, y in points]


class Table(RouteTable):
    def __init__(self, **starts):
        super().__init__()
        for name, at in starts.items():
            self.claim(name, at)

    def __getitem__(self, name):
        return self.view.routes[name]

    def do(self, operation):
        return self.execute(operation, 0).status

    def claim(self, name, at, horizon=1000):
        return self.do(ops.ClaimFloor(name, self.view.version, 0, line(at)[0], 600, horizon))

    def plan(self, name, *corners, delay=0, **more):
        points = line(*corners)
        times = [n and delay + 1000 * n for n in range(len(points))]
        return propose_route(self.view, name, points, times, **more)

    def go(self, *args, **more):
        return self.do(self.plan(*args, **more))

    def report(self, name, reached, **more):
        self.do(ops.ReportProgress((ops.RouteProgress(name, self[name].id, reached, **more),)))

    def drive(self):
        """Drive all robots as far as they may, and return whether all have arrived."""
        while moving := [r for r in self.view.routes.values() if r.reached < r.held]:
            self.report(moving[0].robot, moving[0].held)
        return all(r.reached == len(r.points) - 1 for r in self.view.routes.values())


def crossing(delay=5000):
    table = Table(a=(0, 0), b=(3, -3))
    assert table.go('a', (0, 0), (6, 0)) == Status.DONE
    assert table.go('b', (3, -3), (3, 3), delay=delay) == Status.DONE
    return table


def test_the_later_robot_waits_until_the_first_has_left_the_crossing():
    table = crossing()
    for reached in (1, 2):
        table.report('b', reached)
    for reached in (1, 2, 3):
        table.report('a', reached)
    assert (table['b'].held, table.view.waiting_for('b')) == (2, ('a',))
    table.report('a', 4)
    assert (table['b'].held, table.view.waiting_for('b')) == (3, ())


@pytest.mark.parametrize(('horizon', 'waiting'), [(1000, 'a'), (3000, 'b')])
def test_a_route_goes_ahead_of_planned_steps_but_not_of_held_ones(horizon, waiting):
    table = Table(b=(3, -3))
    table.claim('a', (0, 0), horizon)
    table.go('a', (0, 0), (6, 0), delay=9000)
    table.go('b', (3, -3), (3, 3))
    assert [each[0] for each in all_waits(table.view)] == [waiting]


@pytest.mark.parametrize(('delay', 'waiting'), [(0, 'a'), (9000, 'b')])
def test_simultaneous_proposals_are_merged_by_their_times(delay, waiting):
    table = Table(a=(0, 0), b=(3, -3))
    second = table.plan('b', (3, -3), (3, 3), delay=delay)
    table.go('a', (0, 0), (6, 0), delay=4000)
    assert table.do(second) == Status.DONE
    assert [each[0] for each in all_waits(table.view)] == [waiting]


def test_robots_pass_each_other_at_a_bay():
    table = Table(a=(0, 0), b=(6, 0))
    table.go('a', (0, 0), (2, 0), (2, 1))
    assert table.go('b', (6, 0), (-1, 0), delay=2000) == Status.DONE
    times = [0, 1000, 2000, 3000, *range(9000, 14000, 1000)]
    path = line((0, 0), (2, 0), (2, 1), (2, 0), (6, 0))
    assert table.do(propose_route(table.view, 'a', path, times, keep=1)) == Status.DONE
    assert table.drive()


def test_a_circular_wait_is_refused_unless_the_route_may_go_last():
    table = Table(a=(0, 0), b=(2, -2))
    table.go('a', (0, 0), (8, 0))
    # b would cross late behind a, and then ahead of a at an earlier point of a's route.
    path = (2, -2), (6, -2), (6, 2), (3, 2), (3, -1)
    early = {'a': [0, 1, 2, 10**5, 10**5, 3, 4, 5, 6]}
    assert table.go('b', *path, estimates_ms=early) == Status.CIRCULAR
    assert len(table['b'].points) == 1
    assert table.go('b', *path, estimates_ms=early, last=True) == Status.DONE
    assert table.drive()


def test_no_route_passes_or_shares_a_final_position():
    table = crossing()
    table.claim('c', (9, 0))
    assert table.execute(table.plan('c', (9, 0), (6, 0)), 0).robots == ('a',)
    assert table.execute(table.plan('a', (0, 0), (10, 0)), 0).robots == ('c',)


def test_a_robot_that_keeps_losing_gets_a_turn_that_ends():
    table = Table(a=(0, 0), b=(4, 0))
    for _ in range(3):
        table.go('b', (4, 0))
        late = table.plan('a', (0, 0), (2, 0))
        table.go('b', (4, 0), (2, 0))
        assert table.do(late) == Status.BLOCKED
    unused = Table()
    unused.view = table.view
    assert [unused.go('b', (4, 0)) for _ in range(13)] == [Status.BUSY] * 12 + [Status.DONE]
    assert table.go('b', (4, 0)) == Status.BUSY
    assert table.go('a', (0, 0), (1, 0)) == table.go('b', (4, 0)) == Status.DONE


def test_a_pause_holds_nothing_beyond_the_goal():
    table = Table(a=(0, 0))
    table.go('a', (0, 0), (4, 0), goal=2, pause=True)
    assert not table.drive() and table['a'].held == 2
    table.report('a', 2, onward=True)
    assert table.drive()


def test_a_lost_robot_keeps_its_floor_until_it_is_cleared():
    table = crossing()
    table.report('a', 1)
    table.report('a', 2)
    assert table.do(ops.ClearRobot('a')) == Status.NOT_LOST
    old_claim = ops.ClaimFloor('a', table.view.version, 0, (0, 0), 600)
    table.do(ops.LoseRobot('a'))
    table.elapse(9, 10**12)
    assert table['a'].points[-1] == (3000, 0) and table['b'].cut
    assert table.go('b', (3, -3), (3, 3)) == Status.BLOCKED
    assert table.do(ops.ClearRobot('a')) == table.go('b', (3, -3), (3, 3)) == Status.DONE
    assert table.do(old_claim) == Status.STALE
    assert table.do(ops.YieldFloor('a', table.view.version, 0, 0, 0)) == Status.UNKNOWN
    assert table.claim('a', (0, 0)) == Status.DONE


def test_a_claim_on_held_floor_stops_both_until_one_is_moved():
    table = crossing()
    table.claim('c', (1, 0))
    assert (table['a'].conflicts, table['c'].conflicts, table['a'].held) == (('c',), ('a',), 1)
    assert table.go('c', (1, 0), (1, 1)) == Status.CONFLICT
    assert table.do(ops.ClearRobot('c')) == Status.NOT_LOST
    table.claim('c', (1, 5))
    assert table['a'].conflicts == table['c'].conflicts == ()


def test_late_and_duplicate_entries_change_nothing():
    table = Table(a=(0, 0))
    proposal = table.plan('a', (0, 0), (4, 0))
    table.do(proposal)
    report = ops.RouteProgress('a', table['a'].id, 1)
    table.go('a', (0, 0), (0, 4))
    view = table.view
    assert table.do(proposal) == Status.STALE
    table.do(ops.ReportProgress((report, ops.RouteProgress('unknown', 1, 1))))
    table.report('a', 2)
    assert table.view is view


@pytest.mark.parametrize('area', [True, False])
def test_a_closure_cuts_and_refuses_routes_until_it_ends(area):
    table = crossing()
    closure = ops.FloorClosure('spill', (5000, 0), (4000, 0), area)
    table.do(ops.CloseFloor(closure, 5000))
    assert table['a'].cut and not table['b'].cut
    table.elapse(9, 4999)
    assert table.go('a', (0, 0), (6, 0)) == Status.CLOSED
    table.elapse(9, 5000)
    assert table.go('a', (0, 0), (6, 0)) == Status.DONE


def test_a_closure_cannot_be_replaced_by_one_elsewhere():
    table, spill = Table(), ops.FloorClosure('spill', (0, 0), (1000, 1000), True)
    assert table.do(ops.CloseFloor(spill)) == table.do(ops.CloseFloor(spill)) == Status.DONE
    for change in ({'b': (9, 9)}, {'area': False}):
        assert table.do(ops.CloseFloor(replace(spill, **change))) == Status.CONFLICT
    assert table.view.closures == {'spill': spill}


def test_a_robot_may_leave_a_closed_area_but_not_stay_or_return():
    table = Table(a=(0, 0))
    table.do(ops.CloseFloor(ops.FloorClosure('spill', (-2000, -2000), (2000, 2000), True)))
    assert table.go('a', (0, 0), (1, 0)) == Status.CLOSED
    assert table.go('a', (0, 0), (4, 0), (-4, 0)) == Status.CLOSED
    assert table.go('a', (0, 0), (4, 0)) == Status.DONE


@pytest.mark.parametrize(
    'change',
    [
        {'start': 2},
        {'keep': 2},
        {'keep': 1, 'moves': ()},
        {'keep': 1, 'moves': ((0, 1000, 1),)},
        {'moves': ((16_001, 0, 1),)},
        {'moves': ((1, 0, 2**63 - 1),)},
        {'moves': ((1, 0, 1),) * 1024},
        {'after': ((1, 2**63 - 1, 1),)},
        {'goal': 99},
        {'work_ms': 2**62},
    ],
)
def test_an_invalid_proposal_is_refused(change):
    table = crossing()
    view = table.view
    assert table.do(replace(table.plan('a', (0, 0), (2, 0)), **change)) == Status.INVALID
    assert table.view is view


def test_the_geometry_agrees_with_sampled_distances_at_its_bounds():
    rng = np.random.default_rng(1)
    a, b = rng.integers(-8000, 8001, (2, 30, 4)) + rng.integers(-9000, 9000, (2, 30, 1))
    share = np.linspace(0, 1, 100)[:, None]
    p, q = ([(s[:2] + share * (s[2:] - s[:2])) @ (1, 1j) for s in each] for each in (a, b))
    distance = np.array([[abs(x[:, None] - y).min() for y in q] for x in p])
    for clearance in (600, ops.CLEARANCE_MAX_MM):
        close = np.zeros((30, 30), bool)
        close[close_pairs(a + 999_000_000, b + 999_000_000, clearance)] = True
        assert close[distance < clearance].all() and not close[distance > clearance + 250].any()


@pytest.mark.slow
def test_a_replica_that_is_restored_at_each_entry_stays_equal():
    rng = random.Random(1)
    table, copy = Table(), RouteTable()
    for index in range(400):
        name, spots = rng.choice('abcde'), [divmod(rng.randrange(49), 7) for _ in range(2)]
        row = table.view.routes.get(name)
        if row is None or rng.random() < 0.08:
            operation = ops.ClaimFloor(name, table.view.version, 0, line(spots[0])[0], 600, 1000)
        else:
            x, y = row.points[row.reached]
            route = table.plan(name, (x // 1000, y // 1000), *spots)
            report = ops.ReportProgress((ops.RouteProgress(name, row.id, row.held),))
            others = ops.LoseRobot(name), ops.ClearRobot(name)
            operation = rng.choice((route, report) * 8 + others)
        command = CODEC.decode(CODEC.encode(ops.RouteCommand('r', 0, 0, operation)))
        assert table.apply(index, index, command) == copy.apply(index, index, command)
        assert table.to_image() == copy.to_image()
        copy = RouteTable.restored(CODEC.decode(CODEC.encode(copy.to_image())), index)
    assert table.drive()


def test_an_inconsistent_image_is_rejected():
    image = crossing().to_image()
    (a, b), ((waiting, first),) = image.routes, image.order
    for change in (
        {'routes': (a, a)},
        {'routes': (a,)},
        {'routes': (replace(a, held=99), b)},
        {'routes': (replace(a, conflicts=('b',)), b)},
        {'routes': (a, replace(b, held=4))},
        {'order': ((waiting, first), (first, waiting))},
    ):
        with pytest.raises(ImageError):
            RouteTable.restored(replace(image, **change), 9)


def test_a_robot_without_routes_does_not_import_numpy():
    code = f'import sys, {RouteTable.__module__}; sys.exit("numpy" in sys.modules)'
    subprocess.run([sys.executable, '-c', code], check=True)


def test_only_a_claim_confirms_a_position_after_a_restore():
    table = Table(a=(0, 0))
    table.new_generation()
    assert table.do(ops.YieldFloor('a', table.view.version, 0, 0, 0)) == Status.UNKNOWN
    assert table.claim('a', (1, 0)) == table.go('a', (1, 0), (2, 0)) == Status.DONE
