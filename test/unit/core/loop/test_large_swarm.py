"""Tests of neighbor-only messaging in a large swarm."""

from __future__ import annotations

from statistics import mean

import pytest
from swarm_testing.seeds import rest_in_soak, seeds
from swarm_testing.virtual_gates import run_gates
from swarm_testing.virtual_swarm import VirtualSwarm, names, policy

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.members.ring import ring_neighbours
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.stop.messages import (
    ReleaseRequest,
    StopNotification,
    StopRequest,
    StopResponse,
)
from swarm_consensus.features.stop.protocol.messages import Motion
from swarm_consensus.simulation.network import Faults

ROBOTS = 12
LEARNER = 'r9'


def settled(robots=ROBOTS, **changes):
    swarm = VirtualSwarm(robots, **changes)
    swarm.elect()
    swarm.run(6)
    return swarm


def packets(swarm, seconds):
    """Run the swarm, and return how many packets all robots sent meanwhile."""
    before = swarm.world.network.packets
    swarm.run(seconds)
    return swarm.world.network.packets - before


def running(swarm):
    return [robot for robot in swarm.robots if swarm.world.up(robot)]


def alive(swarm):
    return {swarm.status(robot).status.alive for robot in running(swarm)}


def first_held(swarm, since_ns):
    """Return each robot's delay from `since_ns` to its first order to hold, in ns."""
    held = {}
    for at_ns, robot, output in swarm.told:
        if at_ns >= since_ns and isinstance(output, StopNotification) and output.order.held:
            held.setdefault(robot, at_ns - since_ns)
    return held


@pytest.mark.parametrize('count', [2, 5, 6, 40])
def test_neighbours_are_mutual_and_at_most_four(count):
    ring = {robot: ring_neighbours(robot, names(count)) for robot in names(count)}
    assert {len(each) for each in ring.values()} == {min(4, count - 1)}
    assert all(robot in ring[other] for robot in ring for other in ring[robot])


@pytest.mark.slow
def test_the_idle_traffic_of_a_robot_does_not_grow_with_the_swarm():
    few, many = (packets(settled(robots, crowd=True), 4) / 4 / robots for robots in (10, 30))
    assert many < 1.2 * few < 25


@pytest.mark.slow
def test_write_costs_one_packet_per_learner_and_arrives_immediately():
    swarm = settled(20)
    idle = packets(swarm, 4)
    watch = swarm.watch('r20', 'key')
    total = 0
    for number in range(20):
        swarm.change(swarm.leader, Put('key', b'x' * 100))
        total += packets(swarm, 0.02)
        assert len(swarm.watched(watch)) == number + 1
        total += packets(swarm, 0.18)
    # 15 learners get one packet each, 4 voters exchange three each, and 3 are tolerance.
    assert (total - idle) / 20 <= 15 + 3 * 4 + 3


@pytest.mark.slow
@seeds(4, costly=True)
def test_learners_fill_their_gaps_and_serve_their_own_writes_despite_loss(seed):
    swarm = settled(seed=seed, faults=Faults(loss=0.2), crowd=True)
    keys = []
    for number in range(30):
        keys.append(swarm.change(swarm.robots[number % ROBOTS], Put('key', b'x'), timeout=5))
        swarm.run(0.05)
    swarm.run(5)
    assert {swarm.response(key, KeyValueResponse).status for key in keys} == {Status.DECIDED}
    assert len(set(swarm.digests().values())) == 1


@pytest.mark.slow
@pytest.mark.soak
def test_failure_is_detected_within_two_seconds():
    def seconds(dead):
        swarm = settled(status_period_ns=50 * MILLISECOND, crowd=True)
        swarm.world.crash(dead)
        for step in range(100):
            if not any(dead in each for each in alive(swarm)):
                return step * 0.05
            swarm.run(0.05)
        raise AssertionError(f'{dead} is still alive')

    assert mean(map(seconds, ('r7', 'r9', 'r12'))) <= 2.0


@pytest.mark.slow
@seeds(4, costly=True)
def test_packet_loss_does_not_mark_robots_dead(seed):
    swarm = settled(seed=seed, faults=Faults(loss=0.1), crowd=True)
    for _ in range(20):
        swarm.run(1)
        assert alive(swarm) == {tuple(sorted(swarm.robots))}


@pytest.mark.slow
def test_alive_sets_follow_partition_and_healing():
    swarm = settled(crowd=True)
    halves = swarm.robots[:7], swarm.robots[7:]
    swarm.world.network.split(halves)
    swarm.run(6)
    assert alive(swarm) == {tuple(sorted(half)) for half in halves}
    swarm.run(15)
    swarm.world.network.mend()
    swarm.run(4)
    assert alive(swarm) == {tuple(sorted(swarm.robots))}


@pytest.mark.slow
def test_stop_reaches_all_robots_in_one_hop_and_all_report_at_rest():
    swarm = settled()
    run_gates(swarm, 4)
    began_ns = swarm.world.now_ns
    swarm.world.put(LEARNER, StopRequest(1, True, 2 * SECOND))
    run_gates(swarm, 2.1)
    held = first_held(swarm, began_ns)
    assert len(held) == ROBOTS and max(held.values()) <= Faults().delay_max_ns
    (answer,) = swarm.outputs(LEARNER, StopResponse)
    assert [each.motion for each in answer.robots] == [Motion.AT_REST] * ROBOTS


@pytest.mark.slow
@pytest.mark.parametrize('origin', ['r1', LEARNER])
@pytest.mark.parametrize('gap_ms', rest_in_soak([110, 30]))
def test_origin_repeats_stop_for_robot_that_missed_it_and_hears_no_relay(origin, gap_ms):
    swarm = settled()
    run_gates(swarm, 4)
    world = swarm.world
    began_ns = world.now_ns
    far = min({*swarm.robots} - {origin, *ring_neighbours(origin, swarm.robots)})
    world.network.roam(far, began_ns, began_ns + gap_ms * MILLISECOND)
    world.network.miss((robot, far) for robot in swarm.robots if robot != origin)
    world.put(origin, StopRequest(1, True, 0))
    run_gates(swarm, 0.3)
    assert gap_ms * MILLISECOND < first_held(swarm, began_ns)[far] < 200 * MILLISECOND


def stop_at_every_robot(swarm):
    run_gates(swarm, 4)
    for robot in swarm.robots:
        swarm.world.put(robot, StopRequest(1, True, 10 * SECOND))
        swarm.run(0.01)


@pytest.mark.slow
def test_robots_that_are_all_asked_to_stop_take_turns_and_learn_all_stops():
    swarm = settled()
    stop_at_every_robot(swarm)
    run_gates(swarm, 9)
    for robot in swarm.robots:
        (answer,) = swarm.outputs(robot, StopResponse)
        assert [each.motion for each in answer.robots] == [Motion.AT_REST] * ROBOTS
        assert len(swarm.latest(robot, StopNotification).stops) == ROBOTS


@pytest.mark.slow
def test_release_of_the_first_stops_makes_the_later_ones_urgent():
    swarm = settled()
    stop_at_every_robot(swarm)
    # The leader knows all stops already, since each caller has asked it.
    known = min((swarm.latest(robot, StopNotification).stops for robot in swarm.robots), key=len)
    assert len(known) < ROBOTS
    swarm.world.put(swarm.leader, ReleaseRequest(2, known, '', SECOND))
    swarm.run(0.1)
    for robot in swarm.robots:
        stops = swarm.latest(robot, StopNotification).stops
        assert stops and set(known).isdisjoint(stops)


@pytest.mark.slow
def test_robot_without_a_link_to_the_asking_one_is_reported():
    swarm = settled()
    far = max({*swarm.robots} - {LEARNER, *ring_neighbours(LEARNER, swarm.robots)})
    swarm.world.network.miss([(LEARNER, far), (far, LEARNER)])
    swarm.world.put(LEARNER, StopRequest(1, False, SECOND))
    swarm.run(1.1)
    (answer,) = swarm.outputs(LEARNER, StopResponse)
    assert [each.motion for each in answer.robots] == [Motion.RELEASED] * ROBOTS


@pytest.mark.slow
def test_motion_gates_stay_open_during_election_and_close_without_majority():
    swarm = settled(crowd=True)
    run_gates(swarm, 4)
    began_ns = swarm.world.now_ns
    swarm.world.crash(swarm.leader)
    run_gates(swarm, 4)
    assert first_held(swarm, began_ns) == {}
    swarm.world.network.split([swarm.robots[:8], swarm.robots[8:]])
    run_gates(swarm, 1.5)
    assert set(first_held(swarm, began_ns)) == set(swarm.robots[8:])


@pytest.mark.slow
def test_evidence_on_a_committed_subject_goes_to_the_voters_only():
    def cost():
        swarm = settled(20, policies=[policy(20, revise=True)], crowd=True)
        total = 0
        for robot in swarm.robots * 10:
            swarm.believe(robot, 0.8, 0.1, 0.1)
            total += packets(swarm, 0.01)
        assert {swarm.decisions(robot)[-1].choice for robot in swarm.robots} == {'cat'}
        assert {swarm.status(robot).status.sees for robot in swarm.robots} == {'yes'}
        return total

    # Broadcasts would take 15,000 packets.
    assert cost() < 1_500


@pytest.mark.slow
def test_evidence_on_a_fused_subject_reaches_all_robots_despite_loss():
    fused = policy(ROBOTS, level=Level.FUSED, quorum=ROBOTS, deadline_ns=4 * SECOND)
    swarm = settled(policies=[fused], faults=Faults(loss=0.2), crowd=True)
    for robot in swarm.robots:
        swarm.believe(robot, 0.6, 0.2, 0.2)
    swarm.run(3)
    assert {swarm.decisions(robot)[-1].status for robot in swarm.robots} == {Status.DECIDED}


@pytest.mark.slow
@pytest.mark.soak
def test_simultaneous_start_or_radio_outage_does_not_congest_channel():
    swarm = VirtualSwarm(60, faults=Faults(loss=0.1), crowd=True, name_probe_ns=SECOND)
    network = swarm.world.network
    network.bits_per_second = 12_000_000
    swarm.run(10)
    assert alive(swarm) == {tuple(sorted(swarm.robots))}
    network.split([robot] for robot in swarm.robots)
    swarm.run(8)
    network.mend()
    key = swarm.change(LEARNER, Put('key', b'x'), timeout=4)
    swarm.run(4)
    assert swarm.response(key, KeyValueResponse).status is Status.DECIDED
    assert network.overflows == 0
