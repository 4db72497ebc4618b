"""Gives the log the agreed time whenever the limits of a task have fallen behind its dates."""

from __future__ import annotations

from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.proposals import OperationKind
from swarm_consensus.features.dispatch.messages import DispatchResponse
from swarm_consensus.features.dispatch.protocol.table import (
    DispatchCommand,
    DispatchResult,
    DispatchTable,
)
from swarm_consensus.features.tasks.protocol.operations import TaskResultStatus

_CLOCK = OperationKind(
    command=lambda request_id, clock_ms, acked, base: DispatchCommand(
        request_id, acked, base, None, clock_ms
    ),
    response=DispatchResponse,
    outcome=DispatchResult,
    done=TaskResultStatus.DONE,
    reasons={},
)


class DateKeeper:
    """The leader's part of `features/dispatch/protocol/dates.py`."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._is_proposed = False

    @property
    def is_needed(self) -> bool:
        """Whether a task has dates."""
        return bool(self._core.state.of(DispatchTable).dated)

    def check(self, clock_ms: int) -> None:
        """Propose the agreed time if that moves a limit."""
        state = self._core.state
        if not self._is_proposed and state.of(DispatchTable).late_limits(state, clock_ms):
            self._is_proposed = True
            self._core.proposals.propose(_CLOCK, clock_ms, self._on_ended)

    def _on_ended(self, outcome: object) -> None:
        self._is_proposed = False
