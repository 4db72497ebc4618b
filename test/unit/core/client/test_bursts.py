"""Requests and responses that arrive faster than they are processed are queued, not lost."""

from __future__ import annotations

from typing import Any

import pytest
import rclpy
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import spin_until

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.client import calls
from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.msg import Decision
from swarm_consensus.srv import Propose

COUNT = 300


def test_request_burst_is_answered_without_retries(
    ros_environment: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(calls, 'RESEND_S', 10 * WAIT_S)
    context = rclpy.Context()
    rclpy.init(args=[], context=context)
    node = ManagedNode('consensus_node', namespace='alpha', context=context)
    user = rclpy.create_node('behaviour', context=context)
    robots, users = make_executor(context), make_executor(context)
    robots.add_node(node)
    users.add_node(user)

    asked: list[str] = []

    def propose(request: Any, response: Any) -> Any:
        asked.append(request.subject)
        response.decision.subject = request.subject
        response.decision.level, response.decision.status = (
            Decision.LEVEL_COMMITTED,
            Decision.STATUS_DECIDED,
        )
        return response

    node.create_service(Propose, 'propose', propose)
    client = SwarmClient(user, robot='alpha')
    try:
        first = client.propose('first', 'a')

        def answered() -> bool:
            robots.spin_once(timeout_sec=0.05)
            return bool(first.done())

        spin_until(users, answered)
        # The robot does not spin while the requests arrive, nor the user while the responses do.
        wanted = [f'subject {number}' for number in range(COUNT)]
        answers = [client.propose(subject, 'a') for subject in wanted]
        spin_until(robots, lambda: len(asked) > COUNT)
        spin_until(users, lambda: all(answer.done() for answer in answers))
        assert asked[1:] == wanted
        assert [answer.result().subject for answer in answers] == wanted
    finally:
        client.close()
        for executor in (robots, users):
            executor.shutdown()
        user.destroy_node()
        destroy_last_node(node)
        context.try_shutdown()
