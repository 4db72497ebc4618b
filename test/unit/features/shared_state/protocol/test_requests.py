"""Tests that each counter request counts once across robots, partitions and reboots."""

from __future__ import annotations

from random import Random

from crdt_net import Net
from swarm_testing.seeds import seeds

from swarm_consensus.features.shared_state.protocol.kinds import REQUEST
from swarm_consensus.features.shared_state.protocol.replica import Replica
from swarm_consensus.features.shared_state.protocol.state import items_at

KEY = 'parcels'


def count(one: Replica) -> int:
    """Return the user-visible value of the counter."""
    return sum(item.count for item in items_at(one.state, KEY))


@seeds(200)
def test_counter_request_applies_once_despite_partitions_loss_and_restarts(seed: int) -> None:
    random = Random(seed)
    net = Net(seed, random.randint(2, 5), listen_ticks=1)
    net.run(2)
    everybody = sorted(net.replicas)
    asked: dict[str, int] = {}
    for _ in range(random.randint(5, 60)):
        robot = random.choice(everybody)
        choice = random.random()
        if robot not in net.replicas:
            net.join(robot)
        elif choice < 0.6:
            request = f'request {random.randrange(8)}'
            amount = asked.setdefault(request, random.choice([-2, 1, 5]))
            net.do(robot, lambda one, a=amount, r=request: one.increment(KEY, a, r))
        elif choice < 0.7:
            net.loss, net.delay_max = random.choice([0.0, 0.3]), random.choice([1, 5, 60])
        elif choice < 0.85:
            cut = {each for each in net.replicas if random.random() < 0.5}
            net.split(cut, set(net.replicas) - cut)
        elif choice < 0.9:
            net.crash(robot)
        else:
            net.run(random.choice([1, 10, 40]))
    for robot in everybody:
        if robot not in net.replicas:
            net.join(robot)
    net.heal()
    net.run(100)
    net.run_until_equal(1_000)
    assert {count(one) for one in net.replicas.values()} == {sum(asked.values())}
    assert not any(one.dropped for one in net.replicas.values())


def test_request_records_are_bounded_and_hidden_from_users() -> None:
    net = Net(1, 2, listen_ticks=1, requests_max=10)
    net.run(2)
    for number in range(100):
        net.do('r1', lambda one, n=number: one.increment(KEY, 1, f'{n}'))
    net.run_until_equal(100)
    one = net.replicas['r2']
    assert len(one.state.writes_of(KEY, REQUEST)) == 10
    assert count(one) == 100 and len(items_at(one.state, KEY)) == 1
    net.do('r2', lambda one: one.increment(KEY, 1, '99'))
    assert count(one) == 100
    net.do('r2', lambda one: one.remove(KEY))
    assert not one.state.keys()
