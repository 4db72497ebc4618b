"""The clients of the works that a robot can have done: actions, services and topics."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
import importlib
from typing import Any

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.composition.works import ARGUMENTS, Way, Work, filled
from swarm_consensus.nodes.action_client import ActionClient
from swarm_consensus.nodes.managed import ManagedNode, StartError
from swarm_consensus.nodes.message_fields import fill
from swarm_consensus.protocols.task_execution import CallEnd
from swarm_consensus.workers.calls import ActionCall, Call, Presence, ServiceCall, Told

DEPTH = 10
# What each argument of a task is like, to try the fields before there is a task.
_SAMPLE = dict.fromkeys(ARGUMENTS, 1.0) | {'task': '', 'group': '', 'order': 1, 'data': ''}


class WorkClients:
    """
    What works can be called.

    :raises StartError: a work whose type is not there, or does not take its fields. Nothing is left
        behind then.
    """

    def __init__(self, node: ManagedNode, works: Iterable[Work], group: CallbackGroup) -> None:
        self._node = node
        self._group = group
        self._calls: dict[str, Callable[[Mapping[str, Any], Told], Call | None]] = {}
        self._destroy: list[Callable[[], object]] = []
        try:
            for work in works:
                self._calls[work.capability] = self._caller(work)
        except StartError:
            self.destroy()
            raise

    def begin(self, capability: str, arguments: Mapping[str, Any], told: Told) -> Call | None:
        """
        Have a work done.

        :param arguments: the fields of the task, by name.
        :returns: None where it has ended already, and told so.
        """
        try:
            return self._calls[capability](arguments, told)
        except ValueError as error:
            # A number of this task may be too large for its field.
            told(CallEnd.REJECTED, str(error))
            return None

    def destroy(self) -> None:
        """Destroy the clients."""
        while self._destroy:
            self._destroy.pop()()

    def _caller(self, work: Work) -> Callable[[Mapping[str, Any], Told], Call | None]:
        node, kind = self._node, _type_of(work)
        form = {Way.ACTION: 'Goal', Way.SERVICE: 'Request'}.get(work.way)
        make = getattr(kind, form) if form else kind

        def message(arguments: Mapping[str, Any]) -> Any:
            made = make()
            fill(made, filled(work.fields, arguments))
            return made

        try:
            message(_SAMPLE)
        except ValueError as error:
            raise StartError(f"works: '{work.capability}': {error}") from None
        if work.way is Way.TOPIC:
            publisher = node.create_lifecycle_publisher(kind, work.name, DEPTH)
            self._destroy.append(lambda: node.destroy_lifecycle_publisher(publisher))

            def publish(arguments: Mapping[str, Any], told: Told) -> None:
                publisher.publish(message(arguments))
                told(CallEnd.SUCCEEDED, '')

            return publish
        call: type[ActionCall | ServiceCall]
        client: Any
        if work.way is Way.ACTION:
            client = ActionClient(node, kind, work.name, callback_group=self._group)
            self._destroy.append(client.destroy)
            call, presence = ActionCall, Presence(client.server_is_ready)
        else:
            client = node.create_client(kind, work.name, callback_group=self._group)
            self._destroy.append(lambda: node.destroy_client(client))
            call, presence = ServiceCall, Presence(client.service_is_ready)

        def begin(arguments: Mapping[str, Any], told: Told) -> Call | None:
            if not presence.there:
                told(CallEnd.ROBOT_FAULT, 'nobody offers it')
                return None
            return call(client, presence, message(arguments), told)

        return begin


def _type_of(work: Work) -> Any:
    # The folder of the types is also the name of their Python module.
    try:
        return getattr(importlib.import_module(f'{work.package}.{work.way.value}'), work.type)
    except (ImportError, AttributeError) as error:
        name = f'{work.package}/{work.way.value}/{work.type}'
        raise StartError(f"works: '{work.capability}': there is no type {name}: {error}") from None
