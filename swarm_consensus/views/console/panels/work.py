"""Panel for tasks and missions."""

from __future__ import annotations

from swarm_consensus.views.console.panel import Panel


class WorkPanel(Panel):
    """Serves tasks and missions."""
