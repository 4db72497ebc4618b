"""Base class of the method groups of all client features."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, ParamSpec, TypeVar

from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.loops import Loop
from swarm_consensus.core.ros.patches.polling_future import PollingFuture

P = ParamSpec('P')
T = TypeVar('T')


class ClientMethods:
    """Base class of client methods that query or watch a robot."""

    def __init__(self, connection: RobotConnection) -> None:
        self._connection = connection

    @property
    def _loop(self) -> Loop:
        return self._connection.loop

    def _run_coroutine(
        self,
        coroutine: Callable[Concatenate[Any, Loop, P], Coroutine[Any, Any, T]],
        *arguments: P.args,
        **options: P.kwargs,
    ) -> PollingFuture[T]:
        """
        Run a coroutine that uses this client's methods, and return a future of its result.

        :param coroutine: receives these methods, or their asyncio twins, and the loop that runs it.
        """
        self._connection.check_open()
        return self._connection.loop.spawn(
            coroutine(self, self._connection.loop, *arguments, **options)
        )
