"""Tests that an idle swarm rests, and that it notices as much as one that does not."""

from __future__ import annotations

from collections import Counter
from itertools import pairwise

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.network import Faults


def idle_swarm(seed=1, **changes):
    swarm = VirtualSwarm(3, seed, **changes)
    swarm.elect()
    swarm.run(5.0)
    return swarm


def beat_periods_ms(swarm, seconds):
    swarm.frames.clear()
    swarm.record_frames()
    swarm.run(seconds)
    times = {
        each.time_ns
        for each in swarm.frames
        if each.place == 'r1' and Presence in map(type, MESSAGES.decode_batch(each.frame.batch))
    }
    return {(later - earlier) // MILLISECOND for earlier, later in pairwise(sorted(times))}


def test_heartbeats_do_not_step_the_other_parts(monkeypatch):
    swarm = idle_swarm()
    steps = Counter()
    step_protocols = RobotRuntime._step_protocols

    def counted(runtime, *arguments):
        steps[runtime] += 1
        step_protocols(runtime, *arguments)

    monkeypatch.setattr(RobotRuntime, '_step_protocols', counted)
    swarm.run(10.0)
    # Each robot gets at least 100 heartbeats or responses in that time.
    assert len(steps) == 3
    assert max(steps.values()) <= 30


def test_beat_slows_at_rest_and_the_status_keeps_its_period():
    swarm = idle_swarm()
    assert beat_periods_ms(swarm, 10.0) == {860}
    for robot in swarm.robots:
        times = [at for at, by, told in swarm.told if by == robot and type(told) is StatusReport]
        assert max(later - earlier for earlier, later in pairwise(times)) <= SECOND


def test_beat_does_not_slow_with_evidence():
    swarm = idle_swarm()
    swarm.every(0.5, lambda: swarm.believe('r2', 0.4, 0.3, 0.3))
    swarm.run(1.0)
    assert beat_periods_ms(swarm, 5.0) == {500}


def test_beat_does_not_slow_while_a_robot_is_missing():
    swarm = idle_swarm()
    swarm.world.crash('r3')
    swarm.run(4.0)
    assert beat_periods_ms(swarm, 5.0) == {500}


def test_beat_does_not_slow_on_a_lossy_link():
    assert beat_periods_ms(idle_swarm(faults=Faults(loss=0.2)), 5.0) == {500}


@pytest.mark.parametrize('seed', range(8))
def test_resting_swarm_replaces_its_leader_and_misses_it_in_time(seed):
    swarm = idle_swarm(seed)
    # The crashes fall on all parts of a beat.
    swarm.run(seed * 0.11)
    leader = swarm.leader
    others = [robot for robot in swarm.robots if robot != leader]
    swarm.world.crash(leader)
    crashed_s = swarm.now_s
    swarm.change(others[0], Put('key', b''))
    swarm.run_until(lambda: swarm.runtime(others[0]).state.keyvalue.get('key'), step_s=0.01)
    assert swarm.now_s - crashed_s < 0.3
    swarm.run_until(lambda: all(leader not in swarm.status(r).status.alive for r in others))
    assert swarm.now_s - crashed_s < 2.4


def test_resting_leader_reports_the_loss_of_its_quorum_after_the_election_timeout():
    swarm = idle_swarm()
    leader = swarm.leader
    for robot in set(swarm.robots) - {leader}:
        swarm.world.crash(robot)
    assert swarm.run_until(lambda: not swarm.status(leader).status.has_quorum) < 0.7
