"""Clients for the works that a robot can perform: actions, services and topics."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.features.driving.node.calls import (
    ActionCall,
    ServerPresence,
    WorkCall,
    WorkServiceCall,
)
from swarm_consensus.features.driving.node.goal_client import GoalClient
from swarm_consensus.features.driving.protocol.calls import CallEnd, EndCallback
from swarm_consensus.features.tasks.worker.validation import message_of, type_of
from swarm_consensus.features.tasks.worker.works import CallKind, Work

DEPTH = 10


class WorkClients:
    """Calls works that `validate_worker` has accepted."""

    def __init__(self, node: ManagedNode, works: Iterable[Work], group: CallbackGroup) -> None:
        self._node = node
        self._group = group
        self._calls: dict[str, Callable[[Mapping[str, Any], EndCallback], WorkCall | None]] = {}
        self._destroy: list[Callable[[], object]] = []
        for work in works:
            self._calls[work.capability] = self._caller(work)

    def begin(
        self, capability: str, arguments: Mapping[str, Any], told: EndCallback
    ) -> WorkCall | None:
        """
        Start the action, service call or publication.

        :param arguments: the fields of the task, by name.
        :returns: the call, or None if it has already ended and `told` was called.
        """
        try:
            return self._calls[capability](arguments, told)
        except ValueError as error:
            # A number in this task may be too large for its field.
            told(CallEnd.REJECTED, str(error))
            return None

    def destroy(self) -> None:
        """Destroy the clients."""
        while self._destroy:
            self._destroy.pop()()

    def _caller(self, work: Work) -> Callable[[Mapping[str, Any], EndCallback], WorkCall | None]:
        node, kind = self._node, type_of(work)
        if work.way is CallKind.TOPIC:
            publisher = node.create_lifecycle_publisher(kind, work.name, DEPTH)
            self._destroy.append(lambda: node.destroy_lifecycle_publisher(publisher))

            def publish(arguments: Mapping[str, Any], told: EndCallback) -> None:
                publisher.publish(message_of(work, arguments))
                told(CallEnd.SUCCEEDED, '')

            return publish
        call: type[ActionCall | WorkServiceCall]
        client: Any
        if work.way is CallKind.ACTION:
            client = GoalClient(node, kind, work.name, self._group)
            self._destroy.append(client.destroy)
            call, presence = ActionCall, ServerPresence(client.server_is_ready)
        else:
            client = node.create_client(kind, work.name, callback_group=self._group)
            self._destroy.append(lambda: node.destroy_client(client))
            call, presence = WorkServiceCall, ServerPresence(client.service_is_ready)

        def begin(arguments: Mapping[str, Any], told: EndCallback) -> WorkCall | None:
            if not presence.there:
                told(CallEnd.ROBOT_FAULT, 'no server is available')
                return None
            return call(client, presence, message_of(work, arguments), told)

        return begin
