"""Tests that rounds wait only once for a robot that has fallen silent."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, policy

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.values.types import Decision, Level, Status

SETTLE_S = 0.3
SEEDS = range(3)


def started(seed: int, **changes: object) -> tuple[VirtualSwarm, str, list[str]]:
    """Return five robots with the subjects 'animal' and 'door', the leader and the followers."""
    patient = policy(5, settle_ns=int(SETTLE_S * SECOND), **changes)
    door = policy(5, name='door', settle_ns=patient.settle_ns)
    swarm = VirtualSwarm(5, seed, policies=[patient, door])
    swarm.elect()
    swarm.run(1.0)
    return swarm, swarm.leader, [robot for robot in swarm.robots if robot != swarm.leader]


def decide(swarm: VirtualSwarm, subject: str, robots: Sequence[str], slow: str = '') -> Decision:
    """Show a subject to robots, and to `slow` 100 ms later; return the first one's decision."""
    for robot in robots:
        swarm.believe(robot, 0.8, 0.1, 0.1, subject=subject)
    if slow:
        late = partial(swarm.believe, slow, 0.8, 0.1, 0.1, subject=subject)
        swarm.world.at(swarm.world.now_ns + 100 * MILLISECOND, late)
    for _ in range(150):
        swarm.run(0.02)
        if found := [each for each in swarm.decisions(robots[0]) if each.subject == subject]:
            return found[0]
    raise AssertionError(f'no answer on {subject}')


@pytest.mark.slow
@pytest.mark.parametrize('seed', SEEDS)
@pytest.mark.parametrize('level', [Level.COMMITTED, Level.FUSED])
@pytest.mark.parametrize('victim', ['leader', 'follower'])
def test_only_one_round_waits_for_a_dead_robot(seed: int, level: Level, victim: str) -> None:
    swarm, leader, followers = started(seed, level=level)
    dead = leader if victim == 'leader' else followers[0]
    live = tuple(robot for robot in swarm.robots if robot != dead)
    swarm.world.crash(dead)
    swarm.run(0.02)
    first, *later = (decide(swarm, f'animal/{n}', live) for n in range(6))
    assert first.latency_s >= SETTLE_S
    assert max(each.latency_s for each in later) < 0.1
    assert {(each.status, each.voters) for each in (first, *later)} == {(Status.DECIDED, live)}


def test_absent_robot_does_not_lower_quorum() -> None:
    swarm, _, (dead, *others) = started(1, quorum=4)
    live = [robot for robot in swarm.robots if robot != dead]
    swarm.world.crash(dead)
    assert decide(swarm, 'animal/0', live).status is Status.DECIDED
    assert decide(swarm, 'animal/1', others).status is Status.UNDECIDED


@pytest.mark.parametrize('seed', SEEDS)
def test_live_robot_that_missed_a_round_is_still_awaited(seed: int) -> None:
    swarm, leader, (slow, *others) = started(seed)
    assert slow not in decide(swarm, 'animal/0', [leader, *others]).voters
    assert decide(swarm, 'animal/1', [leader, *others], slow).voters == swarm.robots


@pytest.mark.parametrize('seed', SEEDS)
def test_a_robot_that_returns_is_awaited_again(seed: int) -> None:
    swarm, leader, (slow, *others) = started(seed)
    swarm.world.stall(slow)
    decide(swarm, 'animal/0', [leader, *others])
    assert decide(swarm, 'animal/1', [leader, *others]).latency_s < 0.1
    swarm.world.resume(slow)
    swarm.run(0.02)
    assert decide(swarm, 'animal/2', [leader, *others], slow).voters == swarm.robots


@pytest.mark.slow
def test_a_restarted_robot_is_awaited_only_after_its_first_evidence() -> None:
    swarm, leader, (slow, *others) = started(1)
    swarm.world.crash(slow)
    decide(swarm, 'animal/0', [leader, *others])
    swarm.run(4.0)
    swarm.world.start(slow)
    swarm.run(3.0)
    assert decide(swarm, 'animal/1', [leader, *others]).latency_s < 0.1
    decide(swarm, 'animal/2', swarm.robots)
    assert decide(swarm, 'animal/3', [leader, *others], slow).voters == swarm.robots


@pytest.mark.slow
@pytest.mark.parametrize('seed', SEEDS)
def test_a_robot_that_is_heard_only_through_relays_is_awaited(seed: int) -> None:
    swarm, leader, (far, *others) = started(seed, level=Level.FUSED)
    swarm.world.network.cut_one_way(far, leader)
    swarm.world.network.cut_one_way(leader, far)
    swarm.run(5.0)
    decide(swarm, 'animal/0', [leader, *others])
    swarm.run(1.0)
    assert decide(swarm, 'animal/1', [leader, *others]).latency_s >= SETTLE_S


def test_absence_is_tracked_per_policy() -> None:
    swarm, leader, (dead, *others) = started(1)
    swarm.world.crash(dead)
    decide(swarm, 'animal/0', [leader, *others])
    assert decide(swarm, 'door', [leader, *others]).latency_s >= SETTLE_S
