"""Panel for the details of one robot."""

from __future__ import annotations

from swarm_consensus.views.console.panel import Panel


class RobotPanel(Panel):
    """Serves the details of one robot."""
