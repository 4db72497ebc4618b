"""Tests of the key-value store on the real runtime with virtual time."""

from __future__ import annotations

from random import Random
from types import SimpleNamespace

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values import ledger as ledger_module
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.proposals import ID_USED, Proposals
from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.request_ids import RequestIds
from swarm_consensus.core.log.state.commands import COMMANDS, keyvalue_command
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.log_members import LogMembers
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    KeyValueResponse,
    RangeResponse,
    TransactionRequest,
    WatchAck,
    WatchBegun,
    WatchCancelled,
    WatchNotification,
    WatchRequest,
)
from swarm_consensus.features.keyvalue.protocol import watch as watch_module
from swarm_consensus.features.keyvalue.protocol.operations import (
    Delete,
    EventKind,
    Expected,
    Grant,
    KeepAlive,
    Put,
    Result,
    ResultStatus,
    Transaction,
    prefix_end,
)
from swarm_consensus.features.keyvalue.protocol.watch import WatchEnd, WatchEnded
from swarm_consensus.features.keyvalue.runtime import KeyValueRequests
from swarm_consensus.simulation.network import Faults


def done(swarm: VirtualSwarm, key: int) -> KeyValueResponse:
    """Return the response to a change, which must have arrived."""
    answer = swarm.response(key, KeyValueResponse)
    assert answer is not None
    return answer


def test_put_is_readable_on_every_robot() -> None:
    """A linearizable read at any robot returns the same versions, sorted by key."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    for robot, name in zip(swarm.robots, 'bca', strict=True):
        key = swarm.change(robot, Put(f'map/{name}', name.encode()))
        swarm.run(0.3)
        assert done(swarm, key).status is Status.DECIDED
    reads = [swarm.range(robot, 'map/', prefix_end('map/')) for robot in swarm.robots]
    swarm.run(0.3)
    answers = [swarm.response(key, RangeResponse) for key in reads]
    for answer in answers:
        assert answer is not None and answer.status is Status.DECIDED
        assert [(i.key, i.value, i.version) for i in answer.items] == [
            ('map/a', b'a', 1),
            ('map/b', b'b', 1),
            ('map/c', b'c', 1),
        ]
    assert len(set(swarm.digests().values())) == 1


def test_only_one_concurrent_compare_and_set_succeeds() -> None:
    """The requests that lose the conflict receive the current version of the key."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    keys = [
        swarm.change(robot, Put('k', robot.encode(), expected=Expected(version=0)))
        for robot in swarm.robots
    ]
    swarm.run(0.5)
    answers = [done(swarm, key) for key in keys]
    assert sorted(a.status for a in answers) == [Status.DECIDED, Status.REFUSED, Status.REFUSED]
    for answer in answers:
        assert answer.result is not None and answer.result.version == 1
        if answer.status is Status.REFUSED:
            assert answer.result.status is ResultStatus.CONFLICT
            assert 'precondition failed' in answer.reason


@pytest.mark.parametrize('robot', ['r1', 'r2', 'r3'])
def test_duplicate_request_returns_first_result_on_any_robot(robot: str) -> None:
    """A duplicate request changes nothing, even if its id was used for another request type."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    first = swarm.change('r1', Put('k', b'1'), 'mine#1')
    swarm.run(0.3)
    again = swarm.change(robot, Put('k', b'2'), 'mine#1')
    other = swarm.propose(robot, 'x', request_id='mine#1')
    swarm.run(0.3)
    assert done(swarm, again).result == done(swarm, first).result
    refused = swarm.decision_for(other)
    assert refused is not None and refused.reason == ID_USED
    read = swarm.range(robot)
    swarm.run(0.3)
    answer = swarm.response(read, RangeResponse)
    assert answer is not None and [(i.value, i.version) for i in answer.items] == [(b'1', 1)]


def test_concurrent_proposal_and_put_with_same_id_both_get_responses() -> None:
    """Of two requests with the same id, only the first is applied."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    proposal = swarm.propose('r2', 'x', request_id='same')
    change = swarm.change('r2', Put('k', b''), 'same')
    swarm.run(0.5)
    decided = swarm.decision_for(proposal)
    assert decided is not None and decided.status is Status.DECIDED
    assert done(swarm, change).reason == ID_USED


@pytest.mark.parametrize(
    ('operation', 'reason'),
    [
        (Put('k' * 257, b''), 'KeyValueCommand'),
        (Put('', b''), 'out of range'),
        (Put('k', b'v' * 40_000), 'value_bytes_max'),
        (Put('k', b'', lease=9), 'no such lease'),
        (Delete('k'), 'no such key'),
        (KeepAlive(9), 'no such lease'),
        (Grant(0), 'out of range'),
    ],
)
def test_invalid_changes_are_refused_with_reason(operation: Put, reason: str) -> None:
    """Every invalid change is refused with a reason."""
    swarm = VirtualSwarm(1)
    swarm.elect()
    key = swarm.change('r1', operation)
    swarm.run(0.3)
    answer = done(swarm, key)
    assert answer.status is Status.REFUSED and reason in answer.reason


@pytest.mark.slow
def test_writes_and_linearizable_ranges_report_no_quorum() -> None:
    """Without a quorum, a local range read still returns this robot's data."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.change('r1', Put('k', b'1'))
    swarm.run(0.5)
    swarm.world.network.split([['r1'], ['r2', 'r3']])
    swarm.run(3.0)
    change = swarm.change('r1', Put('k', b'2'), timeout=0.5)
    read = swarm.range('r1', timeout=0.5)
    local = swarm.range('r1', linearizable=False)
    zero = swarm.range('r1', timeout=0)
    swarm.run(1.0)
    assert done(swarm, change).status is Status.NO_QUORUM
    answer, stale, refused = (
        swarm.response(read, RangeResponse),
        swarm.response(local, RangeResponse),
        swarm.response(zero, RangeResponse),
    )
    assert answer is not None and answer.status is Status.NO_QUORUM
    assert stale is not None and [item.value for item in stale.items] == [b'1']
    assert refused is not None and 'greater than 0' in refused.reason


def expiry_s(swarm: VirtualSwarm, robot: str, watch: int, limit: float) -> float:
    """Run until the watch reports an expiry and return the elapsed seconds."""
    start = swarm.world.now_ns
    while not any(event.kind is EventKind.EXPIRED for event in swarm.watched(watch)):
        swarm.run(0.05)
        assert swarm.world.now_ns - start < limit * SECOND, 'the lease did not end'
    return (swarm.world.now_ns - start) / SECOND


@pytest.mark.slow
def test_lease_expires_shortly_after_ttl() -> None:
    """A lease's keys expire at every robot, and the log is idle before and after."""
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    swarm.run(2.0)
    before = swarm.status(leader).status.commit_index
    swarm.run(5.0)
    assert swarm.status(leader).status.commit_index == before
    watches = [swarm.watch(robot) for robot in swarm.robots]
    granted = swarm.change('r1', Grant(2000, lease=5))
    swarm.run(0.05)
    # Two requests in flight to the leader may be reordered.
    assert swarm.response(granted, KeyValueResponse) is not None
    swarm.change('r1', Put('here/r1', b'', lease=5))
    assert 1.9 <= expiry_s(swarm, 'r1', watches[0], 4.0) <= 3.5
    swarm.run(1.0)
    told = [[(e.kind, e.key) for e in swarm.watched(watch)] for watch in watches]
    assert told == [[(EventKind.PUT, 'here/r1'), (EventKind.EXPIRED, 'here/r1')]] * 3
    after = swarm.status(leader).status.commit_index
    swarm.run(5.0)
    assert swarm.status(leader).status.commit_index == after


@pytest.mark.slow
def test_lease_expires_only_after_keep_alives_stop() -> None:
    """A lease expires only after the keep-alives stop."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.change('r2', Grant(1000, lease=5))
    swarm.change('r2', Put('k', b'', lease=5))
    watch = swarm.watch('r2')
    for _ in range(12):
        swarm.run(0.5)
        key = swarm.change('r2', KeepAlive(5))
    swarm.run(0.1)
    assert done(swarm, key).status is Status.DECIDED
    assert 0.9 <= expiry_s(swarm, 'r2', watch, 4.0)


@pytest.mark.slow
@seeds(8)
def test_leader_changes_never_shorten_a_lease(seed: int) -> None:
    """Crashes and partitions can extend a lease, but it still expires."""
    draw = Random(seed)
    swarm = VirtualSwarm(3, seed=seed, faults=Faults(loss=0.1, delay_max_ns=30 * MILLISECOND))
    swarm.elect()
    asked_ns = swarm.world.now_ns
    # Send these sequentially: a robot's proposals may commit in any order.
    for operation in (Grant(3000, lease=5), Put('k', b'', lease=5)):
        key = swarm.change('r1', operation, timeout=5.0)
        swarm.run(0.5)
        assert done(swarm, key).status is Status.DECIDED
    for _ in range(4):
        robot = draw.choice(swarm.robots)
        if draw.random() < 0.5:
            swarm.world.crash(robot)
            swarm.run(draw.uniform(0.1, 1.5))
            swarm.world.start(robot)
        else:
            swarm.world.network.split([[robot], [r for r in swarm.robots if r != robot]])
            swarm.run(draw.uniform(0.1, 1.5))
            swarm.world.network.heal()
        swarm.run(draw.uniform(0.0, 0.3))
    swarm.run(9.0)
    watch = swarm.watch('r2')
    swarm.run(0.2)
    expired = [e.index for e in swarm.watched(watch) if e.kind is EventKind.EXPIRED]
    assert len(expired) == 1, f'seed {seed}'
    statuses = [
        (time_ns, o.status.applied_index)
        for time_ns, _, o in swarm.told
        if hasattr(o, 'status') and hasattr(o.status, 'applied_index')
    ]
    early = [t for t, index in statuses if index >= expired[0] and t - asked_ns < 3 * SECOND]
    assert not early, f'seed {seed}'


def test_watch_receives_each_event_once_from_start_index() -> None:
    """A watch also receives past events, and none after it is cancelled."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    for n in range(5):
        swarm.change('r1', Put('k', bytes([n])))
        swarm.run(0.1)
    swarm.run(0.3)
    everything, late = swarm.watch('r2'), swarm.watch('r2', from_index=0)
    (begun,) = [o for o in swarm.outputs('r2', WatchBegun) if o.key == late]
    swarm.change('r3', Delete('k'))
    swarm.run(0.3)
    swarm.change('r3', Put('other', b''))
    swarm.run(0.5)
    events = swarm.watched(everything)
    assert [e.version for e in events] == [1, 2, 3, 4, 5, 0, 1]
    assert [e.index for e in events] == sorted({e.index for e in events})
    assert swarm.watched(late) == [e for e in events if e.index >= begun.from_index]
    assert len(swarm.watched(late)) == 2
    swarm.world.put('r2', WatchCancelled(late))
    swarm.change('r1', Put('k', b''))
    swarm.run(0.5)
    assert len(swarm.watched(late)) == 2 and len(swarm.watched(everything)) == 8


def test_slow_watch_is_closed_and_compacted_start_index_is_refused(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A watch that acknowledges its events stays open while a slow one is closed."""
    monkeypatch.setattr(watch_module, 'EVENTS_MAX', 8)
    monkeypatch.setattr(watch_module, 'UNTAKEN_MAX', 3)
    swarm = VirtualSwarm(1)
    swarm.elect()
    slow, good = swarm.watch('r1'), swarm.watch('r1')
    for n in range(20):
        swarm.change('r1', Put(f'{n}', b''))
        swarm.run(0.1)
        told = [o for o in swarm.outputs('r1', WatchNotification) if o.key == good]
        swarm.world.put('r1', WatchAck(good, len(told[-1].events)))
    assert len(swarm.watched(slow)) == 3
    assert len(swarm.watched(good)) == 20
    (ended,) = swarm.outputs('r1', WatchEnded)
    assert (ended.key, ended.end) == (slow, WatchEnd.TOO_SLOW)
    swarm.world.put('r1', WatchRequest(999, '', '', 1))
    assert swarm.outputs('r1', WatchEnded)[-1].end is WatchEnd.COMPACTED


@pytest.mark.slow
@seeds(15, costly=True)
def test_retried_changes_are_applied_once_under_faults(seed: int) -> None:
    """Each change is applied once when clients retry under loss, partitions and crashes."""
    draw = Random(seed)
    faults = Faults(
        loss=draw.choice([0.0, 0.2]),
        duplication=0.2,
        delay_max_ns=draw.choice([1, 60]) * MILLISECOND,
    )
    swarm = VirtualSwarm(3, seed=seed, faults=faults)
    wanted = dict.fromkeys('abc', 6)
    finished = dict.fromkeys(wanted, 0)
    for _ in range(200):
        event = draw.random()
        robot = draw.choice(swarm.robots)
        if event < 0.1 and all(map(swarm.world.up, swarm.robots)):
            swarm.world.crash(robot)
        elif event < 0.3 and not swarm.world.up(robot):
            swarm.world.start(robot)
        elif event < 0.35:
            swarm.world.network.split([[robot], [r for r in swarm.robots if r != robot]])
        elif event < 0.5:
            swarm.world.network.heal()
        asked = {}
        for name in wanted:
            if finished[name] < wanted[name]:
                request_id = f'client {name}#{finished[name] + 1}'
                where = draw.choice(swarm.robots)
                asked[name] = swarm.change(where, Put(name, b''), request_id, timeout=0.4)
        swarm.run(draw.choice([0.2, 0.6]))
        for name, key in asked.items():
            answer = swarm.response(key, KeyValueResponse)
            if answer is not None and answer.status is Status.DECIDED:
                finished[name] += 1
                assert answer.result is not None
                assert answer.result.version == finished[name], f'seed {seed}'
        if finished == wanted:
            break
    assert finished == wanted, f'seed {seed}'
    swarm.world.network.heal()
    for robot in swarm.robots:
        if not swarm.world.up(robot):
            swarm.world.start(robot)
    swarm.run(6.0)
    reads = [swarm.range(robot) for robot in swarm.robots]
    swarm.run(1.0)
    for key in reads:
        answer = swarm.response(key, RangeResponse)
        assert answer is not None and answer.status is Status.DECIDED
        assert {item.key: item.version for item in answer.items} == wanted, f'seed {seed}'
    assert len(set(swarm.digests().values())) == 1


def test_log_read_reports_start_of_retained_history(monkeypatch: pytest.MonkeyPatch) -> None:
    """Older history is dropped, but each subject keeps its current decision."""
    monkeypatch.setattr(ledger_module, 'HISTORY_MAX', 3)
    swarm = VirtualSwarm(1)
    swarm.elect()
    for n in range(6):
        swarm.propose('r1', f'{n}', 'first' if n == 0 else 'others')
        swarm.run(0.1)
    log, subject = swarm.read('r1'), swarm.read('r1', 'first')
    swarm.run(0.1)
    read, first = (
        swarm.response(log, DecisionReadResponse),
        swarm.response(subject, DecisionReadResponse),
    )
    assert read is not None and first is not None
    assert [d.choice for d in read.decisions] == ['3', '4', '5']
    assert read.history_from <= read.decisions[0].index
    assert read.history_from == first.decisions[0].index + 3
    assert [d.choice for d in first.decisions] == ['0']


def requests_over(state: FleetState) -> tuple[KeyValueRequests, Proposals]:
    """Create the request handlers for a state, with an unconnected Raft log."""
    config = RuntimeConfig('zoo', 'r1', ('r1', 'r2'), ())
    log = Raft(RaftConfig('r1', ('r1', 'r2')), Restored(), Random(1))
    request_ids = RequestIds('r1', 1)
    proposals = Proposals(config, log, state, request_ids, str, COMMANDS)
    core = SimpleNamespace(
        config=config,
        raft=log,
        state=state,
        log_members=LogMembers(config, log),
        request_ids=request_ids,
        proposals=proposals,
    )
    return KeyValueRequests(core), proposals  # type: ignore[arg-type]


def test_snapshot_completes_included_requests_and_ends_skipped_watches() -> None:
    """Requests not in the snapshot stay pending; after a restart, watches start after it."""
    far = FleetState()
    for request_id in ('mine#1', 'other#1'):
        far.apply(far.index + 1, 1, b'', keyvalue_command(request_id, Put('k', b''), 0, 0))
    state = FleetState()
    requests, proposals = requests_over(state)
    outputs: list[Output] = []
    for key, request_id in ((1, 'mine#1'), (2, 'late#1')):
        requests.handle(KeyValueRequest(key, Put('k', b''), request_id, SECOND), 0, outputs)
    requests.handle(WatchRequest(3, '', '', 1), 0, outputs)
    requests.handle(WatchRequest(4, '', '', 3), 0, outputs)
    assert outputs == [WatchBegun(3, 1), WatchBegun(4, 3)]
    restore_state(state, encode_state(far))
    outputs.clear()
    requests.on_snapshot_installed(0, outputs)
    proposals.on_snapshot_installed(0, outputs)
    assert outputs == [
        WatchEnded(3, WatchEnd.COMPACTED, 3),
        KeyValueResponse(1, Status.DECIDED, '', Result(ResultStatus.DONE, 1, 1, 1)),
    ]
    assert proposals.has_pending
    booted, _ = requests_over(state)
    outputs.clear()
    booted.handle(WatchRequest(5, '', '', 2), 0, outputs)
    booted.handle(WatchRequest(6, '', '', 0), 0, outputs)
    assert outputs == [WatchEnded(5, WatchEnd.COMPACTED, 3), WatchBegun(6, 3)]


@pytest.mark.slow
def test_snapshot_install_restores_keys_sessions_and_leases() -> None:
    """After a snapshot install, watches end, duplicates are detected and leases expire."""
    swarm = VirtualSwarm(3, snapshot_entries=20, trailing_entries=5)
    leader = swarm.elect()
    cut = next(robot for robot in swarm.robots if robot != leader)
    watch = swarm.watch(cut)
    swarm.run(0.5)
    swarm.world.network.split([[cut], [robot for robot in swarm.robots if robot != cut]])
    for operation, request_id in ((Grant(30_000, 5), 'c#1'), (Put('k', b'1', 5), 'c#2')):
        first = swarm.change(leader, operation, request_id)
        swarm.run(0.2)
    for n in range(60):
        swarm.change(leader, Put('busy', bytes([n])))
        swarm.run(0.1)
    swarm.world.network.heal()
    swarm.run(6.0)
    assert [end.end for end in swarm.outputs(cut, WatchEnded)] == [WatchEnd.COMPACTED]
    assert swarm.watched(watch) == []
    again = swarm.change(cut, Put('k', b'2'), 'c#2')
    swarm.run(0.5)
    assert done(swarm, again).result == done(swarm, first).result
    anew = swarm.watch(cut, from_index=0)
    assert 5.0 < expiry_s(swarm, cut, anew, 30.0)
    swarm.run(1.0)
    assert [event.key for event in swarm.watched(anew)] == ['k']
    assert len(set(swarm.digests().values())) == 1


@pytest.mark.slow
def test_request_included_in_snapshot_is_not_proposed_again() -> None:
    """A change with a user-supplied id that is already in the snapshot is not proposed again."""
    swarm = VirtualSwarm(3, snapshot_entries=20, trailing_entries=5)
    leader = swarm.elect()
    cut = next(robot for robot in swarm.robots if robot != leader)
    swarm.world.network.split([[cut], [robot for robot in swarm.robots if robot != cut]])
    mine = swarm.change(cut, Put('k', b'1'), 'c#1', timeout=60.0)
    elsewhere = swarm.change(leader, Put('k', b'1'), 'c#1')
    swarm.run(0.2)
    for n in range(60):
        swarm.change(leader, Put('busy', bytes([n])))
        swarm.run(0.1)
    assert swarm.response(mine, KeyValueResponse) is None
    swarm.world.network.heal()
    for _ in range(10_000):
        if swarm.response(mine, KeyValueResponse) is None:
            swarm.run(0.001)
    assert done(swarm, mine).result == done(swarm, elsewhere).result
    runtime = swarm.world._hosts[cut].runtime
    assert runtime is not None
    assert runtime._core.raft.status().proposals == 0


@pytest.mark.slow
def test_repeated_transaction_is_applied_once_at_a_single_index() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()

    def transact(key: int) -> KeyValueResponse:
        both = Transaction((Put('a', b'1', expected=Expected(version=0)), Put('b', b'2')))
        swarm.world.put('r2', TransactionRequest(key, both, 'once', SECOND))
        swarm.run(1)
        (answer,) = [o for o in swarm.outputs('r2', KeyValueResponse) if o.key == key]
        return answer

    watch = swarm.watch('r1')
    assert transact(102).status is transact(103).status is Status.DECIDED
    events = swarm.watched(watch)
    assert [event.key for event in events] == ['a', 'b'] and len({e.index for e in events}) == 1
