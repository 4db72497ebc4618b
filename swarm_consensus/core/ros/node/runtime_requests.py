"""
Pending requests to the runtime of consensus_node.

A key matches each response to its caller. The runtime responds in its own thread, and callers
resume in the executor thread, in response order. High-rate requests resume in the runtime thread
instead, because a thread switch would dominate their cost.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
import itertools
import threading
from typing import Any

from swarm_consensus.core.base.reasons import INACTIVE, INTERRUPTED
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.patches.parking import ImmediateFuture, YieldingFuture


class RuntimeRequests:
    """
    Pending requests. Only `submit`, `respond` and `call_in_order` may be used outside the executor.

    :ivar delivering: held by the runtime thread while it delivers the outputs of one step.
    """

    def __init__(self, node: ManagedNode) -> None:
        self.delivering = threading.RLock()
        self._node = node
        self._driver: Driver | None = None
        self._keys = itertools.count(1)
        self._futures: dict[int, YieldingFuture[Any]] = {}
        self._callbacks: dict[int, Callable[[Any], None]] = {}
        self._ordered_calls: deque[tuple[Callable[[Any], object], Any]] = deque()
        self._is_scheduled = False

    def begin(self, driver: Driver) -> None:
        """Start accepting requests; called on activation."""
        self._driver = driver

    def end(self) -> None:
        """Stop accepting requests; pending ones return None."""
        self._driver = None
        self._callbacks.clear()
        self._run_ordered_calls()
        for key in tuple(self._futures):
            self.cancel(key)

    def submit(self, request: Any, respond: Callable[[Any], None]) -> None:
        """
        Send a request to the runtime under a new key.

        :param respond: called with the response in the runtime thread, unless the node is
            deactivated first.
        """
        if (driver := self._driver) is not None:
            key = next(self._keys)
            self._callbacks[key] = respond
            driver.put(replace(request, key=key))

    async def ask(self, request: Callable[[int], Input], *, at_once: bool = False) -> Any:
        """
        Send a request to the runtime; return its response, or None if the node is inactive.

        :param request: builds the request from its key.
        :param at_once: resume in the runtime thread, which is blocked while the caller runs.
        """
        driver = self._driver
        if driver is None:
            return None
        key = next(self._keys)
        future: YieldingFuture[Any] = ImmediateFuture() if at_once else YieldingFuture()
        self._futures[key] = future
        driver.put(request(key))
        return await future

    async def change(
        self,
        request: Callable[[int], Input],
        failure: Callable[[Status, str], Any],
        *,
        at_once: bool = False,
    ) -> Any:
        """
        Like `ask`, for a request that changes something. It may still apply after deactivation.

        :param failure: builds the response from a status and a reason if the runtime gives none.
        """
        if self._driver is None:
            return failure(Status.REFUSED, INACTIVE)
        response = await self.ask(request, at_once=at_once)
        return response or failure(Status.UNKNOWN, f'{INTERRUPTED}; it may yet be done')

    def cancel(self, key: int) -> None:
        """Complete a pending request with None."""
        future = self._futures.pop(key, None)
        if future is not None:
            future.set_result(None)

    def respond(self, response: Any) -> None:
        """Deliver a response to the request with the same `key`; thread-safe."""
        if (callback := self._callbacks.pop(response.key, None)) is not None:
            callback(response)
        elif isinstance(self._futures.get(response.key), ImmediateFuture):
            self._complete_future(response)
        else:
            self.call_in_order(self._complete_future, response)

    def call_in_order(self, callback: Callable[[Any], object], output: Any) -> None:
        """Run a callback in the executor thread after all earlier responses; thread-safe."""
        self._ordered_calls.append((callback, output))
        # A task drains the whole queue when it runs, so one scheduled task is enough.
        if not self._is_scheduled and self._node.executor is not None:
            self._is_scheduled = True
            self._node.executor.create_task(self._run_ordered_calls)

    def _run_ordered_calls(self) -> None:
        self._is_scheduled = False
        while self._ordered_calls:
            callback, output = self._ordered_calls.popleft()
            callback(output)

    def _complete_future(self, response: Any) -> None:
        future = self._futures.pop(response.key, None)
        if future is not None:
            future.set_result(response)
