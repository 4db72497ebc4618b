"""Tests of the ROS calls made for a task, including tasks that do not fit the message."""

from __future__ import annotations

from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.tasks.worker.work_clients import WorkClients
from swarm_consensus.features.fleet.tasks.worker.works import ARGUMENTS, works_from


def test_task_not_fitting_work_message_is_rejected(ros_environment: dict[str, str]) -> None:
    """An out-of-range task is rejected; a crashed worker would get the same task again."""
    context = make_context()
    node = ManagedNode('worker', context=context, enable_rosout=False)
    works = works_from(['shelf=topic:shelf:std_msgs/msg/UInt8 {data: $order}'])
    clients = WorkClients(node, works, node.default_callback_group)
    told: list[tuple[CallEnd, str]] = []
    for order in (255, 256):
        arguments = {**dict.fromkeys(ARGUMENTS, 0.0), 'order': order}
        assert clients.begin('shelf', arguments, lambda *end: told.append(end)) is None
    assert [end for end, _ in told] == [CallEnd.SUCCEEDED, CallEnd.REJECTED]
    assert "the field 'data'" in told[1][1]
    clients.destroy()
    destroy_last_node(node)
    context.try_shutdown()
