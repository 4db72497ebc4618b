"""Connects `swarm mcp` to its robot in the background, so that the server can start without it."""

from __future__ import annotations

import asyncio
from contextlib import suppress

from mcp.server.mcpserver.exceptions import ToolError

from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.features.agents.texts import quoted


class RobotLink:
    """
    Async context manager that opens a client, retrying on each call until the robot is found.

    :param swarm: a client that is not open yet.
    """

    def __init__(self, swarm: AsyncioBaseClient) -> None:
        self._swarm = swarm
        self._attempt: asyncio.Task[str]

    async def __aenter__(self) -> RobotLink:
        self._attempt = asyncio.create_task(self._open())
        return self

    async def __aexit__(self, *_: object) -> None:
        self._attempt.cancel()
        try:
            with suppress(asyncio.CancelledError):
                await self._attempt
        finally:
            await self._swarm.close()

    async def require(self) -> None:
        """
        Wait until the robot is found.

        :raises ToolError: it was not found within the timeout of the client.
        """
        if self._attempt.done() and not self._swarm.is_open:
            self._attempt = asyncio.create_task(self._open())
        # Calls share the attempt, so a cancelled call must not end it.
        reason = await asyncio.shield(self._attempt)
        if reason:
            raise ToolError(
                f'NO ROBOT: nothing was read, changed or stopped: {quoted(reason)}. The next call '
                'looks for the robot again'
            )

    async def _open(self) -> str:
        """Open the client; return why that failed, or ''."""
        # A client whose thread has failed must be closed before it can be opened again.
        await self._swarm.close()
        try:
            await self._swarm.__aenter__()
        except SwarmClientError as error:
            return str(error)
        return ''
