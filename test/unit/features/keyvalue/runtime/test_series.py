"""A series of changes at the leader, and repeated requests under overload."""

from __future__ import annotations

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log import proposals
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, WatchNotification
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.network import Faults

DELAY_NS = MILLISECOND // 4


def test_commit_notification_is_delayed_only_for_leader_local_series() -> None:
    swarm = VirtualSwarm(3, faults=Faults(delay_min_ns=DELAY_NS, delay_max_ns=DELAY_NS))
    leader = swarm.elect()
    follower, other = (robot for robot in swarm.robots if robot != leader)
    swarm.run(1.0)
    swarm.watch(follower)

    def lag_ns(robot: str) -> int:
        """Put a key; return the time from its response to its event at the follower."""
        swarm.forget_outputs()
        swarm.change(robot, Put('k', b''))
        swarm.run(0.005)
        times = {(type(output), place): time_ns for time_ns, place, output in swarm.told}
        return times[WatchNotification, follower] - times[KeyValueResponse, robot]

    assert lag_ns(leader) == DELAY_NS
    assert lag_ns(leader) == DELAY_NS + 2 * MILLISECOND
    assert lag_ns(other) == 0
    assert lag_ns(leader) == DELAY_NS
    swarm.run(0.02)
    assert lag_ns(leader) == DELAY_NS


def test_overloaded_robot_accepts_retry_of_accepted_request(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    swarm.run(1.0)
    monkeypatch.setattr(proposals, 'WAITING_MAX', 1)
    keys = [swarm.change(leader, Put('k', b''), request_id) for request_id in 'aab']
    swarm.run(0.1)
    statuses = [getattr(swarm.response(key, KeyValueResponse), 'status', None) for key in keys]
    assert statuses == [Status.DECIDED, Status.DECIDED, Status.REFUSED]
