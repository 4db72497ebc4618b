"""Tests of calls between stations and robots, on virtual time."""

from __future__ import annotations

from collections import Counter
from functools import partial
from random import Random
from typing import Any

import pytest
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, swarm_keys
from swarm_testing.seeds import seeds
from swarm_testing.virtual_stations import ECHO, STREAM, StationDriver
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.base.calls import ITEM_BYTES_MAX
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import ProposeResponse
from swarm_consensus.core.radio.pacing.budget import least_wire_bytes
from swarm_consensus.features.admin.stations.messages import (
    AbandonCall,
    CallClosed,
    CallEnded,
    CallItem,
    CallOpened,
    CallStatus,
    EndCall,
    ItemArrived,
    RobotHeard,
    RobotLost,
)
from swarm_consensus.features.admin.stations.protocol.calls import CALL_BOUNDS
from swarm_consensus.simulation.network import Faults

KEYS = swarm_keys(names(3))
OK, REFUSED, UNAVAILABLE, INTERRUPTED = CallStatus


def started(robots: int = 1, **settings: Any) -> StationDriver:
    """Return a swarm without keys that the station OPERATOR has heard."""
    swarm = VirtualSwarm(robots, stations=True, **settings)
    stations = StationDriver(swarm)
    stations.add_station(OPERATOR)
    swarm.run(1.0)
    return stations


def time_of(swarm: VirtualSwarm, kind: type, **fields: object) -> int:
    """Return when the first matching output appeared."""
    return next(
        at_ns
        for at_ns, _, output in swarm.told
        if isinstance(output, kind) and all(getattr(output, k) == v for k, v in fields.items())
    )


@pytest.mark.parametrize('keyed', [False, True])
def test_call_works_without_quorum(keyed: bool) -> None:
    swarm = VirtualSwarm(3, stations=True, keys=KEYS if keyed else None)
    stations = StationDriver(swarm)
    swarm.world.crash('r2')
    swarm.world.crash('r3')
    stations.add_station(OPERATOR, KEYS[OPERATOR] if keyed else None)
    swarm.run(0.3)
    calls = [stations.call(OPERATOR, robot, b'hi') for robot in ('r1', 'r2', 'r9')]
    swarm.run(5)
    assert (stations.items(calls[0]), stations.ended(calls[0])) == (
        [b'hi'],
        CallEnded(calls[0], OK),
    )
    assert [stations.ended(call) for call in calls[1:]] == [
        CallEnded(calls[1], UNAVAILABLE, 'r2 is unavailable: it does not answer'),
        CallEnded(calls[2], UNAVAILABLE, 'r9 is unavailable: it is not in the swarm'),
    ]
    assert [(o.station, o.endpoint) for o in swarm.outputs('r1', CallOpened)] == [(OPERATOR, ECHO)]
    assert stations.contacts(OPERATOR) == {
        'r1': '',
        **dict.fromkeys(names(3)[1:], 'it does not answer'),
    }
    status = swarm.status('r1').status
    assert (status.has_quorum, status.alive) == (False, ('r1',))


@pytest.mark.slow
@seeds(6, groups=3, soak=4, costly=True)
def test_under_faults_a_call_runs_at_most_once_and_streams_have_no_gap(seed: int) -> None:
    random = Random(seed)
    faults = Faults(random.choice((0.0, 0.1, 0.3)), 0.2, MILLISECOND, 40 * MILLISECOND)
    swarm = VirtualSwarm(
        2, seed, faults, stations=True, bytes_per_second=random.choice((0, 100_000))
    )
    stations = StationDriver(swarm)
    world, places = swarm.world, ('a', 'b')
    for place in places:
        stations.add_station(OPERATOR, place=place)
    payloads: dict[int, bytes] = {}
    cancelled: set[int] = set()
    streamed: Counter[int] = Counter()
    for number in range(200):
        place, robot, roll = random.choice(places), random.choice(swarm.robots), random.random()
        if roll < 0.01:
            world.crash(robot)
            world.start(robot)
        elif roll < 0.02:
            world.network.cut_one_way(*random.sample((place, robot), 2))
            world.at(world.now_ns + random.randrange(8 * SECOND), world.network.mend)
        elif roll < 0.03:
            world.network.clog(place, robot, world.now_ns + random.randrange(8 * SECOND))
        payload = b'%d/' % number + random.randbytes(random.choice((0, 10, 1000, 9000)))
        endpoint = STREAM if random.random() < 0.05 else ECHO
        call = stations.call(place, robot, payload, endpoint, urgent=random.random() < 0.2)
        payloads[call] = payload
        if endpoint == ECHO and random.random() < 0.1:
            cancelled.add(call)
            cancel = partial(world.put, place, AbandonCall(call))
            world.at(world.now_ns + random.randrange(50 * MILLISECOND), cancel)
        for opened in swarm.outputs(robot, CallOpened):
            if opened.endpoint == STREAM:
                world.put(robot, CallItem(opened.call, b'%d' % streamed[opened.call]))
                streamed[opened.call] += 1
        swarm.run(0.08)
    world.network.heal()
    world.network.faults = Faults()
    swarm.run(15)
    for robot in swarm.robots:
        for opened in swarm.outputs(robot, CallOpened):
            world.put(robot, EndCall(opened.call))
    swarm.run(1)

    all_opened = [o for robot in swarm.robots for o in swarm.outputs(robot, CallOpened)]
    opened_by_payload = {each.payload: each for each in all_opened}
    assert len(opened_by_payload) == len(all_opened)
    assert opened_by_payload.keys() <= set(payloads.values())
    statuses: Counter[CallStatus] = Counter()
    for call, payload in payloads.items():
        ended, items = stations.ended(call), stations.items(call)
        assert ended is not None or call in cancelled
        if payload not in opened_by_payload:
            assert not items and (ended is None or ended.status is not OK)
            continue
        opened = opened_by_payload[payload]
        stream = [b'%d' % number for number in range(streamed[opened.call])]
        expected = [payload] if opened.endpoint == ECHO else stream
        assert items == expected[: len(items)]
        if ended is not None:
            statuses[ended.status] += 1
            assert ended.status is INTERRUPTED or (ended.status, items) == (OK, expected)
    assert statuses[OK] >= 10
    assert [stations.contacts(place) for place in places] == [{'r1': '', 'r2': ''}] * 2


@pytest.mark.slow
def test_large_call_over_lossy_link_does_not_block_small_calls() -> None:
    stations = started(faults=Faults(0.03, 0.01, MILLISECOND, 2 * MILLISECOND))
    swarm = stations.swarm
    payload = Random(1).randbytes(2 << 20)
    large = stations.call(OPERATOR, 'r1', payload)
    for number in range(40):
        small = stations.call(OPERATOR, 'r1', b'?', urgent=bool(number % 2))
        swarm.run(0.25)
        assert stations.ended(small) == CallEnded(small, OK)
        assert number > 4 or stations.ended(large) is None
    assert (stations.items(large), stations.ended(large)) == ([payload], CallEnded(large, OK))


@pytest.mark.slow
@pytest.mark.parametrize('budget', ['bytes_per_second', 'radio_bytes_per_second'])
def test_images_use_spare_bandwidth_and_delay_no_stop_or_commit(budget: str) -> None:
    stations = started(3, **{budget: 60_000})
    swarm = stations.swarm
    leader = swarm.elect()
    call, local = stations.stream(OPERATOR, leader)
    first, image = len(swarm.frames), Random(1).randbytes(100_000)
    for number in range(100):
        swarm.world.put(leader, CallItem(local, bytes((number,)) + image, 'image'))
        swarm.run(0.1)
        if number % 10 == 9:
            now_ns = swarm.world.now_ns
            stop, key = stations.call(OPERATOR, leader, urgent=True), swarm.propose(leader, 'x')
            swarm.run(0.05)
            assert time_of(swarm, CallEnded, call=stop, status=OK) - now_ns < 5 * MILLISECOND
            assert time_of(swarm, ProposeResponse, key=key) - now_ns < 5 * MILLISECOND
    sent = [frame for _, place, frame in swarm.frames[first:] if place == leader]
    sent_bytes = sum(least_wire_bytes(2, 2, len(frame.batch), 0) for frame in sent)
    assert 300_000 < sent_bytes < 60_000 * 11.5
    swarm.run(8)
    numbers = [item[0] for item in stations.items(call)]
    assert numbers == sorted(numbers) and numbers[-1] == 99 and len(numbers) < 12
    assert all(item[1:] == image for item in stations.items(call))


@pytest.mark.slow
def test_stream_over_backlog_limit_is_closed_without_affecting_others() -> None:
    stations = started()
    swarm = stations.swarm
    (call, local), (other, other_local) = (
        stations.stream(OPERATOR, 'r1'),
        stations.stream(OPERATOR, 'r1'),
    )
    swarm.world.put('r1', CallItem(local, b'first'))
    for _ in range(39):
        swarm.world.put('r1', CallItem(local, bytes(1 << 20)))
    swarm.world.put('r1', CallItem(other_local, bytes(1 << 20)))
    swarm.run(2)
    reason = f'more than {40 << 20} bytes of items wait for this station'
    assert (stations.items(call), stations.ended(call)) == (
        [b'first'],
        CallEnded(call, INTERRUPTED, reason),
    )
    assert swarm.outputs('r1', CallClosed) == [CallClosed(local, reason)]
    assert (stations.items(other), stations.ended(other)) == ([bytes(1 << 20)], None)
    swarm.world.put('r1', CallItem(other_local, bytes(ITEM_BYTES_MAX + 1)))
    swarm.run(2)
    ended = stations.ended(other)
    assert ended is not None and ended.status is INTERRUPTED and 'at most' in ended.reason
    assert stations.refusals('r1') == {'BACKLOG': 1, 'OVERSIZE': 1}


def test_calls_over_limit_are_refused_but_urgent_call_is_accepted() -> None:
    stations = started()
    swarm = stations.swarm
    bounds = CALL_BOUNDS[False]
    stations.add_station(OBSERVER)
    calls = [stations.call(OPERATOR, 'r1', endpoint=STREAM) for _ in range(500)]
    stop = stations.call(OPERATOR, 'r1', urgent=True)
    large = stations.call(OPERATOR, 'r1', bytes(1 << 17), urgent=True)
    swarm.run(0.1)
    other = stations.call(OBSERVER, 'r1')
    swarm.run(2)
    assert len(swarm.outputs('r1', CallOpened)) == bounds.calls_max + 2
    ends = Counter((e.status, e.reason) for e in map(stations.ended, calls) if e is not None)
    counters = stations.refusals('r1')
    assert ends == {
        (REFUSED, 'a station may have 256 open calls'): counters['TOO_MANY_CALLS'],
        (REFUSED, 'a station may open 200 calls a second'): counters['CALL_RATE'],
    }
    assert ends.total() == 500 - bounds.calls_max
    assert [e and e.status for e in map(stations.ended, (stop, other, large))] == [OK, OK, REFUSED]


def test_urgent_call_evicts_oldest_unanswered_call() -> None:
    stations = started()
    swarm = stations.swarm
    calls = []
    for _ in range(CALL_BOUNDS[True].calls_max):
        calls.append(stations.call(OPERATOR, 'r1', endpoint=STREAM, urgent=True))
        swarm.run(0.1)
    swarm.world.put('r1', CallItem(swarm.outputs('r1', CallOpened)[0].call, b'state'))
    stop = stations.call(OPERATOR, 'r1', urgent=True)
    swarm.run(0.1)
    assert swarm.outputs(OPERATOR, CallEnded) == [
        CallEnded(calls[1], INTERRUPTED, 'a station may have 32 open urgent calls'),
        CallEnded(stop, OK),
    ]


@pytest.mark.slow
def test_station_and_process_counts_are_bounded() -> None:
    swarm = VirtualSwarm(1, stations=True)
    stations = StationDriver(swarm)
    places = [(OPERATOR, f'p{n}') for n in range(9)] + [(f's{n}', f's{n}') for n in range(16)]
    for name, place in places:
        stations.add_station(name, place=place)
        swarm.run(0.3)
    contacts = {place: stations.contacts(place)['r1'] for _, place in places}
    assert {place: reason for place, reason in contacts.items() if reason} == {
        'p8': 'the robot already serves 8 processes with the name "olga"',
        's15': 'the robot already serves 16 other stations',
    }
    swarm.world.leave('p0')
    swarm.world.leave('s0')
    swarm.run(5)
    assert stations.contacts('p8') == stations.contacts('s15') == {'r1': ''}


@pytest.mark.parametrize(('how', 'seconds'), [('leave', 0.01), ('crash', 6.0)])
def test_station_loss_closes_its_streams_and_stops_traffic(how: str, seconds: float) -> None:
    stations = started()
    swarm = stations.swarm
    _, local = stations.stream(OPERATOR, 'r1')
    swarm.run(20)
    assert not swarm.outputs('r1', CallClosed)
    getattr(swarm.world, how)(OPERATOR)
    swarm.run(seconds)
    assert [closed.call for closed in swarm.outputs('r1', CallClosed)] == [local]
    before = len(stations.sent('r1', OPERATOR))
    swarm.world.put('r1', CallItem(local, b'late'))
    swarm.run(10)
    assert len(stations.sent('r1', OPERATOR)) == before


def test_cancel_closes_call_on_robot_and_stops_delivery_to_station() -> None:
    stations = started()
    swarm = stations.swarm
    call, local = stations.stream(OPERATOR, 'r1')
    swarm.world.put('r1', CallItem(local, bytes(1 << 20)))
    swarm.run(0.05)
    swarm.world.put(OPERATOR, AbandonCall(call))
    swarm.run(2)
    assert swarm.outputs('r1', CallClosed) == [
        CallClosed(local, 'the station has cancelled the call')
    ]
    assert not swarm.outputs(OPERATOR, ItemArrived) and stations.ended(call) is None


def test_robot_restart_interrupts_calls_and_reports_loss_and_reconnect() -> None:
    stations = started()
    swarm = stations.swarm
    call, local = stations.stream(OPERATOR, 'r1')
    swarm.world.crash('r1')
    swarm.world.start('r1')
    swarm.run(1.5)
    assert [output for _, place, output in swarm.told if place == OPERATOR] == [
        RobotHeard('r1', 1),
        CallEnded(call, INTERRUPTED, 'contact with r1 has ended: the robot has restarted'),
        RobotLost('r1', 'the robot has restarted'),
        RobotHeard('r1', 2),
    ]
    assert stations.stream(OPERATOR, 'r1')[1] != local


def test_loss_of_all_large_frames_ends_call_with_mtu_hint() -> None:
    stations = started()
    swarm = stations.swarm
    swarm.world.network.mtus['r1'] = 600
    call = stations.call(OPERATOR, 'r1', bytes(5000))
    swarm.run(20)
    ended = stations.ended(call)
    assert ended is not None and ended.status is INTERRUPTED and 'MTU' in ended.reason


@pytest.mark.slow
def test_station_discovers_guest_and_removes_it_after_departure() -> None:
    swarm = VirtualSwarm(3, stations=True, open_membership=True)
    stations = StationDriver(swarm)
    stations.add_station(OPERATOR, robots=('r1',), guests_max=1)
    swarm.world.crash('r3')
    swarm.run(1)
    assert swarm.outputs(OPERATOR, RobotHeard) == [RobotHeard('r1', 1), RobotHeard('r2', 1, True)]
    assert OPERATOR not in {peer.robot for peer in swarm.status('r1').status.peers}
    swarm.world.crash('r2')
    swarm.world.start('r3')
    swarm.run(22)
    assert stations.contacts(OPERATOR) == {'r1': '', 'r2': 'it does not answer', 'r3': ''}


@pytest.mark.slow
def test_idle_station_exchanges_one_small_frame_per_second() -> None:
    stations = started(6, crowd=True)
    swarm = stations.swarm
    swarm.frames.clear()
    swarm.run(10)
    for robot in swarm.robots:
        for frames in (stations.sent(robot, OPERATOR), stations.sent(OPERATOR, robot)):
            assert 9 <= len(frames) <= 11 and max(len(frame.batch) for frame in frames) < 60
    assert all(frame.header.to for _, place, frame in swarm.frames if place == OPERATOR)
