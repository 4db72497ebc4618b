"""An action client keeps working when two servers have the same name."""

from __future__ import annotations

import time

from rclpy.action import ActionServer
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.action import Decide
from swarm_consensus.core.ros.action_client import ActionClient


def test_a_goal_that_two_servers_accept_at_once_gets_a_result(ros_environment):
    served = []

    def execute(goal):
        served.append(goal)
        goal.succeed()
        return Decide.Result()

    with NodeProbe('/') as probe:
        for _ in range(2):
            ActionServer(probe.node, Decide, 'decide', execute)
        client = ActionClient(probe.node, Decide, 'decide')
        probe.wait_for(client.server_is_ready)
        sent = client.send_goal_async(Decide.Goal())
        # Both servers get the goal before either responds, so both responses reach the client
        # together.
        time.sleep(0.1)
        probe.wait_for(lambda: sent.done() and len(served) == 2)
        assert sent.result().accepted
        result = sent.result().get_result_async()
        probe.wait_for(result.done)
        assert result.result().result == Decide.Result()
