"""
Coroutines that are parked until what they await is done.

Each step of a coroutine is a task of the executor. The next step is scheduled when the awaited
future, which yields itself, is done. This is used with every version of rclpy:

- Before Jazzy 7.1.9 and Kilted 9.1.4, executors poll waiting coroutines. EventsExecutor then takes
  a whole core and Python's global lock, which delays the thread of the runtime.
- Later versions park coroutines, but 7.1.11 and 9.1.5 lose an exception raised after an `await`.

Rules: only what rclpy offers to everybody, `create_task`, `add_done_callback`, `send_response`.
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

if TYPE_CHECKING:
    from rclpy.context import Context
    from rclpy.executors import Executor
    from rclpy.node import Node
    from rclpy.service import Service

T = TypeVar('T')


# Future is a generic class only from Kilted on.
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
    A future whose waiters go on at once, in the thread that sets it.

    That saves the way through the executor, for those who do little then, and may in any thread.
    """


class ParkedTask(Future, Generic[T]):
    """
    A coroutine that an executor runs in steps; done with what it returns or raises.

    Calling it is one step, and what the coroutine raises is raised there too, as executors expect.

    :param coroutine: may await futures that yield themselves. For others, which yield None, it is
        resumed again and again.
    :param executor: gets a task for each step but the first.
    """

    def __init__(self, coroutine: Coroutine[Any, None, T], executor: Executor) -> None:
        super().__init__(executor=executor)
        self._coroutine = coroutine
        self._steps_by = weakref.ref(executor)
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
            # It is told here; else rclpy would say that nobody has asked for it.
            self.exception()
            raise
        else:
            # The next step may begin before this one has returned.
            self._running = False
            if isinstance(awaited, Future):
                awaited.add_done_callback(self._go_on)
            else:
                self._go_on(None)
        finally:
            self._running = False
        if self.cancelled():
            self._coroutine.close()

    def _go_on(self, awaited: object) -> None:
        executor = self._steps_by()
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
        """End the coroutine where it awaits; from the thread of the executor."""
        if self.done() or self.cancelled():
            return
        super().cancel()
        if not self._running:
            self._coroutine.close()


class _Parking:
    """What makes an executor of rclpy park the coroutines that it is given as tasks."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._parked: weakref.WeakSet[ParkedTask[Any]] = weakref.WeakSet()

    def create_task(self, callback: Any, *args: Any, **kwargs: Any) -> ParkedTask[Any]:
        """Have a function or a coroutine run; from any thread."""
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

    def begin(self, coroutine: Coroutine[Any, None, Any]) -> None:
        """Have a coroutine run, its first step at once; from a callback of the executor."""
        task = ParkedTask(coroutine, cast('Executor', self))
        self._parked.add(task)
        task()

    def shutdown(self, *args: Any, **kwargs: Any) -> bool:
        """Stop, and end the coroutines that still wait."""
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


def parking_events_executor(context: Context) -> Executor:
    """Return an EventsExecutor of Kilted that parks."""

    class ParkingEventsExecutor(_Parking, rclpy_implementation.EventsExecutor):
        pass

    # As rclpy.experimental does: traces of crashes in native code, and an end with the context.
    with suppress(AttributeError, OSError, RuntimeError, ValueError):
        # This fails if stderr is closed or has no file descriptor, as in some notebooks.
        faulthandler.enable()
    executor: Any = ParkingEventsExecutor(context=context)
    context.on_shutdown(executor.wake)
    return cast('Executor', executor)


def parking_single_executor(context: Context | None) -> Executor:
    """Return a SingleThreadedExecutor that parks."""
    from rclpy.executors import SingleThreadedExecutor

    class ParkingSingleThreadedExecutor(_Parking, SingleThreadedExecutor):
        pass

    return ParkingSingleThreadedExecutor(context=context)


class _Coming:
    """
    Stands for the response of a service that is still being made.

    :ivar answer: coroutine that returns it.
    """

    __slots__ = ('answer',)

    def __init__(self, answer: Coroutine[Any, None, Any]) -> None:
        self.answer = answer


def park_service(service: Service, node: Node) -> None:
    """
    Have a service answer when its callback is done, while the executor does other things.

    Without this its coroutine would be a task that the executor makes by itself. Its callback group
    is free meanwhile.

    :param service: its callback is a coroutine function.
    :param node: of the service.
    """
    callback: Callable[[Any, Any], Coroutine[Any, None, Any]] = service.callback
    send: Callable[[Any, Any], object] = service.send_response

    async def answer(coming: _Coming, header: Any) -> None:
        response = await coming.answer
        try:
            send(response, header)
        except InvalidHandle:
            # The node was shut down meanwhile; the one who asked sees the service go.
            node.get_logger().debug(f'{service.srv_name} is gone before its answer')

    def respond(response: Any, header: Any) -> None:
        assert isinstance(response, _Coming) and node.executor is not None
        if isinstance(node.executor, _Parking):
            node.executor.begin(answer(response, header))
        else:
            node.executor.create_task(answer, response, header)

    service.callback = lambda request, response: _Coming(callback(request, response))
    service.send_response = respond
