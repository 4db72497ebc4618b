"""A node in a context of its own, for a verb that searches the graph."""

from __future__ import annotations

from contextlib import ExitStack
import uuid

from rclpy.executors import Executor
from rclpy.node import Node

from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node


def create_own_node(
    stack: ExitStack, domain_id: int | None = None, *, is_node: bool = False
) -> tuple[Node, Executor]:
    """Return a node and its executor; both end with the stack."""
    context = make_context(domain_id, is_node=is_node)
    stack.callback(context.try_shutdown)
    name = f'swarm_client_{uuid.uuid4().hex[:8]}'
    node = Node(name, context=context, enable_rosout=False, start_parameter_services=False)
    stack.callback(destroy_last_node, node)
    executor = make_executor(context)
    stack.callback(executor.shutdown)
    executor.add_node(node)
    return node, executor
