"""`radio-congested` needs losses that go on; a slow path, a split or a dead peer is not enough."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.simulation.network import Faults

# The timers of worlds/shift/swarm.yaml, where each frame takes one tick.
TICK_NS = 200 * MILLISECOND
SLOW_TIMERS = {
    'tick_ns': TICK_NS,
    'heartbeat_ticks': 3,
    'election_ticks': 15,
    'presence_period_ns': 2_500 * MILLISECOND,
    'peer_timeout_ns': 10 * SECOND,
    'probe_period_ns': 2_500 * MILLISECOND,
    'probe_timeout_ns': SECOND,
    'status_period_ns': 10 * SECOND,
}
SLOW_PATH = Faults(delay_min_ns=TICK_NS, delay_max_ns=TICK_NS)


@pytest.fixture
def swarm():
    """Return three robots whose long round trips have suspended fast repair for over 20 s."""
    swarm = VirtualSwarm(3, faults=SLOW_PATH, **SLOW_TIMERS)
    swarm.run(40)
    return swarm


def statuses(swarm, seconds):
    """Run the swarm, and return the statuses that its robots report meanwhile."""
    known = len(swarm.told)
    swarm.run(seconds)
    return [each.status for _, _, each in swarm.told[known:] if isinstance(each, StatusReport)]


def congested(reported):
    """Return the robots that have the finding in one of the statuses."""
    assert reported
    return {
        status.robot
        for status in reported
        if any(each.code == 'radio-congested' for each in status.findings)
    }


def split(swarm, seconds):
    swarm.world.network.split([swarm.robots[:1], swarm.robots[1:]])
    swarm.run(seconds)
    swarm.world.network.heal()


@pytest.mark.parametrize('split_s', [5, 15, 60])
def test_healed_split_is_no_congestion(swarm, split_s):
    split(swarm, split_s)
    assert not congested(statuses(swarm, 90))


def test_links_report_no_loss_after_a_long_split(swarm):
    split(swarm, 60)
    links = [link for status in statuses(swarm, 30) for link in status.radio.links]
    assert {link.loss_in for link in links} - {None} == {0.0}
    assert {link.loss_out for link in links} - {None} == {0.0}


def test_dead_leader_and_its_return_are_no_congestion(swarm):
    leader = swarm.leader
    swarm.world.crash(leader)
    assert not congested(statuses(swarm, 60))
    swarm.world.start(leader)
    assert not congested(statuses(swarm, 60))


def test_lasting_loss_on_a_slow_path_is_reported_until_it_ends(swarm):
    swarm.world.network.faults = replace(SLOW_PATH, loss=0.2)
    assert congested(statuses(swarm, 50)) == set(swarm.robots)
    swarm.world.network.faults = SLOW_PATH
    # Two peer timeouts, and the time until the last loss is reported.
    swarm.run(25)
    assert not congested(statuses(swarm, 20))
