"""Panel for the floor plan, poses, routes, objects and radio links."""

from __future__ import annotations

from swarm_consensus.views.console.panel import Panel


class MapPanel(Panel):
    """Serves the floor plan, poses, routes, objects and radio links."""
