"""Tests that each counter request counts once across robots, partitions and reboots."""

from __future__ import annotations

from random import Random

from crdt_net import Net
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.features.shared_state.protocol.kinds import REQUEST, SharedKind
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


def work_one_day(net: Net, day: int, robots: tuple[str, ...] = ('r1', 'r2')) -> None:
    """Reboot the robots, and count four parcels on each before the old names are settled."""
    for robot in robots:
        net.crash(robot)
        net.join(robot)
    for number in range(4):
        for robot in robots:
            net.do(robot, lambda one, r=f'{robot}/{day}/{number}': one.increment(KEY, 1, r))
    net.run(30)
    net.settle('r1', set())
    net.run(30)


def swarm_with_absent_robot(seed: int = 1, requests_max: int = 6) -> Net:
    return Net(seed, 2, listen_ticks=1, requests_max=requests_max, others=('r1', 'r2', 'away'))


def test_state_does_not_grow_with_boots_while_a_robot_is_away() -> None:
    net = swarm_with_absent_robot()
    sizes = []
    for day in range(20):
        work_one_day(net, day)
        one = net.replicas['r2']
        assert count(one) == 8 * (day + 1)
        sizes.append((len(one.state), one.state.context.size))
    assert set(sizes[5:]) == {(2 * 6 + 2 * 3, 2)}
    net.do('r2', lambda one: one.increment(KEY, 1, 'r1/18/3'))
    assert count(one) == 160


@pytest.mark.parametrize('loses_disk', [False, True])
def test_stored_requests_of_earlier_boots_are_evicted_without_a_write(loses_disk: bool) -> None:
    net = swarm_with_absent_robot(requests_max=1000)
    for day in range(5):
        work_one_day(net, day)
    net._changes['requests_max'] = 3
    (net.leave if loses_disk else net.crash)('r2')
    net.join('r2')
    net.run(300)
    kept = {write[2] for write in net.replicas['r1'].state.writes_of(KEY, REQUEST)}
    assert {each for each in kept if each.startswith(b'r2')} == {b'r2/4/1', b'r2/4/2', b'r2/4/3'}
    assert count(net.replicas['r2']) == 40


def test_requests_of_departed_guests_have_one_share_in_all() -> None:
    net = Net(1, 2, listen_ticks=200, requests_max=3)
    net.do('r1', lambda one: one.increment(KEY, 1))
    for guest in map('guest_{}'.format, range(8)):
        net.visit(guest, lambda one: one.increment(KEY, 1, one.config.robot))
        assert net.settle('r1', {guest})
        net.run(30)
    assert len(net.replicas['r2'].state.writes_of(KEY, REQUEST)) == 3
    assert count(net.replicas['r2']) == 9


@seeds(30)
def test_totals_count_once_despite_loss_partitions_and_old_disks(seed: int) -> None:
    random = Random(seed)
    net = swarm_with_absent_robot(seed)
    copies = []
    for day in range(10):
        if copies and random.random() < 0.3:
            net.disks['r2'] = random.choice(copies).copy()
        net.loss = random.choice([0.0, 0.4])
        if random.random() < 0.3:
            net.split({'r1'}, {'r2'})
        work_one_day(net, day)
        net.heal()
        net.run(60)
        net.run_until_equal(1_000)
        net.run(20)
        assert count(net.replicas['r1']) == 8 * (day + 1)
        copies.append(net.disks['r2'].copy())
    assert len(net.replicas['r1'].state.writes_of(KEY, SharedKind.COUNTER)) <= 12
