"""Ranks in all methods of allocation."""

from random import Random

import pytest

from swarm_consensus.features.fleet.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig, Method
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import OpenTasks
from swarm_consensus.features.fleet.tasks.protocol.allocation.greedy import sequential_greedy
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import (
    RuleScoring,
    ScoringSetting,
    UserPathScoring,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    PlannedTask,
    Task,
    Worker,
)

SCORINGS = [
    RuleScoring(ScoringSetting()),
    RuleScoring(ScoringSetting('path_length')),
    UserPathScoring('own', lambda robot, path: sum(x['worth'] / (1 + x['gone_m']) for x in path)),
]


def paths(tasks, workers, scoring, method=Method.CBBA, seed=0):
    """Deliver the bidders' messages in a random order until none are left."""
    random, bidders, queue = Random(seed), {}, []
    for worker in workers:
        config = BidderConfig(worker.robot, 1, method, 3, relay_ticks=0, compare_ticks=0)
        bidders[worker.robot] = Bidder(config, scoring, random, worker)
        bidders[worker.robot].add_tasks(tasks)
    for _ in range(5000):
        for name, bidder in bidders.items():
            bidder.step(0.0)
            for send in bidder.take_sends():
                queue += [(to, name, send.message) for to in bidders if to != name]
        if not queue:
            return {name: bidder.path for name, bidder in bidders.items()}
        to, sender, message = queue.pop(random.randrange(len(queue)))
        bidders[to].receive(sender, message)
    pytest.fail('the bids do not converge')


@pytest.mark.parametrize('method', Method)
@pytest.mark.parametrize('scoring', SCORINGS)
def test_rank_goes_before_worth_and_distance_but_impossible_work_blocks_nothing(scoring, method):
    tasks = [
        Task('near', 1, 0, worth=1000),
        PlannedTask('far', 50, 0, rank=1),
        PlannedTask('impossible', 0, 0, payload_kg=5, rank=9),
    ]
    assert paths(tasks, [Worker('a', 0, 0)], scoring, method)['a'][0] == 'far'
    found = paths(tasks, [Worker('a', 0, 0), Worker('b', 10, 0)], scoring, method)
    assert found == {'a': ('near',), 'b': ('far',)}


@pytest.mark.parametrize('seed', range(30))
def test_bids_with_ranks_converge_to_the_sequential_greedy_result(seed):
    random = Random(seed)

    def place():
        return random.uniform(0, 100), random.uniform(0, 100)

    tasks = [PlannedTask(f't{n}', *place(), rank=random.choice((0, 0, 1, 5))) for n in range(10)]
    workers = [Worker(name, *place()) for name in 'abc']
    expected = sequential_greedy(OpenTasks(tasks), workers, SCORINGS[0], 3).bundles
    found = paths(tasks, workers, SCORINGS[0], seed=seed)
    assert found == {name: tuple(bundle.path) for name, bundle in expected.items()}
    for path in found.values():
        ranks = [tasks[int(name[1:])].rank for name in path]
        assert ranks == sorted(ranks, reverse=True)
