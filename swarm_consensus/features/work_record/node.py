"""The record of work in consensus_node."""

from __future__ import annotations

from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.node.node_part import NodePart
from swarm_consensus.features.work_record.messages import RecordRequest


class WorkRecordPart(NodePart):
    """Starts the recorder; the event log writes its outputs."""

    def begin(self, driver: Driver) -> None:
        """Start recording."""
        super().begin(driver)
        driver.put(RecordRequest())
