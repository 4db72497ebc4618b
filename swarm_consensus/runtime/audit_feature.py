"""Hands the audit trail of a robot to its event log, once that has asked for it."""

from __future__ import annotations

from swarm_consensus.runtime.audit_events import AuditRequest
from swarm_consensus.runtime.core import Core
from swarm_consensus.runtime.events import Output
from swarm_consensus.runtime.features import NEVER, Feature


class AuditFeature(Feature):
    """The part of a robot for the streams `evidence` and `mission_steps`."""

    requests_at_boot = (AuditRequest,)
    needs_disk = False
    dormant = True

    def __init__(self, core: Core) -> None:
        self._trail = core.deciding.trail
        self._state = core.state

    def handle(self, request: AuditRequest, now_ns: int, outputs: list[Output]) -> None:
        """Begin to collect."""
        self._trail.enabled = True
        self.dormant = False

    def idle_ticks(self, now_ns: int) -> int:
        """Return 1 while something waits."""
        return 1 if self._trail.news else NEVER

    def installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Note that the state came by a snapshot."""
        self._trail.installed(self._state.missions)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Hand on what is new."""
        if news := self._trail.news:
            outputs += news
            news.clear()
