"""
Pool of clients for dashboard requests, one per robot.

A request waits only for its own robot, and a client is never closed while in use.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from posixpath import join
from typing import TypeVar

from swarm_consensus.client import AsyncioSwarmClient, RobotNotFoundError

T = TypeVar('T')

# A client is a node with a thread. Above this number the least recently used idle ones are closed.
CLIENTS_MAX = 4


class _Entry:
    """A client, and the number of requests that use it."""

    def __init__(self, namespace: str, remappings: Sequence[tuple[str, str]]) -> None:
        rules = [f'{join(namespace, old)}:={join(namespace, new)}' for old, new in remappings]
        arguments = [word for rule in rules for word in ('-r', rule)]
        self.client = AsyncioSwarmClient(namespace=namespace, ros_arguments=arguments)
        self.opening = asyncio.create_task(self.client.__aenter__())
        self.users = 0

    @property
    def failed(self) -> bool:
        return self.opening.done() and not self.client.is_open

    async def close(self) -> None:
        self.opening.cancel()
        # The requests that waited for the client have already received its error.
        await asyncio.gather(self.opening, return_exceptions=True)
        await self.client.close()


class ClientPool:
    """
    Client pool for use in one event loop; `close()` shuts it down.

    :param remappings: pairs of old and new names; a relative name is in each robot's namespace.
    """

    def __init__(self, remappings: Sequence[tuple[str, str]] = ()) -> None:
        self._remappings = remappings
        self._entries: dict[str, _Entry] = {}
        self._closing: set[asyncio.Task[None]] = set()

    def connect(self, namespace: str) -> None:
        """Start connecting to a robot, unless it already has a working client."""
        entry = self._entries.pop(namespace, None)
        if entry is not None and entry.failed:
            self._close(entry)
            entry = None
        idle = [name for name, each in self._entries.items() if not each.users]
        for name in idle[: max(0, len(self._entries) + 1 - CLIENTS_MAX)]:
            self._close(self._entries.pop(name))
        self._entries[namespace] = entry or _Entry(namespace, self._remappings)

    async def ask(
        self, namespace: str, question: Callable[[AsyncioSwarmClient], Awaitable[T]]
    ) -> T:
        """
        Send a request to a robot.

        :raises SwarmClientError: the robot is unreachable.
        """
        self.connect(namespace)
        entry = self._entries[namespace]
        entry.users += 1
        try:
            return await question(await asyncio.shield(entry.opening))
        except RobotNotFoundError:
            # A new DDS participant may find a robot that this one has lost.
            if self._entries.get(namespace) is entry:
                del self._entries[namespace]
            raise
        finally:
            entry.users -= 1
            if not entry.users and self._entries.get(namespace) is not entry:
                self._close(entry)

    def _close(self, entry: _Entry) -> None:
        closing = asyncio.create_task(entry.close())
        self._closing.add(closing)
        closing.add_done_callback(self._closing.discard)

    async def close(self) -> None:
        """Close all clients."""
        while self._entries:
            self._close(self._entries.popitem()[1])
        await asyncio.gather(*self._closing)
