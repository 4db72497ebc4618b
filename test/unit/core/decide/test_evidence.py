"""Tests that evidence reaches every robot in a partition once, relayed if necessary."""

from __future__ import annotations

from collections.abc import Sequence
import itertools
from random import Random

import numpy as np
import pytest
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import LABELS, VirtualSwarm, names, policy

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.exchange.evidence_items import BODIES, Evidence
from swarm_consensus.core.decide.fusion.rules import fuse, spread
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.protocol.messages import Items, RelayItem
from swarm_consensus.core.decide.values.types import Decision, Level, RobotEvidence, Status
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.keys.signing import Signer
from swarm_consensus.core.radio.runtime.message_kinds import KINDS, MESSAGES
from swarm_consensus.core.radio.wire.frame import VERSION, FrameHeader, TrafficClass
from swarm_consensus.core.radio.wire.hashes import labels_hash, swarm_hash
from swarm_consensus.simulation.network import Faults

ROWS = {
    'r1': (0.7, 0.2, 0.1),
    'r2': (0.5, 0.3, 0.2),
    'r3': (0.2, 0.5, 0.3),
    'r4': (0.6, 0.1, 0.3),
    'r5': (0.4, 0.4, 0.2),
}


def fused(robots: int, quorum: int = 1, **changes: object) -> Policy:
    """Return the policy of a fused subject that is republished on every change."""
    settings: dict[str, object] = {'evidence_age_max_ns': 0, 'deadline_ns': 3600 * SECOND}
    return policy(
        robots, level=Level.FUSED, quorum=quorum, confidence=0.0, **{**settings, **changes}
    )


def chain(swarm: VirtualSwarm) -> None:
    """Connect the robots in a chain, so that each reaches only its neighbors."""
    for here, one in enumerate(swarm.robots):
        for there, other in enumerate(swarm.robots):
            if abs(here - there) > 1:
                swarm.world.network.cut_one_way(one, other)


def central(robots: Sequence[str], rule: str = 'log_linear') -> tuple[list[float], float]:
    """Return the probabilities and the spread from a centralized fusion of the evidence."""
    rows = np.log(np.array([ROWS[robot] for robot in robots]))
    rows -= rows.max(axis=1, keepdims=True)
    weights = np.ones(len(robots))
    return list(fuse(rule, rows, weights)), spread(rows, weights)


def newest(swarm: VirtualSwarm, robot: str) -> Decision:
    """Return the latest decision of a robot."""
    return swarm.decisions(robot)[-1]


def check(swarm: VirtualSwarm, robots: Sequence[str], rule: str = 'log_linear') -> None:
    """Assert that each of `robots` has fused the evidence of exactly those robots."""
    probabilities, apart = central(robots, rule)
    for robot in robots:
        decision = newest(swarm, robot)
        assert decision.voters == tuple(robots), robot
        assert decision.robots == len(robots)
        assert decision.confidence == pytest.approx(max(probabilities), abs=1e-9)
        assert decision.choice == LABELS[probabilities.index(max(probabilities))]
        assert decision.spread == pytest.approx(apart, abs=1e-9)


@pytest.mark.slow
@pytest.mark.parametrize('rule', ['log_linear', 'linear', 'median'])
@pytest.mark.parametrize('loss', rest_in_soak([0.3, 0.0]))
@pytest.mark.parametrize('signed', rest_in_soak([True, False]), ids=['keys', 'no keys'])
def test_a_chain_of_robots_fuses_all_evidence(rule: str, loss: float, signed: bool) -> None:
    """Evidence is relayed along a chain; with keys, each robot verifies its origin."""
    keys: dict[str, Keys] | None = None
    if signed:
        keys = dict(deal('zoo', names(5), 0, Random(1).randbytes))
    swarm = VirtualSwarm(5, 1, Faults(loss=loss), [fused(5, fusion=rule)], keys=keys)
    chain(swarm)
    swarm.run(1.0)
    for robot, row in ROWS.items():
        swarm.believe(robot, *row)
    swarm.run(6.0 if loss else 1.0)
    check(swarm, swarm.robots, rule)


@pytest.mark.slow
def test_reported_evidence_age_includes_time_in_transit() -> None:
    """The reported age includes the initial 0.5 s and a further 1 s of waiting."""
    swarm = VirtualSwarm(5, policies=[fused(5)])
    chain(swarm)
    swarm.run(1.0)
    swarm.believe('r1', *ROWS['r1'], age_ms=500)
    swarm.run(1.0)
    swarm.believe('r5', *ROWS['r5'])
    swarm.run(0.5)
    for robot in swarm.robots:
        decision = newest(swarm, robot)
        assert decision.voters == ('r1', 'r5')
        # Each hop overestimates the age by at most one tick of 20 ms.
        assert 1.5 <= decision.oldest_age_s <= 1.5 + 0.5


@pytest.mark.slow
def test_partitions_fuse_own_evidence_and_merge_after_healing() -> None:
    """Evidence of unreachable robots is dropped, and restored when they reconnect."""
    swarm = VirtualSwarm(6, policies=[fused(6)])
    everybody = swarm.robots
    rows = dict(zip(everybody, [*ROWS.values(), (0.3, 0.3, 0.4)], strict=True))
    swarm.run(1.0)
    for robot, row in rows.items():
        swarm.believe(robot, *row)
    swarm.run(1.0)
    assert all(newest(swarm, robot).voters == everybody for robot in everybody)
    swarm.world.network.split([everybody[:3], everybody[3:]])
    swarm.run(6.0)
    for robot in everybody:
        mine = everybody[:3] if robot in everybody[:3] else everybody[3:]
        assert (newest(swarm, robot).voters, newest(swarm, robot).robots) == (mine, 3)
    # Each half keeps fusing new evidence.
    for half in (everybody[:3], everybody[3:]):
        before = {robot: newest(swarm, robot).confidence for robot in half}
        swarm.believe(half[0], 0.1, 0.1, 0.8)
        swarm.run(0.5)
        for robot in half:
            assert newest(swarm, robot).confidence != before[robot]
    swarm.world.network.heal()
    swarm.run(2.0)
    answers = {(newest(swarm, r).voters, newest(swarm, r).confidence) for r in everybody}
    assert {voters for voters, _ in answers} == {everybody}
    assert len(answers) == 1


@pytest.mark.slow
def test_evidence_of_crashed_robot_is_dropped_across_relays() -> None:
    """The far end of a chain detects a crash by the missing presence messages."""
    swarm = VirtualSwarm(4, policies=[fused(4)])
    chain(swarm)
    swarm.run(1.0)
    for robot in swarm.robots:
        swarm.believe(robot, *ROWS[robot])
    swarm.run(1.0)
    check(swarm, swarm.robots)
    swarm.world.crash('r1')
    swarm.run(8.0)
    check(swarm, swarm.robots[1:])


@pytest.mark.slow
def test_a_robot_that_restarts_is_counted_once() -> None:
    """A restarted robot's evidence replaces that of its previous boot on all robots."""
    swarm = VirtualSwarm(4, policies=[fused(4)])
    chain(swarm)
    swarm.run(1.0)
    for robot in swarm.robots:
        swarm.believe(robot, 0.3, 0.4, 0.3)
    swarm.run(1.0)
    swarm.world.crash('r1')
    assert swarm.world.start('r1')
    swarm.run(1.0)
    for robot in swarm.robots:
        swarm.believe(robot, *ROWS[robot])
        swarm.run(0.3)
    swarm.run(1.0)
    check(swarm, swarm.robots)


def test_evidence_on_committed_subject_is_relayed_to_leader() -> None:
    """The decision includes all four robots, although the leader cannot reach one directly."""
    swarm = VirtualSwarm(4, policies=[policy(4, quorum=4, deadline_ns=5 * SECOND)])
    leader = swarm.elect()
    far = next(robot for robot in swarm.robots if robot != leader)
    for one, other in ((leader, far), (far, leader)):
        swarm.world.network.cut_one_way(one, other)
    swarm.run(1.0)
    for robot in swarm.robots:
        swarm.believe(robot, 0.8, 0.1, 0.1)
    swarm.run(1.0)
    [decision] = swarm.decisions(leader)
    assert decision.status is Status.DECIDED
    assert decision.voters == swarm.robots and decision.robots == 4
    # The log stores only which robots contributed evidence.
    assert decision.oldest_age_s == decision.spread == -1.0


def test_evidence_weight_decays_with_half_life() -> None:
    """With a half-life of 1 s, evidence that is 1 s older has half the weight."""
    swarm = VirtualSwarm(2, policies=[fused(2, half_life_ns=SECOND)])
    swarm.run(1.0)
    swarm.believe('r1', 0.8, 0.1, 0.1)
    swarm.run(1.0)
    swarm.believe('r2', 0.1, 0.8, 0.1)
    swarm.run(0.1)
    for robot in swarm.robots:
        at_once = next(d for d in swarm.decisions(robot) if d.robots == 2)
        rows = np.log(np.array([[0.8, 0.1, 0.1], [0.1, 0.8, 0.1]]))
        expected = fuse('log_linear', rows, np.array([0.5, 1.0]))
        assert at_once.choice == 'dog'
        assert at_once.confidence == pytest.approx(expected.max(), abs=0.03)


# -- forged and invalid evidence -------------------------------------------------------------------

COUNT = itertools.count(1)


def frame(sender: str, *messages: object, keys: dict[str, Keys] | None = None) -> FrameArrived:
    """Return a frame from `sender` that is newer than any it has really sent."""
    batch = MESSAGES.encode_batch(messages)
    header = FrameHeader(
        VERSION, TrafficClass.BELIEF, swarm_hash('zoo'), sender, '', 2**62, 1, next(COUNT)
    )
    signature = b'' if keys is None else Signer(keys[sender].signing_key).sign(header, batch)
    return FrameArrived(header, batch, signature)


def claim(robot: str, signer: Signer | None = None) -> RelayItem:
    """Return a relay item in which `robot` claims 'fox'."""
    body = BODIES.encode(Evidence(labels_hash(LABELS), (-5.0, -5.0, 0.0), 1.0, 0))
    item = RelayItem(robot, 2**61, 1, 'animal', body)
    if signer is None:
        return item
    return RelayItem(robot, 2**61, 1, 'animal', body, 0, signer.sign_item(swarm_hash('zoo'), item))


def test_relayed_evidence_requires_signature_of_origin() -> None:
    """A robot can relay a peer's evidence only with that peer's signature."""
    keys = dict(deal('zoo', names(3), 0, Random(1).randbytes))
    swarm = VirtualSwarm(3, policies=[fused(3)], keys=keys)
    swarm.run(1.0)
    own, true = (Signer(keys[robot].signing_key) for robot in ('r2', 'r3'))
    for item in (claim('r3'), claim('r3', own)):
        swarm.world.put('r1', frame('r2', Items((item,)), keys=keys))
        swarm.run(1.2)
        assert not swarm.decisions('r1')
    assert swarm.status('r1').status.evidence_dropped['FORGED'] == 2
    swarm.world.put('r1', frame('r2', Items((claim('r3', true),)), keys=keys))
    swarm.run(0.2)
    assert newest(swarm, 'r1').voters == ('r3',)


def test_unsigned_contribution_is_accepted_only_from_origin() -> None:
    """The older, unsigned form of evidence is accepted only directly from its origin."""
    swarm = VirtualSwarm(3, policies=[fused(3)])
    swarm.run(1.0)
    contribution = RobotEvidence(
        'r3', 2**61, 1, 'animal', labels_hash(LABELS), (-5.0, -5.0, 0.0), 1.0, 0
    )
    swarm.world.put('r1', frame('r2', contribution))
    swarm.run(1.2)
    assert not swarm.decisions('r1')
    assert swarm.status('r1').status.evidence_dropped['FORGED'] == 1
    swarm.world.put('r1', frame('r3', contribution))
    swarm.run(0.2)
    assert newest(swarm, 'r1').choice == 'fox'


def test_malformed_evidence_is_counted_once() -> None:
    """A body that cannot be decoded is counted once and not requested again."""
    swarm = VirtualSwarm(2, policies=[fused(2)])
    swarm.run(1.0)
    swarm.world.put('r1', frame('r2', Items((RelayItem('r2', 2**61, 1, 'animal', b'\xff'),))))
    swarm.run(1.0)
    assert swarm.status('r1').status.evidence_dropped['MALFORMED'] == 1
    assert not swarm.decisions('r1')


def test_proposal_only_subjects_send_no_belief_traffic() -> None:
    """Subjects that are decided only by proposals cause no hello messages."""
    swarm = VirtualSwarm(3, policies=[policy(3, labels=(), labels_hash=labels_hash(()))])
    sent: list[int] = []
    broadcast = swarm.world.broadcast

    def record(sender: str, frames: Sequence[object]) -> None:
        sent.extend(f.header.traffic_class for f in frames)  # type: ignore[attr-defined]
        broadcast(sender, frames)  # type: ignore[arg-type]

    swarm.world.broadcast = record  # type: ignore[method-assign, assignment]
    swarm.run(3.0)
    assert sent and TrafficClass.BELIEF not in sent


def test_decided_subject_is_omitted_from_hello_digests() -> None:
    """Between decisions, a robot sends only periodic hellos without digests."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    for robot in swarm.robots:
        swarm.believe(robot, 0.85, 0.1, 0.05)
    swarm.run(1.0)
    assert all(len(swarm.decisions(robot)) == 1 for robot in swarm.robots)
    swarm.record_frames()
    swarm.run(2.0)
    # A hello travels with the heartbeat, in a frame for each peer.
    messages = [
        message
        for each in swarm.frames
        for message in MESSAGES.decode_batch(each.frame.batch)
        if KINDS[type(message)].traffic_class is TrafficClass.BELIEF
    ]
    assert {type(message).__name__ for message in messages} == {'Hello'}
    assert not any(message.digests for message in messages)  # type: ignore[attr-defined]
    assert len(messages) <= 3 * 2 * (2 * SECOND // (500 * MILLISECOND) + 1)
