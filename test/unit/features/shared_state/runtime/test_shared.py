"""Tests of the shared state on real runtimes: durability, partitions, limits, settlement."""

from __future__ import annotations

import pytest
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Notice, StatusReport
from swarm_consensus.core.storage.memory import DurabilityPoint
from swarm_consensus.features.shared_state.messages import (
    SharedKeyChange,
    SharedNotification,
    SharedReadRequest,
    SharedReadResponse,
    SharedRequest,
    SharedResponse,
    SharedWatchAck,
    SharedWatchCancelled,
    SharedWatchRequest,
)
from swarm_consensus.features.shared_state.protocol.kinds import SharedKind
from swarm_consensus.features.shared_state.protocol.operations import (
    Action,
    SharedItem,
    SharedOperation,
)
from swarm_consensus.features.shared_state.runtime.feature import SETTLED_KEY, SharedFeature
from swarm_consensus.features.shared_state.runtime.requests import REMEMBERED_MAX
from swarm_consensus.simulation.network import Faults


class SharedUser:
    """Reads and writes the shared state of a virtual swarm."""

    def __init__(self, swarm: VirtualSwarm) -> None:
        self.swarm = swarm

    def do(
        self, robot: str, action: Action, key: str, content: bytes = b'', amount: int = 0
    ) -> int:
        """Request a change at a robot and return the key of the response."""
        operation = SharedOperation(action, key, content, amount)
        return self.swarm.request(robot, SharedRequest, operation, 2 * SECOND)

    def put(self, robot: str, key: str, value: bytes) -> int:
        return self.do(robot, Action.PUT, key, value)

    def done(self, key: int) -> bool:
        answer = self.swarm.response(key, SharedResponse)
        return answer is not None and answer.status is Status.DECIDED

    def read(self, robot: str, prefix: str = '') -> dict[str, tuple[SharedItem, ...]]:
        key = self.swarm.request(robot, SharedReadRequest, '', prefix, '', 1000)
        answer = self.swarm.wait_for(key, SharedReadResponse, 0)
        found: dict[str, tuple[SharedItem, ...]] = {}
        for item in answer.items:
            found[item.key] = (*found.get(item.key, ()), item)
        return found

    def values(self, robot: str) -> dict[str, bytes]:
        return {
            key: item.values[0]
            for key, items in self.read(robot).items()
            for item in items
            if item.kind is SharedKind.REGISTER
        }

    def states(self) -> set[bytes]:
        found = set()
        for robot in self.swarm.robots:
            runtime = self.swarm.world.runtime(robot)
            if runtime is not None:
                found.add(runtime.feature(SharedFeature).replica.state.encode())
        return found

    def until_equal(self, seconds: float = 10.0) -> float:
        return self.swarm.run_until(lambda: len(self.states()) == 1, seconds, step_s=0.05)


@pytest.fixture
def swarm() -> VirtualSwarm:
    swarm = VirtualSwarm(3)
    swarm.run(2.0)
    return swarm


def test_writes_of_every_type_are_readable_on_all_robots(swarm: VirtualSwarm) -> None:
    """Writes are acknowledged locally and reach all robots within one frame delay."""
    user = SharedUser(swarm)
    keys = [
        user.put('r1', 'map/dock', b'east'),
        user.do('r2', Action.ASSIGN, 'map/dock', b'm'),
        user.do('r2', Action.ADD, 'seen', b'x'),
        user.do('r3', Action.ADD, 'seen', b'y'),
        user.do('r3', Action.GROW, 'seen', b'z'),
        user.do('r3', Action.INCREMENT, 'count', amount=5),
        user.do('r1', Action.INCREMENT, 'count', amount=-2),
    ]
    assert all(map(user.done, keys))
    swarm.run(0.1)
    for robot in swarm.robots:
        assert user.read(robot) == {
            'count': (SharedItem('count', SharedKind.COUNTER, (), 3),),
            'map/dock': (
                SharedItem('map/dock', SharedKind.REGISTER, (b'east',)),
                SharedItem('map/dock', SharedKind.MULTI, (b'm',)),
            ),
            'seen': (
                SharedItem('seen', SharedKind.GROW_SET, (b'z',)),
                SharedItem('seen', SharedKind.ADD_SET, (b'x', b'y')),
            ),
        }
    assert user.read('r1', 'map/').keys() == {'map/dock'}
    user.do('r1', Action.DISCARD, 'seen', b'x')
    user.do('r1', Action.REMOVE, 'map/')
    swarm.run(0.1)
    assert user.read('r3').keys() == {'count', 'seen'}
    assert user.read('r3')['seen'][1].values == (b'y',)
    missing = swarm.response(user.do('r2', Action.REMOVE, 'map/'), SharedResponse)
    assert missing == SharedResponse(missing.key, Status.DECIDED, '', found=False)


@pytest.mark.slow
def test_partitioned_robot_accepts_writes_and_merges_without_loss(swarm: VirtualSwarm) -> None:
    user = SharedUser(swarm)
    user.put('r1', 'k', b'1')
    swarm.run(0.2)
    swarm.world.network.split([{'r1', 'r2'}, {'r3'}])
    for number in range(100):
        assert user.done(user.put('r3', f'alone/{number}', b'x'))
        assert user.done(user.put('r1', f'two/{number}', b'y'))
        swarm.run(0.05)
    assert len(user.values('r3')) == 101
    swarm.world.network.heal()
    assert user.until_equal() <= 2.0
    assert len(user.values('r2')) == 201


@pytest.mark.parametrize('point', list(DurabilityPoint))
def test_acknowledged_write_survives_crash_at_any_point(point: DurabilityPoint) -> None:
    """Acknowledged writes survive a crash, others are atomic, and no dot is reused."""
    swarm = VirtualSwarm(3, seed=5)
    user = SharedUser(swarm)
    swarm.run(2.0)
    assert user.done(user.put('r1', 'k', b'1'))
    swarm.run(0.2)
    runtime = swarm.world.runtime('r1')
    name = runtime.feature(SharedFeature).replica.name
    disk = swarm.world.disk('r1')
    crash = disk.crash_at
    disk.crash_at = lambda at, persist: at is point
    asked = user.put('r1', 'k', b'2')
    disk.crash_at = crash
    assert swarm.world.runtime('r1') is None and swarm.response(asked, SharedResponse) is None
    swarm.world.start('r1')
    # Wait until r1 knows that no peer has seen more of its writes than it has stored.
    swarm.run(5.0)
    user.until_equal()
    expected = b'2' if point is DurabilityPoint.AFTER_WRITE else b'1'
    assert {user.values(robot)['k'] for robot in swarm.robots} == {expected}
    assert user.done(user.put('r1', 'k', b'3'))
    user.until_equal()
    assert user.values('r2')['k'] == b'3'
    assert swarm.world.runtime('r1').feature(SharedFeature).replica.name == name


@pytest.mark.slow
@pytest.mark.parametrize('way', ['damaged', 'emptied'])
def test_robot_with_lost_store_rejoins_under_new_replica_name(way: str) -> None:
    """A robot that lost its store recovers its replicated writes; its old name is settled."""
    swarm = VirtualSwarm(3, seed=6)
    user = SharedUser(swarm)
    swarm.run(2.0)
    for number in range(5):
        assert user.done(user.put('r3', f'k/{number}', b'1'))
    swarm.run(0.5)
    name = swarm.world.runtime('r3').feature(SharedFeature).replica.name
    swarm.world.crash('r3')
    if way == 'damaged':
        swarm.world.disk('r3').damaged = 'somewhere'
    else:
        swarm.world.replace_disk('r3')
        swarm.reconfigure('r3', rejoin=True)
    swarm.world.start('r3')
    swarm.run(3.0)
    assert user.done(user.put('r3', 'k/0', b'2'))
    user.until_equal()
    assert user.values('r1') == {'k/0': b'2'} | {f'k/{n}': b'1' for n in range(1, 5)}
    replica = swarm.world.runtime('r3').feature(SharedFeature).replica
    assert replica.name != name
    assert name in replica.state.context.rows
    # The leader settles the old name through the log.
    swarm.run_until(
        lambda: all(self_level(swarm, robot) == 1 for robot in swarm.robots), 60.0, step_s=0.05
    )
    user.until_equal()
    # Proposing the settlement gave the leader a replica name too.
    assert name not in replica.state.context.rows and len(replica.state.context.rows) <= 2
    assert len(user.values('r1')) == 5
    assert not [o for _, _, o in swarm.told if isinstance(o, Notice) and 'discarded' in o.text]


def self_level(swarm: VirtualSwarm, robot: str) -> int:
    return swarm.world.runtime(robot).feature(SharedFeature).replica.level


@pytest.mark.slow
def test_long_offline_robot_is_settled_and_returns_with_all_its_writes() -> None:
    swarm = VirtualSwarm(3, seed=7, shared_retire_ns=20 * SECOND)
    user = SharedUser(swarm)
    swarm.run(2.0)
    for robot in swarm.robots:
        user.put(robot, robot, b'1')
    user.until_equal()
    swarm.world.network.split([{'r1', 'r2'}, {'r3'}])
    assert user.done(user.put('r3', 'late', b'1'))
    swarm.run_until(
        lambda: self_level(swarm, 'r1') == 1 == self_level(swarm, 'r2'), 90.0, step_s=0.05
    )
    assert len(swarm.world.runtime('r1').feature(SharedFeature).replica.state.context.rows) == 2
    swarm.world.network.heal()
    user.until_equal(30.0)
    assert user.values('r1') == {'r1': b'1', 'r2': b'1', 'r3': b'1', 'late': b'1'}
    # A reboot keeps the level.
    swarm.world.crash('r2')
    swarm.world.start('r2')
    swarm.run(1.0)
    assert self_level(swarm, 'r2') == 1
    user.until_equal()


@pytest.mark.slow
def test_settlement_requires_quorum(swarm: VirtualSwarm) -> None:
    user = SharedUser(swarm)
    swarm.reconfigure('r1', shared_retire_ns=5 * SECOND)
    swarm.world.crash('r1')
    swarm.world.start('r1')
    swarm.run(2.0)
    for robot in swarm.robots:
        user.put(robot, robot, b'1')
    swarm.run(1.0)
    swarm.world.network.split([{'r1'}, {'r2', 'r3'}])
    swarm.run(120.0)
    assert self_level(swarm, 'r1') == 0
    assert user.done(user.put('r1', 'still', b'1'))


def test_full_disk_refuses_writes_until_space_is_freed(swarm: VirtualSwarm) -> None:
    user = SharedUser(swarm)
    assert user.done(user.put('r1', 'k', b'1'))
    swarm.run(0.1)
    swarm.world.disk('r1').full = True
    first = user.put('r1', 'k', b'2')
    assert swarm.response(first, SharedResponse) is None
    second = swarm.response(user.put('r1', 'k', b'3'), SharedResponse)
    assert second.status is Status.REFUSED and 'disk' in second.reason
    swarm.run(3.0)
    assert swarm.response(first, SharedResponse).status is Status.UNKNOWN
    assert user.values('r2')['k'] == b'1'
    user.put('r2', 'other', b'1')
    swarm.world.disk('r1').full = False
    swarm.run(1.0)
    user.until_equal()
    assert user.values('r3') == {'k': b'2', 'other': b'1'}


@pytest.mark.slow
def test_duplicate_request_is_applied_once_across_restart(swarm: VirtualSwarm) -> None:
    user = SharedUser(swarm)

    def ask(request_id: str) -> SharedResponse | None:
        operation = SharedOperation(Action.INCREMENT, 'count', amount=1)
        key = swarm.request('r1', SharedRequest, operation, SECOND, request_id)
        return swarm.response(key, SharedResponse)

    for number in range(REMEMBERED_MAX + 10):
        assert ask(f'id{number}').status is Status.DECIDED
    assert ask('id500').status is Status.DECIDED
    swarm.world.crash('r1')
    swarm.world.start('r1')
    swarm.run(1.0)
    assert ask(f'id{REMEMBERED_MAX + 9}').status is Status.DECIDED
    assert ask('id10').status is Status.DECIDED
    assert user.read('r1')['count'][0].count == REMEMBERED_MAX + 10
    assert ask('id9').reason == EXPIRED
    # The first request after a boot overwrites a record of the ring buffer.
    assert ask('new').status is Status.DECIDED
    swarm.world.crash('r1')
    swarm.world.start('r1')
    swarm.run(1.0)
    assert {ask(f'id{number}').reason for number in range(11)} == {EXPIRED}
    assert user.read('r1')['count'][0].count == REMEMBERED_MAX + 11
    records = [k for k in swarm.world.disk('r1').record_keys if k.startswith('shared_request/')]
    assert len(records) == REMEMBERED_MAX
    assert 'the request id has' in ask('x' * 257).reason


def test_invalid_requests_are_refused_immediately_with_reason(swarm: VirtualSwarm) -> None:
    user = SharedUser(swarm)
    for operation, reason in (
        (SharedOperation(Action.PUT, 'k', bytes(40_000)), 'the value has 40000 bytes'),
        (SharedOperation(Action.PUT, '', b''), 'the key has 0 characters'),
        (SharedOperation(Action.ADD, 'k', bytes(2_000)), 'the element has 2000 bytes'),
        (SharedOperation(Action.INCREMENT, 'k', b'', 2**63), 'the counter would leave'),
    ):
        key = swarm.request('r1', SharedRequest, operation, SECOND)
        answer = swarm.response(key, SharedResponse)
        assert answer.status is Status.REFUSED and reason in answer.reason
    swarm.world.put('r1', SharedRequest(99, SharedOperation(Action.PUT, 'k'), 0))
    assert 'timeout' in swarm.response(99, SharedResponse).reason
    assert user.states() == {b'\0' * 8 + b'\xff\xff'}


def test_full_state_refuses_new_keys_but_allows_updates_and_removals() -> None:
    swarm = VirtualSwarm(2, seed=8, shared_bytes_max=20_000)
    user = SharedUser(swarm)
    swarm.run(2.0)
    answers = [
        swarm.response(user.put('r1', f'k/{n}', bytes(1_000)), SharedResponse) for n in range(20)
    ]
    refused = [answer for answer in answers if answer.status is Status.REFUSED]
    assert 5 < len(refused) < 15 and 'remove keys' in refused[0].reason
    assert user.done(user.put('r1', 'k/0', b'2'))
    assert user.done(user.do('r1', Action.REMOVE, 'k/'))
    assert user.done(user.put('r1', 'k/19', bytes(1_000)))


@pytest.mark.slow
def test_slow_watch_still_receives_latest_value_of_each_key(swarm: VirtualSwarm) -> None:
    user = SharedUser(swarm)

    def told(key: int) -> list[SharedKeyChange]:
        found = [o for _, _, o in swarm.told if isinstance(o, SharedNotification) and o.key == key]
        return [event for one in found for event in one.events]

    user.put('r2', 'a/before', b'1')
    swarm.run(0.1)
    swarm.world.put('r1', SharedWatchRequest(7, 'a/'))
    user.put('r2', 'a/k', b'1')
    user.put('r2', 'b/k', b'1')
    swarm.run(0.1)
    user.do('r3', Action.REMOVE, 'a/k')
    swarm.run(0.1)
    assert told(7) == [
        SharedKeyChange('a/k', (SharedItem('a/k', SharedKind.REGISTER, (b'1',)),)),
        SharedKeyChange('a/k', ()),
    ]
    # Without acknowledgements, 1,000 events are sent and the rest are queued, one per key.
    for number in range(1_500):
        user.put('r1', f'a/{number % 1_200}', b'%d' % number)
    assert len(told(7)) == 1_000
    swarm.world.put('r1', SharedWatchAck(7, 1_000))
    late = told(7)[1_000:]
    # Keys that changed again after being reported are queued a second time.
    newest = {event.key: event.items[0].values[0] for event in late}
    assert newest['a/1199'] == b'1199' and newest['a/10'] == b'1210'
    swarm.world.put('r1', SharedWatchCancelled(7))
    user.put('r1', 'a/k', b'9')
    assert len(told(7)) == 1_000 + len(late)


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak(range(5)))
def test_states_are_byte_identical_after_network_faults_heal(seed: int) -> None:
    swarm = VirtualSwarm(5, seed, Faults(loss=0.3, duplication=0.1))
    user = SharedUser(swarm)
    swarm.run(3.0)
    for number in range(60):
        robot = swarm.robots[number % 5]
        user.put(robot, f'{robot}/{number}', b'x')
        user.do(robot, Action.INCREMENT, 'count', amount=1)
        if number % 7 == 0:
            user.do(robot, Action.REMOVE, f'{swarm.robots[(number + 1) % 5]}/')
        if number == 20:
            swarm.world.network.split([{'r1', 'r2'}, {'r3', 'r4', 'r5'}])
        if number in (30, 45):
            swarm.world.crash('r4')
            swarm.world.start('r4')
        if number == 40:
            swarm.world.network.heal()
        swarm.run(0.2)
    swarm.world.network.heal()
    user.until_equal(20.0)
    done = [o for _, _, o in swarm.told if isinstance(o, SharedResponse)]
    assert user.read('r1')['count'][0].count == 60
    assert all(answer.status is Status.DECIDED for answer in done)


@pytest.mark.slow
def test_unused_shared_state_stays_inactive(swarm: VirtualSwarm) -> None:
    swarm.run(30.0)
    report = swarm.outputs('r1', StatusReport)[-1].status
    assert not [name for name in report.evidence_dropped if name.startswith('SHARED')]
    assert swarm.world.runtime('r1').state.keyvalue.get(SETTLED_KEY) is None
    for robot in swarm.robots:
        assert not swarm.world.runtime(robot).feature(SharedFeature).replica.used


def test_restored_old_disk_does_not_overwrite_peer_writes() -> None:
    """Writes made after restoring an old disk copy use dots that no peer has seen."""
    swarm = VirtualSwarm(3)
    user = SharedUser(swarm)
    swarm.run(1.0)
    keys = [user.put('r1', 'a', b'1')]
    swarm.run(0.5)
    copy = swarm.world.disk('r1').copy()
    keys += [user.put('r1', 'b', b'2'), user.put('r1', 'c', b'3')]
    swarm.run(0.5)
    swarm.world.crash('r1')
    swarm.world.put_back('r1', copy)
    swarm.world.start('r1')
    keys += [user.put('r1', 'd', b'4'), user.put('r1', 'e', b'5')]
    swarm.run_until(lambda: len(user.states()) == 1, 10.0, step_s=0.05)
    assert all(map(user.done, keys))
    assert user.values('r2') == {'a': b'1', 'b': b'2', 'c': b'3', 'd': b'4', 'e': b'5'}


@pytest.mark.slow
def test_restart_keeps_replica_name() -> None:
    """A reboot keeps the replica name; otherwise each boot would add a row to every counter."""
    swarm = VirtualSwarm(3)
    user = SharedUser(swarm)
    swarm.run(1.0)
    for _ in range(3):
        user.do('r1', Action.INCREMENT, 'count', amount=1)
        swarm.run(0.5)
        swarm.world.crash('r1')
        swarm.world.start('r1')
        swarm.run(5.0)
    runtime = swarm.world.runtime('r1')
    assert runtime is not None
    assert len(runtime.feature(SharedFeature).replica.state.writes_under('count')) == 1


@pytest.mark.slow
def test_increment_retried_on_another_robot_counts_once() -> None:
    """A repeated increment counts once, even across a partition."""
    swarm = VirtualSwarm(3)
    user = SharedUser(swarm)
    swarm.run(8.0)

    def ask(robot: str, request_id: str) -> None:
        operation = SharedOperation(Action.INCREMENT, 'parcels', amount=5)
        key = swarm.request(robot, SharedRequest, operation, SECOND, request_id)
        assert user.done(key)

    ask('r1', 'a')
    swarm.run(0.2)
    ask('r2', 'a')
    swarm.world.network.split([{'r1', 'r2'}, {'r3'}])
    ask('r3', 'b')
    ask('r1', 'b')
    swarm.world.network.heal()
    swarm.run(3.0)
    user.until_equal()
    assert {user.read(robot)['parcels'][0].count for robot in swarm.robots} == {10}
