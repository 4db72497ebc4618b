"""Tests of membership in the full runtime: crashes, departures, guests and stalls."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

import pytest
from swarm_testing.virtual_swarm import LABELS, VirtualSwarm, policy

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values.types import Gossip, Level, Status
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Notice, StatusReport
from swarm_consensus.core.members.messages import MemberChanged
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.members.protocol.effects import News
from swarm_consensus.core.members.protocol.messages import MESSAGE_TYPES, Digest, MemberState, Roll
from swarm_consensus.core.members.runtime.membership_service import swim_config
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observer

GUEST = 'scout'


def told(swarm: VirtualSwarm, robot: str, news: News) -> list[str]:
    return [each.robot for each in swarm.outputs(robot, MemberChanged) if each.news is news]


def states(swarm: VirtualSwarm, robot: str) -> dict[str, MemberState | None]:
    return {peer.robot: peer.state for peer in swarm.status(robot).status.peers}


def open_swarm(**changes: object) -> VirtualSwarm:
    policies = [policy(3, name='weather', level=Level.FUSED, quorum=1), policy(3)]
    return VirtualSwarm(3, policies=policies, open_membership=True, **changes)


def join(swarm: VirtualSwarm, **changes: object) -> None:
    config = RuntimeConfig(
        swarm='zoo',
        robot=GUEST,
        robots=swarm.robots,
        policies=(policy(3, name='weather', level=Level.FUSED, quorum=1), policy(3)),
        name_probe_ns=0,
        open_membership=True,
    )
    swarm.world.add(replace(config, **changes))  # type: ignore[arg-type]


@pytest.mark.slow
def test_crashed_robot_is_suspected_then_declared_dead() -> None:
    swarm = VirtualSwarm(5)
    swarm.elect()
    swarm.run(2.0)
    assert all(swarm.status(r).status.alive == swarm.robots for r in swarm.robots)
    swarm.world.crash('r2')
    swarm.run(3.0)
    others = [r for r in swarm.robots if r != 'r2']
    assert all('r2' not in swarm.status(r).status.alive for r in others)
    swarm.run(3.0)
    assert all(states(swarm, r)['r2'] is MemberState.DEAD for r in others)
    assert all(told(swarm, r, News.DIED) == ['r2'] for r in others)
    swarm.world.start('r2')
    swarm.run(1.0)
    assert all(told(swarm, r, News.RETURNED) == ['r2'] for r in others)
    assert all(swarm.status(r).status.alive == swarm.robots for r in swarm.robots)


@pytest.mark.slow
def test_leaving_robot_is_marked_left_and_never_dead() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.run(1.0)
    swarm.world.leave('r3')
    swarm.run(0.1)
    for robot in ('r1', 'r2'):
        assert states(swarm, robot)['r3'] is MemberState.LEFT
        assert swarm.status(robot).status.alive == ('r1', 'r2')
    swarm.run(20.0)
    assert not told(swarm, 'r1', News.DIED)
    assert 'r3 has left' in [notice.text for notice in swarm.outputs('r1', Notice)]
    assert not any('not heard' in notice.text for notice in swarm.outputs('r1', Notice))


class SwarmObserver(Observer):
    """Counts transmitted messages by type."""

    def __init__(self) -> None:
        self.kinds: Counter[type] = Counter()

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        for frame in frames:
            self.kinds.update(type(message) for message in MESSAGES.decode_batch(frame.batch))


@pytest.mark.slow
def test_an_idle_swarm_sends_no_probes() -> None:
    """No probes are needed while all robots receive the presence messages."""
    ears = SwarmObserver()
    swarm = VirtualSwarm(5, observer=ears)
    swarm.elect()
    swarm.run(5.0)
    ears.kinds.clear()
    swarm.run(60.0)
    kinds = {kind: ears.kinds[kind] for kind in MESSAGE_TYPES}
    # The only membership traffic is a hash comparison twice a minute.
    assert kinds.pop(Digest) == kinds.pop(Roll) <= 5 * 5
    assert not any(kinds.values()), kinds
    assert ears.kinds[Presence] >= 5 * 2 * 59


@pytest.mark.slow
def test_isolated_robot_detects_isolation_without_declaring_peers_dead() -> None:
    swarm = VirtualSwarm(5)
    swarm.elect()
    swarm.run(2.0)
    swarm.world.network.split([['r1'], ['r2', 'r3', 'r4', 'r5']])
    swarm.run(2.6)
    assert swarm.status('r1').status.alive == ('r1',)
    # r1 may be the isolated robot, so it does not declare the others dead yet.
    assert set(states(swarm, 'r1').values()) == {MemberState.SUSPECT}
    swarm.run(3.0)
    assert states(swarm, 'r2')['r1'] is MemberState.DEAD
    swarm.world.network.heal()
    swarm.run(2.0)
    assert all(set(states(swarm, r).values()) == {MemberState.ALIVE} for r in swarm.robots)
    assert not told(swarm, 'r1', News.DIED)


@pytest.mark.slow
def test_halves_of_a_partition_declare_each_other_dead_within_the_suspicion_timeout() -> None:
    swarm = VirtualSwarm(6)
    swarm.elect()
    swarm.run(2.0)
    halves = swarm.robots[:3], swarm.robots[3:]
    swarm.world.network.split(halves)
    # A suspicion takes 2 s. With a single accuser it times out after 24 periods of 0.5 s.
    swarm.run(14.0)
    for half, other in (halves, halves[::-1]):
        for robot in half:
            alive = {peer: MemberState.ALIVE for peer in half if peer != robot}
            assert states(swarm, robot) == alive | dict.fromkeys(other, MemberState.DEAD)


@pytest.mark.slow
def test_indirectly_reachable_robot_stays_alive() -> None:
    swarm = VirtualSwarm(4)
    swarm.elect()
    swarm.run(2.0)
    swarm.world.network.cut_one_way('r4', 'r1')
    swarm.run(30.0)
    assert not any(told(swarm, r, News.DIED) for r in swarm.robots)
    assert 'r4' in swarm.status('r1').status.alive
    assert swarm.status('r1').status.peers[2].silence_ns > 20 * SECOND


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('loss', [0.3, 0.1])
def test_lossy_radio_marks_no_robot_dead(loss: float) -> None:
    swarm = VirtualSwarm(5, faults=Faults(loss=loss))
    swarm.elect()
    swarm.run(60.0)
    assert not any(told(swarm, r, News.DIED) for r in swarm.robots)


@pytest.mark.slow
def test_stalled_robot_suspects_no_peer_after_resuming() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.run(2.0)
    swarm.world.stall('r1')
    swarm.run(10.0)
    assert states(swarm, 'r2')['r1'] is MemberState.DEAD
    before = len(swarm.outputs('r1', MemberChanged))
    swarm.world.resume('r1')
    swarm.run(0.05)
    assert swarm.status('r1').status.health > 0
    swarm.run(3.0)
    after = swarm.outputs('r1', MemberChanged)[before:]
    assert [each for each in after if each.news in (News.SUSPECTED, News.DIED)] == []
    assert states(swarm, 'r2')['r1'] is MemberState.ALIVE


@pytest.mark.slow
def test_guest_joins_open_swarm_and_counts_only_at_fused_level() -> None:
    swarm = open_swarm()
    swarm.elect()
    join(swarm)
    swarm.run(2.0)
    everybody = (*swarm.robots, GUEST)
    for robot in everybody:
        status = swarm.status(robot).status
        assert status.alive == everybody and status.guest == (robot == GUEST)
        assert [peer.robot for peer in status.peers if peer.guest] == [GUEST] * (robot != GUEST)
    swarm.believe(GUEST, 0.05, 0.9, 0.05, subject='weather')
    swarm.believe(GUEST, 0.05, 0.9, 0.05, subject='animal')
    swarm.run(1.0)
    for robot in everybody:
        (fused,) = [d for d in swarm.decisions(robot) if d.subject == 'weather']
        assert (fused.choice, fused.voters) == (LABELS[1], (GUEST,))
        assert not [d for d in swarm.decisions(robot) if d.subject == 'animal']
    # A committed subject does not wait for the guest's evidence.
    for robot in swarm.robots:
        swarm.believe(robot, 0.9, 0.05, 0.05, subject='animal/1')
    swarm.run(0.04)
    made = [d for robot in swarm.robots for d in swarm.decisions(robot) if 'animal' in d.subject]
    assert [d.voters for d in made] == [swarm.robots] * 3


def test_guest_refuses_committed_and_agreed_requests() -> None:
    swarm = open_swarm()
    swarm.elect()
    join(swarm)
    swarm.run(1.0)
    key = swarm.propose(GUEST, 'charger')
    waiting = swarm.decide(GUEST, 'animal/2')
    reading = swarm.read(GUEST, 'animal/1')
    swarm.run(0.1)
    for answer in (
        swarm.decision_for(key),
        swarm.decision_for(waiting),
        swarm.response(reading, DecisionReadResponse),
    ):
        assert answer is not None and answer.status is Status.REFUSED
        assert 'is a guest' in answer.reason
    # The guest receives no log entries.
    swarm.propose('r1', 'charger')
    swarm.run(1.0)
    assert swarm.status('r1').status.last_index > 0
    assert swarm.status(GUEST).status.last_index == 0
    assert swarm.status('r1').status.voters == swarm.robots


@pytest.mark.slow
def test_departed_guest_is_forgotten_and_frees_its_slot() -> None:
    swarm = open_swarm(members_max=4, member_keep_ns=10 * SECOND)
    swarm.elect()
    join(swarm)
    swarm.run(1.0)
    swarm.world.leave(GUEST)
    swarm.run(1.0)
    assert states(swarm, 'r1')[GUEST] is MemberState.LEFT
    swarm.run(12.0)
    assert GUEST not in states(swarm, 'r1') and told(swarm, 'r1', News.FORGOTTEN) == [GUEST]
    join(swarm)
    swarm.run(1.0)
    assert states(swarm, 'r1')[GUEST] is MemberState.ALIVE


def test_closed_swarm_ignores_guests_and_claims_about_them() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    join(swarm)
    swarm.run(3.0)
    for robot in swarm.robots:
        assert swarm.status(robot).status.alive == swarm.robots
        assert swarm.status(robot).status.frames.stranger > 0


def test_member_change_triggers_status_report() -> None:
    swarm = VirtualSwarm(3, status_period_ns=60 * SECOND)
    swarm.elect()
    swarm.run(2.0)
    before = len(swarm.outputs('r1', StatusReport))
    swarm.world.leave('r2')
    swarm.run(0.1)
    assert len(swarm.outputs('r1', StatusReport)) > before


@pytest.mark.parametrize('tick_ms', [1, 20, 100, 1000])
def test_swim_settings_are_valid_for_any_tick_length(tick_ms: int) -> None:
    config = RuntimeConfig(
        swarm='zoo', robot='r1', robots=('r1', 'r2'), policies=(), tick_ns=tick_ms * MILLISECOND
    )
    settings = swim_config(config, 1, None)
    assert 2 * settings.probe_timeout_ticks < settings.probe_ticks


@pytest.mark.parametrize(
    ('changes', 'message'),
    [
        ({'robot': GUEST}, 'write `membership: open` for all robots'),
        ({'probe_timeout_ns': 250 * MILLISECOND}, 'must be less than half of probe_period'),
    ],
)
def test_invalid_membership_settings_are_rejected(changes: dict[str, object], message: str) -> None:
    config = RuntimeConfig(swarm='zoo', robot='r1', robots=('r1', 'r2'), policies=())
    with pytest.raises(ValueError, match=message):
        replace(config, **changes)  # type: ignore[arg-type]


@pytest.mark.slow
def test_guest_evidence_is_relayed_to_distant_robots() -> None:
    swarm = open_swarm()
    swarm.elect()
    join(swarm)
    swarm.run(2.0)
    swarm.world.network.cut_one_way(GUEST, 'r3')
    swarm.believe(GUEST, 0.05, 0.9, 0.05, subject='weather')
    swarm.run(1.0)
    assert [d.voters for d in swarm.decisions('r3')] == [(GUEST,)]
    # The guest's evidence is dropped when it leaves.
    swarm.world.leave(GUEST)
    swarm.believe('r1', 0.9, 0.05, 0.05, subject='weather')
    swarm.run(1.0)
    assert swarm.decisions('r3')[-1].voters == ('r1',)


@pytest.mark.slow
@pytest.mark.parametrize('gossip', [Gossip.AVERAGING, Gossip.ROBUST])
def test_guest_is_excluded_from_averaged_and_robust_subjects(gossip: Gossip) -> None:
    subject = policy(5, name='weather', level=Level.FUSED, quorum=1, gossip=gossip, liars=1)
    swarm = VirtualSwarm(5, policies=[subject], open_membership=True)
    swarm.elect()
    join(swarm, robots=swarm.robots, policies=(subject,))
    swarm.run(2.0)
    for _ in range(20):
        swarm.believe(GUEST, 0.98, 0.01, 0.01, subject='weather')
        for robot in swarm.robots:
            swarm.believe(robot, 0.1, 0.8, 0.1, subject='weather')
        swarm.run(0.5)
    for robot in swarm.robots:
        last = swarm.decisions(robot)[-1]
        assert (last.choice, last.status, last.robots) == (LABELS[1], Status.DECIDED, 5)
    assert not swarm.decisions(GUEST)
