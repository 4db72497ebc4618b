"""Panel for the history from the event log."""

from __future__ import annotations

from swarm_consensus.views.console.panel import Panel


class HistoryPanel(Panel):
    """Serves the history from the event log."""
