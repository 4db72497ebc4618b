"""
The shared state in consensus_node: `shared_change`, `shared_read` and the topic `shared_events`.

The node watches all keys, as a client of the runtime, only while the topic has a subscriber.
Otherwise changes cause no publishing overhead.
"""

from __future__ import annotations

import threading
from typing import Any, ClassVar

from rclpy.event_handler import QoSPublisherMatchedInfo

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.shared_state.messages import (
    SharedNotification,
    SharedReadRequest,
    SharedRequest,
    SharedResponse,
    SharedWatchAck,
    SharedWatchCancelled,
    SharedWatchRequest,
)
from swarm_consensus.features.shared_state.node import convert as shared_convert
from swarm_consensus.srv import SharedChange, SharedRead

# ID of the node's only watch, which feeds the topic; request IDs start at 1.
WATCH = 0


class SharedServices(NodePart):
    """
    Node part for the shared state.

    :param publisher: publisher of `shared_events`; None if the topic is disabled.
    """

    outputs: ClassVar[tuple[type, ...]] = (SharedNotification,)

    def __init__(self, context: PartContext, publisher: Any) -> None:
        super().__init__(context)
        # Subscriber changes arrive in the executor thread, state changes in the runtime thread.
        self._lock = threading.Lock()
        self._has_subscriber = False
        self._sequence = 0
        self._publisher = publisher

    # -- services ---------------------------------------------------------------------------------

    async def on_change(
        self, request: SharedChange.Request, response: SharedChange.Response
    ) -> SharedChange.Response:
        """Serve `shared_change`."""
        try:
            operation = shared_convert.operation_from_request(request)
        except ValueError as error:
            answer = SharedResponse(0, Status.REFUSED, str(error), found=False)
        else:
            timeout_ns = duration_ns(request.timeout)
            answer = await self._requests.change(
                lambda key: SharedRequest(key, operation, timeout_ns, request.request_id),
                lambda status, reason: SharedResponse(0, status, reason, found=False),
            )
        return to_message(response, answer)

    async def on_read(
        self, request: SharedRead.Request, response: SharedRead.Response
    ) -> SharedRead.Response:
        """Serve `shared_read`."""
        read = SharedReadRequest(0, request.key, request.prefix, request.after, request.count_max)
        try:
            read.validate()
        except ValueError as error:
            response.status, response.reason = int(Status.REFUSED), str(error)
            return response
        answer = await self._ask(lambda key: replace(read, key=key))
        if answer is None:
            response.status, response.reason = int(Status.REFUSED), INACTIVE
            return response
        response.status, response.more = int(Status.DECIDED), answer.more
        response.items = [shared_convert.item_to_message(item) for item in answer.items]
        return response

    # -- topic ------------------------------------------------------------------------------------

    def begin(self, driver: Driver) -> None:
        """Start publishing changes."""
        with self._lock:
            super().begin(driver)
            self._sequence = 0
            if self._has_subscriber:
                driver.put(SharedWatchRequest(WATCH, ''))

    def end(self) -> None:
        """Stop publishing changes."""
        with self._lock:
            super().end()

    def on_matched(self, info: QoSPublisherMatchedInfo) -> None:
        """Watch the keys only while the topic has a subscriber."""
        with self._lock:
            before, self._has_subscriber = self._has_subscriber, info.current_count > 0
            if self._driver is None or before == self._has_subscriber:
                return
            self._driver.put(
                SharedWatchRequest(WATCH, '')
                if self._has_subscriber
                else SharedWatchCancelled(WATCH)
            )

    def deliver(self, output: SharedNotification) -> None:
        """Publish the changes that the watch received."""
        stamp = self._node.get_clock().now().to_msg()
        with self._lock:
            driver = self._driver
            for event in output.events:
                self._sequence += 1
                if self._publisher is not None and self._publisher.is_activated:
                    self._publisher.publish(
                        shared_convert.event_to_message(event, self._sequence, stamp)
                    )
        if driver is not None:
            driver.put(SharedWatchAck(WATCH, len(output.events)))
