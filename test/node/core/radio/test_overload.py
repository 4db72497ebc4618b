"""
Real robots over DDS get more beliefs than their byte budget carries.

Rates and latencies under overload are tested on virtual time, in
unit/core/radio/runtime/test_budget.py.
"""

from __future__ import annotations

from array import array
from random import Random
import time

from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.msg import Belief

# About one belief a second fills the budget, so even a starved process exceeds it.
BYTES_PER_SECOND = 4_000
LABELS = [f'label_{number}' for number in range(1_000)]
BURST_BYTES = 80_000
INSTANCES = 10
FLOOD_PERIOD_S = 0.25
PARAMETERS = {
    'bytes_per_second': BYTES_PER_SECOND,
    'burst_bytes': BURST_BYTES,
    'heartbeat_ticks': 20,
    'subject.animal.labels': LABELS,
    # With the median, every changed belief is sent whole.
    'subject.animal.fusion': 'median',
    'subject.animal.deadline': 3600.0,
}


def test_overloaded_robots_commit_and_stay_within_their_byte_budget(processes):
    began_s = time.monotonic()
    robots = RobotProcesses(processes, 2, PARAMETERS)
    robots.start_all()
    random = Random(1)
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        publishers = {name: probe.publisher(Belief, f'/{name}/belief') for name in robots.names}

        def flood():
            for robot, publisher in publishers.items():
                for number in range(INSTANCES):
                    values = array('f', (-7 * random.random() for _ in LABELS))
                    # Only one robot sees each instance, so no decision ends its traffic.
                    belief = Belief(subject=f'animal/{robot}_{number}', log_likelihood=values)
                    belief.header.stamp = probe.node.get_clock().now().to_msg()
                    publisher.publish(belief)

        def is_overloaded(robot):
            beliefs = probe.statuses[robot].traffic[TrafficClass.BELIEF]
            return beliefs.pressure == 1.0 and beliefs.coalesced > beliefs.sent

        def commits(robot):
            return probe.proposed(probe.propose(robot, f'load/{robot}', 'x')).status == DECIDED

        probe.node.create_timer(FLOOD_PERIOD_S, flood)
        probe.wait_for(lambda: all(map(is_overloaded, robots.names)))
        # A starved process can cause an election, which may fail a proposal.
        probe.wait_for(lambda: all(map(commits, robots.names)))
    allowed_bytes = BURST_BYTES + BYTES_PER_SECOND * (time.monotonic() - began_s)
    for robot in robots.names:
        status = probe.statuses[robot]
        assert status.bytes_per_second == BYTES_PER_SECOND
        assert sum(count.bytes for count in status.traffic) <= allowed_bytes
        for count in status.traffic:
            assert count.offered == count.sent + count.coalesced + count.dropped + count.waiting
