"""Forwards a robot's evidence and mission steps to its event log on request."""

from __future__ import annotations

from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.events import Output
from swarm_consensus.core.runtime.features import NEVER, Feature
from swarm_consensus.features.event_log.trail_messages import AuditRequest


class AuditFeature(Feature):
    """Runtime feature that feeds the `evidence` and `mission_steps` streams."""

    requests_at_boot = (AuditRequest,)
    needs_disk = False
    dormant = True

    def __init__(self, core: Core) -> None:
        self._trail = core.deciding.trail
        self._state = core.state

    def handle(self, request: AuditRequest, now_ns: int, outputs: list[Output]) -> None:
        """Start collecting."""
        self._trail.enabled = True
        self.dormant = False

    def idle_ticks(self, now_ns: int) -> int:
        """Return 1 while notifications are pending."""
        return 1 if self._trail.news else NEVER

    def installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Handle the installation of a snapshot."""
        self._trail.installed(self._state.missions)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Emit the pending notifications."""
        if news := self._trail.news:
            outputs += news
            news.clear()
