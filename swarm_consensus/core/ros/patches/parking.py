"""
Parking of coroutines until the future they await is done.

Each step of a coroutine is a task of the executor. The next step is scheduled when the awaited
future, which yields itself, is done. This is used with every version of rclpy:

- Before Jazzy 7.1.9 and Kilted 9.1.4, executors poll waiting coroutines. EventsExecutor then takes
  a whole core and Python's global lock, which delays the thread of the runtime.
- Later versions park coroutines, but 7.1.11 and 9.1.5 lose an exception raised after an `await`.

Parking uses only public rclpy API: `create_task`, `add_done_callback` and `send_response`.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Generator
from contextlib import suppress
import faulthandler
import inspect
from typing import TYPE_CHECKING, Any, Generic, TypeVar, cast
import weakref

from rclpy.exceptions import InvalidHandle
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.task import Future

from swarm_consensus.core.ros.patches.catalog import (
    COROUTINE_PARKING,
    EARLY_RESPONSES,
    PLACEHOLDER_NODES,
    WAITABLE_REMOVAL,
)
from swarm_consensus.core.ros.patches.waitable_removal import WaitableKeeper

if TYPE_CHECKING:
    from rclpy.client import Client
    from rclpy.context import Context
    from rclpy.executors import Executor
    from rclpy.node import Node
    from rclpy.service import Service

T = TypeVar('T')


# Future is generic only in Kilted and later.
class YieldingFuture(Future, Generic[T]):
    """A future whose waiters are parked; it may be set from any thread."""

    def __await__(self) -> Generator[Any, None, T | None]:
        """Wait until it is done; returns its result."""
        while not (self.done() or self.cancelled()):
            yield self
        result: T | None = self.result()
        return result


class ImmediateFuture(YieldingFuture[T]):
    """
    A future whose waiters resume immediately, in the thread that sets it.

    That skips the executor. Use it only if the rest of the coroutine is short and thread-safe.
    """


class ParkedTask(Future, Generic[T]):
    """
    A coroutine that an executor runs in steps; a future of its result.

    Each call runs one step and re-raises any exception, as executors expect.

    :param coroutine: coroutine to run. It is parked on futures that yield themselves, and
        busy-polled on those that yield None.
    :param executor: runs each step after the first as a task.
    """

    def __init__(self, coroutine: Coroutine[Any, None, T], executor: Executor) -> None:
        super().__init__(executor=executor)
        self._coroutine = coroutine
        self._executor_ref = weakref.ref(executor)
        self._running = False

    def __call__(self) -> None:
        """Run until the coroutine ends or awaits."""
        if self.done() or self.cancelled():
            return
        self._running = True
        try:
            awaited = self._coroutine.send(None)
        except StopIteration as end:
            self.set_result(end.value)
        except Exception as error:
            self.set_exception(error)
            # Mark the exception as retrieved, or rclpy would report that it never was.
            self.exception()
            raise
        else:
            # The next step may start before this one returns.
            self._running = False
            if isinstance(awaited, Future):
                awaited.add_done_callback(self._resume)
            else:
                self._resume(None)
        finally:
            self._running = False
        if self.cancelled():
            self._coroutine.close()

    def _resume(self, awaited: object) -> None:
        executor = self._executor_ref()
        if executor is None or self.cancelled():
            return
        if not isinstance(awaited, ImmediateFuture):
            executor.create_task(self)
            return
        try:
            self()
        except Exception as error:  # noqa: BLE001 -- raised in the executor, which ends with this
            executor.create_task(_raise, error)

    def executing(self) -> bool:
        """Return whether a step is being run."""
        return self._running

    def cancel(self) -> None:
        """Close the coroutine at its current await; call from the executor thread."""
        if self.done() or self.cancelled():
            return
        super().cancel()
        if not self._running:
            self._coroutine.close()


class _Parking:
    """Mixin that makes an rclpy executor park its coroutine tasks."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._parked: weakref.WeakSet[ParkedTask[Any]] = weakref.WeakSet()

    def create_task(self, callback: Any, *args: Any, **kwargs: Any) -> ParkedTask[Any]:
        """Schedule a function or coroutine; thread-safe."""
        if isinstance(callback, ParkedTask):
            task = callback
        else:
            if inspect.iscoroutinefunction(callback):
                callback = callback(*args, **kwargs)
            elif not inspect.iscoroutine(callback):
                callback = _call(callback, args, kwargs)
            task = ParkedTask(callback, cast('Executor', self))
            self._parked.add(task)
        cast('Executor', super()).create_task(task)
        return task

    def start_coroutine(self, coroutine: Coroutine[Any, None, Any]) -> None:
        """Start a coroutine and run its first step now; call from an executor callback."""
        task = ParkedTask(coroutine, cast('Executor', self))
        self._parked.add(task)
        task()

    def shutdown(self, *args: Any, **kwargs: Any) -> bool:
        """Shut down and cancel the coroutines that are still waiting."""
        ended: bool = cast('Executor', super()).shutdown(*args, **kwargs)
        for task in tuple(self._parked):
            task.cancel()
        return ended

    def __exit__(self, *_: object) -> None:
        self.shutdown()


async def _call(callback: Callable[..., T], args: Any, kwargs: Any) -> T:
    return callback(*args, **kwargs)


def _raise(error: Exception) -> None:
    raise error


class _EarlyResponses:
    """
    Mixin that makes EventsExecutor take a response that arrived while it added the client.

    rmw_fastrtps counts the unread responses and then installs its listener. A response that arrives
    in between raises no event, and would stay in DDS until the next one.
    """

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._clients: weakref.WeakSet[Client] = weakref.WeakSet()

    def add_node(self, node: Node) -> bool:
        """Add a node, which may have sent requests already."""
        added: bool = cast('Executor', super()).add_node(node)
        self.wake()
        return added

    def wake(self) -> None:
        """Queue the update of the entities, and after it a check of each new client."""
        executor = cast('Executor', super())
        clients = [client for node in executor.get_nodes() for client in tuple(node.clients)]
        executor.wake()
        for client in clients:
            if client not in self._clients:
                self._clients.add(client)
                if EARLY_RESPONSES.is_enabled:
                    executor.create_task(_take_responses, client, self)


def _take_responses(client: Client, executor: Executor) -> None:
    # The client may have been destroyed, and a request may have been cancelled.
    with suppress(InvalidHandle), client.handle:
        while (taken := client.handle.take_response(client.srv_type.Response))[0] is not None:
            try:
                future = client.get_pending_request(taken[0].request_id.sequence_number)
            except KeyError:
                continue
            future._set_executor(executor)
            future.set_result(taken[1])


class _SafeRemoval:
    """Mixin that makes EventsExecutor remove waitables in two steps (waitable_removal.py)."""

    def __init__(self, context: Context) -> None:
        super().__init__(context=context)  # type: ignore[call-arg]
        keeper = WaitableKeeper(context)
        # The keeper refers to the executor, which drops it at shutdown.
        self._keeper = weakref.ref(keeper)
        if WAITABLE_REMOVAL.is_enabled:
            cast('Executor', super()).add_node(keeper)

    def add_node(self, node: Node) -> bool:
        """Add a node, but only after its previous removal, which has cleared its callbacks."""
        keeper = self._keeper()
        if keeper is not None and node is not keeper and keeper.is_removing(node):
            cast('Executor', self).create_task(self.add_node, node)
            return True
        added: bool = cast('Executor', super()).add_node(node)
        return added


class _PlaceholderNode:
    """A node without entities, for EventsExecutor."""

    subscriptions = ()
    timers = ()
    clients = ()
    services = ()
    waitables = ()
    guards = ()


def parking_events_executor(context: Context) -> Executor:
    """Return a Kilted EventsExecutor that parks coroutines."""

    class ParkingEventsExecutor(
        _Parking, _EarlyResponses, _SafeRemoval, rclpy_implementation.EventsExecutor
    ):
        pass

    # Like rclpy.experimental, dump tracebacks on native crashes and stop with the context.
    # A second `enable` would replace the file that the program has chosen.
    if not faulthandler.is_enabled():
        with suppress(AttributeError, OSError, RuntimeError, ValueError):
            # This fails if stderr is closed or has no file descriptor, as in some notebooks.
            faulthandler.enable()
    executor: Any = ParkingEventsExecutor(context=context)
    context.on_shutdown(executor.wake)
    if PLACEHOLDER_NODES.is_enabled:
        # With exactly one node, EventsExecutor crashes in native code when a task raises, losing
        # the error. Add two placeholders, since some executors get no real node.
        for _ in range(2):
            executor.add_node(_PlaceholderNode())
    return cast('Executor', executor)


def parking_single_executor(context: Context | None) -> Executor:
    """Return a SingleThreadedExecutor that parks coroutines."""
    from rclpy.executors import SingleThreadedExecutor

    class ParkingSingleThreadedExecutor(_Parking, SingleThreadedExecutor):
        pass

    return ParkingSingleThreadedExecutor(context=context)


class _PendingResponse:
    """
    Placeholder for a pending service response.

    :ivar answer: coroutine that returns the response.
    """

    __slots__ = ('answer',)

    def __init__(self, answer: Coroutine[Any, None, Any]) -> None:
        self.answer = answer


def park_service(service: Service, node: Node) -> None:
    """
    Make a service respond when its callback finishes, without blocking the executor.

    Otherwise the executor would create its own task for the coroutine. The callback group is free
    while the callback waits.

    :param service: service whose callback is a coroutine function.
    :param node: node that owns the service.
    """
    if not COROUTINE_PARKING.is_enabled:
        return
    callback: Callable[[Any, Any], Coroutine[Any, None, Any]] = service.callback
    send: Callable[[Any, Any], object] = service.send_response

    async def answer(pending: _PendingResponse, header: Any) -> None:
        response = await pending.answer
        try:
            send(response, header)
        except InvalidHandle:
            # The node was shut down in the meantime; the caller sees the service disappear.
            node.get_logger().debug(f'{service.srv_name} was destroyed before it responded')

    def respond(response: Any, header: Any) -> None:
        assert isinstance(response, _PendingResponse) and node.executor is not None
        if isinstance(node.executor, _Parking):
            node.executor.start_coroutine(answer(response, header))
        else:
            node.executor.create_task(answer, response, header)

    service.callback = lambda request, response: _PendingResponse(callback(request, response))
    service.send_response = respond
