"""Reads and writes the keys of the chargers and of the shift log. It implements `ChargerStore`."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.client import Client
from rclpy.node import Node

from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.features.keyvalue.client.changes import SingleChange
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Item, Put
from swarm_consensus.features.tasks.protocol.execution.charger_board import PREFIX
from swarm_consensus.features.tasks.protocol.explainer import MISSION_CODE
from swarm_consensus.srv import ExplainWork, KeyValue, Range

# Older requests are dropped, since a consensus_node that has died never responds.
OPEN_MAX = 32


class ChargerKeys:
    """
    The clients of the robot's own consensus_node. Unlike the worker's, they outlive its duty.

    :ivar lent: whether a mission had the robot at the last read.
    """

    def __init__(self, node: Node, group: CallbackGroup, robot: str) -> None:
        self.lent = False
        self._node, self._robot = node, robot
        services = (Range, 'range'), (KeyValue, 'key_value'), (ExplainWork, 'explain_work')
        self._clients = [node.create_client(*each, callback_group=group) for each in services]
        self._range, self._change, self._explain = self._clients
        self._open: deque[tuple[Client, Any]] = deque()

    def read(self, done: Callable[[Sequence[Item]], None], prefix: str = PREFIX) -> None:
        def answered(response: Range.Response) -> None:
            done([from_message(Item, each) for each in response.items])

        self._call(self._explain, ExplainWork.Request(count_max=0), self._on_workers)
        self._call(self._range, Range.Request(prefix=prefix, count_max=10_000), answered)

    def write(self, change: Put | Delete) -> None:
        # The next read shows whether it was applied.
        self._call(self._change, SingleChange(change, '').message(), lambda _: None)

    def destroy(self) -> None:
        """Destroy the clients."""
        while self._clients:
            self._node.destroy_client(self._clients.pop())

    def _on_workers(self, response: ExplainWork.Response) -> None:
        self.lent = any((x.robot, x.code) == (self._robot, MISSION_CODE) for x in response.workers)

    def _call(self, client: Client, request: Any, decided: Callable[[Any], None]) -> None:
        def ended(future: Any) -> None:
            if self._clients and future.result().status == Status.DECIDED:
                decided(future.result())

        if not client.service_is_ready():
            return
        if len(self._open) >= OPEN_MAX:
            Client.remove_pending_request(*self._open.popleft())
        self._open.append((client, client.call_async(request)))
        self._open[-1][1].add_done_callback(ended)
