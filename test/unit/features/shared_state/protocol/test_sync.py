"""Tests that delta sync matches full-state sync under network faults and reboots."""

from __future__ import annotations

from random import Random

from crdt_net import Net
from crdt_ops import deltas, joined, random_op, read, replica, whole
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.features.shared_state.protocol.kinds import SharedKind
from swarm_consensus.features.shared_state.protocol.replica import Replica


def storm(seed: int) -> None:
    """Inject random faults, then check that all replicas equal the join of all writes."""
    random = Random(seed)
    net = Net(
        seed,
        random.randint(2, 6),
        message_bytes_max=random.choice([1_400, 50_000]),
        value_bytes_max=100,
        pieces_max=random.choice([1, 16]),
        listen_ticks=1,
    )
    net.run(2)
    everybody = sorted(net.replicas)
    # Expected result: the join of the full state after every operation.
    everything = joined()
    for _ in range(random.randint(5, 60)):
        robot = random.choice(everybody)
        choice = random.random()
        if robot not in net.replicas:
            if choice < 0.3:
                net.join(robot)
        elif choice < 0.6:
            net.do(robot, random_op(random, net.now_ms).do)
            everything.join(whole(net.replicas[robot].state))
        elif choice < 0.7:
            net.loss, net.again = random.choice([0.0, 0.3, 0.9]), random.choice([0.0, 0.3])
            net.delay_max = random.choice([1, 5, 60])
        elif choice < 0.8:
            cut = {each for each in net.replicas if random.random() < 0.5}
            net.split(cut, set(net.replicas) - cut)
        elif choice < 0.87 and len(net.replicas) > 1:
            net.crash(robot)
        else:
            net.run(random.choice([1, 10, 40]))
    for robot in everybody:
        if robot not in net.replicas:
            net.join(robot)
    net.heal()
    net.run_until_equal(1_000)
    assert net.states == {everything.encode()}
    for one in net.replicas.values():
        assert not one.dropped, one.dropped


@seeds(200)
def test_replicas_converge_to_join_of_all_writes(seed: int) -> None:
    storm(seed)


def test_unused_shared_state_sends_no_messages() -> None:
    net = Net(1, 5)
    net.run(2_000)
    assert net.messages == 0


def test_idle_sync_is_infrequent_and_changes_propagate_immediately() -> None:
    net = Net(2, 5, listen_ticks=1)
    net.run(1)
    net.do('r1', lambda one: one.put('k', b'1', net.now_ms))
    net.run(1)
    assert len(net.states) == 1
    net.run(1_000)
    before = net.messages
    net.run(1_000)
    # Five robots each send one digest per 8 * 25 ticks on average, and nothing else.
    assert 5 <= net.messages - before <= 50
    net.do('r2', lambda one: one.put('k', b'2', net.now_ms))
    net.run(1)
    assert len(net.states) == 1


@pytest.mark.slow
def test_partitions_converge_quickly_after_healing() -> None:
    """Both sides' additions and removals merge within 2 s (20 ms ticks) at 10 % loss."""
    net = Net(3, 6, listen_ticks=1)
    net.run(1)
    for number in range(50):
        net.do('r1', lambda one, n=number: one.put(f'old/{n}', b'x' * 50, net.now_ms))
    net.run_until_equal(200)
    net.split({'r1', 'r2', 'r3'}, {'r4', 'r5', 'r6'})
    for number in range(300):
        net.do('r1', lambda one, n=number: one.put(f'a/{n}', b'y' * 50, net.now_ms))
        net.do('r5', lambda one, n=number: one.add('set', str(n).encode()))
        net.do('r6', lambda one: one.increment('count', 1))
        net.do('r2', lambda one: one.increment('count', 1))
        net.run(3)
    net.do('r4', lambda one: one.remove('old/'))
    net.run(20)
    net.heal()
    net.loss = 0.1
    assert net.run_until_equal(100) <= 100
    state = net.replicas['r3'].state
    assert len([key for key in state.keys() if key.startswith('a/')]) == 300
    assert len(state.writes_of('set', SharedKind.ADD_SET)) == 300
    assert not [key for key in state.keys() if key.startswith('old/')]
    counted = {
        write[3].split('/')[0]: write[6] for write in state.writes_of('count', SharedKind.COUNTER)
    }
    assert sorted(counted) == ['r2', 'r6']


@pytest.mark.slow
def test_large_state_syncs_in_bounded_messages_with_few_retransmissions() -> None:
    """A new robot receives 2 MB in pieces at 33 % loss, with few retransmissions."""
    net = Net(4, 2, listen_ticks=1, message_bytes_max=20_000, value_bytes_max=10_000)
    net.run(1)
    for number in range(400):
        net.do('r1', lambda one, n=number: one.put(f'blob/{n}', bytes(5_000), net.now_ms))
    net.run_until_equal(200)
    net.join('r3')
    net.loss = 0.33
    before = net.bytes
    net.run_until_equal(3_000)
    # Allow for 2 MB, half as much again for retransmissions, and the pulls.
    assert net.bytes - before < 4_500_000


@pytest.mark.slow
def test_dots_are_not_reused_after_restart() -> None:
    """A robot that is killed at any point never reuses a dot that it has published."""
    for seed in range(200):
        net = Net(seed, 2, listen_ticks=1)
        net.run(1)
        made: dict[tuple[str, int], object] = {}
        for step in range(30):
            robot = net.random.choice(['r1', 'r2'])
            one = net.replicas[robot]
            one.put(net.random.choice('ab'), b'%d' % step, net.now_ms)
            if net.random.random() < 0.2:
                # Crash before the batch is durable, so no peer receives it.
                net.crash(robot)
                net.join(robot)
                continue
            effects = one.take_effects()
            assert effects is not None and effects.keep is not None
            for dot, write in effects.keep.writes:
                assert write is None or made.setdefault(dot, write) == write
            net.disks[robot].keep(effects)
            if net.random.random() < 0.2:
                # Crash after the disk write; the digests propagate the batch later.
                net.crash(robot)
                net.join(robot)
            net.run(net.random.randint(0, 3))
        net.run_until_equal(500)


def test_lost_or_restored_store_gets_new_replica_name() -> None:
    """A lost or restored store gets a new name, so no dot is reused and no write clobbered."""
    net = Net(7, 3, listen_ticks=1)
    net.run(1)
    net.do('r1', lambda one: one.put('a', b'1', net.now_ms))
    backup = net.disks['r1'].copy()
    first = net.replicas['r1'].name
    net.do('r1', lambda one: one.put('b', b'2', net.now_ms))
    net.run_until_equal(100)
    # Restore the backup, which contains only the first dot.
    net.crash('r1')
    net.disks['r1'] = backup
    net.join('r1')
    net.run_until_equal(300)
    net.do('r1', lambda one: one.put('c', b'3', net.now_ms))
    second = net.replicas['r1'].name
    assert second != first
    # Lose the disk.
    net.leave('r1')
    net.join('r1')
    net.run_until_equal(300)
    net.do('r1', lambda one: one.put('d', b'4', net.now_ms))
    assert net.replicas['r1'].name not in (first, second)
    net.run_until_equal(300)
    assert net.replicas['r3'].state.keys() == ['a', 'b', 'c', 'd']


def test_counter_write_counts_once_after_disk_loss() -> None:
    """A write counts once even if the delta that superseded it was lost with the disk."""
    one, other = replica('r1', listen_ticks=1), replica('r2', listen_ticks=1)
    told = []
    for number in range(3):
        one.increment('count', 10)
        one.assign('k', b'%d' % number)
        told += deltas(one)
    other.receive('r1', told[0], 0)
    other.receive('r1', told[2], 0)
    assert len(other.state.writes_of('count', SharedKind.COUNTER)) == 2
    assert read(other.state) == read(one.state)


def test_replica_renames_itself_on_seeing_own_future_dots() -> None:
    one: Replica = replica('r1', listen_ticks=1)
    one.put('a', b'1', 0)
    name = one.name
    other = joined(one.state)
    other.write(name, 'b', 1, b'', 0, b'forged', ())
    one.receive('r2', whole(other), 0)
    one.put('c', b'3', 0)
    assert one.name != name
    assert {write[0] for write in one.state.writes()} == {'a', 'b', 'c'}
