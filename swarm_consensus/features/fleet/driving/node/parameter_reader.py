"""
Reads the parameters of one of Nav2's nodes, again and again, without blocking.

Polling notices a restart as well as a change. `/parameter_events` would not do: it has no history,
and on a shared graph it carries the events of every node of the fleet.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any

from rcl_interfaces.srv import GetParameters, ListParameters
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.parameter import parameter_value_to_python

# The pause between two readings.
READ_S = 5.0
# Discovery lists a killed node for 20 s, so only a timeout shows that its values are out of date.
TIMEOUT_S = 5.0

ABSENT = "not found in the robot's namespace"
SILENT = 'no response'
REFUSED = 'the request was refused'


@dataclass(frozen=True, slots=True)
class _Request:
    """A request that is open. `names` are the parameters that it gets, if it does."""

    client: Any
    future: Any
    sent_s: float
    names: list[str]


class ParameterReader:
    """
    Lists a node's parameters, and then gets the needed ones.

    The list comes first because rclcpp returns no value at all if one name is not declared.

    :param target: the name of the node, in full or relative to the namespace of `node`.
    :param select: returns the names to get, given those that the node has declared.
    :ivar reading: the newest values, or the reason why they are unknown.
    """

    def __init__(
        self,
        node: Node,
        group: CallbackGroup,
        target: str,
        select: Callable[[Collection[str]], list[str]],
    ) -> None:
        self.reading: Mapping[str, Any] | str = ABSENT
        self._select = select
        self._node = node
        self._list = node.create_client(
            ListParameters, f'{target}/list_parameters', callback_group=group
        )
        self._get = node.create_client(
            GetParameters, f'{target}/get_parameters', callback_group=group
        )
        self._request: _Request | None = None
        # When the next reading begins.
        self._due_s = 0.0

    def destroy(self) -> None:
        """Destroy the clients."""
        self._node.destroy_client(self._list)
        self._node.destroy_client(self._get)

    def step(self, now_s: float) -> None:
        """Take a response or send a request; call this periodically with the steady time."""
        request = self._request
        if request is None:
            if now_s >= self._due_s:
                self._begin(now_s)
        elif not request.future.done():
            if now_s - request.sent_s >= TIMEOUT_S:
                request.client.remove_pending_request(request.future)
                self._request = None
                self.reading = SILENT
        elif request.client is self._list:
            names = self._select(request.future.result().result.names)
            future = self._get.call_async(GetParameters.Request(names=names))
            self._request = _Request(self._get, future, now_s, names)
        else:
            self.reading = _reading(request.names, request.future.result())
            self._request = None
            self._due_s = now_s + READ_S

    def _begin(self, now_s: float) -> None:
        if not (self._list.service_is_ready() and self._get.service_is_ready()):
            self.reading = ABSENT
            return
        if self.reading == ABSENT:
            self.reading = SILENT
        future = self._list.call_async(ListParameters.Request())
        self._request = _Request(self._list, future, now_s, names=[])


def _reading(names: list[str], response: GetParameters.Response) -> Mapping[str, Any] | str:
    if len(response.values) != len(names):
        return REFUSED
    return dict(zip(names, map(parameter_value_to_python, response.values), strict=True))
