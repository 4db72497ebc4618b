"""The figures of a shift, from the workers through the key-value store to the summary."""

from __future__ import annotations

from collections import deque

import msgspec
import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.shift.orders import EndedOrder, OrderCounts
from swarm_consensus.features.fleet.tasks.shift.protocol.figures import DONE, FAILED, HOURS
from swarm_consensus.features.fleet.tasks.shift.protocol.log import ShiftLog, ShiftSample
from swarm_consensus.features.fleet.tasks.shift.summary import SHARES, summarize_shift
from swarm_consensus.features.keyvalue.protocol.operations import Put, prefix_end
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore

START_S, HOUR = 1_767_592_800, 3600


class Robot:
    """The worker and the store of a log."""

    def __init__(self, hall, name):
        self.hall, self.name, self.doing, self.error_s = hall, name, 'working', 0
        self.reads = self.writes = self.alive = True
        self.boot()

    def boot(self):
        self.booted_s, self.outcomes = self.hall.now_s, deque()
        self.log = ShiftLog(self.name, self, lambda: self.hall.now_s + self.error_s)

    def sample(self):
        outcomes = tuple(self.outcomes)
        self.outcomes.clear()
        return ShiftSample(self.doing, (3.2, -1.9), outcomes)

    def read(self, done, prefix):
        if self.reads:
            done(self.hall.items(prefix))

    def write(self, change):
        if self.writes:
            self.hall.apply(change)


class Hall:
    def __init__(self, names='abc'):
        self.now_s, self.index, self.store = START_S, 0, KeyValueStore()
        self.robots = [Robot(self, name) for name in names]

    def apply(self, change):
        self.index += 1
        self.store.apply(self.index, change)

    def items(self, prefix=HOURS):
        return self.store.range(prefix, prefix_end(prefix), 1000, 10**6).items

    def run(self, seconds):
        for _ in range(seconds // 5):
            for each in self.robots:
                if each.alive:
                    each.log.step((self.now_s - each.booted_s) * SECOND, each.sample)
            self.now_s += 5

    def summary(self, **given):
        return summarize_shift([(x.key, x.value) for x in self.items()], self.now_s, **given)

    def shares(self, **given):
        return {
            row.robot: {k: round(v, 1) for k, v in zip(SHARES, row.shares, strict=True) if v > 0.04}
            for row in self.summary(**given).robots
        }


def test_summary_has_tasks_waits_and_places():
    hall = Hall('a')
    (robot,) = hall.robots
    for doing, seconds in ('working', 3620), ('waiting', 100), ('idle', 3400), ('waiting', 20):
        robot.doing = doing
        robot.outcomes.extend([DONE] * 2)
        hall.run(seconds)
    robot.doing = 'idle'
    robot.outcomes.append(FAILED)
    hall.run(60)
    found = hall.summary(locations=[Location('far', 9, 9), Location('door', 3, 0)])
    assert [each[1:] for each in found.hours[:2]] == [(2, 0.0), (6, 0.0)]
    assert found.waits == (('waiting', 2, 120, 100), ('queueing', 0, 0, 0), ('person', 0, 0, 0))
    text = '\n'.join(found.lines())
    assert '8 done, 4.0 per hour; 1 failed' in text and '120 s at 3, -2 (2 m from door)' in text
    assert hall.shares() == {'a': {'working': 0.5, 'idle': 0.5}}


def test_dashboard_receives_hours_waits_and_places_as_arrays():
    hall = Hall('a')
    hall.robots[0].doing = 'waiting'
    hall.run(70)
    sent = msgspec.json.decode(msgspec.json.encode(msgspec.to_builtins(hall.summary())))
    assert sent['hours'] == [[START_S, 0, 0.0]]
    assert sent['waits'] == [['waiting', 1, 65, 65], ['queueing', 0, 0, 0], ['person', 0, 0, 0]]
    assert sent['places'] == [[3, -2, 65, '']]


def test_wait_for_a_person_is_no_work_and_has_no_share_of_its_own():
    hall = Hall('a')
    hall.robots[0].doing = 'person'
    hall.run(70)
    total = hall.summary().total
    assert (total.shares, total.person) == ((0, 0, 0, 0, 0, 1, 0), 1)
    assert hall.summary().hours[0].unknown == 0
    assert 'waiting   65 s for a person' in '\n'.join(hall.summary().lines())


def test_ends_of_orders_replace_the_counts_of_the_workers():
    hall = Hall('ab')
    hall.robots[0].outcomes.extend([DONE, DONE, DONE, FAILED])
    hall.run(HOUR + 600)
    orders = [
        EndedOrder('expired', START_S - 20 * HOUR, START_S - HOUR - 5),
        EndedOrder('done', START_S, START_S + 9, ('a', 'b')),
        EndedOrder('failed', START_S, START_S + HOUR, ('a',)),
        EndedOrder('cancelled', START_S, hall.now_s + 20, ('retired',)),
        EndedOrder('done', START_S, hall.now_s + 10**9, ('a',)),
    ]
    found = hall.summary(orders=orders, hours=3)
    assert (found.start_s, found.end_s) == (START_S - 2 * HOUR, hall.now_s + 21)
    assert (found.total.done, found.total.failed) == (1, 1)
    assert found.total.orders == OrderCounts(done=1, failed=1, cancelled=1, expired=1)
    assert {row.robot: row.orders for row in found.robots} == {
        'a': OrderCounts(done=1, failed=1),
        'b': OrderCounts(done=1),
        'retired': OrderCounts(cancelled=1),
    }
    assert [hour.done for hour in found.hours] == [0, 0, 1, 0]
    assert found.orders_by_hour[::3] == (OrderCounts(expired=1), OrderCounts(0, 1, 1, 0))
    assert '1 done, 0.3 per hour, 1 failed, 1 cancelled, 1 expired; 1 failed a' in found.lines()[1]
    assert 'in the future are left out (1)' in found.notes[0]
    assert (hall.summary(orders=[]).total.done, hall.summary().total.done) == (0, 3)


def test_orders_are_counted_without_any_figures():
    found = Hall('').summary(orders=[EndedOrder('expired', START_S - 9, START_S - 7)])
    assert found.total.orders == OrderCounts(expired=1) and found.hours[0].unknown == 1
    assert 'no figures' in found.notes[0] and found.lines()[-1].split()[-1] == '1'


def test_figures_survive_restarts_and_missing_time_is_unknown():
    hall = Hall()
    a, b, _ = hall.robots
    hall.run(1200)
    a.alive = b.alive = False
    hall.run(1200)
    a.alive, a.doing = True, 'idle'
    for _ in range(2):
        a.boot()
        hall.run(370)
    assert hall.shares(robots=['old']) == {
        'a': {'working': 0.4, 'idle': 0.2, 'unknown': 0.4},
        'b': {'working': 0.4, 'unknown': 0.6},
        'c': {'working': 1.0},
        'old': {'unknown': 1.0},
    }
    assert '% of the time is unknown' in hall.summary().lines()[2]


@pytest.mark.parametrize('lost', ['reads', 'writes'])
def test_hours_without_the_store_are_written_later_and_once(lost):
    hall = Hall('a')
    hall.run(600)
    setattr(hall.robots[0], lost, False)
    hall.run(2 * HOUR)
    assert hall.shares()['a']['unknown'] == 0.9
    setattr(hall.robots[0], lost, True)
    hall.run(600)
    found = hall.summary()
    assert hall.shares() == {'a': {'working': 1.0}} and [x[2] for x in found.hours] == [0.0] * 3
    assert sum(int(x.value.split(b'"working":')[1].split(b'}')[0]) for x in hall.items()) == (
        found.end_s - found.start_s
    )


@pytest.mark.parametrize('error_s', [-START_S, -2 * HOUR, 2 * HOUR, 10**9])
def test_one_wrong_clock_is_outvoted_at_boot_and_after_a_jump(error_s):
    hall = Hall()
    for each in hall.robots:
        each.error_s = error_s
        hall.run(HOUR // 2)
        each.error_s = 0
        hall.run(300)
    assert hall.shares() == {name: {'working': 1.0} for name in 'abc'}
    assert abs(hall.summary().start_s - START_S) <= 60 and not hall.summary().notes


@pytest.mark.parametrize('error_s', [-START_S, 10**6])
def test_wrong_clock_without_a_majority_is_named(error_s):
    hall = Hall('ab')
    hall.robots[1].error_s = error_s
    hall.run(600)
    assert hall.shares(robots='ab') == {'a': {'working': 1.0}, 'b': {'unknown': 1.0}}
    assert hall.summary().notes[0].startswith('b has figures until')


@pytest.mark.slow
def test_a_day_is_kept_and_the_period_can_be_chosen():
    hall = Hall('a')
    hall.run(30 * HOUR + 600)
    assert len(hall.items()) == 25 and len(hall.robots[0].log._hours) == 1
    assert [len(hall.summary(hours=each).hours) for each in (1, 8, 24)] == [2, 9, 25]


@pytest.mark.parametrize('value', [b'\xff', b'[]', b'{"seconds":{"idle":-1}}', b'[' * 10**4])
def test_invalid_value_is_reported_and_replaced(value):
    hall = Hall('a')
    hall.apply(Put(f'{HOURS}a/{START_S // HOUR}', value))
    hall.apply(Put('shift_log/clocks/b', value))
    assert 'no figures' in hall.summary().lines()[0] and 'is invalid' in hall.summary().lines()[1]
    hall.run(120)
    assert hall.shares() == {'a': {'working': 1.0}}
