"""The record of work for a verb, which has one client and one snapshot."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.views.history.reader import EventLogError, EventLogReader
from swarm_consensus.views.values import SwarmView
from swarm_consensus.views.work_record.documents import WorkHistory
from swarm_consensus.views.work_record.reader import WorkRecordReader

if TYPE_CHECKING:
    from swarm_consensus.client import AsyncioSwarmClient


@dataclass(frozen=True)
class ClientWorkRecord:
    """A reader with its snapshot."""

    reader: WorkRecordReader
    view: SwarmView

    async def history(self, since_s: float, until_s: float | None = None) -> WorkHistory:
        """See `WorkRecordReader.history`."""
        return await self.reader.history(self.view, since_s, until_s)


def reader_for(
    client: AsyncioSwarmClient, view: SwarmView, namespace_of: Callable[[str], str]
) -> ClientWorkRecord:
    """Return the record of the robots in a snapshot."""

    async def read(robot: str, stream: str, **arguments: Any) -> Any:
        try:
            return await client.log.of(namespace_of(robot)).read(stream, **arguments)
        except SwarmClientError as error:
            raise EventLogError(str(error)) from None

    return ClientWorkRecord(WorkRecordReader(EventLogReader(read)), view)
