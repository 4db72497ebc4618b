"""Clients for the works that a robot can perform: actions, services and topics."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.features.fleet.driving.node.calls import (
    ActionCall,
    ServerPresence,
    WorkCall,
    WorkServiceCall,
)
from swarm_consensus.features.fleet.driving.node.goal_client import GoalClient
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd, EndCallback
from swarm_consensus.features.fleet.tasks.worker.validation import message_of, type_of
from swarm_consensus.features.fleet.tasks.worker.works import CallKind, Work

DEPTH = 10

# Starts one work with the arguments of a task; it returns None if the work has already ended.
_Caller = Callable[[Mapping[str, Any], EndCallback], WorkCall | None]


class WorkClients:
    """
    Calls works that `validate_worker` has accepted.

    :ivar works: the works, by capability.
    """

    def __init__(self, node: ManagedNode, works: Iterable[Work], group: CallbackGroup) -> None:
        self._node = node
        self._group = group
        self._destroy: list[Callable[[], object]] = []
        self.works = {work.capability: work for work in works}
        self._callers = {name: self._create_caller(work) for name, work in self.works.items()}

    def begin(
        self, capability: str, arguments: Mapping[str, Any], on_end: EndCallback
    ) -> WorkCall | None:
        """
        Start the action, service call or publication.

        :param arguments: the fields of the task, by name.
        :returns: the call, or None if it has already ended and `on_end` was called.
        """
        try:
            return self._callers[capability](arguments, on_end)
        except ValueError as error:
            # A number in this task may be too large for its field.
            on_end(CallEnd.REJECTED, str(error))
            return None

    def destroy(self) -> None:
        """Destroy the clients."""
        while self._destroy:
            self._destroy.pop()()

    def _create_caller(self, work: Work) -> _Caller:
        if work.way is CallKind.TOPIC:
            return self._create_publisher(work)
        return self._create_client(work)

    def _create_publisher(self, work: Work) -> _Caller:
        publisher = self._node.create_lifecycle_publisher(type_of(work), work.name, DEPTH)
        self._destroy.append(lambda: self._node.destroy_lifecycle_publisher(publisher))

        def publish(arguments: Mapping[str, Any], on_end: EndCallback) -> None:
            publisher.publish(message_of(work, arguments))
            on_end(CallEnd.SUCCEEDED, '')

        return publish

    def _create_client(self, work: Work) -> _Caller:
        node = self._node
        call_type: type[ActionCall | WorkServiceCall]
        client: Any
        if work.way is CallKind.ACTION:
            client = GoalClient(node, type_of(work), work.name, self._group)
            self._destroy.append(client.destroy)
            call_type = ActionCall
            presence = ServerPresence(client.server_is_ready)
        else:
            client = node.create_client(type_of(work), work.name, callback_group=self._group)
            self._destroy.append(lambda: node.destroy_client(client))
            call_type = WorkServiceCall
            presence = ServerPresence(client.service_is_ready)

        def begin(arguments: Mapping[str, Any], on_end: EndCallback) -> WorkCall | None:
            if not presence.there:
                on_end(CallEnd.ROBOT_FAULT, 'no server is available')
                return None
            return call_type(client, presence, message_of(work, arguments), on_end)

        return begin
