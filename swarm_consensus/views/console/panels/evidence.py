"""Panel for the evidence of decisions and objects."""

from __future__ import annotations

from swarm_consensus.views.console.panel import Panel


class EvidencePanel(Panel):
    """Serves the evidence of decisions and objects."""
