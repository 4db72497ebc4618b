"""
The asyncio twins of methods: derived from the method that is written for rclpy, never by hand.

    class AsyncioTasks(Twin):
        cancel = awaited(Tasks.cancel)
        serve = coroutine_twin(Tasks.serve)

`AsyncioTasks.cancel` is a coroutine function with the parameters, types and docstring of
`Tasks.cancel`, as seen by type checkers, editors and `inspect.signature`.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Coroutine
from functools import partial, update_wrapper
import inspect
from typing import Any, Concatenate, ParamSpec, TypeVar, get_args

from swarm_consensus.core.client.asyncio_bridge import Bridge
from swarm_consensus.core.client.loops import AsyncioLoop, Loop
from swarm_consensus.core.client.watches import WatchIterator
from swarm_consensus.core.ros.patches.polling_future import PollingFuture

OriginT = TypeVar('OriginT')
P = ParamSpec('P')
T = TypeVar('T')


class Twin:
    """
    Base class of asyncio methods that delegate to the rclpy methods in the client's thread.

    :param origin: takes the thread's client and returns the object with the rclpy methods.
    """

    def __init__(self, bridge: Bridge, origin: Callable[[Any], Any]) -> None:
        self._bridge = bridge
        self._origin = origin
        self._loop: Loop = AsyncioLoop()

    def _run_coroutine(
        self,
        coroutine: Callable[Concatenate[Any, Loop, P], Coroutine[Any, Any, T]],
        *arguments: P.args,
        **options: P.kwargs,
    ) -> Coroutine[Any, Any, T]:
        """Return a coroutine that uses this client; see `ClientMethods._run_coroutine`."""
        return coroutine(self, self._loop, *arguments, **options)

    def __init_subclass__(cls) -> None:
        # Python uses the qualified name in its "never awaited" warning.
        for name, method in vars(cls).items():
            if hasattr(method, '__wrapped__'):
                method.__qualname__ = f'{cls.__qualname__}.{name}'


def awaited(
    method: Callable[Concatenate[OriginT, P], PollingFuture[T]],
) -> Callable[Concatenate[Twin, P], Coroutine[Any, Any, T]]:
    """
    Return the twin of a method that returns a future.

    Cancelling the awaiting task cancels the future. `on_...` callbacks run in the event loop.
    """

    async def twin(self: Twin, /, *arguments: P.args, **options: P.kwargs) -> T:
        _bind_callbacks(self._bridge, options)
        return await self._bridge.ask(
            lambda client: method(self._origin(client), *arguments, **options)
        )

    _copy_signature(twin, method, lambda value: value)
    return twin


def service_twin(
    method: Callable[Concatenate[OriginT, P], PollingFuture[T]],
) -> Callable[Concatenate[Twin, P], Coroutine[Any, Any, T]]:
    """Return the twin of a method that always calls the same service or action; see `awaited`."""

    def start(self: Twin, arguments: Any, options: Any, client: Any) -> PollingFuture[T]:
        return method(self._origin(client), *arguments, **options)

    async def twin(self: Twin, /, *arguments: P.args, **options: P.kwargs) -> T:
        bridge = self._bridge
        _bind_callbacks(bridge, options)
        client = bridge.direct_client_for(method)
        if client is None:
            return await bridge.ask(partial(start, self, arguments, options), method)
        return await bridge.result_of(method(self._origin(client), *arguments, **options))

    _copy_signature(twin, method, lambda value: value)
    return twin


def coroutine_twin(
    method: Callable[Concatenate[OriginT, P], PollingFuture[T]],
) -> Callable[Concatenate[Twin, P], Coroutine[Any, Any, T]]:
    """
    Return the twin of a method that uses `_run_coroutine`; its coroutine runs in the event loop.

    User coroutines and functions passed to it also run there.
    """

    async def twin(self: Twin, /, *arguments: P.args, **options: P.kwargs) -> T:
        origin: Any = method
        result: T = await origin(self, *arguments, **options)
        return result

    _copy_signature(twin, method, lambda value: value)
    return twin


def unchanged(method: Callable[Concatenate[OriginT, P], T]) -> Callable[Concatenate[Twin, P], T]:
    """Return the twin of a method that returns an object which works with either client."""

    def twin(self: Twin, /, *arguments: P.args, **options: P.kwargs) -> T:
        origin: Any = method
        made: T = origin(self, *arguments, **options)
        return made

    update_wrapper(twin, method)
    return twin


def iterated(
    method: Callable[Concatenate[OriginT, P], WatchIterator[T]],
) -> Callable[Concatenate[Twin, P], AsyncIterator[T]]:
    """
    Return the twin of a method that returns a stream.

    The watch starts at the call, not at the first iteration. It ends with the iterator or the
    client.
    """

    def twin(self: Twin, /, *arguments: P.args, **options: P.kwargs) -> AsyncIterator[T]:
        return self._bridge.iterate(
            lambda client: method(self._origin(client), *arguments, **options)
        )

    _copy_signature(twin, method, lambda value: AsyncIterator[value])  # type: ignore[valid-type]
    return twin


def _bind_callbacks(bridge: Bridge, options: dict[str, Any]) -> None:
    for name, value in options.items():
        if name.startswith('on_') and callable(value):
            options[name] = bridge.bind_to_loop(value)


def _copy_signature(twin: Any, method: Callable[..., Any], returned: Callable[[Any], Any]) -> None:
    """Copy a method's name, docstring and signature to its twin, adapting the return type."""
    update_wrapper(twin, method)
    signature = inspect.signature(method, eval_str=True)
    (value,) = get_args(signature.return_annotation)
    twin.__signature__ = signature.replace(return_annotation=returned(value))
    twin.__annotations__ = {**method.__annotations__, 'return': returned(value)}
