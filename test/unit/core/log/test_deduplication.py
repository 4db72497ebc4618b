"""A client's request id is applied once, within the limits of docs/request-ids.md."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.state import deduplication, seen_ids, sessions
from swarm_consensus.core.log.state.commands import keyvalue_command
from swarm_consensus.core.log.state.replicated import FORMAT_KEY
from swarm_consensus.core.log.state.seen_ids import SeenIds, position_of
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put, ResultStatus

UUID = '9f1c2d3e4b5a46978877665544332211'


class Log:
    """A replicated state that applies puts as a robot proposes them."""

    def __init__(self, format_=18):
        self.state = FleetState()
        self._sessions = set()
        self.upgrade(format_)

    def upgrade(self, format_):
        put = Put(FORMAT_KEY, str(format_).encode())
        self.apply(keyvalue_command(f'r1:1#{format_}', put, 1, self.state.index))

    def command(self, request_id):
        # Before format 18, `acked` opened a session that did not begin with number 1.
        name, number = sessions.parse_request_id(request_id)
        opens = self.state.format < 18 and number > 1 and name not in self._sessions
        acked = int(opens and not self.state.image().core.evicted_index)
        self._sessions.add(name)
        return keyvalue_command(request_id, Put('k', b''), acked, self.state.index)

    def apply(self, command):
        applied = self.state.apply(self.state.index + 1, 1, b'', command)
        if applied.outcome.status is ResultStatus.SESSION_EXPIRED:
            return 'expired'
        return 'applied' if applied.fresh else 'repeated'

    def put(self, request_id):
        return self.apply(self.command(request_id))

    def restart(self):
        data = encode_state(self.state)
        self.state = FleetState()
        restore_state(self.state, data)
        assert encode_state(self.state) == data


@pytest.mark.slow
@pytest.mark.parametrize(('mark', 'uuid_is'), [('~', 'repeated'), ('', 'expired')])
def test_ordinary_calls_do_not_evict_named_ids(mark, uuid_is):
    """Released clients do not mark their ids, so those share a class with a program's UUIDs."""
    log = Log()
    ordinary = [f'{mark}{2**100 + n:032x}' for n in range(10_500)]
    assert {log.put(each) for each in ('dispatcher#1', 'plain', UUID, *ordinary)} == {'applied'}
    log.restart()
    assert [log.put(each) for each in ('dispatcher#1', 'plain')] == ['repeated', 'repeated']
    assert log.put(UUID) == uuid_is
    assert [log.put(ordinary[n]) for n in (0, -1)] == ['expired', 'repeated']


@pytest.mark.slow
def test_duplicate_is_refused_after_its_outcome_is_evicted():
    log = Log()
    ids = [f'session {n}#1' for n in range(12_000)]
    assert {log.put(each) for each in ids} == {'applied'}
    log.restart()
    assert [log.put(each) for each in ids] == ['expired'] * 2_000 + ['repeated'] * 10_000
    assert log.state.is_duplicate(ids[0]) and not log.state.is_duplicate('session 0#2')
    assert [log.put('session 0#2'), log.put(ids[0])] == ['applied', 'expired']


def test_sequence_numbers_may_start_anywhere_and_arrive_in_any_order(monkeypatch):
    monkeypatch.setattr(deduplication, 'CACHED_MAX', 3)
    log = Log()
    numbers = [*Random(1).sample(range(1, 400), 300), 10**17, 1017]
    assert {log.put(f'shop#{n}') for n in numbers} == {'applied'}
    for n in range(1, 400):
        assert (log.put(f'shop#{n}') == 'applied') == (n not in numbers)


def test_cached_outcomes_are_bounded_in_bytes(monkeypatch):
    monkeypatch.setattr(deduplication, 'CACHED_BYTES_MAX', 250)
    log = Log()
    for each in 'abc':
        log.put(each)
    assert [log.put(each) for each in 'abc'] == ['expired', 'repeated', 'repeated']


@pytest.mark.slow
@pytest.mark.parametrize(
    ('form', 'promised'), [('s{}', 200_000), ('{:030x}00', 50_000), ('~{:030x}00', 25_000)]
)
def test_seen_ids_are_bounded_keep_recent_ids_and_accept_new_ones(form, promised):
    seen = SeenIds()
    positions = [position_of(form.format(n)) for n in range(promised * 3 // 2)]
    for each in positions:
        assert each not in seen
        seen.add(each)
    assert all(each in seen for each in positions[-promised:][:5_000])
    assert positions[0] not in seen
    assert sum(len(groups) for *_, groups in seen.rows()) <= promised * 21


def test_id_groups_are_evicted_least_recently_used_first(monkeypatch):
    monkeypatch.setattr(seen_ids, 'BUCKETS', (1, 1, 1))
    monkeypatch.setattr(seen_ids, 'BUCKET_GROUPS_MAX', 2)
    seen, ids = SeenIds(), ('a#1', 'b#1', 'a#2', 'c#1')
    for each in ids:
        seen.add(position_of(each))
    assert [position_of(each) in seen for each in ids] == [True, False, True, True]


@pytest.mark.parametrize(
    'rows',
    [[(3, 0, b'')], [(0, 256, b'')], [(0, 0, b'x')], [(0, 0, bytes(16_400))], [(0, 0, b'')] * 2],
)
def test_invalid_buckets_are_rejected(rows):
    with pytest.raises(ImageError):
        SeenIds(rows)


def test_request_ids_stay_known_after_format_upgrade(monkeypatch):
    monkeypatch.setattr(sessions, 'SESSION_OUTCOMES_MAX', 4)
    log = Log(17)
    ids = ['plain', UUID, 'pc:1#1', 'shop#1017', *(f'long#{n}' for n in range(1, 6))]
    assert {log.put(each) for each in ids} == {'applied'}
    assert encode_state(log.state)[4] == 2
    log.restart()
    log.upgrade(18)
    for _ in range(2):
        assert [log.put(each) for each in ids] == (
            ['repeated'] * 4 + ['expired'] * 2 + ['repeated'] * 3
        )
        log.restart()
    assert [log.put(each) for each in ('long#6', 'pc:1#2', 'shop#3')] == ['applied'] * 3


def test_old_format_accepts_any_first_sequence_until_a_session_is_evicted(monkeypatch):
    monkeypatch.setattr(sessions, 'SESSIONS_MAX', 2)
    log = Log(17)
    delayed = log.command('shop#1017')
    assert [log.apply(delayed), log.put('a'), log.put('b')] == ['applied'] * 3
    assert [log.apply(delayed), log.put('shop#1017')] == ['expired'] * 2
    log.upgrade(18)
    assert log.apply(delayed) == 'expired'


@seeds(20)
def test_no_id_is_applied_twice_across_the_upgrade_and_restarts(seed, monkeypatch):
    monkeypatch.setattr(deduplication, 'CACHED_MAX', 5)
    draw, log, twin = Random(seed), Log(17), Log(17)
    commands, applied = [], set()
    for step in range(400):
        if step == 60:
            log.upgrade(18)
            twin.upgrade(18)
        n = draw.randint(1, 150)
        commands.append(log.command(draw.choice([f'a#{n}', f'b{n}', f'{n:032x}', f'~{n:032x}'])))
        for command in (commands[-1], draw.choice(commands)):
            result = log.apply(command)
            assert twin.apply(command) == result
            assert (result == 'applied') == (command.request_id not in applied), (seed, step)
            applied.add(command.request_id)
        if draw.random() < 0.05:
            log.restart()
    assert encode_state(log.state) == encode_state(twin.state)


@pytest.mark.slow
def test_a_swarm_refuses_an_expired_duplicate_at_any_robot(monkeypatch):
    monkeypatch.setattr(sessions, 'SESSIONS_MAX', 10)
    monkeypatch.setattr(deduplication, 'CACHED_MAX', 10)
    swarm = VirtualSwarm(3, snapshot_entries=10)
    swarm.elect()
    swarm.run(3.0)

    def put(robot, value, request_id):
        key = swarm.change(robot, Put('gate', value), request_id)
        swarm.run(0.3)
        return swarm.response(key, KeyValueResponse)

    assert put('r1', b'open', 'dispatcher#1017').status is Status.DECIDED
    swarm.world.crash('r2')
    swarm.run(3.0)
    for n in range(30):
        assert put('r1', b'closed', f'other {n}#7').status is Status.DECIDED
    swarm.world.start('r2')
    swarm.world.crash('r3')
    swarm.world.start('r3')
    swarm.run(5.0)
    for robot in swarm.robots:
        again = put(robot, b'open', 'dispatcher#1017')
        assert (again.status, again.reason) == (Status.REFUSED, EXPIRED)
    proposal, read = swarm.propose('r2', 'x', request_id='other 0#7'), swarm.range('r2', 'gate')
    swarm.run(0.5)
    assert swarm.decision_for(proposal).reason == EXPIRED
    assert swarm.response(read, RangeResponse).items[0].value == b'closed'
    assert len(set(swarm.digests().values())) == 1
