"""Tests of the byte budget: urgent traffic stays fast, the rest is throttled and reported."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import permutations
from random import Random

import numpy as np
import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, policy

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.messages import AppendEntries, SnapshotChunk
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import FlowNotification, StatusReport
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.pacing.budget import least_wire_bytes
from swarm_consensus.core.radio.pieces import PieceAck
from swarm_consensus.core.radio.wire.frame import Frame, TrafficClass, direct_receiver
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.frame_reader import FrameReader
from swarm_consensus.simulation.observer import Observer

RATE = 20_000
SECOND = 1_000_000_000
LABELS = tuple(f'label_{n}' for n in range(200))


class Radio(Observer):
    """Records the time, sender, receiver, size and messages of each transmitted frame."""

    def __init__(self) -> None:
        self.frames: list[tuple[int, str, str, int]] = []
        self.messages: list[tuple[int, str, str, object]] = []
        self._reader = FrameReader()

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        """Record the sent frames."""
        for frame in frames:
            header, batch, signature = frame
            cost = least_wire_bytes(len(robot), len(header.to), len(batch), len(signature))
            found = list(self._reader.messages(frame))
            self.messages += [(now_ns, robot, *each) for each in found]
            # Acknowledgements do not count against bytes_per_second.
            if not isinstance(found[0][1], PieceAck):
                self.frames.append((now_ns, robot, direct_receiver(header), cost))

    def of(self, kind: type, to: str = '', since_ns: int = 0) -> list[object]:
        return [
            m for at_ns, _, receiver, m in self.messages
            if isinstance(m, kind) and to in ('', receiver) and at_ns >= since_ns
        ]  # fmt: skip

    def rate(self, robot: str, to: str, since_ns: int, until_ns: int) -> float:
        """Return the bytes per second that one robot sent to another in an interval."""
        sizes = [
            size for at_ns, sender, receiver, size in self.frames
            if sender == robot and receiver in ('', to) and since_ns <= at_ns < until_ns
        ]  # fmt: skip
        return sum(sizes) * SECOND / (until_ns - since_ns)


def swarm_of(robots: int, radio: Radio, seed: int = 1, **changes: object) -> VirtualSwarm:
    # With the median, every changed belief fills a packet, so that `flood` exceeds the budget.
    many = policy(
        robots,
        name='crowd',
        labels=LABELS,
        fusion='median',
        quorum=robots + 1,
        deadline_ns=100 * SECOND,
    )
    settings = {'bytes_per_second': RATE, **changes}
    return VirtualSwarm(robots, seed, policies=[policy(robots), many], observer=radio, **settings)


def swarm_with_a_robot_behind(radio: Radio) -> tuple[VirtualSwarm, str]:
    """Return a swarm, and its stopped robot, whose snapshot takes six seconds of the budget."""
    swarm = swarm_of(3, radio, snapshot_entries=20, trailing_entries=0, bytes_per_second=0)
    leader = swarm.elect()
    away = next(robot for robot in swarm.robots if robot != leader)
    swarm.world.crash(away)
    random = Random(1)
    for number in range(60):
        swarm.change(leader, Put(f'key{number}', random.randbytes(2_000)))
        swarm.run(0.02)
    for robot in swarm.robots:
        swarm.reconfigure(robot, bytes_per_second=RATE)
        if robot != away:
            swarm.world.crash(robot)
            swarm.world.start(robot)
    return swarm, away


def flood(swarm: VirtualSwarm, seconds: float, hz: float = 250.0) -> None:
    """Make every robot publish beliefs at more than ten times its budget."""
    random = Random(1)
    for step in range(max(1, int(seconds * hz))):
        for robot in swarm.robots:
            # Use realistic model output: distinct float32 values.
            values = np.float32([random.uniform(0.001, 1.0) for _ in LABELS])
            swarm.believe(robot, *values.tolist(), subject=f'crowd/{step % 50}')
        swarm.run(1.0 / hz)


def latency(swarm: VirtualSwarm, robot: str) -> float:
    """Return the latency of a proposal at a robot, in seconds of virtual time."""
    began = swarm.world.now_ns
    key = swarm.propose(robot, 'x', subject=f'load/{robot}')
    while swarm.decision_for(key) is None:
        swarm.run(0.0002)
    assert swarm.decision_for(key).status is Status.DECIDED
    return (swarm.world.now_ns - began) / SECOND


def check_counts(swarm: VirtualSwarm) -> dict[str, StatusReport]:
    """Assert that each robot's traffic counters add up and its queues are bounded."""
    reports = {robot: swarm.status(robot).status for robot in swarm.robots}
    for status in reports.values():
        for count in status.traffic:
            accounted = count.sent + count.coalesced + count.dropped + count.waiting
            assert count.offered == accounted, count
            assert count.waiting_bytes <= 60_000
    return reports


@pytest.mark.slow
def test_belief_flood_keeps_commit_latency_low() -> None:
    radio = Radio()
    swarm = swarm_of(3, radio)
    leader = swarm.elect()
    swarm.run(3)
    idle = sorted(latency(swarm, robot) for robot in swarm.robots * 10)
    flood(swarm, 3)
    begun_ns = swarm.world.now_ns
    loaded = []
    for robot in swarm.robots * 10:
        flood(swarm, 0.1)
        loaded.append(latency(swarm, robot))
    assert sorted(loaded)[15] <= 2 * idle[15] and max(loaded) <= 2 * idle[-1]
    for robot, to in permutations(swarm.robots, 2):
        # About a fifth of a follower's budget goes only to the leader.
        share_min = 0.95 if leader in (robot, to) else 0.75
        assert share_min < radio.rate(robot, to, begun_ns, swarm.world.now_ns) / RATE <= 1.05
    status = check_counts(swarm)[leader]
    beliefs = status.traffic[TrafficClass.BELIEF]
    # The pace has already replaced most of the 250 beliefs a second; the outbox replaces more.
    assert 6 * 250 > 10 * beliefs.sent and beliefs.coalesced > beliefs.sent
    assert beliefs.pressure == 1.0 and status.traffic[TrafficClass.LOG].pressure == 0.0
    assert status.bytes_per_second == RATE
    # No robot lost contact, and the leader did not change.
    assert {swarm.status(robot).status.term for robot in swarm.robots} == {status.term}
    assert all(len(swarm.status(robot).status.alive) == 3 for robot in swarm.robots)


@pytest.mark.slow
@pytest.mark.soak
def test_belief_flood_keeps_leader_failover_fast() -> None:
    def failover(loaded: bool, seed: int) -> float:
        swarm = swarm_of(3, Radio(), seed)
        leader = swarm.elect()
        swarm.run(1.5)
        if loaded:
            flood(swarm, 2)
        swarm.world.crash(leader)
        began = swarm.world.now_ns
        while swarm.leader in ('', leader):
            if loaded:
                flood(swarm, 0.02)
            else:
                swarm.run(0.02)
        return (swarm.world.now_ns - began) / SECOND

    idle = sorted(failover(False, seed) for seed in range(9))
    loaded = sorted(failover(True, seed) for seed in range(9))
    assert loaded[4] <= 1.5 * idle[4] and loaded[-1] <= 2 * idle[-1], (idle, loaded)


@pytest.mark.slow
@pytest.mark.soak
def test_producers_get_rate_limit_that_is_later_lifted() -> None:
    radio = Radio()
    swarm = swarm_of(3, radio)
    swarm.elect()
    swarm.run(2)
    assert not swarm.outputs('r1', FlowNotification)
    hz, rates = 250.0, []
    for _ in range(60):
        flood(swarm, 0.5, hz)
        told = swarm.outputs('r1', FlowNotification)
        hz = min(250.0, told[-1].belief_rate_max_hz or 250.0) if told else 250.0
        rates.append(hz)
    # A belief of 200 labels compresses to about 1 kB, so at most about 15 per second fit the
    # budget. The mean is 4.8 to 5.6, depending on the seed.
    settled = rates[20:]
    assert 4 < sum(settled) / len(settled) < 25, rates
    began_ns = swarm.world.now_ns
    swarm.run(15)
    assert swarm.outputs('r1', FlowNotification)[-1].belief_rate_max_hz == 0.0
    count = len(swarm.outputs('r1', FlowNotification))
    swarm.run(5)
    assert len(swarm.outputs('r1', FlowNotification)) == count
    assert began_ns < swarm.world.now_ns


@pytest.mark.slow
@pytest.mark.soak
def test_presence_rate_drops_under_pressure_without_false_failures() -> None:
    radio = Radio()
    swarm = swarm_of(3, radio)
    swarm.elect()
    swarm.run(2)
    begun_ns = swarm.world.now_ns
    swarm.run(4)
    calm = len(radio.of(Presence, since_ns=begun_ns))
    flood(swarm, 3)
    begun_ns = swarm.world.now_ns
    flood(swarm, 4)
    assert 0 < len(radio.of(Presence, since_ns=begun_ns)) <= 0.85 * calm
    assert all(len(swarm.status(robot).status.alive) == 3 for robot in swarm.robots)


@pytest.mark.slow
def test_proposals_over_budget_are_refused_without_retransmissions() -> None:
    radio = Radio()
    swarm = swarm_of(3, radio)
    leader = swarm.elect()
    swarm.run(2)
    keys = []
    random = Random(1)
    for step in range(200):
        for robot in swarm.robots:
            value = random.randbytes(400)
            keys.append(swarm.propose(robot, str(step), f'load/{robot}', value=value, timeout=3.0))
        swarm.run(0.05)
    swarm.run(5)
    ends = Counter(swarm.decision_for(key).status for key in keys)
    refused = [d for key in keys if (d := swarm.decision_for(key)).status is Status.REFUSED]
    assert ends[Status.DECIDED] > 200 and len(refused) > 100
    assert all(decision.reason.startswith('OVERLOADED: ') for decision in refused)
    # Almost no log entry was sent to the same robot twice.
    last_index = swarm.status(leader).status.last_index
    for follower in set(swarm.robots) - {leader}:
        entries = sum(len(m.entries) for m in radio.of(AppendEntries, follower))
        assert last_index <= entries <= 1.3 * last_index
    assert len(set(swarm.digests().values())) == 1
    check_counts(swarm)


@pytest.mark.slow
def test_snapshot_is_sent_in_small_chunks_while_log_advances() -> None:
    radio = Radio()
    swarm, away = swarm_with_a_robot_behind(radio)
    leader = swarm.elect()
    swarm.run(2)
    idle = max(latency(swarm, leader) for _ in range(10))
    swarm.world.start(away)
    begun_ns = swarm.world.now_ns
    loaded = []
    for _ in range(40):
        swarm.run(0.5)
        loaded.append(latency(swarm, leader))
    pieces = radio.of(SnapshotChunk, since_ns=begun_ns)
    assert pieces and max(len(piece.data) for piece in pieces) <= 1_000  # type: ignore[attr-defined]
    assert sorted(loaded)[20] <= 2 * idle
    size = pieces[0].size  # type: ignore[attr-defined]
    assert size > 100_000 and sum(len(p.data) for p in pieces) < 2 * size  # type: ignore[attr-defined]
    swarm.run(2)
    assert len(set(swarm.digests().values())) == 1
    check_counts(swarm)


@pytest.mark.slow
@pytest.mark.soak
def test_belief_flood_and_snapshot_share_the_budget_while_the_log_advances() -> None:
    radio = Radio()
    swarm, away = swarm_with_a_robot_behind(radio)
    leader = swarm.elect()
    swarm.world.start(away)
    flood(swarm, 3)
    begun_ns = swarm.world.now_ns
    for _ in range(10):
        flood(swarm, 0.3)
        assert latency(swarm, leader) < 0.1
    assert radio.of(SnapshotChunk, away, since_ns=begun_ns)
    assert RATE * 0.7 <= radio.rate(leader, away, begun_ns, swarm.world.now_ns) <= RATE * 1.05
    assert check_counts(swarm)[leader].traffic[TrafficClass.BELIEF].pressure == 1.0


def test_invalid_budget_settings_are_rejected() -> None:
    common = {'swarm': 's', 'robot': 'r1', 'robots': ('r1', 'r2'), 'policies': ()}
    with pytest.raises(ValueError, match=r'bytes_per_second is 2000, must be 0 .* heartbeat'):
        RuntimeConfig(**common, bytes_per_second=2_000)  # type: ignore[arg-type]
    with pytest.raises(ValueError, match='burst_bytes is 30000, must be 0 or at least'):
        RuntimeConfig(**common, bytes_per_second=RATE, burst_bytes=30_000)  # type: ignore[arg-type]
    with pytest.raises(ValueError, match='burst_bytes has no effect'):
        RuntimeConfig(**common, burst_bytes=30_000)  # type: ignore[arg-type]
    with pytest.raises(ValueError, match='must not be negative'):
        RuntimeConfig(**common, linger_ns=-1)  # type: ignore[arg-type]
    config = RuntimeConfig(**common, bytes_per_second=2_000, heartbeat_ticks=20, election_ticks=99)  # type: ignore[arg-type]
    assert config.budget_burst_bytes > config.frame_bytes_max
