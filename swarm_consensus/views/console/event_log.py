"""Access to the robots' event logs for the panels."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from swarm_consensus.client import SwarmClientError
from swarm_consensus.views.history.reader import EventLogError, EventLogReader

if TYPE_CHECKING:
    from swarm_consensus.views.console.panel import PanelContext

# Includes the discovery of a robot's service.
REACH_S = 8.0
NO_EVENT_LOG = 'the in-process simulation keeps no event log'


def event_log_reader(context: PanelContext) -> EventLogReader:
    """Return a reader that reaches all robots through one client of the pool."""

    async def read(robot: str, stream: str, **arguments: Any) -> Any:
        if context.in_process:
            raise EventLogError(NO_EVENT_LOG)
        view = context.last_view or await context.look()
        namespace = context.source.namespace_of(robot)
        if not namespace or not any(row.heard for row in view.robots if row.robot == robot):
            raise EventLogError('the robot is not heard')
        try:
            async with asyncio.timeout(REACH_S):
                return await context.clients.ask(
                    context.source.namespace_of(view.to_ask),
                    lambda client: client.log.of(namespace).read(stream, **arguments),
                )
        except TimeoutError:
            raise EventLogError(f'no answer within {REACH_S:g} s') from None
        except SwarmClientError as error:
            raise EventLogError(str(error)) from None

    return EventLogReader(read)
