"""
The key-value store in consensus_node: services `key_value`, `transaction` and `range`, topic
`key_events`.

To feed the topic, the active node watches all keys as a client of the runtime.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, ClassVar

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    KeyValueResponse,
    RangeRequest,
    RangeResponse,
    TransactionRequest,
    WatchAck,
    WatchBegun,
    WatchNotification,
    WatchRequest,
)
from swarm_consensus.features.keyvalue.node import convert
from swarm_consensus.features.keyvalue.node.key_events import KeyEvents
from swarm_consensus.features.keyvalue.protocol.watch import UNTAKEN_MAX, WatchEnded
from swarm_consensus.srv import KeyValue, Range, Transaction

# ID of the node's only watch, which feeds the topic; request IDs start at 1.
WATCH = 0
# Watch from the start of the log.
FIRST_INDEX = 1
# Changes are acknowledged in batches, since each acknowledgement costs a runtime step.
ACKNOWLEDGED_TOGETHER = UNTAKEN_MAX // 4

WatchOutput = WatchBegun | WatchNotification | WatchEnded


class KeyValueServices(NodePart):
    """Node part for the key-value store."""

    outputs: ClassVar[tuple[type, ...]] = (WatchBegun, WatchNotification, WatchEnded)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(KeyValue, 'key_value', self._on_change)
        self._serve(Transaction, 'transaction', self._on_transaction)
        self._serve(Range, 'range', self._on_range)
        depth = context.values['key_events_depth']
        self._events = KeyEvents(self._node, depth) if depth else None
        # Number of changes not yet acknowledged to the runtime.
        self._unacknowledged = 0

    def destroy(self) -> None:
        """Destroy the entities."""
        super().destroy()
        if self._events is not None:
            self._events.destroy()
            self._events = None

    # -- services ---------------------------------------------------------------------------------

    async def _change(
        self,
        request: Any,
        operation_of: Callable[[Any], Any],
        kind: Callable[[int, Any, str, int], KeyValueRequest | TransactionRequest],
    ) -> KeyValueResponse:
        """Submit a service request to the runtime and return its response."""
        try:
            operation = operation_of(request)
        except ValueError as error:
            return KeyValueResponse(0, Status.REFUSED, str(error))
        timeout_ns = duration_ns(request.timeout)
        answer: KeyValueResponse = await self._requests.change(
            lambda key: kind(key, operation, request.request_id, timeout_ns),
            partial(KeyValueResponse, 0),
            at_once=True,
        )
        return answer

    async def _on_change(
        self, request: KeyValue.Request, response: KeyValue.Response
    ) -> KeyValue.Response:
        answer = await self._change(request, convert.operation_from_request, KeyValueRequest)
        convert.fill_key_value_response(response, answer)
        response.request_id = request.request_id
        return response

    async def _on_transaction(
        self, request: Transaction.Request, response: Transaction.Response
    ) -> Transaction.Response:
        answer = await self._change(request, convert.transaction_from_request, TransactionRequest)
        convert.fill_outcome(response, answer)
        return response

    async def _on_range(self, request: Range.Request, response: Range.Response) -> Range.Response:
        try:
            first, last = convert.bounds_from_request(request)
        except ValueError as error:
            convert.fill_range_response(response, RangeResponse(0, Status.REFUSED, str(error), 0))
            return response
        timeout_ns = duration_ns(request.timeout)
        answer = await self._ask(
            lambda key: RangeRequest(
                key, first, last, request.count_max, request.linearizable, timeout_ns
            ),
            at_once=True,
        ) or RangeResponse(0, Status.REFUSED, INACTIVE, 0)
        convert.fill_range_response(response, answer)
        return response

    # -- topic ------------------------------------------------------------------------------------

    def begin(self, driver: Driver) -> None:
        """Start publishing changes."""
        super().begin(driver)
        if self._events is not None:
            self._events.begin()
            self._watch(FIRST_INDEX, driver)

    def deliver(self, output: WatchOutput) -> None:
        """Publish the changes that the watch received."""
        driver = self._driver
        if self._events is None or driver is None or isinstance(output, WatchBegun):
            return
        if isinstance(output, WatchEnded):
            self._events.publish((output.from_index,))
            self._watch(output.from_index, driver)
            return
        self._events.publish(output.events)
        self._unacknowledged += len(output.events)
        if self._unacknowledged >= ACKNOWLEDGED_TOGETHER:
            driver.put(WatchAck(WATCH, self._unacknowledged))
            self._unacknowledged = 0

    def _watch(self, from_index: int, driver: Driver) -> None:
        self._unacknowledged = 0
        driver.put(WatchRequest(WATCH, '', '', from_index))
