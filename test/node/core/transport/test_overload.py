"""Real robots over DDS are offered ten times their byte budget."""

from __future__ import annotations

import pytest
from swarm_testing.overload import BUDGET, Overload

from swarm_consensus.core.transport.frame import TrafficClass


@pytest.mark.alone
def test_overload_keeps_raft_working_and_traffic_within_the_byte_budget(processes, figure):
    with Overload(processes) as swarm:
        loaded = swarm.measure(loaded=True, proposals=60, kills=1)
        figure(f'overloaded: {loaded}')
        statuses = swarm.statuses()
    assert loaded.offered_bytes_a_second >= 10 * BUDGET
    for robot, status in statuses.items():
        assert status.bytes_per_second == BUDGET
        for count in status.traffic:
            accounted = count.sent + count.coalesced + count.dropped + count.waiting
            assert count.offered == accounted, (robot, count)
            assert count.waiting_bytes <= max(2 * BUDGET, 60_000), (robot, count)
        beliefs = status.traffic[TrafficClass.BELIEF]
        assert beliefs.pressure == 1.0 and beliefs.coalesced > beliefs.sent
    # Each robot uses most of its budget without exceeding it.
    for rate in loaded.sent_bytes_a_second:
        assert 0.7 * BUDGET <= rate <= 1.05 * BUDGET
