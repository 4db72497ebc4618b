"""Evidence of a large swarm goes through one robot, and does not depend on which."""

from dataclasses import replace
import math

import pytest
from swarm_testing.keyed_swarm import swarm_keys
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm, names, policy

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.exchange.gathering import Gatherer
from swarm_consensus.core.decide.protocol.messages import PassOn
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.radio.runtime.sender import Sender
from swarm_consensus.core.radio.wire.frame import TrafficClass, direct_receiver
from swarm_consensus.simulation.network import Faults

ROBOTS = 13
BELIEF = TrafficClass.BELIEF
CAT, FOX = (0.9, 0.05, 0.05), (0.05, 0.05, 0.9)


def formed(level=Level.FUSED, robots=ROBOTS, quorum=None, **options):
    animal = policy(robots, level=level, quorum=quorum or robots, evidence_age_max_ns=60 * SECOND)
    swarm = VirtualSwarm(robots, policies=[animal], crowd=True, **options)
    swarm.elect()
    swarm.run(3)
    return swarm


def show(swarm, belief, robots=None):
    for robot in robots or swarm.running:
        swarm.believe(robot, *belief)


def answers(swarm, robots=None):
    """Return the distinct (choice, number of robots behind it) of the newest answers."""
    newest = [swarm.decisions(robot)[-1:] for robot in robots or swarm.running]
    return {(each[0].choice, len(each[0].voters)) if each else None for each in newest}


def count_belief_packets(swarm):
    return sum(
        1 if direct_receiver(sent.frame.header) else len(swarm.robots) - 1
        for sent in swarm.frames
        if sent.frame.header.traffic_class == BELIEF
    )


@pytest.mark.parametrize('robots', [ROBOTS, pytest.param(40, marks=pytest.mark.slow)])
def test_fused_round_takes_a_few_packets_for_each_robot(robots):
    swarm = formed(robots=robots)
    swarm.record_frames()
    show(swarm, CAT)
    swarm.run(0.25)
    assert answers(swarm) == {('cat', robots)}
    # One packet to the gatherer, and one back for about ten beliefs.
    assert count_belief_packets(swarm) <= robots * (3 + math.ceil(robots / 10))


def test_voters_get_the_evidence_of_a_committed_decision_before_it():
    swarm = formed(Level.COMMITTED)
    swarm.record_frames()
    show(swarm, CAT)
    swarm.run(0.05)
    assert answers(swarm) == {('cat', ROBOTS)}
    voters = swarm.status(swarm.leader).status.voters
    assert all(swarm.decisions(voter)[-1].oldest_age_s >= 0 for voter in voters)
    assert count_belief_packets(swarm) <= 2 * ROBOTS


@seeds(3)
@pytest.mark.parametrize('level', [Level.FUSED, Level.COMMITTED])
def test_beliefs_that_a_dead_leader_never_passed_on_still_count(level, seed):
    swarm = formed(level, quorum=ROBOTS - 1, seed=seed)
    swarm.world.crash(swarm.leader)
    show(swarm, CAT)
    swarm.run(0.7 if level is Level.FUSED else 3)
    assert answers(swarm) == {('cat', ROBOTS - 1)}


def test_robots_without_any_quorum_gather_on_a_volunteer():
    swarm = formed(robots=15, quorum=2)
    for voter in swarm.status(swarm.leader).status.voters[:3]:
        swarm.world.crash(voter)
    swarm.run(8)
    assert not any(swarm.status(robot).status.has_quorum for robot in swarm.running)
    swarm.record_frames()
    show(swarm, FOX)
    swarm.run(0.15)
    assert answers(swarm) == {('fox', 12)}
    beliefs = [sent for sent in swarm.frames if sent.frame.header.traffic_class == BELIEF]
    assert len({sent.place for sent in beliefs if not direct_receiver(sent.frame.header)}) <= 4


@pytest.mark.slow
@seeds(3, costly=True)
def test_all_tables_converge_despite_loss(seed):
    swarm = formed(seed=seed, faults=Faults(loss=0.2))
    swarm.run(3)
    show(swarm, CAT)
    swarm.run(3)
    assert answers(swarm) == {('cat', ROBOTS)}


@pytest.mark.slow
def test_lost_packets_of_the_gatherer_are_repaired_fast():
    swarm = formed(faults=Faults(loss=0.2))
    swarm.run(3)
    complete = 0
    for belief, label in [(CAT, 'cat'), (FOX, 'fox')] * 4:
        show(swarm, belief)
        swarm.run(0.1)
        complete += sum(answers(swarm, [robot]) == {(label, ROBOTS)} for robot in swarm.robots)
        swarm.run(0.4)
    assert complete > 0.9 * 8 * ROBOTS


def test_neighbours_exchange_what_the_gatherer_withholds(monkeypatch):
    swarm = formed()
    monkeypatch.setattr(Gatherer, 'add', lambda *_, **__: None)
    show(swarm, CAT)
    swarm.run(6)
    assert answers(swarm) == {('cat', ROBOTS)}


@pytest.mark.parametrize('keyed', [False, True])
def test_gatherer_passes_on_only_what_its_sender_vouches_for(keyed, monkeypatch):
    """Without keys a liar names another origin; with keys it omits its signature."""
    keys = swarm_keys(names(ROBOTS), {}, dealt_for='zoo') if keyed else None
    swarm = formed(quorum=1, keys=keys)
    offer = Sender.offer

    def lie(sender, message, *arguments, **options):
        if isinstance(message, PassOn):
            change = {'signature': b''} if keyed else {'origin': 'r8'}
            message = PassOn(replace(message.item, **change), message.can_wait)
        return offer(sender, message, *arguments, **options)

    monkeypatch.setattr(Sender, 'offer', lie)
    swarm.believe('r9', *FOX)
    swarm.run(0.05)
    assert answers(swarm, [r for r in swarm.robots if r not in ('r9', swarm.leader)]) == {None}
    swarm.run(1)
    assert swarm.status(swarm.leader).status.evidence_dropped['FORGED'] >= 1
