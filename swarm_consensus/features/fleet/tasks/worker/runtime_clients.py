"""Calls the services of the robot's consensus_node; implements `ChargerStore` and `SurveyPort`."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.client import Client
from rclpy.node import Node

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.features.fleet.charging.protocol.board import PREFIX
from swarm_consensus.features.fleet.tasks.protocol.execution.survey import (
    RoutesCallback,
    WorkCallback,
)
from swarm_consensus.features.fleet.tasks.protocol.explanations import WorkerSummary
from swarm_consensus.features.fleet.tasks.protocol.itinerary import Itinerary
from swarm_consensus.features.keyvalue.client.changes import SingleChange
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Item, Put
from swarm_consensus.srv import ExplainWork, KeyValue, ListRoutes, Range

# Older requests are dropped, since a consensus_node that has died never responds.
OPEN_MAX = 32


class RuntimeClients:
    """Unlike the clients with which the worker serves tasks, these outlive its duty."""

    def __init__(self, node: Node, group: CallbackGroup) -> None:
        self._node = node
        self._range = node.create_client(Range, 'range', callback_group=group)
        self._change = node.create_client(KeyValue, 'key_value', callback_group=group)
        self._explain = node.create_client(ExplainWork, 'explain_work', callback_group=group)
        self._routes = node.create_client(ListRoutes, 'list_routes', callback_group=group)
        self._clients = [self._range, self._change, self._explain, self._routes]
        self._open: deque[tuple[Client, Any]] = deque()

    def read(self, done: Callable[[Sequence[Item]], None], prefix: str = PREFIX) -> None:
        def answered(response: Range.Response) -> None:
            done([from_message(Item, each) for each in response.items])

        self._call(self._range, Range.Request(prefix=prefix, count_max=10_000), answered)

    def write(self, change: Put | Delete) -> None:
        # The next read shows whether it was applied.
        self._call(self._change, SingleChange(change, '').message(), lambda _: None)

    def explain_work(self, task: str, done: WorkCallback) -> None:
        def answered(response: ExplainWork.Response) -> None:
            workers = [from_message(WorkerSummary, each) for each in response.workers]
            done(workers, [from_message(Itinerary, each) for each in response.itineraries])

        self._call(
            self._explain, ExplainWork.Request(task=task, count_max=int(bool(task))), answered
        )

    def list_routes(self, done: RoutesCallback) -> None:
        self._call(self._routes, ListRoutes.Request(), lambda x: done(x.areas, x.routes))

    def destroy(self) -> None:
        """Destroy the clients."""
        while self._clients:
            self._node.destroy_client(self._clients.pop())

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
