"""Tests of direct frames: negotiation, bad links, link statistics and the budget."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Notice, StatusReport
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.network import Faults


def led(robots=3, **changes):
    """Return a swarm, its leader, and the last of the other robots."""
    swarm = VirtualSwarm(robots, **changes)
    leader = swarm.elect()
    swarm.run(3)
    return swarm, leader, [robot for robot in swarm.robots if robot != leader][-1]


def write(swarm, robot, count, size, seconds_each):
    """Write incompressible values; return their statuses."""
    keys = []
    for number in range(count):
        keys.append(swarm.change(robot, Put(f'key{number}', Random(number).randbytes(size))))
        swarm.run(seconds_each)
    swarm.run(2)
    return {swarm.response(key, KeyValueResponse).status for key in keys}


def radio(swarm, robot):
    return swarm.status(robot).status.radio


def link(swarm, robot, peer):
    return next(each for each in radio(swarm, robot).links if each.robot == peer)


@pytest.mark.slow
def test_status_counts_sent_bytes_and_packets():
    swarm, leader, _ = led(5)
    network = swarm.world.network
    at_status = {}

    def count(_, robot, output):
        if isinstance(output, StatusReport):
            at_status[robot] = network.bytes_by[robot], network.packets_by[robot]

    swarm.listen(count)
    write(swarm, leader, 5, 5_000, 1)
    for robot in swarm.robots:
        counted = radio(swarm, robot).sent_bytes, radio(swarm, robot).sent_packets
        assert counted == pytest.approx(at_status[robot], rel=0.1)


@pytest.mark.slow
@seeds(8)
def test_a_robot_catches_up_over_a_lossy_link(seed):
    swarm, leader, last = led(seed=seed)
    network = swarm.world.network
    network.split([[last], [robot for robot in swarm.robots if robot != last]])
    assert write(swarm, leader, 40, 2_000, 0.05) == {Status.DECIDED}
    network.faults, before = Faults(loss=0.2), network.bytes
    network.mend()
    swarm.run(5)
    assert len(set(swarm.digests().values())) == 1
    assert network.bytes - before < 400_000


@pytest.mark.slow
@pytest.mark.parametrize(('loss', 'mtu'), [(0.2, 1_500), (0.0, 1_280)])
def test_large_values_reach_all_robots_over_a_bad_link(loss, mtu):
    swarm, leader, last = led(faults=Faults(loss=loss))
    swarm.world.network.mtus[last] = mtu
    assert write(swarm, leader, 10, 20_000, 0.2) == {Status.DECIDED}
    assert write(swarm, last, 10, 20_000, 0.2) == {Status.DECIDED}
    assert len(set(swarm.digests().values())) == 1


@pytest.mark.slow
def test_a_link_shows_its_loss_and_round_trip_time():
    delay_ns = 5 * MILLISECOND
    swarm, leader, last = led(faults=Faults(0.2, 0.0, delay_ns, delay_ns))
    swarm.run(20)
    for figures in (link(swarm, leader, last), link(swarm, last, leader)):
        assert (figures.loss_in, figures.loss_out) == pytest.approx((0.2, 0.2), abs=0.12)
        assert figures.round_trip_ns == pytest.approx(2 * delay_ns, rel=0.05)
        assert (figures.lag, figures.problem) == (0, '')


@pytest.mark.slow
def test_stalled_replication_warns_on_both_sides_until_recovery():
    swarm, leader, last = led()
    # Heartbeats fit the MTU, but pieces do not.
    swarm.world.network.mtus[last] = 600
    write(swarm, leader, 1, 3_000, 6)
    assert last in swarm.status(leader).status.alive
    assert link(swarm, leader, last).lag == 1
    assert 'makes no progress' in link(swarm, leader, last).problem
    assert 'makes no progress' in radio(swarm, last).problem
    for robot in (leader, last):
        warnings = [each.text for each in swarm.outputs(robot, Notice) if each.warning]
        assert sum(text.startswith(f'{last} makes no progress') for text in warnings) == 1
    del swarm.world.network.mtus[last]
    swarm.run(4)
    assert link(swarm, leader, last).problem == radio(swarm, last).problem == ''


@pytest.mark.slow
def test_a_robot_that_sends_but_receives_nothing_is_not_alive():
    swarm, leader, last = led()
    swarm.world.network.miss((robot, last) for robot in swarm.robots)
    swarm.run(7)
    assert last not in swarm.status(leader).status.alive
    swarm.world.network.heal()
    swarm.run(4)
    assert last in swarm.status(leader).status.alive


@pytest.mark.slow
def test_radio_budget_covers_all_unicast_copies():
    rate = 60_000
    swarm, leader, _ = led(5, radio_bytes_per_second=rate)
    before = swarm.world.network.bytes_by[leader]
    statuses = write(swarm, leader, 200, 2_000, 0.04)
    assert {Status.DECIDED, Status.REFUSED} <= statuses
    # The budget allows 10 s at the rate, plus a burst of 1 s.
    assert 5 * rate < swarm.world.network.bytes_by[leader] - before <= 11 * rate
    assert swarm.leader == leader


def test_smallest_radio_budget_of_release_0_5_keeps_its_leader():
    smallest = 16_240
    with pytest.raises(ValueError, match=f'at least {smallest}'):
        VirtualSwarm(5, radio_bytes_per_second=smallest - 1)
    swarm, leader, _ = led(5, radio_bytes_per_second=smallest)
    assert write(swarm, leader, 5, 100, 0.5) == {Status.DECIDED}
    assert swarm.leader == leader
