"""Finds the other robots that answer a subject of this node from the same sensor topic."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from functools import partial
from typing import Any

from rcl_interfaces.srv import GetParameters
from rclpy.callback_groups import CallbackGroup
from rclpy.client import Client
from rclpy.node import NodeNameNonExistentError
from rclpy.parameter import parameter_value_to_python
from rclpy.task import Future

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.inference.subjects.questions import answered_subjects

_ASKED = ('robot', 'task', 'subject', 'detect')
# Only an inference_node has this service.
_ADOPT_MODEL = 'swarm_consensus/srv/AdoptModel'
# Of many nodes on one topic, only the first are asked.
NODES_MAX = 8


@dataclass(slots=True)
class _User:
    """
    Another inference_node on the topic.

    :param robot: its robot if it answers one of the subjects, otherwise ''; None until it is known.
    """

    client: Client
    call: Future[Any] | None = None
    robot: str | None = None


class CameraUsers:
    """
    Asks the other inference nodes on a topic for their subjects; call `follow` periodically.

    :param topic: the resolved name.
    """

    def __init__(
        self, node: ManagedNode, group: CallbackGroup, topic: str, subjects: Collection[str]
    ) -> None:
        self._node = node
        self._group = group
        self._topic = topic
        self._subjects = frozenset(subjects)
        self._users: dict[tuple[str, str], _User] = {}
        # The robots that count the sensor instead of this one; any thread may read it.
        self.earlier_robots: tuple[str, ...] = ()

    def follow(self) -> None:
        """Forget the nodes that have left, and ask those that have not answered."""
        present = self._earlier_nodes()
        for key in self._users.keys() - present:
            self._node.destroy_client(self._users.pop(key).client)
        for namespace, name in present:
            if (namespace, name) not in self._users:
                service = f'{namespace.rstrip("/")}/{name}/get_parameters'
                client = self._node.create_client(
                    GetParameters, service, callback_group=self._group
                )
                self._users[namespace, name] = _User(client)
            user = self._users[namespace, name]
            if user.robot is None:
                self._ask(user, namespace)
        self._collect()

    def destroy(self) -> None:
        """Destroy the clients."""
        for user in self._users.values():
            self._node.destroy_client(user.client)

    def _earlier_nodes(self) -> list[tuple[str, str]]:
        """Return the inference nodes on the topic whose namespace sorts before this node's."""
        if not self._subjects or self._node.count_subscribers(self._topic) < 2:
            return []
        nodes = {
            (each.node_namespace, each.node_name)
            for each in self._node.get_subscriptions_info_by_topic(self._topic)
            if each.node_namespace < self._node.get_namespace()
        }
        return [node for node in sorted(nodes) if self._is_inference(*node)][:NODES_MAX]

    def _is_inference(self, namespace: str, name: str) -> bool:
        if (namespace, name) in self._users:
            return True
        try:
            services = self._node.get_service_names_and_types_by_node(name, namespace)
        except NodeNameNonExistentError:
            return False
        return any(_ADOPT_MODEL in types for _, types in services)

    def _ask(self, user: _User, namespace: str) -> None:
        # A request or its response may be lost during discovery, so each period has a new one.
        if user.call is not None:
            user.client.remove_pending_request(user.call)
        user.call = user.client.call_async(GetParameters.Request(names=list(_ASKED)))
        user.call.add_done_callback(partial(self._on_parameters, user, namespace))

    def _on_parameters(self, user: _User, namespace: str, call: Future[Any]) -> None:
        response = call.result()
        if response is None:
            return
        values = dict(zip(_ASKED, map(parameter_value_to_python, response.values), strict=False))
        values['detect'] = values.get('detect') or ()
        robot = values.get('robot') or namespace.rpartition('/')[2]
        user.robot = '' if self._subjects.isdisjoint(answered_subjects(values)) else robot
        self._collect()

    def _collect(self) -> None:
        self.earlier_robots = tuple(sorted({x.robot for x in self._users.values() if x.robot}))
