"""Services of the event log in consensus_node."""

from __future__ import annotations

from typing import TYPE_CHECKING

from swarm_consensus.core.ros.node.node_part import LazyPart, PartContext
from swarm_consensus.features.event_log.settings import is_audited
from swarm_consensus.srv import AppendRecords, ReadRecords

if TYPE_CHECKING:
    from swarm_consensus.features.event_log.node.services import StreamServices


class StreamInterface(LazyPart['StreamServices']):
    """Creates the entities, and loads `StreamServices` on first use."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(
            ReadRecords,
            'read_records',
            self._forward(lambda part: part.on_read),
            lambda *call: self.load().read(*call),
        )
        self._serve(
            AppendRecords,
            'append_records',
            self._forward(lambda part: part.on_append),
            lambda *call: self.load().append(*call),
        )
        if (
            context.values['event_streams']
            or context.values['streams']
            or is_audited(context.values)
        ):
            self.load()

    def create(self) -> StreamServices:
        """Import and create the services."""
        from swarm_consensus.features.event_log.node.services import StreamServices

        return StreamServices(self._context)
