"""
One input topic of a robot on the station's graph, such as `belief` or `stop_button`.

One call at a time carries all waiting messages, which keeps their order. The topic may also be
mirrored from the robot, so messages that have travelled one way are not sent back.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import partial
import time
from typing import Any

from rclpy.node import Node
from rclpy.serialization import serialize_message

from swarm_consensus.core.ros.qos import NO_EVENTS, reliable_qos
from swarm_consensus.core.ros.state_subscriptions import StateSubscriptions
from swarm_consensus.features.admin.stations.endpoints import Endpoint
from swarm_consensus.features.admin.stations.inputs import MESSAGES, MESSAGES_MAX, STATE, pack_input
from swarm_consensus.features.admin.stations.messages import CallEnded, CallStatus
from swarm_consensus.features.admin.stations.node.calls import StationCalls
from swarm_consensus.features.admin.stations.node.gateway.untrusted import read_request
from swarm_consensus.features.admin.stations.node.mirrored_topic import RETRY_REFUSED_S, RETRY_S

PUBLISHER_SEARCH_S = 0.25
RECENT_MAX = 1000
# How long the station reports that a message was refused.
REFUSAL_SHOWN_S = 10.0


class MirroredInput:
    """
    The subscriptions to an input topic, which exist from its first publisher on.

    :param node: the node that stands for the robot.
    """

    def __init__(self, node: Node, robot: str, endpoint: Endpoint, calls: StationCalls) -> None:
        self._node, self._robot, self._endpoint, self._calls = node, robot, endpoint, calls
        self._type = endpoint.load_type()
        self._subscriptions: tuple[Any, StateSubscriptions] | None = None
        self._waiting: deque[Any] = deque(maxlen=MESSAGES_MAX)
        self._call: int | None = None
        self._retry_at = 0.0
        # The latched message that the robot holds, and the call that keeps it there.
        self._state: tuple[Any, int] | None = None
        self._failed_state: Any = None
        self._state_retry_at = 0.0
        # Whether each recent message came from the robot. Its text is the key, since the padding
        # of serialized messages is undefined.
        self._from_robot: dict[int, bool] = {}
        self._problem, self._problem_until = '', 0.0

    @property
    def problem(self) -> str:
        """Why messages do not reach the robot, or ''."""
        return self._problem if time.monotonic() < self._problem_until else ''

    def update(self, published: bool) -> None:
        """Subscribe if the topic has a publisher, and retry; call it while the robot is heard."""
        if published and self._subscriptions is None:
            node, topic = self._node, (self._type, self._endpoint.name, self._on_message)
            qos = reliable_qos(MESSAGES_MAX)
            self._subscriptions = (
                node.create_subscription(*topic, qos, event_callbacks=NO_EVENTS),
                StateSubscriptions(
                    node, *topic, qos, node.default_callback_group, PUBLISHER_SEARCH_S
                ),
            )
        self._send()

    def withdraw(self) -> None:
        """End the calls and the subscriptions. Waiting messages are dropped."""
        if self._subscriptions is not None:
            self._node.destroy_subscription(self._subscriptions[0])
            self._subscriptions[1].destroy()
        if self._call is not None:
            self._calls.cancel(self._call)
        self._subscriptions = self._call = None
        self._waiting.clear()
        self._hold(None)

    def admits(self, data: bytes) -> bool:
        """Return whether to publish a message of the robot here: not if it came from here."""
        if self._subscriptions is None:
            return True
        try:
            return self._note(read_request(self._type, data), from_robot=True)
        except ValueError:
            return False

    def _note(self, message: Any, from_robot: bool) -> bool:
        """Record the origin of a message; return False if it first came from the other side."""
        key = hash(repr(message))
        origin = self._from_robot[key] = self._from_robot.pop(key, from_robot)
        if len(self._from_robot) > RECENT_MAX:
            del self._from_robot[next(iter(self._from_robot))]
        return origin == from_robot

    def _on_message(self, message: Any) -> None:
        if self._subscriptions is not None and self._note(message, from_robot=False):
            self._queue(message)
            self._send()

    def _queue(self, message: Any) -> None:
        # Repetitions must not push a different message, such as a press, out of the queue.
        if not self._waiting or self._waiting[-1] != message:
            self._waiting.append(message)

    def _send(self) -> None:
        now = time.monotonic()
        if self._waiting and self._call is None and now >= self._retry_at:
            sent = list(self._waiting)
            self._waiting.clear()
            self._call = self._open(MESSAGES, sent, partial(self._on_end, sent))
        if self._endpoint.offer.latched and self._subscriptions is not None:
            self._hold(self._subscriptions[1].latched)

    def _open(self, kind: bytes, messages: list[Any], ended: Callable[[CallEnded], None]) -> int:
        payload = pack_input(kind, map(serialize_message, messages))
        return self._calls.open(self._robot, self._endpoint, payload, lambda _: None, ended)

    def _on_end(self, sent: list[Any], end: CallEnded) -> None:
        self._call = None
        if end.status is not CallStatus.OK:
            self._report(end)
        if end.status not in (CallStatus.OK, CallStatus.REFUSED):
            later = list(self._waiting)
            self._waiting.clear()
            for message in (*sent, *later):
                self._queue(message)
            self._retry_at = time.monotonic() + RETRY_S
        self._send()

    def _hold(self, latched: Any) -> None:
        """Make the robot hold this latched message, or none."""
        if self._state is not None and self._state[0] != latched:
            self._calls.cancel(self._state[1])
            self._state = None
        if latched is None or self._state is not None:
            return
        if latched != self._failed_state or time.monotonic() >= self._state_retry_at:
            ended = partial(self._on_state_end, latched)
            self._state = latched, self._open(STATE, [latched], ended)

    def _on_state_end(self, latched: Any, end: CallEnded) -> None:
        self._report(end)
        pause_s = RETRY_REFUSED_S if end.status is CallStatus.REFUSED else RETRY_S
        self._state, self._failed_state = None, latched
        self._state_retry_at = time.monotonic() + pause_s

    def _report(self, end: CallEnded) -> None:
        shown_s = REFUSAL_SHOWN_S if end.status is CallStatus.REFUSED else 2 * RETRY_S
        self._problem, self._problem_until = end.reason, time.monotonic() + shown_s
