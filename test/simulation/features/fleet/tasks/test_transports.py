"""Transports through crashes and partitions, judged by where the loads physically are."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.carriers import Carriers, run_with_faults
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.tasks.protocol.book import TaskBook
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    Itinerary,
    LoadResolution,
    LoadState,
    ResolveTransport,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import CancelTask, ReportKind
from swarm_consensus.features.fleet.tasks.runtime.feature import TaskFeature


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak(range(3)))
def test_no_load_is_picked_up_twice_or_forgotten(seed):
    run_with_faults(seed)


@pytest.mark.soak
@pytest.mark.parametrize('first', range(0, 200, 50))
def test_two_hundred_seeds(first):
    for seed in range(first, first + 50):
        print('seed', seed)
        run_with_faults(seed)


@pytest.mark.slow
@pytest.mark.soak
def test_checker_finds_a_pickup_that_is_not_recorded_before_it_begins(monkeypatch):
    monkeypatch.setattr(Itinerary, 'carried', property(lambda x: x.load is LoadState.ON_ROBOT))
    with pytest.raises(AssertionError, match='is forgotten|picked up twice|while it carries'):
        for seed in range(20):
            print('seed', seed)
            run_with_faults(seed)


@pytest.mark.slow
def test_checker_finds_a_transport_that_starts_again_by_itself(monkeypatch):
    def stop(book, record, *rest, original=TaskBook._stop):
        original(book, book._set_load(record, book.itineraries['t'], LoadState.WAITING), *rest)

    monkeypatch.setattr(TaskBook, '_stop', stop)
    site = held_at('pickup')
    site.loads.touch('r1', 't', 'pickup')
    site.power_off('r1')
    with pytest.raises(AssertionError, match='picked up twice'):
        site.work(14)


def held_at(step, **fields):
    """Return a world in which r1 stays in a step of the transport `t`."""
    site = Carriers()
    site.workers['r1'].frozen = step
    site.add('t', **fields)
    site.work(5)
    assert site.workers['r1'].go.itinerary.step == step
    return site


def findings(site):
    feature = site.world.runtime('r3').feature(TaskFeature)
    return [x.text for x in feature.findings(site.world.now_ns) if x.code == 'load-waiting']


@pytest.mark.slow
def test_lost_carrier_is_reported_and_continues_before_other_tasks_when_it_returns():
    site = held_at('dropoff', deadline_ms=30_000)
    site.workers['r1'].x = 7.0
    site.work(6)
    site.power_off('r1')
    site.work(30)
    assert 'the load is on r1, last seen near (7.0, 0.0)' in findings(site)[0]
    copy = FleetState()
    restore_state(copy, encode_state(site.state))
    assert copy.tasks.loads == {'r1': 't'} and copy.image() == site.state.image()
    site.workers['r2'].paused = site.workers['r3'].paused = True
    site.add('a', worth=100.0)
    site.world.start('r1')
    site.work(12)
    assert site.loads.at == {'t': 'shelf', 'a': 'shelf'} and not findings(site)


@pytest.mark.slow
def test_robot_that_is_lost_on_its_approach_needs_no_person():
    site = held_at('approach')
    site.power_off('r1')
    site.work(14)
    assert site.state.tasks.record('t').status.name == 'DONE'


@pytest.mark.slow
def test_pickup_that_the_log_has_missed_is_settled_by_the_worker():
    site = held_at('pickup')
    site.world.crash('r1')
    site.workers['r1'].frozen = ''
    site.work(9)
    assert 'the load is at inbound, or on r1' in findings(site)[0]
    site.world.start('r1')
    site.work(7)
    assert site.state.tasks.record('t').status.name == 'DONE'


@pytest.mark.slow
@pytest.mark.parametrize(
    ('said', 'status', 'x'),
    [
        ('AT_PICKUP', 'CANCELLED', 1),
        ('AT_PLACE', 'CANCELLED', 4),
        ('DELIVERED', 'DONE', 9),
        ('GIVE_UP', 'CANCELLED', 9),
        ('ON_ROBOT', 'DONE', 9),
    ],
)
def test_cancelled_transport_keeps_its_load_until_a_person_resolves_it(said, status, x):
    site = held_at('dropoff')
    resolve = ResolveTransport('t', LoadResolution[said], TaskPlace(4.0, 0.0))
    assert 'cancel it first' in site.ask(resolve).reason
    site.ask(CancelTask('t', 'wrong pallet'))
    site.workers['r1'].frozen = ''
    site.work(3)
    assert site.loads.at == {'t': 'r1'} and 'cancelled' in findings(site)[0]
    assert site.ask(resolve).reason == ''
    site.work(3)
    record = site.state.tasks.record('t')
    assert (record.status.name, record.task.x_m) == (status, x)
    assert record.reason.endswith('; it was cancelled: wrong pallet') == (said != 'ON_ROBOT')
    assert not site.state.tasks.loads and not site.state.keyvalue.get('swarm_consensus/tasks/t')


@pytest.mark.slow
def test_another_robot_fetches_the_load_where_a_person_has_put_it():
    site = held_at('dropoff')
    site.power_off('r1')
    site.work(8)
    site.loads.at['t'], site.workers['r2'].frozen = 'inbound', 'pickup'
    site.ask(ResolveTransport('t', LoadResolution.AT_PLACE, TaskPlace(4.0, 0.0)))
    site.work(4)
    assert site.workers['r2'].go.record.task.x_m == 4.0


def test_retried_resolution_does_not_apply_to_the_next_carrier():
    site = held_at('dropoff')
    site.power_off('r1')
    site.work(8)
    site.loads.at['t'], site.workers['r2'].frozen = 'inbound', 'dropoff'
    site.workers['r3'].paused = True
    resolve = ResolveTransport('t', LoadResolution.AT_PICKUP)
    first = site.ask(resolve, 'once')
    site.work(5)
    site.ask(CancelTask('t'))
    site.work(1)
    assert not site.state.tasks.live['t'].holders
    again = site.ask(resolve, 'once')
    assert again == replace(first, key=again.key)
    assert site.state.tasks.loads == {'r2': 't'}


@pytest.mark.slow
def test_failures_never_end_a_loaded_transport():
    site = held_at('dropoff', attempts=1)
    site.workers['r1'].end(ReportKind.FAILED)
    site.workers['r1'].frozen = ''
    site.work(1)
    assert findings(site)
    site.work(5)
    assert site.state.tasks.record('t').status.name == 'DONE'


@pytest.mark.slow
def test_worker_without_transports_gets_none():
    site = Carriers()
    for worker in site.workers.values():
        worker.capabilities = ()
    site.work(1)
    site.add('t')
    site.work(3)
    assert site.state.tasks.record('t').revision == 1
    assert 'no robot has picked' in site.ask(ResolveTransport('t', LoadResolution.DELIVERED)).reason
    with pytest.raises(ValueError, match='takes one robot'):
        site.add('team', robots=2)
