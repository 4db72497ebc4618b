"""Tests that recorded, delayed and unauthorized frames start no call and prove no presence."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, holder, stranger_keys, swarm_keys
from swarm_testing.seeds import seeds
from swarm_testing.virtual_stations import StationDriver
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.raft.messages import Heartbeat
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.core.members.name_claim import NameInUse, Presence
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import STATION_INCARNATION, FrameCounters, TrafficClass
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.features.admin.stations.messages import (
    CallClosed,
    CallEnded,
    CallItem,
    CallOpened,
    CallStatus,
    OpenCall,
    RobotHeard,
)
from swarm_consensus.features.admin.stations.protocol.callee import Callee
from swarm_consensus.features.admin.stations.protocol.caller import Caller
from swarm_consensus.features.admin.stations.protocol.messages import SessionData

KEYS = swarm_keys(names(1))


def started() -> StationDriver:
    """Return one robot with keys, after a call of OPERATOR."""
    swarm = VirtualSwarm(1, stations=True, keys=KEYS)
    stations = StationDriver(swarm)
    stations.add_station(OPERATOR, KEYS[OPERATOR])
    swarm.run(0.5)
    stations.call(OPERATOR, 'r1', b'once')
    swarm.run(0.1)
    assert len(swarm.outputs('r1', CallOpened)) == 1
    return stations


class Pair:
    """A caller and a callee without a guard between them, so no replay window helps."""

    def __init__(self) -> None:
        self.now_ns = 0
        self.caller, self.callee = Caller(['r1'], 0, Random(1), 0), Callee(7, 0)
        self.requests: list[object] = []
        self.run(0.1)

    def run(self, seconds: float, data: bool = True) -> None:
        """Exchange messages; without `data`, only keep-alives reach the callee."""
        for _ in range(round(seconds * 50)):
            self.now_ns += SECOND // 50
            for _, request in self.caller.take(self.now_ns):
                self.requests.append(request)
                if data or not isinstance(request, SessionData) or request.piece is None:
                    self.callee.receive(OPERATOR, request, self.now_ns)
            for _, reply in self.callee.take(self.now_ns):
                self.caller.receive('r1', 1, reply, self.now_ns)


@pytest.mark.parametrize('after_s', [0.0, 2.0, 3.5, 600.0])
@pytest.mark.parametrize('left', [False, True])
def test_replayed_session_is_not_executed_again(after_s: float, left: bool) -> None:
    pair = Pair()
    pair.caller.open(OpenCall(1, 'r1', 5))
    pair.run(0.1)
    for _, end in pair.caller.leave() if left else ():
        pair.callee.receive(OPERATOR, end, pair.now_ns)
    now_ns = pair.now_ns + int(after_s * SECOND)
    pair.callee.take(now_ns)
    for request in pair.requests:
        pair.callee.receive(OPERATOR, request, now_ns)
    assert sum(isinstance(event, CallOpened) for event in pair.callee.events) == 1


def test_delayed_call_in_live_session_is_refused() -> None:
    pair = Pair()
    pair.caller.open(OpenCall(1, 'r1', 5))
    pair.run(10.5, data=False)
    pair.run(2)
    ended = pair.caller.events[-1]
    assert isinstance(ended, CallEnded) and ended.status is CallStatus.REFUSED
    assert (pair.callee.events, pair.callee.refused) == ([], {'LATE': 1})


@seeds(400)
def test_corrupt_chunks_affect_only_their_session(seed: int) -> None:
    random, pair = Random(seed), Pair()

    def damaged(message: object) -> object:
        if not isinstance(message, SessionData) or message.piece is None or random.random() < 0.5:
            return message
        data = bytearray(message.piece.data)
        data[random.randrange(min(len(data), 60))] = random.choice((0, 1, 2, 255))
        return replace(message, piece=replace(message.piece, data=bytes(data)))

    for call in range(6):
        pair.caller.open(OpenCall(call, 'r1', 5, bytes(random.choice((0, 9000)))))
        for event in pair.callee.events:
            pair.callee.item(CallItem(event.call, bytes(random.choice((0, 9000)))))
        for _, request in pair.caller.take(pair.now_ns):
            pair.callee.receive(OPERATOR, damaged(request), pair.now_ns)
        for _, reply in pair.callee.take(pair.now_ns):
            pair.caller.receive('r1', 1, damaged(reply), pair.now_ns)
        pair.now_ns += SECOND // 100
    pair.caller.end_session('r1', 'test', pair.now_ns)
    pair.run(0.5)
    pair.caller.open(OpenCall(9, 'r1', 5, b'fine'))
    pair.run(0.1)
    opened = pair.callee.events[-1]
    assert isinstance(opened, CallOpened) and opened.payload == b'fine'


def test_replayed_frames_open_no_call_after_robot_restart() -> None:
    stations = started()
    swarm = stations.swarm
    swarm.world.crash(OPERATOR)
    swarm.world.crash('r1')
    swarm.world.start('r1')
    swarm.run(0.1)
    stations.replay(stations.sent(OPERATOR, 'r1'), 'r1')
    swarm.run(2)
    assert len(swarm.outputs('r1', CallOpened)) == 1
    assert stations.refusals('r1')['OLD_SESSION'] >= 2


def test_delayed_frames_keep_neither_a_robot_nor_a_lease_alive() -> None:
    stations = started()
    swarm = stations.swarm
    call, local = stations.stream(OPERATOR, 'r1')
    swarm.world.network.split([['r1'], [OPERATOR]])
    swarm.frames.clear()
    swarm.run(3)
    stations.replay(stations.sent(OPERATOR, 'r1')[:3], 'r1', period_s=1.0)
    assert [closed.call for closed in swarm.outputs('r1', CallClosed)] == [local]
    assert stations.contacts(OPERATOR) == {'r1': 'it does not answer'}
    ended = stations.ended(call)
    assert ended is not None and ended.status is CallStatus.INTERRUPTED


def test_new_station_ignores_replayed_robot_frames() -> None:
    stations = started()
    swarm = stations.swarm
    swarm.world.crash('r1')
    stations.add_station(OPERATOR, KEYS[OPERATOR], place='later')
    stations.replay(stations.sent('r1', OPERATOR), 'later')
    assert not swarm.outputs('later', RobotHeard)


@pytest.mark.slow
def test_concurrent_and_successive_processes_can_share_one_station_key() -> None:
    stations = started()
    swarm = stations.swarm
    for number in range(30):
        stations.add_station(OPERATOR, KEYS[OPERATOR], place='command')
        swarm.run(0.05)
        calls = {p: stations.call(p, 'r1', f'{p}{number}'.encode()) for p in ('command', OPERATOR)}
        swarm.run(0.05)
        for place, call in calls.items():
            assert stations.items(call) == [f'{place}{number}'.encode()]
        swarm.world.leave('command')


@pytest.mark.parametrize(
    ('name', 'keys', 'counter', 'logged', 'reported'),
    [
        ('eve', stranger_keys('eve', KEYS['r1']), 'UNKNOWN_KEY', 'is not admitted', ''),
        ('eve', None, 'UNKNOWN_KEY', 'is not admitted', ''),
        (OPERATOR, stranger_keys(OPERATOR, KEYS['r1'], 1), 'WRONG_KEY', 'not signed with', ''),
        (
            OPERATOR,
            replace(stranger_keys(OPERATOR, KEYS['r1'], 1), members=(holder('r1', number=1),)),
            'WRONG_KEY',
            'not signed with',
            'have different keys',
        ),
    ],
)
def test_invalid_key_is_reported_on_robot_and_station(
    name: str, keys: Keys | None, counter: str, logged: str, reported: str
) -> None:
    swarm = VirtualSwarm(1, stations=True, keys=KEYS)
    stations = StationDriver(swarm)
    stations.add_station(name, keys)
    swarm.run(9)
    (notice,) = (each.text for each in swarm.outputs('r1', Notice) if 'station' in each.text)
    assert logged in notice and name in notice
    assert (reported or logged) in stations.contacts(name)['r1']
    assert stations.refusals('r1').keys() == {counter}
    assert len(stations.sent('r1', name)) <= 2 + 2 * 9 < len(stations.sent(name, 'r1'))


def test_station_reports_swarm_name_mismatch() -> None:
    swarm = VirtualSwarm(2, stations=True)
    stations = StationDriver(swarm)
    stations.add_station(OPERATOR, swarm='circus')
    swarm.run(10)
    assert 'not named "circus"' in stations.contacts(OPERATOR)['r1']


def test_key_revocation_closes_only_that_keys_calls_immediately() -> None:
    stations = started()
    swarm = stations.swarm
    stations.add_station(OBSERVER, KEYS[OBSERVER])
    (_, local), (other, _) = stations.stream(OPERATOR, 'r1'), stations.stream(OBSERVER, 'r1')
    runtime = swarm.world.runtime('r1')
    assert runtime is not None and runtime.keyring is not None
    runtime.keyring.update(runtime.keyring.holders.values(), {holder(OPERATOR).key: OPERATOR})
    swarm.world.put('r1', CallItem(local, b'secret'))
    reason = 'the key of "olga" was revoked'
    assert swarm.outputs('r1', CallClosed) == [CallClosed(local, reason)]
    swarm.run(15)
    assert stations.contacts(OPERATOR) == {'r1': reason} and stations.ended(other) is None
    assert not any(b'secret' in frame.batch for frame in stations.sent('r1', OPERATOR))


@pytest.mark.parametrize('keyed', [False, True])
def test_robot_protocol_messages_from_station_are_dropped_and_counted(keyed: bool) -> None:
    swarm = VirtualSwarm(1, stations=True, keys=KEYS if keyed else None, open_membership=True)
    stations = StationDriver(swarm)
    swarm.run(3)
    before = swarm.status('r1').status
    signer = KEYS[OPERATOR].signer() if keyed else None
    framer = Framer(OPERATOR, swarm_hash('zoo'), STATION_INCARNATION, 5, signer, FrameCounters())
    messages = [Presence(False), Heartbeat(99, OPERATOR, 0, 1), NameInUse('r1', 1, 0)]
    stations.replay(
        [framer.frame(TrafficClass.ELECTION, '', MESSAGES.encode_batch(messages))], 'r1'
    )
    swarm.run(2)
    after = swarm.status('r1').status
    assert stations.refusals('r1') == {'NOT_A_CALL': 3}
    assert (after.term, after.alive, after.peers) == (before.term, ('r1',), ())


def test_a_station_cannot_have_the_name_of_a_robot() -> None:
    with pytest.raises(ValueError, match='"r1" is a robot'):
        StationDriver(VirtualSwarm(1, stations=True)).add_station('r1', place='laptop')
