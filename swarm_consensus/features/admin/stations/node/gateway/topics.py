"""A subscription on behalf of a station."""

from __future__ import annotations

from collections.abc import Callable
import time
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy

from swarm_consensus.core.ros.offered_qos import matching_qos
from swarm_consensus.core.ros.qos import NO_EVENTS
from swarm_consensus.features.admin.stations.endpoints import Endpoint
from swarm_consensus.features.admin.stations.node.gateway.permission import CallRefusedError
from swarm_consensus.features.admin.stations.node.gateway.untrusted import read_request

# A newest-only topic sends at most one message of each key in this time.
PERIOD_S = 0.1
MATCH_PERIOD_S = 1.0
WARNING_PERIOD_S = 60.0


class TopicStream:
    """
    Passes on the serialized messages of a topic; use it in the executor thread.

    :param history: whether the station wants the messages that a latched publisher keeps.
    :param send: takes a message and its `CallItem.slot`.
    :raises CallRefusedError: the topic cannot be subscribed to with the type of the endpoint.
    """

    def __init__(
        self,
        node: Node,
        group: CallbackGroup,
        endpoint: Endpoint,
        history: bool,
        send: Callable[[bytes, str], object],
    ) -> None:
        self._node = node
        self._group = group
        self._endpoint = endpoint
        self._history = history and endpoint.offer.latched
        self._send = send
        try:
            self._kind = endpoint.load_type()
        except ValueError as error:
            raise CallRefusedError(f'{endpoint.name}: {error} on the robot') from None
        # Slots that have sent in this period, each with its next queued message or None.
        self._held: dict[str, bytes | None] = {}
        self._subscription: Any = None
        self._match()

    def tick(self) -> None:
        """
        Send the held messages, and follow the QoS of new publishers; call it every `PERIOD_S`.

        :raises CallRefusedError: the topic is now published with another type.
        """
        waiting = {slot: data for slot, data in self._held.items() if data is not None}
        self._held = dict.fromkeys(waiting)
        for slot, data in waiting.items():
            self._send(data, slot)
        if time.monotonic() >= self._match_s:
            self._match()

    def destroy(self) -> None:
        """Unsubscribe."""
        if self._subscription is not None:
            self._node.destroy_subscription(self._subscription)
            self._subscription = None

    def _match(self) -> None:
        """Subscribe with the strongest QoS that all publishers offer."""
        self._match_s = time.monotonic() + MATCH_PERIOD_S
        endpoint = self._endpoint
        publishers = self._node.get_publishers_info_by_topic(endpoint.name)
        kinds = {each.topic_type for each in publishers}
        if kinds and endpoint.part is None and endpoint.type not in kinds:
            raise CallRefusedError(
                f'{endpoint.name} is published as {min(kinds)}, not {endpoint.type}'
            )
        qos = matching_qos([each.qos_profile for each in publishers], endpoint.offer.depth)
        if not self._history:
            qos.durability = DurabilityPolicy.VOLATILE
        terms = qos.reliability, qos.durability
        if self._subscription is not None and (not publishers or terms == self._terms):
            return
        self.destroy()
        self._terms: tuple[object, object] = terms
        try:
            self._subscription = self._node.create_subscription(
                self._kind,
                endpoint.name,
                self._receive,
                qos,
                callback_group=self._group,
                event_callbacks=NO_EVENTS,
                raw=True,
            )
        except rclpy_implementation.RCLError:
            raise CallRefusedError(
                f'{endpoint.name} is in use on the robot with another type than {endpoint.type}'
            ) from None

    def _receive(self, data: bytes) -> None:
        offer = self._endpoint.offer
        if not offer.newest_only:
            self._send(data, '')
            return
        try:
            key = (
                ''
                if offer.coalescing_key is None
                else offer.coalescing_key(read_request(self._kind, data))
            )
        except ValueError as error:
            text = f'an invalid message on {self._endpoint.name} is not sent to stations: {error}'
            self._node.get_logger().warning(text, throttle_duration_sec=WARNING_PERIOD_S)
            return
        # The slot '' is reserved for reliable messages.
        slot = f'/{key}'
        if slot in self._held and not offer.urgent:
            self._held[slot] = data
        else:
            self._held[slot] = None
            self._send(data, slot)
