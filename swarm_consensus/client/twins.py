"""
The asyncio twins of methods: derived from the method that is written for rclpy, never by hand.

    class AsyncioTasks(Twin):
        cancel = awaited(Tasks.cancel)
        serve = played(Tasks.serve)

`AsyncioTasks.cancel` is a coroutine function with the parameters, types and docstring of
`Tasks.cancel`, for type checkers, editors and `inspect.signature` alike.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Coroutine
from functools import update_wrapper
import inspect
from typing import Any, Concatenate, ParamSpec, TypeVar, get_args

from swarm_consensus.client.asyncio_bridge import Bridge
from swarm_consensus.client.loops import AsyncioLoop, Loop
from swarm_consensus.client.polling_future import PollingFuture
from swarm_consensus.client.watches import Stream

OriginT = TypeVar('OriginT')
P = ParamSpec('P')
T = TypeVar('T')


class Twin:
    """
    Methods for an event loop, each carried out by its origin in the thread of the client.

    :param origin: returns the object that has the origins, given the client of the thread.
    """

    def __init__(self, bridge: Bridge, origin: Callable[[Any], Any]) -> None:
        self._bridge = bridge
        self._origin = origin
        self._loop: Loop = AsyncioLoop()

    def _play(
        self,
        coroutine: Callable[Concatenate[Any, Loop, P], Coroutine[Any, Any, T]],
        *arguments: P.args,
        **options: P.kwargs,
    ) -> Coroutine[Any, Any, T]:
        """Return a coroutine that uses methods of this client; see `ClientMethods._play`."""
        return coroutine(self, self._loop, *arguments, **options)

    def __init_subclass__(cls) -> None:
        # Python names a coroutine that nobody awaited by this.
        for name, method in vars(cls).items():
            if hasattr(method, '__wrapped__'):
                method.__qualname__ = f'{cls.__qualname__}.{name}'


def awaited(
    method: Callable[Concatenate[OriginT, P], PollingFuture[T]],
) -> Callable[Concatenate[Twin, P], Coroutine[Any, Any, T]]:
    """
    Return the twin of a method that returns a future.

    Cancelling who awaits it cancels the future. Functions that it is given as `on_...` are called
    in the event loop.
    """

    async def twin(self: Twin, /, *arguments: P.args, **options: P.kwargs) -> T:
        for name, value in options.items():
            if name.startswith('on_') and callable(value):
                options[name] = self._bridge.in_loop(value)
        return await self._bridge.ask(
            lambda client: method(self._origin(client), *arguments, **options)
        )

    _describe(twin, method, lambda value: value)
    return twin


def asked(
    method: Callable[Concatenate[OriginT, P], PollingFuture[T]],
) -> Callable[Concatenate[Twin, P], Coroutine[Any, Any, T]]:
    """Return the twin of a method that asks one service, always the same; see `awaited`."""

    async def twin(self: Twin, /, *arguments: P.args, **options: P.kwargs) -> T:
        return await self._bridge.ask(
            lambda client: method(self._origin(client), *arguments, **options), method
        )

    _describe(twin, method, lambda value: value)
    return twin


def played(
    method: Callable[Concatenate[OriginT, P], PollingFuture[T]],
) -> Callable[Concatenate[Twin, P], Coroutine[Any, Any, T]]:
    """
    Return the twin of a method that has a coroutine played: here that runs in the event loop.

    So do the coroutines and functions of the user that it is given.
    """

    async def twin(self: Twin, /, *arguments: P.args, **options: P.kwargs) -> T:
        origin: Any = method
        result: T = await origin(self, *arguments, **options)
        return result

    _describe(twin, method, lambda value: value)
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
    method: Callable[Concatenate[OriginT, P], Stream[T]],
) -> Callable[Concatenate[Twin, P], AsyncIterator[T]]:
    """
    Return the twin of a method that returns a stream.

    The watch begins at the call, not at the first step. It ends with the iterator or the client.
    """

    def twin(self: Twin, /, *arguments: P.args, **options: P.kwargs) -> AsyncIterator[T]:
        return self._bridge.iterate(
            lambda client: method(self._origin(client), *arguments, **options)
        )

    _describe(twin, method, lambda value: AsyncIterator[value])  # type: ignore[valid-type]
    return twin


def _describe(twin: Any, method: Callable[..., Any], returned: Callable[[Any], Any]) -> None:
    """Have a twin show name, docstring and signature of its origin, but for what it returns."""
    update_wrapper(twin, method)
    signature = inspect.signature(method, eval_str=True)
    (value,) = get_args(signature.return_annotation)
    twin.__signature__ = signature.replace(return_annotation=returned(value))
    twin.__annotations__ = {**method.__annotations__, 'return': returned(value)}
