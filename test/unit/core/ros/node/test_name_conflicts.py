"""During a name conflict, every service refuses with a reason until the other robot leaves."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from swarm_consensus import srv
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.node import name_conflicts
from swarm_consensus.core.ros.node.name_conflicts import NameConflicts
from swarm_consensus.msg import SwarmStatus

SERVICES = sorted(name for name in dir(srv) if name[0].isupper() and '_' not in name)
# This service belongs to a single node, not to the robot.
SERVICES.remove('AdoptModel')


@pytest.mark.parametrize('name', SERVICES)
def test_refusal_response_has_status_and_reason(name: str) -> None:
    response = refuse(getattr(srv, name).Response(), 'two of us')
    said = response.decision if hasattr(response, 'decision') else response
    assert said.reason == 'two of us'
    if hasattr(response, 'status'):
        assert response.status == int(Status.REFUSED)


def test_late_status_of_departed_robot_starts_no_name_conflict(monkeypatch):
    """An executor may deliver a status after unsubscribing; a mock forces this race."""
    monkeypatch.setattr(name_conflicts, 'CHECK_S', 0.0)
    node = Mock(**{'get_publishers_info_by_topic.return_value': []})
    conflicts = NameConflicts(node, 'ours', 'robot_1')
    theirs = SwarmStatus(swarm='theirs', robot='robot_1')
    node.handle.get_count_publishers.return_value = 2
    conflicts.check()
    hand_over = node.create_subscription.call_args.args[2]
    hand_over(theirs)
    assert 'theirs' in conflicts.conflict

    node.handle.get_count_publishers.return_value = 1
    assert not conflicts.check()
    hand_over(theirs)
    assert not conflicts.check()
