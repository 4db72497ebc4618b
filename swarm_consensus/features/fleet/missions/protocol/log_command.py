"""The log command of missions; it is stored, so its fields never change."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import OperationCommand
from swarm_consensus.features.fleet.missions.protocol.operations import (
    AnyOperation,
    EndActivity,
    EndKind,
    Pause,
)

# From this format on, a stop can pause missions.
PAUSE_FORMAT = 13


@value
class MissionCommand(OperationCommand):
    """Log command for one operation on missions."""

    operation: AnyOperation

    def operation_format(self) -> int:
        """Return the first format that has the operation."""
        operation = self.operation
        is_stopped = isinstance(operation, EndActivity) and operation.end is EndKind.STOPPED
        return PAUSE_FORMAT if is_stopped or isinstance(operation, Pause) else 1
