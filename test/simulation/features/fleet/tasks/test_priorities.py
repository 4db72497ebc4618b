"""Priorities in a virtual swarm: urgent work goes first, and other work still gets done."""

from random import Random

import pytest
from swarm_testing.carriers import PICKUP, Carriers
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.tasks.messages import ExplainRequest, ExplainResponse
from swarm_consensus.features.fleet.tasks.protocol import priorities
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, Itinerary
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.tasks.settings import TaskSettings


def paused_world(**settings):
    site = Carriers(**settings)
    for worker in site.workers.values():
        worker.paused = True
    return site


def done(site):
    return [each.name for each in site.state.tasks.records() if each.status.ended]


def why(site, name):
    site.world.put('r3', ExplainRequest(0, name))
    site.work(0.25)
    return site.swarm.outputs('r3', ExplainResponse)[-1].tasks[0].text


@pytest.mark.slow
def test_urgent_work_goes_first_after_a_restart_and_later_work_does_not_idle_the_robot():
    site = paused_world()
    site.add('later', priority=9, opens_ms=600_000)
    for name, priority, worth in (('plain', 0, 100), ('low', 1, 10), ('high', 7, 1)):
        site.add(name, priority=priority, worth=worth)
    site.power_off('r1')
    site.world.start('r1')
    site.work(25)
    assert done(site) == ['high', 'low', 'plain']


@pytest.mark.slow
def test_priority_counts_from_the_opening_time_and_is_explained():
    site = paused_world()
    site.workers['r1'].paused, site.workers['r1'].frozen = False, 'dropoff'
    site.add('running')
    site.work(4)
    site.add('plain', worth=100)
    site.add('urgent', priority=1, opens_ms=3000)
    assert why(site, 'plain').startswith('r1 is busy') and 'first' not in why(site, 'plain')
    site.work(5)
    assert why(site, 'plain').endswith('open tasks that go first: 1')
    site.workers['r1'].frozen = ''
    site.work(12)
    assert done(site) == ['running', 'urgent', 'plain']


def under_a_stream(seed, robots):
    """Keep more urgent tasks open than the robots can do; return the order of the deliveries."""
    site, random = paused_world(seed=seed), Random(seed)
    # The oldest task is impossible, and the next ones are the least attractive.
    site.add('impossible', payload_kg=9)
    for number in range(3):
        site.add(f'low_{number}', priority=random.choice((0, 1)), worth=1 + number)
    for number in range(400):
        if sum(name.startswith('urgent') for name in site.state.tasks.live) < 2 * robots + 1:
            site.add(f'urgent_{number}', priority=5, worth=random.uniform(5, 50))
            continue
        for worker in list(site.workers.values())[:robots]:
            worker.paused = False
        site.work(0.25)
        if len(done(site)) >= 3 * (priorities.TURN_AFTER + 2 * robots - 1):
            return done(site)
    pytest.fail('the work does not finish')


@pytest.mark.slow
@pytest.mark.parametrize(('seed', 'robots'), rest_in_soak([(3, 3), (0, 1), (1, 1), (2, 3)]))
def test_low_priorities_get_their_turns_under_a_stream_of_urgent_work(seed, robots):
    order = under_a_stream(seed, robots)
    places = [order.index(f'low_{number}') + 1 for number in range(3)]
    if robots == 1:
        assert places == [5, 10, 15]
    assert min(places) > 3
    assert all(at <= n * (4 + 2 * robots - 1) for n, at in enumerate(places, 1))


@pytest.mark.slow
def test_low_priorities_would_starve_without_turns(monkeypatch):
    monkeypatch.setattr(priorities, '_turn_before', lambda *_: 0)
    assert not [name for name in under_a_stream(0, 1) if name.startswith('low')]


@pytest.mark.slow
def test_only_less_urgent_robots_give_way_and_only_for_a_while():
    site = Carriers()
    for worker in site.workers.values():
        worker.frozen = 'dropoff'
    for name, priority in (('a', 0), ('b', 3)):
        site.add(name, priority=priority)
    site.work(10)
    book, now = site.state.tasks, site.state.keyvalue.leases.time_ms
    (low,), (high,) = book.live['a'].holders, book.live['b'].holders
    assert priorities.giving_way(book, high, now) == (low,)
    assert priorities.giving_way(book, low, now) == ()
    assert priorities.giving_way(book, high, now + priorities.GIVE_WAY_MS) == ()
    copy = FleetState()
    restore_state(copy, encode_state(site.state))
    assert copy.tasks.itineraries['b'].priority == 3


@pytest.mark.parametrize('priority', [-1, 10, 1.5, True])
def test_invalid_priority_is_rejected(priority):
    with pytest.raises(ValueError, match='give an integer 0..9'):
        AddTaskWithPlaces(AddTask(Task('t', 0, 0)), (PICKUP,), b'', priority)


def test_priority_0_is_not_encoded():
    codec, add = Codec({1: AddTaskWithPlaces, 2: Itinerary}), AddTask(Task('t', 0, 0))
    for make in (
        lambda priority: AddTaskWithPlaces(add, (PICKUP,), priority=priority),
        lambda priority: Itinerary('t', (PICKUP,), priority=priority),
    ):
        plain, urgent = (codec.encode(make(each)) for each in (0, 9))
        assert len(plain) == len(urgent) - 1
        assert (codec.decode(plain), codec.decode(urgent)) == (make(0), make(9))


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize(
    ('aging_s', 'order'), [(0, ['urgent', 'new', 'old']), (20, ['urgent', 'old', 'new'])]
)
def test_aging_lets_an_old_task_go_before_a_better_one_but_not_before_urgent_work(aging_s, order):
    site = paused_world(tasks=TaskSettings(aging_ns=aging_s * SECOND))
    site.add('old', worth=1)
    site.work(41)
    site.add('new', worth=100)
    site.add('urgent', priority=1)
    site.workers['r1'].paused = False
    site.work(25)
    assert done(site) == order
