"""Incremental changes of the open tasks."""

from random import Random

import numpy as np
import pytest

from swarm_consensus.features.fleet.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import OpenTasks
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import Bids, BidStatement
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import (
    RuleScoring,
    ScoringSetting,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker

COLUMNS = ('position_m', 'work', 'worth', 'opens_s', 'closes_s', 'deadline_s')


@pytest.mark.parametrize('seed', range(5))
def test_incremental_task_field_update_equals_rebuild(seed):
    random, field, tasks = Random(seed), OpenTasks(()), {}
    for _ in range(60):
        changes = {
            name: random.choice([None, Task(name, random.random(), 1.0, work=random.random())])
            for name in random.sample('abcdefgh', random.randint(0, 8))
        }
        tasks = {name: task for name, task in (tasks | changes).items() if task is not None}
        before, (field, origins) = field, field.changed(changes)
        expected = OpenTasks(tasks.values())
        assert field.tasks == expected.tasks
        assert dict(field.places) == {name: place for place, name in enumerate(sorted(tasks))}
        assert all(np.array_equal(getattr(field, x), getattr(expected, x)) for x in COLUMNS)
        assert origins.tolist() == [-1 if x in changes else before.places[x] for x in field.names]


def test_bidder_defers_field_update_until_it_has_a_worker(monkeypatch):
    calls, changed = [], OpenTasks.changed
    monkeypatch.setattr(OpenTasks, 'changed', lambda *args: calls.append(1) or changed(*args))
    scoring = RuleScoring(ScoringSetting('time_discounted', 0.9, 0.0))
    bidder = Bidder(BidderConfig('r', 1, bundle_max=1), scoring, Random(1))
    for number, name in enumerate(('gone', 'taken', 'free')):
        bidder.add_tasks([Task(name, number, 0.0)])
        bidder.step(0.0)
    bidder.drop_tasks(['gone'])
    bidder.receive('peer', Bids((BidStatement('peer', 1, 1, (('taken', 1.0),), None),)))
    bidder.step(0.0)
    assert not calls
    bidder.set_worker(Worker('r', 0.0, 0.0))
    bidder.step(0.0)
    assert (bidder.path, bidder.winners('taken'), len(calls)) == (('free',), ('peer',), 1)
