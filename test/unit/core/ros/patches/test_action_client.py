"""An action client keeps working with two servers, and with an executor in another thread."""

from __future__ import annotations

import time

from rclpy.action import ActionServer
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.action import Decide
from swarm_consensus.core.ros.patches.action_client import ActionClient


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


def test_executor_can_use_the_client_as_soon_as_the_node_has_it(ros_environment, monkeypatch):
    counted = []
    with NodeProbe('/') as probe:
        add_waitable = probe.node.add_waitable

        def add_and_count(waitable):
            # Adding wakes the executor, whose thread may count before the constructor returns.
            add_waitable(waitable)
            counted.append(waitable.get_num_entities().num_clients)

        monkeypatch.setattr(probe.node, 'add_waitable', add_and_count)
        ActionClient(probe.node, Decide, 'decide')
    assert counted == [3]
